// Deliveries against a model with one entry for each offset, under a seed: members acquire and
// acknowledge, locks expire, writes fail or arrive late, the log's start moves, and leaders crash.
#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include <gtest/gtest.h>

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
  explicit ShareModel(std::uint64_t seed) : rng_(seed) {
    rules_ = {.lock_duration = kModelLock,
              .delivery_count_limit = static_cast<std::int32_t>(rng_.between(2, 6)),
              .locks_max = rng_.between(5, 60),
              .dead_letters = true};
    for (base::Offset at(0); at.value() < kModelOffsets;) {
      const Offsets offsets{at, at + rng_.between(1, 9)};
      const std::uint64_t kind = rng_.below(8);
      if (kind != 0 || offsets.end.value() >= kModelOffsets)
        log_.push_back({offsets, 10, kind > 1});
      for (; at < offsets.end; at += 1) {
        if (kind > 1) records_[at] = {};
      }
    }
    crash();
  }

  void step() {
    const std::uint64_t choice = rng_.below(100);
    if (choice < 30) return acquire();
    if (choice < 65) return acknowledge();
    if (choice < 80) return write();
    if (choice < 87) return write_letters();
    if (choice < 91) return release();
    if (choice < 96) return pass_time();
    if (choice < 98) return crash();
    log_start_ = std::min(log_start_ + rng_.between(0, 6), log_.back().offsets.end);
    deliveries_.pass_log_start(log_start_);
    unlock_if([this](base::Offset at, const Record&) { return at < log_start_; });
  }

  // Without faults everything comes to its end.
  void finish() {
    for (int round = 0; deliveries_.start() < log_.back().offsets.end; ++round) {
      ASSERT_LT(round, 10'000);
      acquire();
      acknowledge();
      store();
      write_letters();
    }
    for (const auto& [at, record] : records_) {
      EXPECT_TRUE(record.accepted || record.lettered || at < log_start_) << "lost: " << at.value();
    }
  }

 private:
  struct Record {
    const Holder* holder = nullptr;
    base::Instant deadline;
    std::int16_t count = 0;  // of the last delivery by this leader
    bool accepted = false;
    bool lettered = false;
    bool settled = false;                     // for this leader
    std::optional<std::uint64_t> confirm_at;  // a version
    bool confirmed = false;
  };

  void unlock_if(auto is_due, std::int64_t reserved = 0) {
    for (auto& [at, record] : records_) {
      if (record.holder != nullptr && is_due(at, record)) record.holder = nullptr;
    }
    const auto locked = std::ranges::count_if(
        records_, [](const auto& entry) { return entry.second.holder != nullptr; });
    ASSERT_EQ(deliveries_.locked(), locked + reserved);
  }

  void acquire() {
    const std::optional<base::Offset> from = deliveries_.next_offset();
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
    const Acquisition got = deliveries_.acquire({{*from, read.back().offsets.end}, read}, terms);
    EXPECT_TRUE(!terms.strict || got.records <= terms.records_max);
    if (rng_.below(10) == 0) pass_time(got.records);
    if (rng_.below(10) == 0) return deliveries_.give_back(*terms.holder);
    ASSERT_TRUE(deliveries_.deliver(*terms.holder, got.ranges, now_));
    for (const Acquired& range : got.ranges) {
      for (base::Offset at = range.offsets.first; at < range.offsets.end; at += 1) {
        ASSERT_TRUE(records_.contains(at) && at >= log_start_) << at.value();
        ASSERT_TRUE(std::ranges::any_of(
            got.batches, [&](std::size_t place) { return read[place].offsets.contains(at); }));
        Record& record = records_[at];
        ASSERT_TRUE(record.holder == nullptr && !record.settled && !record.confirmed) << at.value();
        ASSERT_TRUE(record.count == 0 || range.count == record.count + 1);
        ASSERT_LE(range.count, rules_.delivery_count_limit);
        record.count = range.count;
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
    deliveries_.release(holder->session);
    unlock_if([holder](base::Offset, const Record& record) { return record.holder == holder; });
  }

  void pass_time(std::int64_t reserved = 0) {
    now_ = now_ + std::chrono::seconds(rng_.between(1, 8));
    deliveries_.expire(now_);
    unlock_if([this](base::Offset, const Record& record) { return record.deadline <= now_; },
              reserved);
  }

  // The new leader's epoch fences the writes of the old one.
  void crash() {
    under_way_.reset();
    late_.clear();
    deliveries_ = Deliveries(coordinator_.read(), rules_);
    deliveries_.pass_log_start(log_start_);
    for (auto& [at, record] : records_) {
      record.holder = nullptr;
      record.count = 0;
      record.settled = false;
      record.confirm_at.reset();
    }
  }

  base::Rng rng_;
  Rules rules_;
  std::vector<LogBatch> log_;
  base::Offset log_start_{0};
  std::map<base::Offset, Record> records_;
  std::array<std::shared_ptr<const Holder>, 3> holders_{std::make_shared<Holder>("a", 1),
                                                        std::make_shared<Holder>("b", 2),
                                                        std::make_shared<Holder>("c", 3)};
  base::Instant now_;
  ModelCoordinator coordinator_;
  std::optional<std::pair<std::uint64_t, Stored>> under_way_;
  std::vector<Stored> late_;
  Deliveries deliveries_{Stored{}, Rules{}};
};

// Guards: queue
TEST(DeliveriesModel, NoRecordIsLostLockedTwiceOrDeliveredAfterAConfirmation) {
  for (std::uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ShareModel model(seed);
    for (int step = 0; step < 600 && !HasFailure(); ++step) model.step();
    if (!HasFailure()) model.finish();
  }
}

}  // namespace
}  // namespace moldau::share
