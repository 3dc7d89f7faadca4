// The share coordinator with a log of its own, which is pruned as it says.
#include "coord/share_coordinator.h"

#include <deque>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "coord/group_partition.h"
#include "coord/internal/share_state_record.h"
#include "metadata/delta.h"

namespace moldau::coord {
namespace {

using CallKind = ShareStateCall::Kind;
using StateBatches = std::vector<StateBatch>;

StateBatch span_of(std::int64_t first, std::int64_t last, int state, int count) {
  return {.first = base::Offset(first),
          .last = base::Offset(last),
          .delivery_state = static_cast<std::int8_t>(state),
          .delivery_count = static_cast<std::int16_t>(count)};
}

SharePartitionKey state_key(int partition, std::uint64_t topic = 1) {
  return {.group = base::GroupId("g"),
          .topic = base::TopicId(base::Uuid{.msb = 1, .lsb = topic}),
          .partition = base::PartitionIndex(partition)};
}

class ShareStates : public testing::Test {
 protected:
  ShareStates() {
    settings_.updates_per_snapshot = 3;
    for (const std::uint64_t id : {1U, 2U}) {
      wire::TopicRecord topic;
      topic.name = base::TopicName("t" + std::to_string(id));
      topic.topic_id = state_key(0, id).topic;
      apply(topic);
      for (int i = 0; i < 4; ++i) {
        wire::PartitionRecord partition;
        partition.topic_id = topic.topic_id;
        partition.partition_id = base::PartitionIndex(i);
        partition.replicas = partition.isr = {base::BrokerId(1)};
        apply(partition);
      }
    }
    start();
  }

  template <class Change>
  void apply(const Change& change) {
    metadata::Delta delta(*image_);
    ASSERT_TRUE(delta.apply({.record = change, .version = 0}).has_value());
    image_ = std::make_shared<const metadata::Image>(delta.take_image());
    if (core_ != nullptr) core_->set_image(image_, moment().time);
  }
  // What was not committed is lost.
  void start() {
    appends_.clear();
    if (core_ != nullptr) take(core_->resign());
    core_ = std::make_unique<ShareCoordinator>(settings_);
    for (const LoadedRecord& record : log_) ASSERT_TRUE(core_->replay(record).has_value());
    core_->activate(moment().time);
    core_->set_image(image_, moment().time);
  }
  ShareMoment moment() const {
    const auto wall = 1'000'000 + now_.since_start / std::chrono::milliseconds(1);
    return {.time = {.now = now_, .wall = base::Timestamp(wall)},
            .committed_end = end_,
            .bytes_left = bytes_left_};
  }
  void take(ShareOutput output) {
    for (ShareAnswer& answer : output.answers) {
      EXPECT_TRUE(results_.emplace(answer.token, std::move(answer.result)).second);
    }
    for (const FreedShareBytes& freed : output.freed) freed_[freed.owner] += freed.bytes;
    if (const auto to = output.prune_to) {
      EXPECT_LE(*to, end_);
      while (!log_.empty() && log_.front().offset < *to) log_.pop_front();
    }
    if (output.append) appends_.push_back(std::move(*output.append));
    if (commits_) commit();
  }
  void commit() {
    while (!appends_.empty()) {
      Append append = std::move(appends_.front());
      appends_.pop_front();
      for (RecordBytes& record : append.records) {
        log_.push_back({.record = std::move(record), .offset = end_});
        end_ = end_ + 1;
      }
      take(core_->committed(append.batch));
    }
  }
  void advance(base::Duration by) {
    const base::Instant until = now_ + by;
    while (core_->wake_at() <= until) {
      now_ = std::max(now_, core_->wake_at());
      take(core_->step(Tick{}, moment()));
    }
    now_ = until;
  }

  Token send(CallKind kind, const SharePartitionKey& key, ShareState state = {}) {
    const Token token = next_token_++;
    take(core_->step(token, {.kind = kind, .key = key, .state = std::move(state), .owner = caller_},
                     moment()));
    return token;
  }
  wire::ErrorCode initialize(const SharePartitionKey& key, int epoch, std::int64_t start) {
    ShareState state;
    state.state_epoch = epoch;
    state.start_offset = base::Offset(start);
    return results_.at(send(CallKind::kInitialize, key, state)).error;
  }
  const ShareStateResult& read(const SharePartitionKey& key, int leader_epoch = 0) {
    ShareState state;
    state.leader_epoch = base::LeaderEpoch(leader_epoch);
    return results_.at(send(CallKind::kRead, key, state));
  }
  static ShareState written(std::int64_t start, StateBatches batches, int state_epoch = 1,
                            int leader_epoch = 0) {
    return {.state_epoch = state_epoch,
            .leader_epoch = base::LeaderEpoch(leader_epoch),
            .start_offset = base::Offset(start),
            .delivery_complete_count = 0,
            .batches = std::move(batches)};
  }
  wire::ErrorCode write(const SharePartitionKey& key, ShareState state) {
    return results_.at(send(CallKind::kWrite, key, std::move(state))).error;
  }
  const ShareState& summary(const SharePartitionKey& key) {
    return results_.at(send(CallKind::kSummarize, key)).state;
  }

