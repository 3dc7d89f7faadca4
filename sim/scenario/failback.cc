#include "sim/scenario/failback.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "client/admin.h"
#include "rt/sleep.h"
#include "sim/scenario/errand.h"
#include "sim/scenario/plan.h"
#include "tier_host/loop_tier.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::int32_t kFailbackPartitions = 2;
// Enough for several batches in each partition.
constexpr std::size_t kRecordsOfWriterMin = 25;
constexpr base::Duration kTailStoredWithin = 20s;

rt::Task<client::ClientResult<base::TopicId>> create_failback_topic(client::Cluster* cluster,
                                                                    client::NewTopic topic) {
  client::Admin admin(*cluster);
  co_return CO_TRY(co_await admin.create_topics({std::move(topic)})).front().result;
}

}  // namespace

Failback::Failback(ClusterWorld& world, Standby& standby, base::Rng rng)
    : world_(&world),
      standby_(&standby),
      rng_(rng),
      clients_(&world.trial().world().add_node({.name = "order-clients", .loops = 1})),
      scope_(clients_->loop(0)) {}

Failback::~Failback() {
  if (meeting_) world_->trial().world().cancel(*meeting_);
  clients_->crash(CrashKind::kProcess);
}

// --- Clients ------------------------------------------------------------------------------------

void Failback::start(Writer writer, Site site) {
  writers_.at(writer).topic = topic_;
  writers_.at(writer).may_meet_fence = writer == kTail;
  // Now and then the tail is all that the second partition has.
  writers_.at(writer).partitions = writer == kBefore && rng_.chance(1, 4) ? 1 : kFailbackPartitions;
  scope_.spawn(write_records(&scope_.loop(), standby_->client_options(site), &writers_.at(writer),
                             writer, rng_.fork()));
}

bool Failback::stop(Writer writer) {
  writers_.at(writer).stopping = true;
  return world_->trial().run_until([&] { return !writers_.at(writer).running; }, kProgressLimit,
                                   "a producer of " + topic_ + " does not end");
}

bool Failback::await_records(Writer writer) {
  const auto enough = [&] {
    return writers_.at(writer).acknowledged.size() >= kRecordsOfWriterMin;
  };
  return world_->trial().run_until(enough, kProgressLimit, topic_ + " takes no records");
}

bool Failback::is_of(Writer writer, const LoggedRecord& record) const {
  return record.value.value_or("").starts_with(
      fmt::format("{}:{}:", topic_, std::to_underlying(writer)));
}

// A pass may fail under the swarm's faults. Those of verify() may not.
rt::Task<> Failback::follow(base::Rng rng) {
  rt::Loop& loop = scope_.loop();
  client::Cluster cluster(loop, standby_->client_options(Site::kSwarm));
  while (!finishing_) {
    // A deposed leader may rightly serve the log that it had.
    co_await world_->servers().await_metadata(&loop);
    if (const auto served = co_await read_served(&cluster, topic_)) check_served(*served);
    co_await rt::sleep_for(loop, up_to(rng, 5s));
  }
  co_await cluster.close();
  following_ = false;
}

// --- Steps --------------------------------------------------------------------------------------

bool Failback::begin(RegionSettings configs) {
  configs.emplace_back("internal.segment.bytes", one_of(rng_, {"1200", "2000"}));
  const client::NewTopic topic{.name = base::TopicName(topic_),
                               .partitions = kFailbackPartitions,
                               .configs = std::move(configs)};
  if (!demand_errand(*world_, standby_->client_options(Site::kSwarm), "creating " + topic_,
                     &create_failback_topic, topic))
    return false;
  start(kBefore, Site::kSwarm);
  return true;
}

std::optional<tiering::Status> Failback::tier_status() const {
  for (const auto& [id, copies] : world_->trial().watch().all_copies()) {
    for (const auto& [server, copy] : copies) {
      if (copy->topic().view() == topic_ && id.partition == base::PartitionIndex(0) &&
          copy->is_leader() && copy->remote_log() != nullptr) {
        return broker::find_tiered_log(*copy)->status();
      }
    }
  }
  return std::nullopt;
}

