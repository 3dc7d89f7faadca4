#include "cuts/steps.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "apis/broker_services.h"
#include "apis/on_partition.h"
#include "base/hash.h"
#include "coord/group_partition.h"
#include "coordinator/transaction_host.h"
#include "cuts/assembly.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"

namespace moldau::cuts {
namespace {

using broker::CommitGate;

struct StepTerms {
  wire::StepCutRequest request;
  broker::ImagePtr image;
  std::shared_ptr<const CommitGate::Topics> names;
};

// A partition that this broker leads, by the image.
struct Led {
  const metadata::Topic* topic = nullptr;
  base::TopicIdPartition id;
  base::LeaderEpoch epoch;

  [[nodiscard]] bool has_groups() const { return topic->name.view() == broker::kOffsetsTopic; }
};

Report failed_step(std::string why,
                   wire::ErrorCode error = wire::ErrorCode::kCoordinatorNotAvailable) {
  return {.error_code = error, .error_message = std::move(why)};
}

Report not_ready(const Led& led) {
  return failed_step("the leader of " +
                     base::TopicPartition{led.topic->name, led.id.partition}.to_string() +
                     " is not ready");
}

Report refused_hold(CommitGate::Refusal refusal) {
  if (refusal == CommitGate::Refusal::kOtherHold) {
    return failed_step("another cut is being taken", kMetOtherHold);
  }
  if (refusal == CommitGate::Refusal::kOverBudget) {
    return failed_step("cuts have used up the time for which they may hold transactions");
  }
  return failed_step("it took too long, or a transaction coordinator has moved", kHoldEnded);
}

// False unless the leader knows all that its predecessors have committed.
bool add_end(broker::ApiContext& shard, const Led& led, Report& report) {
  Report::Partition told{
      .topic_id = led.id.topic_id, .partition_index = led.id.partition, .leader_epoch = led.epoch};
  if (!shard.partitions().holds(led.id)) return false;
  // One that rests was never written to.
  if (const broker::Partition* partition = shard.partitions().find_awake(led.id)) {
    if (!partition->live() || partition->check_read(led.epoch) != wire::ErrorCode::kNone ||
        partition->replica()->high_watermark_lags() || partition->replica()->may_lack_records()) {
      return false;
    }
    told.end = partition->replica()->high_watermark();
    told.stable_end = std::min(told.end, partition->log()->last_stable_offset());
    const storage::Log& log = *partition->log();
    told.commit_end = log.prepared() ? std::min(told.end, log.producers().commits_end()) : told.end;
  }
  report.partitions.push_back(told);
  return true;
}

const coord::GroupCoordinator* groups_in(broker::ApiContext& shard, const Led& led) {
  const broker::GroupDriver* driver = shard.groups().find(led.id);
  return driver == nullptr ? nullptr : driver->reader().value_or(nullptr);
}

void add_offsets(const StepTerms& terms, const Led& led, const coord::GroupCoordinator& groups,
                 Report& report) {
  const auto count = static_cast<std::int32_t>(led.topic->partitions.size());
  groups.visit_offsets([&](const coord::VisitedOffset& one) {
    if (!terms.names->contains(*one.topic)) return;
    const metadata::Topic* topic = terms.image->topic(one.topic->view());
    if (topic == led.topic || (!one.topic_id.is_zero() && one.topic_id != topic->id)) return;
    if (report.groups.empty() || report.groups.back().group_id != *one.group) {
      if (coord::partition_of_group(*one.group, count) != led.id.partition) return;
      report.groups.push_back({.group_id = *one.group});
    }
    report.groups.back().offsets.push_back({.topic_id = topic->id,
                                            .partition_index = one.partition,
                                            .offset = one.offset,
                                            .metadata = std::string(one.metadata),
                                            .producer_id = one.producer_id,
                                            .producer_epoch = one.producer_epoch});
  });
}

Report look_here(broker::ApiContext& shard, const StepTerms& terms, const std::vector<Led>& all) {
  Report report;
  if (all.empty()) return report;
  base::Fnv64 stamp;
  stamp.add(shard.transactions().gate().last_commit(*terms.names));
  for (const Led& led : all) {
    const auto core = shard.transactions().coordinator(led.id);
    if (!core || (*core)->has_unsent_commit() || !add_end(shard, led, report))
      return not_ready(led);
    stamp.add(led.id.partition.value());
    stamp.add(led.epoch.value());
  }
  report.stamp = static_cast<std::int64_t>(stamp.value());
  return report;
}

rt::Task<Report> prepare_here(broker::ApiContext* shard, const StepTerms* terms,
                              std::vector<Led> all) {
  if (const auto* stuck = shard->transactions().gate().stuck_partition(*terms->names)) {
    co_return failed_step("a commit marker cannot be written to " + stuck->to_string());
  }
  Report unused;
  Report report;
  for (const Led& led : all) {
    if (!add_end(*shard, led, unused)) co_return not_ready(led);
    if (led.has_groups()) {
      const coord::GroupCoordinator* groups = groups_in(*shard, led);
      if (groups == nullptr) co_return not_ready(led);
      add_offsets(*terms, led, *groups, report);
    }
    // Only a prepared log knows its last stable offset.
    const broker::Partition* partition = shard->partitions().find_awake(led.id);
    if (partition == nullptr || partition->log()->prepared()) continue;
    if (!co_await broker::prepared_partition(*shard, led.id, led.epoch)) co_return not_ready(led);
  }
  co_return report;
}

Report read_here(broker::ApiContext& shard, const StepTerms& terms, const std::vector<Led>& all) {
  Report report;
  for (const Led& led : all) {
    if (!add_end(shard, led, report)) return not_ready(led);
    if (!led.has_groups()) continue;
    const coord::GroupCoordinator* groups = groups_in(shard, led);
    if (groups == nullptr) return not_ready(led);
    add_offsets(terms, led, *groups, report);
  }
  return report;
}

Report release_here(CommitGate& gate, const StepTerms& terms) {
  if (!gate.release(terms.request.hold)) return refused_hold(CommitGate::Refusal::kEnded);
  Report report;
  for (const CommitGate::Tie& tie : gate.recent_ties()) {
    Report::Tie told{.producer_id = tie.producer_id};
    for (const base::TopicName& name : tie.topics) {
      if (name.view() == broker::kOffsetsTopic || !terms.names->contains(name)) continue;
      told.topics.push_back(terms.image->topic(name.view())->id);
    }
    if (!told.topics.empty()) report.ties.push_back(std::move(told));
  }
  return report;
}

rt::Task<Report> step_here(broker::ApiContext* shard, const StepTerms* terms,
                           std::vector<Led> led) {
  CommitGate& gate = shard->transactions().gate();
  switch (static_cast<Step>(terms->request.step)) {
    case Step::kLook:
      co_return look_here(*shard, *terms, led);
    case Step::kPrepare:
      co_return co_await prepare_here(shard, terms, std::move(led));
    case Step::kHold: {
      // No await lies between the look and the start of the hold.
      Report report = look_here(*shard, *terms, led);
      if (report.error_code != wire::ErrorCode::kNone) co_return report;
      const auto held =
          co_await gate.hold(terms->request.hold, terms->names, terms->request.hold_ms);
      co_return held ? std::move(report) : refused_hold(held.error());
    }
    case Step::kRead:
      co_return read_here(*shard, *terms, led);
    case Step::kRelease:
      co_return release_here(gate, *terms);
  }
  co_return failed_step("a broker does not know a step", wire::ErrorCode::kInvalidRequest);
}

std::vector<std::vector<Led>> led_by_loop(broker::ApiContext& shard, const TopicList& topics) {
  std::vector<std::vector<Led>> by_loop(shard.broker().shard_count());
  for (const metadata::Topic* topic : topics) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader != shard.node_id()) continue;
      const auto at = broker::locate(shard, topic, wire::ErrorCode::kNone, index);
      if (at) by_loop[at->shard->loop().index()].push_back({topic, at->id, partition.leader_epoch});
    }
  }
  return by_loop;
}

}  // namespace

