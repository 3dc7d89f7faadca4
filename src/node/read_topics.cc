#include "node/read_topics.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "metadata/rack_rules.h"
#include "node/read_rack_loss.h"
#include "node/shard.h"
#include "replication/uncounted_replicas.h"
#include "rt/call_all.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// Partitions that are looked at before others have their turn on the loop: some 100 us.
constexpr std::size_t kPartitionsInTurnMax = 500;

using ByName = std::map<base::TopicName, TopicSnapshot>;

void add_registration(const metadata::Image& image, const base::TopicName& topic,
                      const metadata::Partition& registered, const config::TopicConfig& config,
                      PartitionSnapshot& seen) {
  seen.leader_is_preferred = registered.has_preferred_leader();
  seen.replicas = registered.replicas.size();
  seen.adding = registered.adding_replicas.size();
  seen.is_moving = registered.reassigning();
  seen.in_sync = registered.isr.size();
  const metadata::Minimum of_topic = metadata::minimum_of(image, topic.view(), config);
  const metadata::Minimum minimum =
      of_topic.capped_at(seen.replicas - static_cast<std::size_t>(
                                             uncounted_replicas(registered, of_topic.by_replicas)));
  const metadata::RackOf rack_of = metadata::racks_in(image);
  const auto isr = registered.isr.span();
  seen.under_min_isr = !metadata::can_commit(metadata::spread_of(isr, rack_of), minimum);
  seen.at_min_isr = !seen.under_min_isr && !metadata::can_lose_any_member(isr, rack_of, minimum);
}

// One that rests: nobody has ever written to it.
void add_resting(Shard& shard, const base::TopicIdPartition& id, ByName& topics) {
  const ImagePtr image = shard.image();
  const metadata::Topic* topic = image->topic(id.topic_id);
  const metadata::Partition* registered = image->partition(id);
  const config::TopicConfig* config = shard.partitions().config_at_rest(id.topic_id);
  if (registered == nullptr || config == nullptr) return;  // removed meanwhile
  PartitionSnapshot& seen = topics[topic->name].partitions.emplace_back();
  seen.partition = id.partition;
  seen.leads = registered->leader == shard.node_id();
  add_registration(*image, topic->name, *registered, *config, seen);
}

rt::Task<> look(Partition& partition, PartitionSnapshot& seen) {
  const Partition::Use use(partition);
  seen.leads = partition.is_leader();
  if (!partition.failure().empty()) seen.is_offline = true;
  storage::Log* log = partition.log();
  if (log == nullptr) co_return;
  seen.log_start = log->log_start_offset();
  seen.log_end = log->end_offset();
  if (seen.leads) {
    // After a crash a new leader's may be below what consumers have read.
    seen.high_watermark = partition.replica()->high_watermark_lags()
                              ? seen.log_end
                              : std::max(seen.log_start, partition.readable_end(false));
    seen.unstable_offsets = partition.readable_end(false) - partition.readable_end(true);
  } else if (const auto lag = partition.as_follower().lag()) {
    seen.follows = partition.replica()->leader();
    seen.lag = *lag;
  }
  if (const auto holder = partition.transactions().stable_offset_holder()) {
    seen.holder = holder->producer_id;
    seen.held_for = holder->age;
  }
  seen.bytes = log->prepared() ? log->size_bytes() : co_await log->bytes_on_disk();
}

// Says when a walk over partitions has to let others in.
class Turn {
 public:
  [[nodiscard]] bool is_over_after(std::size_t partitions) {
    seen_ += partitions;
    if (seen_ < kPartitionsInTurnMax) return false;
    seen_ = 0;
    return true;
  }

 private:
  std::size_t seen_ = 0;
};