  ShareCoordinatorSettings settings_;
  std::shared_ptr<const metadata::Image> image_ = std::make_shared<const metadata::Image>();
  std::unique_ptr<ShareCoordinator> core_;
  std::deque<LoadedRecord> log_;
  base::Offset end_{0};
  std::deque<Append> appends_;
  bool commits_ = true;
  std::size_t bytes_left_ = 1 << 30;
  base::Instant now_{std::chrono::hours(1)};
  Token next_token_ = 1;
  std::map<Token, ShareStateResult> results_;
  base::PoolOwner caller_{};
  std::map<base::PoolOwner, std::size_t> freed_;
};

TEST(ShareKey, IsHashedAsTheTextThatFindCoordinatorNames) {
  const std::string text = "a:b:" + state_key(0).topic.to_string() + ":7";
  SharePartitionKey key = state_key(7);
  key.group = base::GroupId("a:b");
  EXPECT_EQ(partition_of_share_key(key, 50), partition_of_group(base::GroupId(text), 50));
  EXPECT_EQ(canonical_share_key(text), text);
  EXPECT_EQ(canonical_share_key("a:b:" + key.topic.to_string() + ":007"), text);
  for (const std::string& bad : {std::string(), std::string("g:1"), std::string("g:id:1"),
                                 text + "x", " :" + key.topic.to_string() + ":7"}) {
    EXPECT_EQ(canonical_share_key(bad), "") << bad;
  }
}

// KAFKA-18494, KAFKA-19954: a leader must get gaps as gaps, and no range twice.
TEST(StateBatchesCombined, KeepGapsAndLoseOverlaps) {
  EXPECT_EQ(combine_batches({span_of(20, 29, 2, 1), span_of(0, 9, 0, 2), span_of(5, 14, 2, 1),
                             span_of(8, 8, 4, 2), span_of(30, 31, 2, 1), span_of(50, 40, 2, 1)},
                            base::Offset(3)),
            (StateBatches{span_of(3, 7, 0, 2), span_of(8, 8, 4, 2), span_of(9, 9, 0, 2),
                          span_of(10, 14, 2, 1), span_of(20, 31, 2, 1)}));
}

TEST_F(ShareStates, AKeyGoesBackToItsOwnerWhoeverRemovesIt) {
  constexpr base::PoolOwner kFirst{7};
  constexpr base::PoolOwner kSecond{8};
  caller_ = kFirst;
  initialize(state_key(0), 1, 0);
  const std::size_t each = core_->memory_bytes();
  initialize(state_key(1), 1, 0);
  initialize(state_key(0, 2), 1, 0);
  caller_ = kSecond;
  write(state_key(0), written(1, {}));
  send(CallKind::kDelete, state_key(0));
  EXPECT_EQ(freed_[kFirst], each);
  wire::RemoveTopicRecord removal;
  removal.topic_id = state_key(0, 2).topic;
  apply(removal);
  advance(std::chrono::seconds(2));
  EXPECT_EQ(freed_[kFirst], 2 * each);
  start();
  EXPECT_EQ(freed_[kFirst], 3 * each);
  EXPECT_EQ(freed_[kSecond], each) << "only what its write had taken";
}

TEST_F(ShareStates, APartitionMustBeInitializedAndExist) {
  EXPECT_EQ(read(state_key(0)).error, wire::ErrorCode::kInvalidRequest);
  EXPECT_EQ(write(state_key(0), written(1, {})), wire::ErrorCode::kInvalidRequest);
  EXPECT_EQ(summary(state_key(0)).start_offset, base::kNoOffset);
  EXPECT_EQ(initialize(state_key(4), 1, -1), wire::ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(initialize(state_key(-1), 1, -1), wire::ErrorCode::kInvalidRequest);
  EXPECT_EQ(initialize(state_key(0), 1, -1), wire::ErrorCode::kNone);
  EXPECT_EQ(write(state_key(0), written(1, {span_of(5, 4, 2, 1)})),
            wire::ErrorCode::kInvalidRequest);
  EXPECT_EQ(log_.size(), 1U);
}

TEST_F(ShareStates, EpochsFenceAlsoAfterALoad) {
  initialize(state_key(0), 5, 0);
  read(state_key(0), 3);
  start();
  EXPECT_EQ(read(state_key(0), 2).error, wire::ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(write(state_key(0), written(1, {}, 5, 2)), wire::ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(write(state_key(0), written(1, {}, 4, 3)), wire::ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(write(state_key(0), written(1, {}, 6, 3)), wire::ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(initialize(state_key(0), 4, 0), wire::ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(write(state_key(0), written(1, {}, 5, 3)), wire::ErrorCode::kNone);
  EXPECT_EQ(summary(state_key(0)).leader_epoch, base::LeaderEpoch(3));
}

TEST_F(ShareStates, ALateRepeatOfTheInitializationForgetsNothing) {
  initialize(state_key(0), 1, -1);
  write(state_key(0), written(7, {span_of(9, 9, 2, 1)}));
  EXPECT_EQ(initialize(state_key(0), 1, -1), wire::ErrorCode::kNone);
  EXPECT_EQ(read(state_key(0)).state.start_offset, base::Offset(7));
  EXPECT_EQ(read(state_key(0)).state.batches.size(), 1U);
}

// KAFKA-20034
TEST_F(ShareStates, AResetHasALagAndNoBatches) {
  initialize(state_key(0), 1, -1);
  EXPECT_EQ(summary(state_key(0)).delivery_complete_count, -1);
  write(state_key(0), written(7, {span_of(9, 9, 2, 1)}));
  initialize(state_key(0), 2, 3);
  EXPECT_EQ(summary(state_key(0)).delivery_complete_count, 0);
  EXPECT_EQ(summary(state_key(0)).start_offset, base::Offset(3));
  EXPECT_TRUE(read(state_key(0)).state.batches.empty());
}

TEST_F(ShareStates, NothingIsAnsweredBeforeItsCommit) {
  initialize(state_key(0), 1, 0);
  commits_ = false;
  const Token writing = send(CallKind::kWrite, state_key(0), written(5, {}));
  const Token asking = send(CallKind::kSummarize, state_key(0));
  EXPECT_FALSE(results_.contains(writing) || results_.contains(asking));
  const std::uint64_t batch = appends_.front().batch;
  appends_.clear();
  take(core_->append_refused(batch, wire::ErrorCode::kNotEnoughReplicas));
  EXPECT_EQ(results_.at(writing).error, wire::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(results_.at(asking).error, wire::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(summary(state_key(0)).start_offset, base::Offset(0));
  const Token late = send(CallKind::kWrite, state_key(0), written(6, {}));
  advance(settings_.write_timeout);
  EXPECT_EQ(results_.at(late).error, wire::ErrorCode::kCoordinatorNotAvailable);
  commit();
  EXPECT_EQ(summary(state_key(0)).start_offset, base::Offset(6));
}

// KAFKA-19695
TEST_F(ShareStates, AnUncommittedSnapshotOrTombstoneFreesNothing) {
  initialize(state_key(0), 1, 3);
  initialize(state_key(1), 1, 4);
  write(state_key(1), written(5, {}));
  commits_ = false;
  send(CallKind::kDelete, state_key(0));
  advance(std::chrono::minutes(11));
  commits_ = true;
  start();
  EXPECT_EQ(summary(state_key(0)).start_offset, base::Offset(3));
  EXPECT_EQ(summary(state_key(1)).start_offset, base::Offset(5));
}

TEST_F(ShareStates, AnIdleKeyDoesNotKeepTheLogLong) {
  initialize(state_key(0), 1, 3);
  initialize(state_key(1), 1, 0);
  for (int i = 1; i <= 100; ++i) write(state_key(1), written(i, {}));
  start();
  advance(std::chrono::minutes(11));
  EXPECT_EQ(log_.size(), 2U);
  const base::Offset end = end_;
  advance(std::chrono::hours(1));
  EXPECT_EQ(end_, end) << "a quiet log grows";
  start();
  EXPECT_EQ(summary(state_key(0)).start_offset, base::Offset(3));
  EXPECT_EQ(summary(state_key(1)).start_offset, base::Offset(100));
}

TEST_F(ShareStates, ADeletedTopicLosesItsKeysAlsoWhileNobodyLeads) {
  initialize(state_key(0, 1), 1, 0);
  initialize(state_key(0, 2), 1, 0);
  wire::RemoveTopicRecord removal;
  removal.topic_id = state_key(0, 2).topic;
  core_.reset();
  apply(removal);
  start();
  advance(std::chrono::seconds(2));
  EXPECT_EQ(core_->key_count(), 1U);
  send(CallKind::kDelete, state_key(0, 1));
  EXPECT_EQ(core_->memory_bytes(), 0U);
  advance(std::chrono::minutes(6));
  EXPECT_TRUE(log_.empty());
}

TEST_F(ShareStates, WithoutMemoryKnownPartitionsGoOn) {
  initialize(state_key(0), 1, 0);
  bytes_left_ = 0;
  EXPECT_EQ(initialize(state_key(1), 1, 0), wire::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(write(state_key(0), written(1, {span_of(3, 4, 2, 1)})), wire::ErrorCode::kNone);
  StateBatches many;
  for (int i = 0; i < 100; ++i) many.push_back(span_of(10 + 2 * i, 10 + 2 * i, 2, 1));
  EXPECT_EQ(write(state_key(0), written(1, many)), wire::ErrorCode::kCoordinatorNotAvailable);
}

TEST_F(ShareStates, ARecordThatCannotBeReadIsAnErrorThatNamesIt) {
  initialize(state_key(0), 1, 0);
  LoadedRecord record = log_.front();
  record.record.value = base::SharedBytes::copy_of(std::string("\0\x09", 2));
  EXPECT_EQ(ShareCoordinator(settings_).replay(record).error(),
            "ShareSnapshotValue: version 9 is not known");
}

// Each offset by itself: its highest delivery count, and with that its highest state.
struct ShareModel {
  std::int64_t start = 0;
  std::map<std::int64_t, std::pair<int, int>> offsets;

  void add(std::int64_t new_start, const StateBatches& batches) {
    start = std::max(start, new_start);
    for (const StateBatch& batch : batches) {
      for (std::int64_t at = batch.first.value(); at <= batch.last.value(); ++at) {
        offsets[at] = std::max(offsets[at], {batch.delivery_count, batch.delivery_state});
      }
    }
    offsets.erase(offsets.begin(), offsets.lower_bound(start));
  }
  [[nodiscard]] StateBatches batches() const {
    StateBatches all;
    for (const auto& [at, rank] : offsets) {
      const StateBatch one = span_of(at, at, rank.second, rank.first);
      if (!all.empty() && all.back().last + 1 == one.first &&
          all.back().delivery_count == one.delivery_count &&
          all.back().delivery_state == one.delivery_state) {
        all.back().last = one.last;
      } else {
        all.push_back(one);
      }
    }
    return all;
  }
};

class RandomShareStates : public ShareStates, public testing::WithParamInterface<int> {};

TEST_P(RandomShareStates, AgreeWithAModelThroughLossesLoadsAndPruning) {
  base::Rng rng(static_cast<std::uint64_t>(GetParam()));
  const auto below = [&](std::uint64_t end) { return static_cast<int>(rng.below(end)); };
  std::map<int, ShareModel> models;
  for (int round = 0; round < 400 && !HasFailure(); ++round) {
    const int index = below(4);
    const SharePartitionKey key = state_key(index);
    const bool lost = rng.chance(1, 6);
    std::map<int, ShareModel> next = models;
    commits_ = !lost;
    if (!models.contains(index)) {
      send(CallKind::kInitialize, key, written(0, {}));
      next[index];
    } else if (rng.chance(1, 30)) {
      send(CallKind::kDelete, key);
      next.erase(index);
    } else {
      const std::int64_t from = std::max<std::int64_t>(models[index].start + below(6) - 3, 0);
      StateBatches batches;
      for (int i = below(4); i > 0; --i) {
        const std::int64_t first = from + below(40);
        batches.push_back(span_of(first, first + below(8), 2 * below(3), below(3)));
      }
      send(CallKind::kWrite, key, written(from, batches));
      next[index].add(from, batches);
    }
    if (rng.chance(1, 5)) advance(std::chrono::minutes(below(12)));
    if (!lost) models = std::move(next);
    commits_ = true;
    if (lost && rng.chance(1, 2)) {
      const std::uint64_t batch = appends_.front().batch;
      appends_.clear();
      take(core_->append_refused(batch, wire::ErrorCode::kKafkaStorageError));
    } else if (lost || rng.chance(1, 10)) {
      start();
    }
    ASSERT_EQ(core_->key_count(), models.size());
    if (!models.contains(index) || rng.chance(1, 2)) continue;
    const ShareState& state = read(key).state;
    EXPECT_EQ(state.state_epoch, 1);
    EXPECT_EQ(state.start_offset.value(), models[index].start);
    EXPECT_EQ(state.batches, models[index].batches()) << "round " << round;
  }
  EXPECT_LT(std::ssize(log_), end_.value() / 2) << "the log is not pruned";
  const std::size_t bytes = core_->memory_bytes();
  start();
  EXPECT_EQ(core_->memory_bytes(), bytes);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomShareStates, testing::Range(1, 21));

}  // namespace
}  // namespace moldau::coord