// The store has faults of its own, so the tail need not get there.
bool Failback::store_tail() {
  const base::Instant end = world_->trial().world().now() + kTailStoredWithin;
  for (auto status = tier_status(); status; status = tier_status()) {
    tail_stored_ = status->confirmed && status->copied_upto > cut_;
    if (tail_stored_ || world_->trial().world().now() >= end) break;
    if (!world_->trial().run_for(100ms)) return false;
  }
  return true;
}

bool Failback::fail_over() {
  if (!stop(kBefore) || !standby_->await_mirror(topic_)) return false;
  standby_->cut_off();
  const auto common = standby_->read(Site::kStandby, topic_);
  if (!common) return false;
  cut_ = common->front().end;
  start(kTail, Site::kSwarm);
  if (!await_records(kTail) || !store_tail() || !world_->run_up_to(2s)) return false;
  // Otherwise the old writer takes records until it is fenced.
  if (rng_.chance(1, 2) && !stop(kTail)) return false;
  if (!standby_->fail_over(topic_)) return false;
  start(kAfter, Site::kStandby);
  following_ = true;
  scope_.spawn(follow(rng_.fork()));
  meeting_ = world_->trial().world().after(up_to(rng_, 8s), [this] {
    meeting_.reset();
    standby_->reconnect();
  });
  return true;
}

bool Failback::finish() {
  finishing_ = true;
  return await_records(kAfter) && stop(kTail) && stop(kAfter) &&
         world_->trial().run_until([this] { return !following_; }, kProgressLimit,
                                   "the consumer of " + topic_ + " does not end");
}

// --- Rules --------------------------------------------------------------------------------------

// A pass that began before the cut may have records of both writers, but in this order.
void Failback::check_served(const ServedTopic& served) {
  for (std::size_t partition = 0; partition < served.size(); ++partition) {
    for (const LoggedRecord& record : served[partition].records) {
      if (is_of(kAfter, record)) failed_back_.insert(partition);
      if (!is_of(kTail, record) || !failed_back_.contains(partition)) continue;
      return world_->trial().problems().add(
          fmt::format("{}-{} has failed back, and serves {} of its cut tail at offset {}", topic_,
                      partition, record.value.value_or(""), record.offset.value()));
    }
  }
}

void Failback::check_once(Writer writer, const ServedTopic& served, const std::string& topic) {
  std::multiset<std::string> values;
  for (const ReplicaLog& log : served) {
    for (const LoggedRecord& record : log.records) values.insert(record.value.value_or(""));
  }
  for (const std::string& value : writers_.at(writer).acknowledged) {
    if (values.count(value) == 1) continue;
    return world_->trial().problems().add(
        fmt::format("after failing back, the acknowledged record {} is {} times in {}", value,
                    values.count(value), topic));
  }
}

bool Failback::verify() {
  Trial& trial = world_->trial();
  if (!standby_->await_mirror(topic_)) return false;
  const std::optional<tiering::Status> tier = tier_status();
  const auto served = standby_->read(Site::kSwarm, topic_);
  if (!served) return false;
  for (std::size_t partition = 0; partition < served->size(); ++partition) {
    failed_back_.insert(partition);
  }
  check_served(*served);
  check_once(kBefore, *served, topic_);
  check_once(kAfter, *served, topic_);
  ServedTopic aside;
  const auto image = world_->servers().newest_image();
  for (const auto& [id, topic] : image->topics()) {
    if (!topic->name.view().starts_with(topic_ + ".diverged-")) continue;
    const auto side = standby_->read(Site::kSwarm, topic->name.value());
    if (!side) return false;
    aside.insert(aside.end(), side->begin(), side->end());
  }
  check_once(kTail, aside, "the side topic");
  if (!trial.problems().empty()) return false;
  trial.mark("old writer failed back");
  // The tail had reached the store, and the store has just served its first offset.
  if (tail_stored_ && tier && tier->local_start > cut_)
    trial.mark("stored tail cut by failing back");
  return true;
}

}  // namespace moldau::sim