rt::Task<ByName> topics_here(Shard& shard) {
  ByName topics;
  Turn turn;
  for (const base::TopicIdPartition& id : shard.partitions().ids()) {
    if (Partition* partition = shard.partitions().find_awake(id); partition != nullptr) {
      PartitionSnapshot& seen = topics[partition->topic()].partitions.emplace_back();
      seen.partition = id.partition;
      const ImagePtr image = shard.image();
      const metadata::Partition* registered = image->partition(id);
      if (registered != nullptr) {
        add_registration(*image, partition->topic(), *registered, partition->config(), seen);
        seen.is_offline = shard.replicas().is_offline(*registered);
      }
      co_await look(*partition, seen);
    } else if (shard.partitions().holds(id)) {
      add_resting(shard, id, topics);
    }
    if (turn.is_over_after(1)) co_await rt::sleep_for(shard.loop(), {});
  }
  const ImagePtr image = shard.image();
  // A copy, because topics come and go while others have their turn.
  const TopicTraffic::Totals totals = shard.replicas().topic_traffic().all();
  for (const auto& [id, traffic] : totals) {
    if (const metadata::Topic* topic = image->topic(id)) topics[topic->name].traffic = *traffic;
    if (turn.is_over_after(1)) co_await rt::sleep_for(shard.loop(), {});
  }
  co_return topics;
}

std::optional<std::size_t> partition_count_at(base::BrokerId node, const metadata::Topic* topic) {
  if (topic == nullptr) return std::nullopt;
  for (const auto& [index, partition] : topic->partitions) {
    if (partition.leader == node) return topic->partitions.size();
    if (partition.has_leader()) break;
  }
  return std::nullopt;
}

rt::Task<ControllerSnapshot> look_at_cluster(rt::Loop& loop, ImagePtr image) {
  ControllerSnapshot seen;
  for (const auto& [id, broker] : image->brokers()) {
    ++(broker.fenced ? seen.brokers_fenced : seen.brokers_active);
  }
  Turn turn;
  for (const auto& [id, topic] : image->topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (!partition.has_leader()) ++seen.partitions_offline;
      if (!partition.has_preferred_leader()) ++seen.partitions_not_preferred;
      if (turn.is_over_after(1)) co_await rt::sleep_for(loop, {});
    }
  }
  co_return seen;
}

}  // namespace

rt::Task<TopicsSnapshot> read_topics(Broker& broker) {
  TopicsSnapshot all;
  if (!broker.serving()) co_return all;
  rt::CallAll<ByName> calls(broker.loop0());
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    calls.add(broker.shard(i).loop(), topics_here(broker.shard(i)));
  }
  ByName topics;
  Turn turn;
  for (ByName& part : co_await calls) {
    for (auto& [name, found] : part) {
      TopicSnapshot& topic = topics[name];
      topic.topic = name;
      topic.traffic += found.traffic;
      std::ranges::move(found.partitions, std::back_inserter(topic.partitions));
      if (turn.is_over_after(found.partitions.size())) co_await rt::sleep_for(broker.loop0(), {});
    }
  }
  const ImagePtr image = broker.image();
  for (auto& [name, topic] : topics) {
    topic.partition_count = partition_count_at(broker.node_id(), image->topic(name.view()));
    std::ranges::sort(topic.partitions, {}, &PartitionSnapshot::partition);
    const std::size_t partitions = topic.partitions.size();
    all.topics.push_back(std::move(topic));
    if (turn.is_over_after(partitions)) co_await rt::sleep_for(broker.loop0(), {});
  }
  if (broker.has_quorum() && broker.raft().leader_and_epoch().leader == broker.node_id()) {
    ControllerSnapshot seen = co_await look_at_cluster(broker.loop0(), broker.image());
    seen.can_lose_a_rack = co_await can_lose_a_site(&broker, metadata::SiteKind::kRack);
    seen.can_lose_a_region = co_await can_lose_a_site(&broker, metadata::SiteKind::kRegion);
    all.controller = seen;
  } else if (broker.config().is_controller) {
    all.standby = co_await look_at_cluster(broker.loop0(), broker.image());
  }
  co_return all;
}

}  // namespace moldau::broker
