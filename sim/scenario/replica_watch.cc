#include "sim/scenario/replica_watch.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "config/link_settings.h"
#include "metadata/schemas_topic.h"
#include "record/batch.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

constexpr std::size_t kImagesKept = 32;

// The headers of the batches that end by `upto`: those in the segment files, as the kernel shows
// them, and then those that wait for their write.
std::vector<HeldBatch> batches_on(Node& machine, const storage::Log& log, base::Offset upto,
                                  bool dense) {
  std::vector<HeldBatch> held;
  const auto hold = [&](const record::BatchHeader& header) {
    if (header.next_offset() <= log.log_start_offset()) return;
    held.push_back({.base = header.base_offset,
                    .next = header.next_offset(),
                    .epoch = header.partition_leader_epoch,
                    .crc = dense ? header.crc : 0});
  };
  std::array<std::byte, record::kBatchHeaderBytes> bytes{};
  for (const std::string& path : machine.files(log.path())) {
    const auto inode = machine.file_system().find(path);
    if (!inode || !path.ends_with(".log")) continue;
    for (std::uint64_t at = 0; (*inode)->content.read(at, bytes) == bytes.size();) {
      const auto header = record::parse_header(bytes);
      if (!header || header->next_offset() > upto) break;  // Zeros may follow the last one.
      at += header->size();
      hold(*header);
    }
  }
  record::BatchIterator deferred(log.deferred_batches().flatten());
  while (const auto batch = deferred.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    // During its write the file shows a batch too.
    const bool is_written = !held.empty() && header.next_offset() <= held.back().next;
    if (!is_written && header.next_offset() <= upto) hold(header);
  }
  return held;
}

// The scenarios name the topics that are compacted at some time so.
bool is_ever_compacted(std::string_view topic) {
  return topic == "__consumer_offsets" || topic == "__transaction_state" ||
         topic == metadata::kSchemasTopic || topic.starts_with(kCompactedTopic);
}

// While a link rewinds a topic, an earlier leader may have cut its log and the present one not yet.
base::Offset kept_end(const metadata::Image& image, const broker::Partition& leader) {
  const base::Offset committed = leader.replica()->high_watermark();
  const auto& configs = image.configs(metadata::ResourceType::kTopic, leader.topic().view());
  if (config::topic_link_of(configs).state != config::LinkState::kRewinding) return committed;
  const auto cut = config::offsets_of(config::text_at(configs, config::kLinkCutKey));
  const auto index = static_cast<std::size_t>(leader.id().partition.value());
  return index < cut.size() ? std::min(committed, cut[index]) : committed;
}

// A withdrawn replica acts on its broker's metadata, while its core keeps the last partition epoch.
bool has_left_isr_since(const metadata::Image& image, const broker::Partition& leader,
                        base::BrokerId member) {
  const metadata::Partition* now = image.partition(leader.id());
  return now != nullptr && now->partition_epoch > leader.replica()->partition_epoch() &&
         !now->isr.contains(member) && !now->eligible_leader_replicas.contains(member);
}

// What half a decision could leave. A successor that does not look for it would never mend it.
std::string half_decided(const metadata::Image& image, const metadata::Partition& partition) {
  if (partition.has_leader()) {
    const metadata::BrokerRegistration* leader = image.broker(partition.leader);
    if (leader != nullptr && !leader->fenced) return {};
    return fmt::format("is led by broker {}, which is fenced", partition.leader.value());
  }
  for (const base::BrokerId id :
       partition.isr.empty() ? partition.eligible_leader_replicas : partition.isr) {
    const metadata::BrokerRegistration* broker = image.broker(id);
    if (broker != nullptr && broker->active() &&
        broker->has_online_dir(partition.directory_of(id))) {
      return fmt::format("has no leader, though broker {} could lead", id.value());
    }
  }
  return {};
}

}  // namespace

ReplicaWatch::ReplicaWatch(const Servers& servers, Problems& problems)
    : servers_(&servers), problems_(&problems), quorum_("the quorum", problems) {}

ReplicaLedger& ReplicaWatch::ledger(const base::TopicIdPartition& id, std::string_view topic) {
  const auto found = partitions_.find(id);
  if (found != partitions_.end()) return found->second;
  return partitions_.try_emplace(id, fmt::format("{}-{}", topic, id.partition.value()), *problems_)
      .first->second;
}

