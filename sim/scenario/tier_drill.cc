#include "sim/scenario/tier_drill.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "client/group_admin.h"
#include "eraser/key_search.h"
#include "sim/scenario/era_operator.h"
#include "sim/scenario/errand.h"
#include "sim/scenario/patient_client.h"
#include "tier_host/loop_tier.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kDrillSyncPatience = 2s;
constexpr base::Duration kDrillPollTime = 50ms;
constexpr base::Milliseconds64 kDrillRemovalWait = 25h;
constexpr const char* kDrillClusterId = "c3BhcmUtb2YtYS1kcmlsbA";

// Adds the amounts of the committed postings to their transfers.
rt::Task<client::ClientResult<void>> add_up_postings(rt::Loop* loop, client::Consumer* consumer,
                                                     std::map<std::int64_t, std::int64_t>* sums) {
  constexpr std::string_view kAdds = " adds ";
  while (!consumer->reached_ends()) {
    auto batch = CO_TRY(co_await consumer->poll(loop->now() + kDrillPollTime));
    for (record::RecordView one; batch && CO_TRY(batch->next(one));) {
      const std::string_view text = base::as_text(one.value.value_or(base::Bytes()));
      (*sums)[base::leading_integer(text).value_or(-1)] +=
          base::leading_integer(text.substr(text.find(kAdds) + kAdds.size())).value_or(0);
    }
  }
  co_return client::ClientResult<void>();
}

// Yields the broken rule, or nothing. A teller's offset is the number of one of its transfers.
rt::Task<client::ClientResult<std::string>> audit_restored_bank(client::Cluster* cluster) {
  const base::TopicName accounts{std::string(kAccountsTopic)};
  const auto ranges = CO_TRY(co_await eraser::ranges_of(cluster, accounts));
  client::Consumer consumer(*cluster, {.read_committed = true});
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    const base::PartitionIndex index(static_cast<std::int32_t>(i));
    consumer.read_range({accounts, index}, ranges[i].earliest, ranges[i].latest);
  }
  std::map<std::int64_t, std::int64_t> sums;
  const auto read = co_await add_up_postings(&cluster->loop(), &consumer, &sums);
  co_await consumer.close();
  CO_TRY(read);
  for (const auto& [number, sum] : sums) {
    if (sum != 0) co_return fmt::format("has a part of transfer {}", number);
  }
  client::GroupAdmin admin(*cluster);
  const auto groups = CO_TRY(co_await admin.list());
  for (const client::ListedGroup& group : groups) {
    const auto offsets = CO_TRY(co_await admin.committed(group.id));
    for (const client::CommittedOffset& one : offsets) {
      // A restore lowers an offset to the end of its partition.
      if (one.partition.topic != accounts || one.offset == ranges.front().latest) continue;
      if (sums.contains(one.offset.value())) continue;
      co_return fmt::format("has the offset of transfer {}, and not its records",
                            one.offset.value());
    }
  }
  co_return std::string();
}

}  // namespace

bool TierDrill::fail(std::string problem) {
  world_->trial().problems().add(std::move(problem));
  return false;
}

std::optional<wire::ManageTierResponse> TierDrill::run(client::ClusterOptions options,
                                                       wire::ManageTierRequest request) {
  const std::string name = fmt::format("job {} of moldau tier", request.command);
  const auto done =
      run_errand(*world_, std::move(options), name, &client::run_tier_job, std::move(request), {});
  if (!done) return std::nullopt;
  world_->note(name + " ends: " + (*done ? alarms_of(**done) : done->error().message));
  return *done ? std::optional(**done) : std::nullopt;
}

