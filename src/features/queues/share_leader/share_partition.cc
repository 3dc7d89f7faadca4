// The task of a share partition, and what requests do with it.
#include "share_leader/share_partition.h"

#include <algorithm>
#include <utility>

namespace moldau::broker::share_leader {
namespace {

// How long a share partition without a state stays, to tell fetches why.
constexpr base::Duration kUnloadedStay = std::chrono::seconds(1);
// In place of kShareIdleTime when others need the room. Consumers fetch twice a second.
constexpr base::Duration kCrowdedStay = std::chrono::seconds(3);

}  // namespace

SharePartition::SharePartition(LoopShares& shares, SharePartitionKey key, base::PoolOwner owner)
    : shares_(&shares),
      key_(std::move(key)),
      load_(shares.next_load()),
      used_at_(now()),
      hold_(shares.shard().answer_budget()),
      charge_(shares.node(), owner),
      work_(shares.loop()),
      stored_(shares.loop()) {}

rt::Task<> SharePartition::run() {
  rt::Scope& scope = shares_->scope();
  while (!scope.stop_requested()) {
    look();
    if (is_idle()) break;
    follow_memory();
    if (deliveries_ != nullptr && !writing_letters_ && !deliveries_->dead_letters(1).empty()) {
      writing_letters_ = true;
      scope.spawn(write_letters(shared_from_this()));
    }
    if (phase_ == Phase::kLoading) {
      co_await load();
    } else if (phase_ == Phase::kChecking) {
      co_await check();
    } else if (deliveries_ != nullptr && deliveries_->stored_version() < deliveries_->version()) {
      co_await store();
    } else if (deliveries_ != nullptr && now() >= next_summary_) {
      co_await compare_summary();
    } else {
      sleeps_until_ = next_look();
      co_await work_.wait(sleeps_until_, scope.token());
    }
  }
  unload({wire::ErrorCode::kNotLeaderOrFollower});
  leave();
}

bool SharePartition::is_idle() const {
  if (!waiters_.empty()) return false;
  const bool has_retries = deliveries_ != nullptr && deliveries_->has_retries();
  const base::Duration usual = has_retries ? kRetriesIdleTime : kShareIdleTime;
  const base::Duration stay = shares_->crowded() ? kCrowdedStay : usual;
  if (now() - used_at_ < (phase_ == Phase::kUnloaded ? kUnloadedStay : stay)) return false;
  return deliveries_ == nullptr || (deliveries_->locked() == 0 && deliveries_->archiving() == 0 &&
                                    deliveries_->waiting().backoff == 0 &&
                                    deliveries_->stored_version() == deliveries_->version());
}

base::Instant SharePartition::next_look() const {
  if (deliveries_ == nullptr) return now() + kUnloadedStay;
  base::Instant at = std::min(next_summary_, deliveries_->wake_at());
  if (const std::optional<base::Timestamp> due = deliveries_->next_due()) {
    const base::Timestamp time = shares_->loop().time_bounds().earliest;
    const base::Timestamp last = time + (kSummaryPause / base::Milliseconds64(1));
    at = std::min(at, now() + base::Milliseconds64(std::min(*due, last) - time));
  }
  if (!at_limit_as_.empty()) at = std::min(at, at_limit_until_);
  if (shares_->crowded()) at = std::min(at, now() + kCrowdedStay);
  return ahead_.size() > 0 && !sifting_ ? std::min(at, ahead_used_at_ + kReadAheadTime) : at;
}

void SharePartition::unload(Problem why) {
  phase_ = Phase::kUnloaded;
  load_ = shares_->next_load();
  problem_ = std::move(why);
  deliveries_.reset();
  charge_.set(0);
  end_waiting_limit();
  ++view_;
  failed_version_ = 0;
  barren_ = {};
  drop_read();
  stored_.notify_all();
  work_.notify_all();
  wake_waiters();
}

Partition* SharePartition::led_partition() const {
  Partition* partition = shares_->shard().partitions().find_awake(id());
  const base::LeaderEpoch epoch = deliveries_ == nullptr ? leader_epoch_ : base::kNoLeaderEpoch;
  const bool leads = partition != nullptr && !leadership_.expired() &&
                     partition->check_read(epoch) == wire::ErrorCode::kNone;
  return leads ? partition : nullptr;
}

std::string SharePartition::name() const {
  const ImagePtr image = shares_->shard().image();
  const metadata::Topic* topic = image->topic(key_.topic);
  return (topic == nullptr ? key_.topic.to_string() : topic->name.value()) + "-" +
         std::to_string(key_.partition.value()) + " of group " + key_.group.value();
}

Partition* SharePartition::look() {
  if (deliveries_ == nullptr) return nullptr;
  Partition* partition = led_partition();
  // A disk that has lost appends shortens the log under its leader.
  if (partition == nullptr || partition->replica()->log_end() <
                                  std::max(deliveries_->end(), deliveries_->schedule().end())) {
    unload({wire::ErrorCode::kNotLeaderOrFollower});
    return nullptr;
  }
  if (partition->replica()->leader_epoch() != leader_epoch_) begin_check();
  if (!std::exchange(watching_, true)) partition->watch(*this);
  const std::uint64_t version = deliveries_->version();
  const bool freed = follow_settings();
  follow_log(*partition);
  const bool due = follow_time();
  // A sift that outlasted its read would begin again for ever.
  if (ahead_.size() > 0 && !sifting_ && now() >= ahead_used_at_ + kReadAheadTime) drop_read();
  if (deliveries_->version() != version || freed || due) changed();
  return partition;
}

bool SharePartition::follow_settings() {
  auto settings = shares_->settings(key_.group);
  if (settings == settings_) return false;
  if (settings->own.read_committed != settings_->own.read_committed) {
    drop_read();
    deliveries_->forget_outlines();
    ++view_;
  }
  const share::Rules before = std::exchange(settings_, std::move(settings))->rules;
  const share::Rules& rules = settings_->rules;
  deliveries_->set_rules(rules);
  return rules != before && (rules.lets_records_wait() || before.lets_records_wait());
}

// By the earliest of the clocks, so that no record comes early when one of them is wrong.
bool SharePartition::follow_time() {
  const bool due =
      settings_->rules.delay && deliveries_->set_time(shares_->loop().time_bounds().earliest);
  return deliveries_->expire(now()) || due;
}

// A replica stops leading to fill a hole, so records come back only with a new load.
void SharePartition::follow_log(const Partition& partition) {
  const base::Offset start = partition.replica()->log_start();
  const replica::MissingStart missing = partition.recovery().keeper.missing_start();
  const bool others_may_have = missing.from < missing.upto && !partition.replica()->is_sole();
  deliveries_->pass_log_start(others_may_have ? missing.from : start);
  if (others_may_have) deliveries_->await({missing.from, missing.upto});
  if (partition.log()->wanted().empty() &&
      deliveries_->stop_awaiting(std::max(start, missing.upto)))
    drop_read();
}

bool SharePartition::awaits_records() const {
  const Partition* partition = led_partition();
  return partition == nullptr || !partition->log()->wanted().empty();
}

void SharePartition::changed() {
  const share::Tally tally = deliveries_->take_tally();
  shares_->counts().expired += tally.expired;
  shares_->counts().at_limit += tally.at_limit;
  trace_losses(tally);
  work_.notify_all();
  const bool keys_waited = std::exchange(keys_wait_, deliveries_->waiting().key > 0);
  if (deliveries_->next_offset() || (keys_wait_ && !keys_waited)) wake_waiters();
}

std::optional<base::Instant> SharePartition::holds_up_since(std::string_view member) const {
  if (deliveries_ == nullptr || deliveries_->waiting().key == 0) return std::nullopt;
  return deliveries_->locked_at(member);
}

void SharePartition::wake_waiters() {
  for (rt::Signal* waiter : waiters_) waiter->notify_all();
}

void SharePartition::woken() {
  watching_ = false;
  wake_waiters();
}

void SharePartition::join() {
  used_at_ = now();
  may_load_at_ = {};
  begin_check();
}

void SharePartition::begin_check() {
  if (phase_ != Phase::kServing) return;
  phase_ = Phase::kChecking;
  work_.notify_all();
}

share::Acquisition SharePartition::acquire(const share::AcquireTerms& terms,
                                           base::ByteChain& records) {
  const std::uint64_t version = deliveries_->version();
  share::Acquisition acquisition = deliveries_->acquire(stretch(), terms);
  if (acquisition.records > 0) {
    read_unused_ = false;
    acquired_from_ = acquisition.ranges.front().offsets.first;
  }
  ahead_.append_batches(acquisition.batches, records);
  ahead_used_at_ = now();
  const base::Offset next = deliveries_->next_offset(cursor_).value_or(deliveries_->end());
  // The records that wait will come from the same read.
  const bool passed = !ahead_.stretch().offsets.contains(next) &&
                      (!is_scheduled() || deliveries_->waiting() == share::Waiting());
  if (passed || !hold_.budget().is_ample()) drop_read();
  if (deliveries_->version() != version || next_look() < sleeps_until_) work_.notify_all();
  return acquisition;
}

std::optional<Ticket> SharePartition::fence(std::optional<Ticket> own) {
  std::optional<Ticket> for_order;
  if (const auto version = deliveries_->fence()) for_order = Ticket{load_, *version};
  if (own && own->load == load_) return for_order ? for_order : own;
  const Partition* partition = led_partition();
  if (partition != nullptr && partition->replica()->is_sole()) return for_order;
  deliveries_->touch();
  work_.notify_all();
  return Ticket{load_, deliveries_->version()};
}

bool SharePartition::deliver(const share::Holder& holder, std::span<const share::Acquired> ranges) {
  if (look() == nullptr || !deliveries_->deliver(holder, ranges, now())) return false;
  for (const share::Acquired& range : ranges) shares_->counts().acquired += range.offsets.size();
  if (next_look() < sleeps_until_) work_.notify_all();
  return true;
}

void SharePartition::give_back(const share::Holder& holder) {
  if (deliveries_ == nullptr) return;
  deliveries_->give_back(holder);
  changed();
}

rt::Task<> SharePartition::await_load(base::Instant deadline) {
  used_at_ = now();
  if (look() != nullptr || now() < may_load_at_) co_return;
  phase_ = Phase::kLoading;
  work_.notify_all();
  const rt::StopToken token = shares_->scope().token();
  while (phase_ == Phase::kLoading && now() < deadline && !token.stop_requested()) {
    co_await stored_.wait(deadline, token);
  }
}

std::expected<std::optional<Ticket>, Problem> SharePartition::acknowledge(
    std::string_view member, std::span<const share::Acknowledgement> runs) {
  used_at_ = now();
  if (look() == nullptr) {
    return std::unexpected(Problem{wire::ErrorCode::kInvalidRecordState,
                                   "The leader has loaded the state anew, without the locks."});
  }
  if (const auto done = deliveries_->acknowledge(member, runs, now()); !done) {
    return std::unexpected(Problem{done.error().error, std::string(done.error().message)});
  }
  bool only_renews = true;
  for (const share::Acknowledgement& run : runs) {
    // The client chooses how far a run reaches below the start offset.
    shares_->counts().acknowledged[static_cast<std::size_t>(run.type)] +=
        std::min<std::int64_t>(run.offsets.size(), INT32_MAX);
    only_renews = only_renews && run.type == share::AckType::kRenew;
  }
  // Under an order, a deposed leader must not extend a lock that its successor has inherited.
  if (only_renews && !settings_->rules.ordered) return std::nullopt;
  // Also when nothing has changed: who has settled these offsets may still wait for the write.
  deliveries_->touch();
  changed();
  return Ticket{load_, deliveries_->version()};
}

void SharePartition::release(std::uint64_t session) {
  if (look() == nullptr) return;
  deliveries_->release(session, now());
  changed();
}

rt::Task<Problem> SharePartition::confirm(Ticket ticket, base::Instant deadline,
                                          rt::StopToken token) {
  while (ticket.load == load_) {
    if (deliveries_->stored_version() >= ticket.version) co_return Problem{};
    if (failed_version_ >= ticket.version || now() >= deadline || token.stop_requested()) {
      co_return Problem{wire::ErrorCode::kCoordinatorNotAvailable,
                        "The share coordinator has not confirmed the write, which may still "
                        "take effect."};
    }
    co_await stored_.wait(deadline, token);
  }
  co_return problem_ ? problem_ : Problem{wire::ErrorCode::kNotLeaderOrFollower};
}

}  // namespace moldau::broker::share_leader