void ReplicaWatch::forget() { *this = ReplicaWatch(*servers_, *problems_); }

void ReplicaWatch::mark(std::size_t server, std::string_view name) const {
  servers_->machine(server).loop(0).mark(name);
}

std::map<base::TopicIdPartition, ReplicaWatch::Copies> ReplicaWatch::all_copies() const {
  std::map<base::TopicIdPartition, Copies> all;
  for (std::size_t server = 0; server < servers_->brokers(); ++server) {
    if (!servers_->process(server).serving()) continue;
    const broker::Broker& broker = servers_->process(server).broker();
    for (std::size_t i = 0; i < broker.shard_count(); ++i) {
      const broker::PartitionHost& host = broker.shard(i).partitions();
      for (const base::TopicIdPartition& id : host.ids()) {
        const broker::Partition* copy = host.find_awake(id);
        if (copy == nullptr || copy->replica() == nullptr || copy->log() == nullptr) continue;
        if (copy->log()->failure() == nullptr) all[id][server] = copy;
      }
    }
  }
  return all;
}

ReplicaWatch::LocalStarts ReplicaWatch::local_starts(const base::TopicName& topic) const {
  LocalStarts starts;
  for (const auto& [id, copies] : all_copies()) {
    if (copies.begin()->second->topic() != topic) continue;
    const auto image = servers_->newest_image();
    const metadata::Partition* now = image->partition(id);
    const auto is_open = [&](base::BrokerId one) { return copies.contains(server_of(one)); };
    if (now == nullptr || !std::ranges::all_of(now->replicas, is_open)) continue;
    for (const auto& [server, copy] : copies) {
      const base::Offset local = copy->log()->local_log_start_offset();
      base::Offset& start = starts.try_emplace(id.partition, local).first->second;
      start = std::min(start, local);
    }
  }
  return starts;
}

void ReplicaWatch::look() {
  seen_.resize(servers_->size());
  for (std::size_t server = 0; server < servers_->size(); ++server) {
    const BrokerProcess& process = servers_->process(server);
    if (!process.has_quorum()) continue;
    const raft::LeaderAndEpoch known = process.broker().raft().leader_and_epoch();
    if (known.leader && quorum_.leads(*known.leader, known.epoch)) mark(server, "controller moved");
    if (process.serving()) look_at_image(server);
  }
  for (const auto& [id, copies] : all_copies()) {
    for (const auto& [server, copy] : copies) {
      if (!copy->is_leader()) continue;
      ledger(id, copy->topic().view()).leads(id_of_server(server), copy->replica()->leader_epoch());
      look_at_leader(*copy, copies);
    }
  }
  for (const FormerServer& former : servers_->former()) look_at_former(former);
}

// Two processes that append in one leader epoch make logs that no truncation by epoch reconciles.
void ReplicaWatch::look_at_former(const FormerServer& former) {
  const broker::Broker& old = former.process->broker();
  for (const auto& [id, copies] : all_copies()) {
    const auto copy = copies.find(former.server);
    if (copy == copies.end() || !copy->second->is_leader()) continue;
    const base::LeaderEpoch epoch = copy->second->replica()->leader_epoch();
    for (std::size_t i = 0; i < old.shard_count(); ++i) {
      const broker::Partition* twin = old.shard(i).partitions().find_awake(id);
      if (twin == nullptr || !twin->is_leader() || twin->replica()->leader_epoch() != epoch)
        continue;
      problems_->add(fmt::format("{}-{}: two processes lead epoch {}, on {} and {}",
                                 twin->topic().view(), id.partition.value(), epoch.value(),
                                 former.machine->name(), servers_->machine(former.server).name()));
    }
  }
}