rt::Task<Report> take_step(broker::ApiContext* shard, wire::StepCutRequest request) {
  const broker::ImagePtr image = shard->image();
  const auto step = static_cast<Step>(request.step);
  auto names = std::make_shared<CommitGate::Topics>();
  if (request.with_groups) names->emplace(std::string(broker::kOffsetsTopic));
  for (const base::TopicId& id : request.topics) {
    if (const metadata::Topic* topic = image->topic(id)) {
      // The hold leaves such a topic out, so a marker that is stuck there is no obstacle.
      if (step != Step::kPrepare || !lacks_leader(*topic)) names->insert(topic->name);
    } else if (step != Step::kRelease) {
      co_return failed_step("a topic has just been created or deleted");
    }
  }
  const bool reads = step == Step::kPrepare || step == Step::kRead;
  auto by_loop =
      led_by_loop(*shard, reads ? topics_to_read(*image, request) : topics_to_hold(*image));
  const StepTerms terms{.request = std::move(request), .image = image, .names = std::move(names)};
  rt::CallAll<Report> calls(shard->loop());
  for (std::size_t i = 0; i < by_loop.size(); ++i) {
    broker::ApiContext& target = shard->broker().shard(i);
    calls.add(target.loop(), step_here(&target, &terms, std::move(by_loop[i])));
  }
  co_return joined(co_await calls);
}

}  // namespace moldau::cuts
