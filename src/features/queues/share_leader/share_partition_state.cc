// The calls to the share coordinator: loading, checking and storing the state.
#include <algorithm>
#include <utility>

#include "apis/on_partition.h"
#include "base/result.h"
#include "record/placeholder.h"
#include "rt/sleep.h"
#include "share_leader/leadership.h"
#include "share_leader/share_partition.h"

namespace moldau::broker::share_leader {
namespace {

constexpr base::Duration kCoordinatorPause = std::chrono::milliseconds(100);
// Fetches get the error of a load for so long, unless a new session comes.
constexpr base::Duration kFailedLoadPause = std::chrono::milliseconds(500);
// A group that was deleted and made anew may have the same state epoch, which then fences nothing.
// So a write after such a pause compares the state first.
constexpr base::Duration kUncomparedWritePause = std::chrono::seconds(5);
constexpr base::Duration kSummaryPatience = std::chrono::seconds(1);

// Nothing when another attempt may succeed. The codes are those that Kafka's leader gives.
std::optional<Problem> lasting_problem(const ShareStateResult& result) {
  using enum wire::ErrorCode;
  switch (result.error) {
    case kFencedLeaderEpoch:
    case kFencedStateEpoch:
      return Problem{kNotLeaderOrFollower, result.message};
    case kUnknownTopicOrPartition:
      return Problem{kUnknownTopicOrPartition, result.message};
    case kInvalidRequest:
    case kGroupIdNotFound:
    case kClusterAuthorizationFailed:
    case kUnsupportedVersion:
      return Problem{kUnknownServerError, result.message};
    default:
      return std::nullopt;
  }
}

share::Stored stored_of(const ShareState& state) {
  share::Stored stored{.start = state.start_offset, .complete = 0, .ranges = {}};
  for (const StateBatch& batch : state.batches) {
    const base::Offset last = std::min(batch.last, base::Offset(INT64_MAX - 2));
    stored.ranges.push_back({{batch.first, last + 1},
                             static_cast<share::State>(batch.delivery_state),
                             batch.delivery_count});
  }
  return stored;
}

ShareState state_of(const share::Stored& stored, std::int32_t state_epoch,
                    base::LeaderEpoch leader_epoch) {
  ShareState state{state_epoch, leader_epoch, stored.start, stored.complete, {}};
  for (const share::StoredRange& range : stored.ranges) {
    state.batches.push_back(
        {range.offsets.first, range.offsets.end - 1, std::to_underlying(range.state), range.count});
  }
  return state;
}

// Where the leader's log stops having what the leader of that epoch had.
base::Offset end_of_epoch(const Partition& partition, base::LeaderEpoch epoch) {
  const replica::Replica& replica = *partition.replica();
  const base::Offset end = replica.end_offset_for(epoch, partition.log()->epochs()).end_offset;
  return end == base::kNoOffset ? replica.epoch_start() : std::min(end, replica.epoch_start());
}

// Lost records just before the one that is found may be as late, and may come back.
rt::Task<storage::Result<base::Offset>> first_offset_since(storage::Log* log, base::Timestamp time,
                                                           base::Offset end) {
  const std::optional<storage::FoundOffset> found =
      CO_TRY(co_await log->offset_for_timestamp(time, end));
  base::Offset first = found ? std::min(end, found->offset) : end;
  while (!log->wanted().empty() && first > log->log_start_offset()) {
    const storage::ReadResult read =
        CO_TRY(co_await log->read({.from = first - 1, .upto = first, .bytes_max = 1}));
    const auto batch = record::BatchView::parse(read.batches.flatten());
    if (!batch || !record::is_placeholder(batch->header()) || batch->header().base_offset >= first)
      break;
    first = batch->header().base_offset;
  }
  co_return first;
}

}  // namespace

void SharePartition::fail_load(Problem why) {
  unload(std::move(why));
  may_load_at_ = now() + kFailedLoadPause;
}

rt::Task<bool> SharePartition::succeeded(const ShareStateResult* result, std::uint64_t load) {
  if (load != load_) co_return false;
  const bool leads = led_partition() != nullptr;
  if (result->error == wire::ErrorCode::kNone && leads) {
    current_at_ = now();
    next_summary_ = now() + kSummaryPause;
    co_return true;
  }
  if (!leads) {
    unload({wire::ErrorCode::kNotLeaderOrFollower});
  } else if (std::optional<Problem> problem = lasting_problem(*result)) {
    const bool altered = result->error == wire::ErrorCode::kFencedStateEpoch;
    if (result->error == wire::ErrorCode::kClusterAuthorizationFailed) {
      shares_->log().write(
          base::LogLevel::kError,
          "cannot use the share coordinator of {}: this broker lacks ClusterAction", {name()});
    } else if (result->error == wire::ErrorCode::kInvalidRequest) {
      shares_->log().write(base::LogLevel::kWarn,
                           "cannot deliver {}: its share coordinator says \"{}\"; unless the "
                           "group was deleted, give it start offsets with moldau group reset",
                           {name(), result->message});
    }
    altered ? unload(std::move(*problem)) : fail_load(std::move(*problem));
  } else {
    shares_->log().write(base::LogLevel::kWarn,
                         "the share coordinator of {} gives {}; trying again",
                         {name(), wire::name(result->error)});
    co_await rt::sleep_for(shares_->loop(), kCoordinatorPause, shares_->scope().token());
  }
  co_return false;
}

// The state is read twice after a change of leader. The read in our epoch replaces the stored
// epoch, without which a truncation could no longer be seen, so that is mended before.
rt::Task<> SharePartition::load() {
  const std::uint64_t load = load_;
  ShareStateClient& states = shares_->shard().share_states();
  const auto ready = co_await prepared_partition(shares_->shard(), id(), base::kNoLeaderEpoch);
  if (load != load_) co_return;
  if (!ready) {
    const bool failed = ready.error() == wire::ErrorCode::kKafkaStorageError;
    co_return fail_load({failed ? ready.error() : wire::ErrorCode::kNotLeaderOrFollower});
  }
  // This does not wait. A log that only retention has loaded would drop its epochs again, which
  // tell follow_log() of missing segments.
  static_cast<void>(co_await (*ready)->log()->prepare());
  leader_epoch_ = (*ready)->replica()->leader_epoch();
  leadership_ = leadership_of(**ready);
  settings_ = shares_->settings(key_.group);
  ShareStateResult read = co_await states.summarize(key_);
  if (!co_await succeeded(&read, load)) co_return;
  const base::LeaderEpoch stored_epoch = std::max(read.state.leader_epoch, base::LeaderEpoch(0));
  const bool succeeds = stored_epoch < leader_epoch_;
  if (succeeds && read.state.start_offset != base::kNoOffset) {
    read = co_await states.read(key_, stored_epoch);
    if (load != load_) co_return;
    // Initializing stores the epoch 0, and keeps the fence. Such a state belongs to no epoch.
    if (read.error != wire::ErrorCode::kFencedLeaderEpoch) {
      if (!co_await succeeded(&read, load)) co_return;
      const base::Offset epoch_end = end_of_epoch(*led_partition(), stored_epoch);
      if (!co_await is_untruncated(&read.state, epoch_end)) co_return;
    }
  }
  read = co_await states.read(key_, leader_epoch_);
  if (!co_await succeeded(&read, load)) co_return;
  state_epoch_ = read.state.state_epoch;
  const replica::Replica* replica = led_partition()->replica();
  const bool chooses = read.state.start_offset < base::Offset(0);
  const bool unread = chooses && replica->log_end() == base::Offset(0);
  if (chooses) {
    if (!co_await choose_start(&read.state)) co_return;
  } else if (!co_await is_untruncated(&read.state,
                                      succeeds ? replica->epoch_start() : replica->log_end())) {
    co_return;
  }
  const share::Stored stored = stored_of(read.state);
  auto deliveries = std::make_unique<share::Deliveries>(stored, settings_->rules, now());
  // Before any delivery. After a crash "latest" would be another offset, and is_current() tells
  // this state from a new one by the mark.
  if (std::ranges::none_of(stored.ranges, &share::StoredRange::is_end_mark)) {
    ShareState first = state_of(deliveries->unstored(), state_epoch_, leader_epoch_);
    // DescribeShareGroupOffsets tells this from a start offset 0 that an admin has set.
    if (unread) first.delivery_complete_count = -1;
    read = co_await states.write(key_, std::move(first));
    if (!co_await succeeded(&read, load)) co_return;
  }
  if (!settings_->rules.dead_letters && !settings_->own.dead_letter_topic.empty()) {
    shares_->log().write(base::LogLevel::kWarn,
                         "{} gets no dead letters, because the feature share.version is below 2; "
                         "run moldau cluster features upgrade share.version=2",
                         {name()});
  }
  stored_start_ = stored.start;
  deliveries->inherit_locks(stored, now());
  deliveries_ = std::move(deliveries);
  phase_ = Phase::kServing;
  stored_.notify_all();
  wake_waiters();
}

rt::Task<bool> SharePartition::is_untruncated(const ShareState* state, base::Offset epoch_end) {
  const std::optional<share::Stored> kept =
      share::without_truncated(stored_of(*state), epoch_end, led_partition()->replica()->log_end());
  if (!kept) co_return true;
  // The cut would outlast this leader, and the group would get finished jobs again.
  if (led_partition()->replica()->may_lack_records()) {
    fail_load({wire::ErrorCode::kNotLeaderOrFollower});
    co_return false;
  }
  const std::uint64_t load = load_;
  shares_->loop().mark("share state cut to a truncated log");
  LOG_WARN(shares_->loop().log(), "share",
           "the state of {partition} names offsets that the log has lost or never had; the group "
           "goes on at offset {offset}",
           name(), kept->start);
  // A write can neither lower the start offset nor take a state back.
  ShareStateClient& states = shares_->shard().share_states();
  ShareStateResult result = co_await states.initialize(key_, state->state_epoch, kept->start);
  if (!co_await succeeded(&result, load)) co_return false;
  result = co_await states.write(key_, state_of(*kept, state->state_epoch, leader_epoch_));
  co_await succeeded(&result, load);
  co_return false;
}

rt::Task<bool> SharePartition::choose_start(ShareState* state) {
  using Kind = config::ShareOffsetReset::Kind;
  const std::uint64_t load = load_;
  const config::ShareOffsetReset reset = settings_->own.offset_reset;
  Partition& partition = *led_partition();
  base::Offset start = reset.kind == Kind::kEarliest ? partition.replica()->log_start()
                                                     : partition.readable_end(false);
  if (reset.kind == Kind::kByDuration) {
    const Partition::Use use(partition);
    const base::Timestamp wall = shares_->loop().wall_now();
    const auto found = co_await first_offset_since(
        partition.log(), wall - std::min(reset.duration.count(), wall.value()), start);
    if (load != load_) co_return false;
    // The search may have met damage, and passed records that the next leader has.
    if (led_partition() == nullptr) {
      unload({wire::ErrorCode::kNotLeaderOrFollower});
      co_return false;
    }
    if (!found) {
      fail_load({wire::ErrorCode::kKafkaStorageError, found.error().message});
      co_return false;
    }
    start = *found;
  }
  state->start_offset = start;
  state->batches.clear();
  co_return true;
}

// The state epoch alone does not show it: a group that was deleted and made anew may have the same.
rt::Task<bool> SharePartition::is_current() {
  const std::uint64_t load = load_;
  const ShareStateResult read = co_await shares_->shard().share_states().read(key_, leader_epoch_);
  if (!co_await succeeded(&read, load)) co_return false;
  // Ours has at least its mark.
  if (read.state.state_epoch == state_epoch_ && !read.state.batches.empty() &&
      read.state.start_offset >= stored_start_ && !deliveries_->is_behind(stored_of(read.state))) {
    co_return true;
  }
  unload({wire::ErrorCode::kNotLeaderOrFollower});
  co_return false;
}

// In a new leader epoch the locks stay, and the read stores the epoch.
rt::Task<> SharePartition::check() {
  const base::LeaderEpoch epoch = led_partition()->replica()->leader_epoch();
  // The metadata has skipped an epoch. Another leader that has served the group has stored its own.
  if (epoch.value() - 1 > leader_epoch_.value()) {
    const std::uint64_t load = load_;
    const ShareStateResult summary = co_await shares_->shard().share_states().summarize(key_);
    if (!co_await succeeded(&summary, load)) co_return;
    if (summary.state.leader_epoch > leader_epoch_) {
      co_return unload({wire::ErrorCode::kNotLeaderOrFollower});
    }
  }
  leader_epoch_ = epoch;
  if (!co_await is_current()) co_return;
  phase_ = Phase::kServing;
  wake_waiters();
}

// Unlike a read it writes no record, but it may come from a deposed coordinator.
rt::Task<> SharePartition::compare_summary() {
  const std::uint64_t load = load_;
  const ShareStateResult summary =
      co_await shares_->shard().share_states().summarize(key_, kSummaryPatience);
  next_summary_ = now() + kSummaryPause;
  if (load != load_ || summary.error != wire::ErrorCode::kNone) co_return;
  if (summary.state.state_epoch != state_epoch_ || summary.state.start_offset < stored_start_) {
    phase_ = Phase::kChecking;
  }
}

rt::Task<> SharePartition::store() {
  if (now() - current_at_ > kUncomparedWritePause) {
    if (!co_await is_current()) co_return;
  }
  const std::uint64_t load = load_;
  const std::uint64_t version = deliveries_->version();
  const base::Offset start = deliveries_->start();
  ++shares_->counts().writes;
  const ShareStateResult result = co_await shares_->shard().share_states().write(
      key_, state_of(deliveries_->unstored(), state_epoch_, leader_epoch_));
  const bool failed = result.error != wire::ErrorCode::kNone;
  if (failed) ++shares_->counts().write_errors;
  if (load != load_) co_return;
  if (failed) {
    failed_version_ = version;
  } else {
    deliveries_->stored(version);
    stored_start_ = start;
    current_at_ = now();
    next_summary_ = now() + kSummaryPause;
  }
  stored_.notify_all();
  if (failed) co_await succeeded(&result, load);
}

}  // namespace moldau::broker::share_leader