void ReplicaWatch::look_at_image(std::size_t server) {
  const broker::Broker& broker = servers_->process(server).broker();
  const auto image = broker.image();
  if (std::exchange(seen_[server], image) == image) return;
  const auto [at, fresh] = images_.emplace(broker.image_offset(), image);
  if (!fresh) {
    if (*at->second == *image) return;
    return problems_->add(fmt::format("the metadata of broker {} at offset {} is not the others'",
                                      server + 1, at->first.value()));
  }
  if (images_.size() > kImagesKept) images_.erase(images_.begin());
  for (const auto& [id, topic] : image->topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (const std::string wrong =
              servers_->setup().acts_large ? half_decided(*image, partition) : "";
          !wrong.empty()) {
        problems_->add(fmt::format("at metadata offset {}, {}-{} {}", broker.image_offset().value(),
                                   topic->name.view(), index.value(), wrong));
      }
      if (!partition.has_leader()) continue;
      ReplicaLedger& log = ledger({id, index}, topic->name.view());
      if (!log.leads(partition.leader, partition.leader_epoch)) continue;
      mark(server, "leader moved");
      if (partition.isr.size() == 1) mark(server, "leader alone in the ISR");
    }
  }
}

// A replica that has heard of later changes may rightly have dropped its log.
void ReplicaWatch::look_at_leader(const broker::Partition& leader, const Copies& copies) {
  const replica::Replica& core = *leader.replica();
  // A restored partition begins with what the store has. Any replica reads that before it leads.
  const storage::Log& log = *leader.log();
  if (log.options().tiered && log.options().fork.first_own > base::LeaderEpoch(0) &&
      log.epoch_for_offset(core.high_watermark() - 1) < log.options().fork.first_own) {
    return;
  }
  // So does a replica that fails back below its local start: it empties its log.
  const bool in_store = is_spared(leader.topic()) && leader.remote_log() != nullptr &&
                        leader.remote_log()->extent().copied_upto >= core.high_watermark();
  const base::Offset kept = is_spared(leader.topic()) ? kept_end(*servers_->newest_image(), leader)
                                                      : core.high_watermark();
  for (const base::BrokerId member : core.isr()) {
    const auto copy = copies.find(server_of(member));
    if (copy == copies.end()) continue;
    if (copy->second->replica()->partition_epoch() != core.partition_epoch()) continue;
    const storage::Log& own = *copy->second->log();
    if (in_store && own.local_log_start_offset() == own.end_offset()) continue;
    if (copy->second->recovery().repair.withdrawn() &&
        has_left_isr_since(*servers_->process(copy->first).broker().image(), leader, member)) {
      continue;
    }
    ledger(leader.id(), leader.topic().view()).in_sync(member, own.durable_end(), kept);
  }
}

void ReplicaWatch::compare_logs() {
  for (const auto& [id, copies] : all_copies()) {
    for (const auto& [server, copy] : copies) {
      if (spared_.contains(server) || spared_topics_.contains(copy->topic())) continue;
      const storage::Log& log = *copy->log();
      const bool dense = !is_ever_compacted(copy->topic().view());
      const base::Offset upto = std::min(log.high_watermark(), log.durable_end());
      ledger(id, copy->topic().view())
          .holds(id_of_server(server), batches_on(servers_->machine(server), log, upto, dense),
                 dense);
    }
  }
}

ReplicaWatch::Rejoining ReplicaWatch::rejoining(std::size_t server,
                                                const base::TopicName& topic) const {
  const base::BrokerId follower = id_of_server(server);
  Rejoining state;
  for (const auto& [id, copies] : all_copies()) {
    const auto own = copies.find(server);
    if (own == copies.end() || own->second->topic() != topic) continue;
    const base::Offset end = own->second->log()->end_offset();
    for (const auto& [other, copy] : copies) {
      const replica::Replica& core = *copy->replica();
      if (!core.is_leader() || std::ranges::count(core.isr(), follower) > 0) continue;
      if (end < core.high_watermark()) {
        state.copying = state.copying || end > base::Offset(0);
      } else if (std::ranges::count(core.followers_with(core.high_watermark()), follower) > 0) {
        state.caught_up = true;
      }
    }
  }
  return state;
}

std::string ReplicaWatch::lagging() const {
  for (const auto& [id, copies] : all_copies()) {
    base::Offset end(0);
    for (const auto& [server, copy] : copies) end = std::max(end, copy->log()->end_offset());
    for (const auto& [server, copy] : copies) {
      const storage::Log& log = *copy->log();
      if (log.durable_end() == end && log.high_watermark() == end) continue;
      return fmt::format("{}-{} ends at offset {}, and broker {} has it up to {}, committed to {}",
                         copy->topic().view(), id.partition.value(), end.value(), server + 1,
                         log.durable_end().value(), log.high_watermark().value());
    }
  }
  return {};
}

}  // namespace moldau::sim