bool TierDrill::sync() {
  Trial& trial = world_->trial();
  std::map<base::TopicIdPartition, std::pair<base::TopicPartition, base::Offset>> stable;
  for (const auto& [id, copies] : trial.watch().all_copies()) {
    for (const auto& [server, copy] : copies) {
      // That topic comes and goes.
      if (!copy->is_leader() || copy->remote_log() == nullptr) continue;
      if (copy->topic().view().starts_with("deleted")) continue;
      auto& [name, end] = stable[id];
      name = {copy->topic(), id.partition};
      end = std::max(end, broker::find_tiered_log(*copy)->status().stable_end);
    }
  }
  client::ClusterOptions options = patient_client(trial.world(), "moldau-operator");
  options.call_timeout = options.channel.request_timeout = 2 * kDrillSyncPatience;
  const auto done =
      run(options, client::tier_request(wire::TierCommand::kSync, kDrillSyncPatience));
  const bool is_safe = done && client::is_safe(*done);
  trial.mark(is_safe ? "sync under load succeeds" : "sync under load fails");
  for (const auto& [id, promise] : stable) {
    const auto& [name, end] = promise;
    if (!is_safe || end <= base::Offset(0)) continue;
    if (const base::Offset copied = tier_->watch().copied(id); copied < end) {
      return fail(fmt::format("a sync succeeds, and the store has {} up to {} of {}",
                              name.to_string(), copied.value(), end.value()));
    }
    synced_[name] = end;
  }
  return trial.problems().empty();
}

void TierDrill::copy_store() {
  world_->note("the store is copied");
  copy_.emplace(world_->trial().world()).objects() = tier_->bucket().objects();
  synced_in_copy_ = synced_;
}

bool TierDrill::restore(base::Rng& rng) {
  if (!copy_ || spare_) return true;
  Trial& trial = world_->trial();
  Bucket& store = *copy_;
  EraSite& spare = spare_.emplace(
      trial.world(),
      EraSite::Shape{.name = "spare", .cluster_id = kDrillClusterId, .store = &store}, rng);
  spare.start();
  if (!trial.run_while([&] { return spare.unsettled(); }, kProgressLimit, "no spare starts") ||
      !trial.run_for(1s)) {
    return false;
  }
  wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
  request.from = world_->servers().cluster_id();
  request.take_over = request.force = rng.chance(1, 2);
  const auto done = run(spare.client_options(), request);
  const auto is_loss = [](const auto& count) { return count.name == "losses" && count.value > 0; };
  bool well = trial.problems().empty();
  if (done && std::ranges::any_of(done->counts, is_loss)) {
    well = (!client::is_safe(*done) && spare.topics().empty()) ||
           fail("a restore names a loss, and goes on");
  } else if (done && client::is_safe(*done)) {
    trial.mark("restored under load");
    well = has_synced_records(spare) && has_whole_transfers(spare) &&
           survives_removal(spare, store, request.take_over);
  } else if (!synced_in_copy_.empty()) {
    well = fail("a restore fails after a sync, and names no loss");
  }
  spare.crash(CrashKind::kProcess);
  return well;
}

bool TierDrill::has_synced_records(const EraSite& spare) {
  for (const auto& [name, end] : synced_in_copy_) {
    const auto ranges =
        demand_errand(*world_, spare.client_options(), "a look at " + name.to_string(),
                      &eraser::ranges_of, name.topic);
    if (!ranges) return false;
    const base::Offset restored =
        ranges->at(static_cast<std::size_t>(name.partition.value())).latest;
    if (restored >= end) continue;
    return fail(fmt::format("a restore succeeds, and has {} up to {} of the synced {}",
                            name.to_string(), restored.value(), end.value()));
  }
  return true;
}

bool TierDrill::has_whole_transfers(const EraSite& spare) {
  if (spare.image()->topic(kAccountsTopic) == nullptr) return true;
  world_->trial().mark("transfers whole in a restore under load");
  const auto broken =
      demand_errand(*world_, spare.client_options(), "an audit", &audit_restored_bank);
  return broken && (broken->empty() || fail("a restore succeeds, and " + *broken));
}

bool TierDrill::survives_removal(const EraSite& spare, Bucket& store, bool has_taken_over) {
  for (auto& [key, object] : store.objects()) {
    object.modified = object.modified - kDrillRemovalWait.count();
  }
  wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRemove);
  request.from = world_->servers().cluster_id();
  request.execute = true;
  const auto removed = run(spare.client_options(), request);
  if (has_taken_over && !synced_in_copy_.empty() && removed && client::is_safe(*removed)) {
    return fail("a removal succeeds, although its topics were taken over");
  }
  const auto checked = run(spare.client_options(), client::tier_request(wire::TierCommand::kCheck));
  return (checked && client::is_safe(*checked)) ||
         fail("a restored cluster is not safe after a removal of the old folder: " +
              (checked ? alarms_of(*checked) : "the check fails"));
}

}  // namespace moldau::sim
