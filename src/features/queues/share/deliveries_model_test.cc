// Deliveries against a model with one entry for each offset, under a seed: members acquire and
// acknowledge, locks expire, writes fail or arrive late, the log's start moves, and leaders crash.
// Records have keys and timestamps, and the settings for back-off, order and delay change.
// The log has holes, aborted batches, markers and compacted batches, and memory gets short.
// share_planted_test compiles this again, and shows that the model finds planted bugs.
#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include "base/planted.h"
#include "base/rng.h"
#include "share/deliveries.h"

namespace moldau::share {
namespace {

constexpr std::int64_t kModelOffsets = 400;
constexpr base::Duration kModelLock = std::chrono::seconds(10);

// Merges writes as Kafka's share coordinator does.
struct ModelCoordinator {
  void write(const Stored& stored) {
    start = std::max(start, stored.start);
    for (const StoredRange& range : stored.ranges) {
      for (base::Offset at = range.offsets.first; at < range.offsets.end; at += 1) {
        entries[at] = std::max(entries[at], std::pair(range.count, range.state));
      }
    }
  }
  [[nodiscard]] Stored read() const {
    Stored stored{start, 0, {}};
    for (const auto& [at, entry] : entries) {
      stored.ranges.push_back({{at, at + 1}, entry.second, entry.first});
    }
    return stored;
  }

