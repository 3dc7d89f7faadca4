#include "controller_server/controller_driver.h"

#include <algorithm>
#include <map>
#include <string>

#include "base/assert.h"
#include "controller/batches.h"
#include "raft/quorum_config.h"
#include "wire/duration_tag.h"

namespace moldau::broker {
namespace {

static_assert(controller::kRecordsInCreationMax <= raft::kAtomicRecordsMax);

// Upkeep that comes so late shows that this process was paused or starved.
constexpr base::Duration kStall = std::chrono::milliseconds(250);
// What the quorum refuses stays due, so without a pause it would be tried in a tight loop.
constexpr base::Duration kRefusedUpkeepPause = std::chrono::milliseconds(100);
constexpr std::size_t kLoggedOldNodesMax = 1000;

}  // namespace

ControllerDriver::ControllerDriver(rt::Loop& loop, RaftDriver& raft, controller::Settings settings,
                                   std::vector<metadata::Record> bootstrap, LargeDecisions large)
    : loop_(&loop),
      raft_(&raft),
      node_id_(settings.node_id),
      bootstrap_(std::move(bootstrap)),
      large_(large),
      session_timeout_(settings.controller.broker_session_timeout),
      watch_(loop, {.self = settings.node_id,
                    .listener = settings.inter_broker_listener,
                    .on_death = [this] { end_dead_sessions(); }}),
      core_(std::move(settings)),
      scope_(loop) {}

void ControllerDriver::start() { scope_.spawn(run_upkeep()); }

rt::Task<> ControllerDriver::stop() {
  co_await watch_.stop();
  co_await scope_.stop_and_join();
}

controller::Context ControllerDriver::context(security::MutationQuota* quota) const {
  const rt::ClusterTime known = loop_->cluster_time();
  const rt::Clocks clocks = loop_->read_clocks();
  const rt::TimeBounds time = known.at(clocks);
  // Another node may have got a verdict that this one has not asked for yet.
  const base::Timestamp stamp = known.low == known.high || time.leapt
                                    ? time.stamp
                                    : std::max(time.likely, verdict_time_.at(clocks));
  const bool agreed = known.low == known.high ? known.is_agreed() : time.earliest == time.latest;
  return {.now = loop_->now(),
          .next_offset = raft_->next_offset(),
          .chance = loop_->rng(),
          .quota = quota,
          .wall_now = time.likely,
          .time_agreed = agreed && !time.leapt,
          .latest_clock_ahead = base::Milliseconds64(stamp - time.likely),
          .doubt = base::Milliseconds64(time.likely - time.earliest),
          .clock_leapt = time.leapt};
}

ControllerDriver::Appended ControllerDriver::append(std::vector<metadata::Record>& records) {
  const auto sizes = controller::divide(core_.image(), records, raft::kAtomicRecordsMax);
  std::span<const metadata::Record> left = records;
  Appended last;
  for (const std::size_t size : sizes) {
    last = append_batch(left.first(size));
    if (!last) break;
    left = left.subspan(size);
  }
  return last;
}

ControllerDriver::Appended ControllerDriver::append(std::vector<metadata::Record>& records,
                                                    AdminChanges& changes) {
  const metadata::Image before = core_.image();
  const Appended last = append(records);
  if (last) changes = changes_of(records, before, core_.image(), core_.links());
  return last;
}

ControllerDriver::OwnersShare::OwnersShare(ControllerDriver& driver, base::PoolOwner owner)
    : driver_(&driver), owner_(owner) {
  if (owner == base::PoolOwner::kNobody) return;
  bulk_ = driver.bulk_level();
  all_ = {bulk_.used, static_cast<std::size_t>(driver.core_.stored_bytes_max())};
  partitions_ = driver.partition_level();
  driver.core_.set_callers_room(
      controller::CallersRoom{.bulk = driver.bulk_reserve_.room(owner, bulk_),
                              .any = driver.reserve_.room(owner, all_),
                              .partitions = driver.partition_reserve_.room(owner, partitions_)});
}

ControllerDriver::OwnersShare::~OwnersShare() {
  driver_->core_.set_callers_room(std::nullopt);
  const auto used = static_cast<std::size_t>(driver_->stored_bytes());
  const auto settle = [this](base::PoolReserve& reserve, base::PoolLevel before, std::size_t now) {
    if (now < before.used) return reserve.gave_back(owner_, before.used - now);
    reserve.took(owner_, now - before.used, before);
  };
  settle(driver_->bulk_reserve_, bulk_, used);
  settle(driver_->reserve_, all_, used);
  settle(driver_->partition_reserve_, partitions_, driver_->image().partition_count());
  const controller::FullLimits full = driver_->core_.take_full_limits();
  if (full.bytes) driver_->bulk_reserve_.note_refusal(driver_->loop_->now());
  if (full.partitions) driver_->partition_reserve_.note_refusal(driver_->loop_->now());
  if (full.acls) driver_->acl_refusals_.note(driver_->loop_->now());
}

base::PoolLevel ControllerDriver::bulk_level() const {
  return {static_cast<std::size_t>(stored_bytes()),
          static_cast<std::size_t>(controller::bulk_bytes_of(core_.stored_bytes_max()))};
}

base::PoolLevel ControllerDriver::partition_level() const {
  return {image().partition_count(), core_.partitions_max()};
}

void ControllerDriver::add_limits(std::vector<base::LimitUse>& uses) const {
  uses.push_back(bulk_reserve_.use("moldau.metadata.bytes", bulk_level()));
  uses.push_back(partition_reserve_.use("moldau.partitions.max", partition_level()));
  uses.push_back(acl_refusals_.use("moldau.acls.max", image().acls().size(), core_.acls_max()));
}

bool ControllerDriver::is_large() const {
  return core_.image().partition_count() >= large_.partitions_min;
}

// At most two batches are uncommitted, so that no follower gets more than that to apply at once.
rt::Task<ControllerDriver::Appended> ControllerDriver::append_in_turns(
    base::LeaderEpoch epoch, std::vector<metadata::Record>* records) {
  std::vector<std::size_t> sizes{records->size()};
  if (leads_in(epoch) && records->size() > large_.batch_records) {
    const metadata::Image image = core_.image();
    sizes = co_await rt::run_work(
        *loop_, [&] { return controller::divide(image, *records, large_.batch_records); });
  }
  std::span<const metadata::Record> left = *records;
  for (const std::size_t size : sizes) {
    if (!leads_in(epoch)) break;
    if (left.empty()) co_return replayed_to_;
    const base::Offset before = replayed_to_;
    const Appended last = append_batch(left.first(size));
    left = left.subspan(size);
    if (!last || left.empty()) co_return last;
    loop_->mark(core_.in_transaction() ? "decision in a transaction" : "decision divided");
    const auto committed = co_await raft_->wait_committed(epoch, before, base::kNever);
    if (!committed) co_return std::unexpected(committed.error());
    co_await rt::sleep_for(*loop_, {});
  }
  co_return std::unexpected(wire::ErrorCode::kNotController);
}

rt::Task<ControllerDriver::Appended> ControllerDriver::fence_large(base::BrokerId broker) {
  large_for_ = broker;
  const base::LeaderEpoch epoch = epoch_;
  const auto core = core_.frozen();
  auto records = co_await rt::run_work(*loop_, [&] { return core->fence(broker); });
  const Appended last = co_await append_in_turns(epoch, &records);
  end_large();
  co_return last;
}

void ControllerDriver::end_large() {
  large_for_.reset();
  large_ended_.notify_all();
}

ControllerDriver::Appended ControllerDriver::append_batch(
    std::span<const metadata::Record> records) {
  std::vector<base::SharedBytes> values;
  values.reserve(records.size());
  for (const metadata::Record& record : records) {
    auto value = metadata::encode_record(record);
    if (!value) {
      fail("a decided record cannot be written: " + value.error().message);
      return std::unexpected(wire::ErrorCode::kNotController);
    }
    values.push_back(std::move(*value));
  }
  const auto appended = raft_->append(epoch_, values);
  if (!appended) {
    // An open transaction would take in all later decisions. The next leader aborts it.
    const bool leads = appended.error() != wire::ErrorCode::kNotController;
    if (leads && core_.in_transaction()) raft_->resign(epoch_);
    return std::unexpected(appended.error());
  }
  const auto replayed = core_.replay(records, appended->base_offset);
  if (!replayed) {
    fail("a decided record does not apply: " + replayed.error().message);
    return std::unexpected(wire::ErrorCode::kNotController);
  }
  replayed_to_ = appended->last_offset;
  receipts_.replay(records, replayed_to_);
  return appended->last_offset;
}

void ControllerDriver::handle_commit(const raft::CommittedBatch& batch) {
  if (failed_) return;
  if (batch.last_offset > replayed_to_) {
    std::vector<metadata::Record> records;
    records.reserve(batch.records.size());
    for (const base::SharedBytes& value : batch.records) {
      auto record = metadata::decode_record(value);
      if (!record) {
        return fail("the metadata log has an unreadable record in the batch at offset " +
                    std::to_string(batch.base_offset.value()) + ": " + record.error().message);
      }
      records.push_back(std::move(*record));
    }
    const auto replayed = core_.replay(records, batch.base_offset);
    if (!replayed) {
      return fail("the metadata log does not apply at offset " +
                  std::to_string(batch.base_offset.value()) + ": " + replayed.error().message);
    }
    replayed_to_ = batch.last_offset;
    receipts_.replay(records, replayed_to_);
    clocks_.replay(records, loop_->read_clocks().monotonic);
  }
  core_.committed(batch.last_offset + 1);
  // Not while it reads of brokers of the past.
  if (batch.last_offset + 1 >= raft_->high_watermark()) watch_.follow(core_.image());
}

void ControllerDriver::begin_snapshot(raft::SnapshotId id, base::Timestamp) {
  snapshot_.emplace(metadata::Image{});
  snapshot_end_ = id.offset;
}

void ControllerDriver::handle_snapshot_records(std::span<const base::SharedBytes> records) {
  if (failed_) return;
  for (const base::SharedBytes& value : records) {
    const auto record = metadata::decode_record(value);
    if (!record) return fail("the snapshot has an unreadable record: " + record.error().message);
    const auto applied = snapshot_->apply(*record);
    if (!applied) return fail("the snapshot does not apply: " + applied.error().message);
  }
}

void ControllerDriver::end_snapshot() {
  if (failed_) return;
  const base::Offset last = snapshot_end_ - 1;
  metadata::Image image = snapshot_->take_image();
  snapshot_.reset();
  const auto loaded = core_.load(image, last);
  if (!loaded) return fail("the snapshot does not load: " + loaded.error().message);
  replayed_to_ = last;
  receipts_.skip_to(last);
}

void ControllerDriver::handle_leader_change(const raft::LeaderAndEpoch& leader) {
  if (core_.active()) {
    core_.deactivate();
    replayed_to_ = core_.last_offset();  // What was not committed is undone.
    receipts_.roll_back_to(replayed_to_);
  }
  epoch_ = leader.epoch;
  if (failed_ || leader.leader != node_id_) return;
  if (auto why = core_.why_refused(bootstrap_)) {
    // Nobody else could lead either: the node must stop.
    failed_ = std::move(why);
    return;
  }
  controller::Upkeep first = core_.activate(context(), bootstrap_);
  if (!first.records.empty() && !append(first.records)) {
    raft_->resign(epoch_);
    return;
  }
  LOG_INFO(loop_->log(), "controller", "leads the metadata quorum in epoch {epoch}", epoch_);
  end_dead_sessions();
}

void ControllerDriver::end_dead_sessions() {
  watch_.for_each_dead(
      loop_->now() - session_timeout_,
      [this](base::BrokerId id, base::BrokerEpoch epoch) { core_.died(id, epoch); });
  pause_.notify_all();
}

std::optional<wire::BrokerHeartbeatResponse> ControllerDriver::keep_session(
    const wire::BrokerHeartbeatRequest& request) {
  if (!core_.active()) return std::nullopt;
  core_.heard(request, loop_->now());
  // A broker that is losing its partitions must get no lease.
  if (large_for_ == request.broker_id) return std::nullopt;
  auto response = core_.plain_response(request);
  if (response) add_session_tags(*response);
  return response;
}

void ControllerDriver::log_old_release(base::BrokerId node) {
  if (!core_.active() || logged_old_nodes_.size() >= kLoggedOldNodesMax) return;
  if (!logged_old_nodes_.insert(node).second) return;
  LOG_WARN(loop_->log(), "controller", "{}",
           metadata::old_release_error("node " + std::to_string(node.value())));
}

void ControllerDriver::check_release(const wire::BrokerHeartbeatRequest& request) {
  const metadata::BrokerRegistration* sender = image().broker(request.broker_id);
  if (!core_.active() || sender == nullptr || sender->epoch != request.broker_epoch ||
      !metadata::runs_old_release(sender->features)) {
    return;
  }
  // Refusing the brokers would take the cluster down, while this node can still go back. A single
  // broker that was left behind must not stop the controllers, however.
  bool left_behind = sender->fenced;
  for (const auto& [id, broker] : image().brokers()) {
    left_behind |= id != node_id_ && !metadata::runs_old_release(broker.features) &&
                   !metadata::runs_kafka(broker.features);
  }
  if (left_behind) return log_old_release(sender->id);
  fail(metadata::old_release_error("node " + std::to_string(sender->id.value())));
}

void ControllerDriver::add_session_tags(wire::BrokerHeartbeatResponse& response) const {
  response.unknown_tags.push_back(
      wire::duration_tag(wire::kQuorumSilenceTag, raft_->quorum_silence()));
  response.unknown_tags.push_back(wire::duration_tag(wire::kSessionTimeoutTag, session_timeout_));
}

std::optional<wire::ClockVerdict> ControllerDriver::judge_clock(const wire::ClockReport& report) {
  if (!core_.active()) return std::nullopt;
  std::vector<base::BrokerId> voters;
  for (const auto& [id, voter] : raft_->voters().by_id()) voters.push_back(id);
  const base::Instant now = loop_->read_clocks().monotonic;
  wire::ClockVerdict verdict = clocks_.judge(report, core_.image(), voters, now);
  if (verdict.time > base::Timestamp(0)) verdict_time_ = rt::CarriedTime(verdict.time, now);
  return verdict;
}

rt::Task<bool> ControllerDriver::room(base::Instant deadline) {
  while (core_.active() && (large_for_ || !core_.may_append())) {
    if (scope_.stop_requested()) co_return !large_for_;
    if (large_for_) {
      if (loop_->now() >= deadline) co_return false;
      co_await large_ended_.wait(deadline, scope_.token());
      continue;
    }
    const base::LeaderEpoch epoch = epoch_;
    const auto committed = co_await raft_->wait_committed(epoch, replayed_to_, deadline);
    // From here on it fails at once, until the feed has told us of the next leader.
    if (!committed && epoch_ == epoch) co_return false;
  }
  co_return true;
}

rt::Task<> ControllerDriver::run_upkeep() {
  bool lost = false;
  base::Instant retry_at;
  while (!scope_.stop_requested()) {
    const base::Instant wake_at =
        core_.active() && !lost ? std::max(core_.wake_at(), retry_at) : base::kNever;
    co_await pause_.wait(wake_at, scope_.token());
    lost = !co_await room(base::kNever);
    if (lost || scope_.stop_requested()) continue;
    const bool done = co_await do_upkeep();
    retry_at = done ? base::Instant() : loop_->now() + kRefusedUpkeepPause;
  }
}

rt::Task<bool> ControllerDriver::do_upkeep() {
  while (core_.active() && core_.may_append() && core_.wake_at() <= loop_->now()) {
    if (core_.wake_at() + kStall < loop_->now()) core_.stalled(loop_->now());
    controller::Context now = context();
    now.defers_fencing = is_large();
    controller::Upkeep upkeep = core_.tick(now);
    clocks_.write_to(upkeep.records, loop_->read_clocks().monotonic);
    Appended last = append(upkeep.records);
    if (upkeep.to_fence) last = co_await fence_large(*upkeep.to_fence);
    if (!last) co_return false;
    if (!upkeep.note.empty()) LOG_INFO(loop_->log(), "controller", "{}", upkeep.note);
    if (upkeep.records.empty()) break;
  }
  co_return true;
}

void ControllerDriver::fail(std::string why) {
  if (failed_) return;
  LOG_ERROR(loop_->log(), "controller", "{error}; this node gives up the lead of the quorum", why);
  failed_ = std::move(why);
  core_.deactivate();
  raft_->resign(epoch_);
}

}  // namespace moldau::broker