  base::Offset start{0};
  std::map<base::Offset, std::pair<std::int16_t, State>> entries;
};

class ShareModel {
 public:
  ShareModel(std::uint64_t seed, bool waits) : rng_(seed), waits_(waits) {
    rules_ = {.lock_duration = kModelLock,
              .delivery_count_limit = static_cast<std::int32_t>(rng_.between(2, 6)),
              .locks_max = rng_.between(5, 60),
              .dead_letters = true};
    const std::uint64_t keys = 2 + rng_.below(30);
    for (base::Offset at(0); at.value() < kModelOffsets;) {
      const Offsets offsets{at, at + rng_.between(1, 9)};
      const std::uint64_t kind = rng_.below(10);
      if (kind != 0 || offsets.end.value() >= kModelOffsets) {
        log_.push_back({offsets, 10, kind > 1, false, kind == 2, kind == 3});
      }
      for (; at < offsets.end; at += 1) {
        if (kind <= 2) continue;
        if (kind == 3 && rng_.below(2) == 0) {
          removed_.push_back({at, at + 1});
          continue;
        }
        records_[at].key = rng_.below(keys);
        records_[at].timestamp = base::Timestamp(rng_.between(0, 300 * at.value() + 20'000));
      }
    }
    crash();
    change_settings();
  }

  void step() {
    const std::uint64_t choice = rng_.below(100);
    if (choice < 1) return change_settings();
    if (choice < 8) return check_progress();
    if (choice < 14) return learn();
    if (choice < 35) return acquire();
    if (choice < 65) return acknowledge();
    if (choice < 80) return write();
    if (choice < 87) return write_letters();
    if (choice < 91) return release();
    if (choice < 96) return pass_time();
    if (choice < 98) return crash();
    log_start_ = std::min(log_start_ + rng_.between(0, 6), log_.back().offsets.end);
    deliveries_.pass_log_start(log_start_);
    for (auto& [at, record] : records_) record.settled = record.settled || at < log_start_;
    unlock_if([this](base::Offset at, const Record&) { return at < log_start_; });
  }

  // Without faults everything comes to its end.
  void finish() {
    for (int round = 0; deliveries_.start() < log_.back().offsets.end; ++round) {
      ASSERT_LT(round, 10'000);
      learn();
      acquire();
      acknowledge();
      if (waits_ && round % 4 == 0) pass_time();
      store();
      write_letters();
    }
    for (const auto& [at, record] : records_) {
      EXPECT_TRUE(record.accepted || record.lettered || at < log_start_) << "lost: " << at.value();
    }
  }

 private:
  struct Record {
    std::uint64_t key = kNoKey;
    base::Timestamp timestamp;
    std::optional<base::Instant> failed_at;  // while its back-off runs
    bool overtaken = false;                  // a later one of its key was delivered under the order
    const Holder* holder = nullptr;
    base::Instant deadline;
    std::int16_t count = 0;  // of the last delivery that this leader knows of
    bool accepted = false;
    bool lettered = false;
    bool settled = false;                     // for this leader
    std::optional<std::uint64_t> confirm_at;  // a version
    bool confirmed = false;
  };

  [[nodiscard]] bool backs_off(const Record& record) const {
    base::Milliseconds64 wait = rules_.backoff;
    for (int count = 1; count < record.count; ++count) wait *= 2;
    return record.failed_at && now_ < *record.failed_at + std::min(wait, rules_.backoff_max);
  }
  [[nodiscard]] bool is_early(const Record& record) const {
    return rules_.delay && time_ < record.timestamp + rules_.delay->count();
  }
  [[nodiscard]] bool follows(base::Offset at, const Record& record) const {
    return rules_.ordered && record.key != kNoKey &&
           std::any_of(records_.begin(), records_.find(at), [&](const auto& earlier) {
             return earlier.second.key == record.key && !earlier.second.settled;
           });
  }

  void fail(Record& record) const {
    record.holder = nullptr;
    record.failed_at = now_;
    record.settled = record.settled || record.count >= rules_.delivery_count_limit;
  }

  void change_settings() {
    deliveries_.set_short_of_memory(rng_.below(4) == 0);
    if (!waits_) return;
    for (auto& [at, record] : records_) {
      if (!backs_off(record)) record.failed_at.reset();
    }
    rules_.backoff = std::chrono::seconds(rng_.between(0, 2) * 3);
    rules_.backoff_max = std::chrono::seconds(rng_.between(2, 20));
    rules_.ordered = rng_.below(3) > 0;
    rules_.delay.reset();
    if (rng_.below(2) == 0) rules_.delay = std::chrono::seconds(rng_.between(0, 5));
    deliveries_.set_rules(rules_);
    deliveries_.expire(now_);
  }

  // Reads some offsets, from an offset that may be outdated by now.
  void learn() {
    const std::optional<base::Offset> unknown = deliveries_.unknown_offset();
    if (!unknown || *unknown >= log_.back().offsets.end) return;
    const base::Offset from = *unknown + (rng_.below(8) == 0 ? rng_.between(-9, 9) : 0);
    Outline outline{{from, std::min(from + rng_.between(1, 30), log_.back().offsets.end)}};
    for (const auto& [at, record] : records_) {
      if (!outline.offsets.contains(at)) continue;
      outline.records.push_back({at, record.timestamp, record.key});
    }
    const std::size_t few = deliveries_.schedule().size() + rng_.below(4);
    deliveries_.learn(outline, rng_.below(4) == 0 ? few : kScheduledRunsMax);
  }

  // While locks are left, the next acquisition reaches the first record that nothing makes wait.
  void check_progress() {
    advance(std::chrono::milliseconds(50));  // for keys that are ahead of the others
    const base::Offset end = log_.back().offsets.end;
    std::optional<base::Offset> next;
    do {
      next = deliveries_.next_offset();
      if (next == deliveries_.unknown_offset()) learn();
      static_cast<void>(deliveries_.acquire({{base::Offset(0), end}, log_, removed_}, {}));
    } while (next != deliveries_.next_offset() ||
             (next && *next < end && next == deliveries_.unknown_offset()));
    if (deliveries_.locked() >= rules_.locks_max) return;
    for (const auto& [at, record] : records_) {
      if (record.settled) continue;
      if (at >= deliveries_.horizon().value_or(end)) return;
      if (record.holder != nullptr || backs_off(record) || is_early(record)) continue;
      if (follows(at, record)) continue;
      ASSERT_LE(next.value_or(end), at) << "no progress";
      return;
    }
  }

  void check_waits(base::Offset at, const Record& record) {
    ASSERT_FALSE(record.overtaken) << "delivered after a later record of its key: " << at.value();
    ASSERT_FALSE(backs_off(record)) << "delivered in its back-off: " << at.value();
    ASSERT_FALSE(is_early(record)) << "delivered early: " << at.value();
    ASSERT_FALSE(follows(at, record)) << "delivered before an earlier one ends: " << at.value();
    if (!rules_.ordered || record.key == kNoKey) return;
    for (auto& [earlier_at, earlier] : records_) {
      if (earlier_at < at && earlier.key == record.key) earlier.overtaken = true;
    }
  }

  void unlock_if(auto is_due, std::int64_t reserved = 0) {
    for (auto& [at, record] : records_) {
      if (record.holder != nullptr && is_due(at, record)) fail(record);
    }
    const auto locked = std::ranges::count_if(
        records_, [](const auto& entry) { return entry.second.holder != nullptr; });
    ASSERT_EQ(deliveries_.locked(), locked + reserved);
  }

  void acquire() {
    const std::optional<base::Offset> from =
        deliveries_.next_offset(base::Offset(rng_.between(-kModelOffsets, kModelOffsets)));
    if (!from) return;
    const auto first = std::ranges::find_if(log_, [&](auto& b) { return b.offsets.end > *from; });
    if (first == log_.end()) return;
    const std::span<const LogBatch> read(first,
                                         first + std::min(log_.end() - first, rng_.between(1, 6)));
    const AcquireTerms terms{.holder = holders_[rng_.below(holders_.size())],
                             .records_max = rng_.between(1, 20),
                             .batch_size = rng_.between(1, 20),
                             .strict = rng_.below(2) == 0,
                             .bytes_max = rng_.below(60),
                             .first_may_exceed = true};
    const Acquisition got =
        deliveries_.acquire({{*from, read.back().offsets.end}, read, removed_}, terms);
    ASSERT_LT(deliveries_.locked(), rules_.locks_max + 9) << "more than one further batch";
    EXPECT_TRUE(!terms.strict || got.records <= terms.records_max);
    const std::optional<std::uint64_t> fence = deliveries_.fence();
    if (rng_.below(10) == 0) pass_time(got.records);
    if (rng_.below(10) == 0) return deliveries_.give_back(*terms.holder);
    while (got.records > 0 && deliveries_.stored_version() < fence) write();
    ASSERT_TRUE(deliveries_.deliver(*terms.holder, got.ranges, now_));
    for (const Acquired& range : got.ranges) {
      for (base::Offset at = range.offsets.first; at < range.offsets.end; at += 1) {
        ASSERT_TRUE(records_.contains(at) && at >= log_start_) << at.value();
        ASSERT_TRUE(std::ranges::any_of(
            got.batches, [&](std::size_t place) { return read[place].offsets.contains(at); }));
        Record& record = records_[at];
        ASSERT_TRUE(record.holder == nullptr && !record.settled && !record.confirmed) << at.value();
        check_waits(at, record);
        ASSERT_EQ(range.count, record.count + 1);
        ASSERT_LE(range.count, rules_.delivery_count_limit);
        ASSERT_TRUE(range.count < rules_.delivery_count_limit || got.records == 1) << "not alone";
        record.count = range.count;
        record.failed_at.reset();
        record.holder = terms.holder.get();
        record.deadline = now_ + kModelLock;
      }
    }
  }

  void acknowledge() {
    const Holder* holder = holders_[rng_.below(holders_.size())].get();
    const bool trespasses = rng_.below(10) == 0;
    bool valid = true;
    std::vector<Acknowledgement> runs;
    for (const auto& [at, record] : records_) {
      if (at < std::max(deliveries_.start(), log_start_) || rng_.below(3) == 0) continue;
      if (record.holder != holder && !(trespasses && valid)) continue;
      valid = valid && record.holder == holder;
      const auto type = static_cast<std::int8_t>(std::max<std::int64_t>(rng_.between(-2, 4), 1));
      ASSERT_TRUE(add_batch(runs, at, at, std::array{type}, true));
    }
    ASSERT_EQ(deliveries_.acknowledge(holder->member, runs, now_).has_value(), valid);
    if (!valid) return;
    for (const auto& [offsets, type] : runs) {
      for (base::Offset at = offsets.first; at < offsets.end; at += 1) {
        Record& record = records_[at];
        record.deadline = now_ + kModelLock;
        if (type != AckType::kRenew) record.holder = nullptr;
        record.accepted = record.accepted || type == AckType::kAccept;
        record.settled = type == AckType::kAccept || type == AckType::kReject;
        if (record.settled) record.confirm_at = deliveries_.version();
        if (type == AckType::kRelease) fail(record);
      }
    }
  }

  void confirm(std::uint64_t version) {
    deliveries_.stored(version);
    for (auto& [at, record] : records_) {
      record.confirmed = record.confirmed || (record.confirm_at && *record.confirm_at <= version);
    }
  }
  void store() {
    coordinator_.write(deliveries_.unstored());
    confirm(deliveries_.version());
  }

  // Ends the write that is under way, in any way, and begins the next.
  void write() {
    const std::uint64_t fate = rng_.below(6);
    if (under_way_ && fate > 0) coordinator_.write(under_way_->second);
    if (under_way_ && fate > 1) confirm(under_way_->first);
    if (under_way_) late_.push_back(under_way_->second);
    if (!late_.empty() && fate == 2) coordinator_.write(late_[rng_.below(late_.size())]);
    ASSERT_FALSE(deliveries_.is_behind(coordinator_.read()));
    under_way_.emplace(deliveries_.version(), deliveries_.unstored());
  }

  void write_letters() {
    const std::vector<DeadLetters> letters = deliveries_.dead_letters(rng_.between(1, 20));
    for (const DeadLetters& range : letters) {
      for (base::Offset at = range.offsets.first; at < range.offsets.end; at += 1) {
        ASSERT_GE(coordinator_.entries[at].second, State::kArchiving);
        records_.at(at).lettered = true;
      }
    }
    deliveries_.archive(letters);
  }

  void release() {
    const Holder* holder = holders_[rng_.below(holders_.size())].get();
    deliveries_.release(holder->session, now_);
    unlock_if([holder](base::Offset, const Record& record) { return record.holder == holder; });
  }

  void pass_time(std::int64_t reserved = 0) {
    const std::int64_t seconds = rng_.between(1, 8);
    // The cluster's time may be set back, but a response that is under way is not called back.
    time_ += 1000 * (reserved == 0 && rng_.below(10) == 0 ? -seconds : seconds);
    deliveries_.set_time(time_);
    advance(std::chrono::seconds(seconds), reserved);
  }

  void advance(base::Duration time, std::int64_t reserved = 0) {
    now_ = now_ + time;
    deliveries_.expire(now_);
    unlock_if([this](base::Offset, const Record& record) { return record.deadline <= now_; },
              reserved);
  }

  // The new leader's epoch fences the writes of the old one.
  void crash() {
    under_way_.reset();
    late_.clear();
    deliveries_ = Deliveries(coordinator_.read(), rules_, now_);
    deliveries_.pass_log_start(log_start_);
    deliveries_.set_time(time_);
    for (auto& [at, record] : records_) {
      record.holder = nullptr;
      const auto stored = coordinator_.entries.find(at);
      const auto [count, state] = stored == coordinator_.entries.end()
                                      ? std::pair(std::int16_t{0}, State::kAvailable)
                                      : stored->second;
      record.count = count;
      record.settled = at < std::max(coordinator_.start, log_start_) || state > State::kAcquired;
      record.failed_at = count > 0 ? std::optional(now_) : std::nullopt;
      record.confirm_at.reset();
    }
  }

  base::Rng rng_;
  bool waits_;
  Rules rules_;
  std::vector<LogBatch> log_;
  std::vector<Offsets> removed_;
  base::Offset log_start_{0};
  std::map<base::Offset, Record> records_;
  std::array<std::shared_ptr<const Holder>, 3> holders_{std::make_shared<Holder>("a", 1),
                                                        std::make_shared<Holder>("b", 2),
                                                        std::make_shared<Holder>("c", 3)};
  base::Instant now_;
  base::Timestamp time_{0};
  ModelCoordinator coordinator_;
  std::optional<std::pair<std::uint64_t, Stored>> under_way_;
  std::vector<Stored> late_;
  Deliveries deliveries_{Stored{}, Rules{}, {}};
};

void run_models(bool waits, std::uint64_t seeds, auto has_failed) {
  for (std::uint64_t seed = 1; seed <= seeds && !has_failed(); ++seed) {
    SCOPED_TRACE(seed);
    ShareModel model(seed, waits);
    for (int step = 0; step < 600 && !has_failed(); ++step) model.step();
    if (!has_failed()) model.finish();
  }
}

#ifndef MOLDAU_PLANTED_BUGS

// Guards: queue
TEST(DeliveriesModel, NoRecordIsLostLockedTwiceOrDeliveredAfterAConfirmation) {
  run_models(false, 60, HasFailure);
}

TEST(DeliveriesModel, ARecordWaitsForItsBackoffItsTimeAndItsKeyAndNoLonger) {
  run_models(true, 40, HasFailure);
}

#else

base::PlantedBug planted_in_model = base::PlantedBug::kNone;

std::string first_failure_with(base::PlantedBug bug) {
  planted_in_model = bug;
  testing::TestPartResultArray failures;
  const testing::ScopedFakeTestPartResultReporter reporter(&failures);
  run_models(true, 60, [&] { return failures.size() > 0; });
  return failures.size() == 0 ? "" : failures.GetTestPartResult(0).message();
}

TEST(DeliveriesModel, FindsEachPlantedBug) {
  using enum base::PlantedBug;
  for (const auto& [bug, words] : {std::pair(kOrderNotFenced, "after a later record of its key"),
                                   std::pair(kUnknownKeyPassed, "before an earlier one ends"),
                                   std::pair(kBackoffForgotten, "in its back-off")}) {
    const std::string failure = first_failure_with(bug);
    EXPECT_TRUE(failure.contains(words)) << words << ": " << failure;
  }
}

#endif

}  // namespace
}  // namespace moldau::share

#ifdef MOLDAU_PLANTED_BUGS
bool moldau::base::planted(PlantedBug bug) { return bug == share::planted_in_model; }
#endif
