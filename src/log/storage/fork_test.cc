// Staging a fork, opening it, and that neither log can change the other's files.
#include "storage/fork.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "record/control.h"
#include "storage/internal/world_test.h"

namespace moldau::storage::testing {
namespace {

class Forked : public ::testing::Test {
 protected:
  static LogOptions small_segments(std::int32_t fork_epoch = 0) {
    return {.segment_bytes = 1'000,
            .index_interval_bytes = 200,
            .retention_time = base::Milliseconds64(-1),
            .fork = {.first_own = LeaderEpoch(fork_epoch)}};
  }
  void begin(int batches) {
    world_.start();
    source_ = world_.open("s", 0, small_segments());
    for (int i = 0; i < batches; ++i) append(*source_, {.records = 5, .text = std::to_string(i)});
  }
  void append(Log& log, const BatchSpec& spec, int epoch = 0) {
    const auto appended = world_.append(log, spec, LeaderEpoch(epoch));
    ASSERT_TRUE(appended.has_value()) << appended.error().message;
    ASSERT_FALSE(appended->duplicate);
    commit(log);
  }
  Result<AppendInfo> open_transaction() {
    record::StoredBatch open =
        make_batch({.producer = base::ProducerId(7), .sequence = base::Sequence(0)});
    open.header.attributes.bits |= record::BatchAttributes::kTransactionalBit;
    open.header.crc = record::checksum(open.header, open.body.span());
    return source_->append_as_leader(open, LeaderEpoch(0), logstate::AppendOrigin::kClient, true);
  }
  Result<AppendInfo> commit_transaction() {
    const auto marker = record::end_txn_batch({.committed = true,
                                               .producer_id = base::ProducerId(7),
                                               .producer_epoch = base::ProducerEpoch(0)});
    return source_->append_as_leader(marker, LeaderEpoch(0), logstate::AppendOrigin::kCoordinator,
                                     true);
  }
  void commit(Log& log) {
    ASSERT_TRUE(world_.durable(log));
    log.set_high_watermark(log.end_offset());
    world_.simulation.run_for(20ms);
  }
  [[nodiscard]] static ForkSpec terms(std::int64_t end) {
    return {.name = base::TopicName("f"),
            .id = base::TopicId(uuid(200)),
            .end = Offset(end),
            .last_epoch = LeaderEpoch(0)};
  }
  Result<StagedFork> stage(std::int64_t end) {
    return world_.run(0, stage_fork(source_, terms(end), &progress_, {}));
  }
  [[nodiscard]] static LogSpec fork_spec() {
    return {.partition = {base::TopicName("f"), base::PartitionIndex(0)},
            .topic_id = terms(0).id,
            .options = small_segments(1),
            .is_staged = true};
  }
  // Whether it is still staged or not.
  Log* open_fork() {
    DataDirectory& directory = *world_.storage->directories().front();
    LogSpec spec = fork_spec();
    spec.is_staged =
        std::ranges::count(world_.list(""), staged_fork_name(spec.partition, spec.topic_id)) > 0;
    const auto log = world_.run(0, world_.storage->store(0).open(directory, spec, nullptr));
    EXPECT_TRUE(log.has_value()) << log.error().message;
    EXPECT_TRUE(world_.run(0, log.value()->prepare()));
    return *log;
  }
  std::map<Offset, std::string> source_below(std::int64_t end) {
    auto values = world_.read_all(*source_);
    values.erase(values.lower_bound(Offset(end)), values.end());
    return values;
  }

  World world_{1};
  Log* source_ = nullptr;
  ForkProgress progress_;
};

TEST_F(Forked, EndsInsideABatchAndSharesClosedSegments) {
  begin(20);
  ASSERT_TRUE(world_.run(0, source_->delete_records_to(Offset(7))));
  ASSERT_TRUE(stage(73));
  EXPECT_GT(progress_.shared_bytes, 2 * progress_.copied_bytes);
  EXPECT_GT(progress_.copied_bytes, 0U);
  const auto wanted = source_below(73);
  for (int round = 0; round < 2; ++round) {
    world_.crash(sim::CrashKind::kPower);
    world_.start();
    Log* fork = open_fork();
    EXPECT_EQ(fork->log_start_offset(), Offset(7));
    EXPECT_EQ(fork->end_offset(), Offset(73));
    EXPECT_EQ(fork->high_watermark(), Offset(73));
    EXPECT_EQ(world_.read_all(*fork), wanted);
    EXPECT_EQ(std::ranges::count(world_.list("f-0"), "moldau.fork"), 0);
  }
}

TEST_F(Forked, ATruncationOfOneLeavesTheOtherAlone) {
  begin(20);
  ASSERT_TRUE(stage(100));
  Log* fork = open_fork();
  const auto whole = source_below(100);
  ASSERT_TRUE(world_.run(0, source_->truncate_to(Offset(30))));
  append(*source_, {.records = 9, .text = "other"}, 1);
  EXPECT_EQ(world_.read_all(*fork), whole);
  const auto changed = source_below(100);
  // After a start, only the file system knows what is shared.
  ASSERT_TRUE(world_.stop());
  world_.start();
  source_ = world_.open("s", 0, small_segments());
  fork = open_fork();
  ASSERT_TRUE(world_.run(0, fork->truncate_to(Offset(10))));
  append(*fork, {.records = 3, .text = "third"}, 1);
  EXPECT_EQ(source_below(100), changed);
  EXPECT_EQ(world_.marks("shared segment copied"), 2U);
}

TEST_F(Forked, MendingOneLeavesTheOthersBytes) {
  begin(20);
  ASSERT_TRUE(stage(100));
  auto sound = source_below(100);
  sound.erase(sound.begin(), sound.find(Offset(5)));
  ASSERT_TRUE(world_.stop());
  world_.start();
  Log* fork = open_fork();
  turn_bits(world_, "s-0/00000000000000000000.log", 100);
  const std::string damaged = world_.file("s-0/00000000000000000000.log");
  auto read = world_.read_all(*fork);
  EXPECT_EQ(read.size(), 96U) << "one record pads the place of the first five";
  read.erase(read.begin());
  EXPECT_EQ(read, sound);
  EXPECT_TRUE(world_.file("s-0/00000000000000000000.log") == damaged);
}

TEST_F(Forked, ACrashLeavesItWholeOrAbsent) {
  begin(12);
  const auto wanted = source_below(58);
  const auto make = [](Log* source, LogStore* store, DataDirectory* directory) -> rt::Task<> {
    ForkProgress progress;
    const auto staged = co_await stage_fork(source, terms(58), &progress, {});
    EXPECT_TRUE(staged.has_value()) << staged.error().message;
    std::ignore = co_await store->open(*directory, fork_spec(), nullptr);
  };
  int whole = 0;
  int absent = 0;
  for (base::Duration after = 100us; whole < 12; after += after / 8) {
    ASSERT_LT(after, 10s) << "no fork gets whole";
    DataDirectory* directory = world_.storage->directories().front().get();
    world_.crash_during(make(source_, &world_.storage->store(0), directory), after,
                        sim::CrashKind::kPower);
    world_.start();
    source_ = world_.open("s", 0, small_segments());
    source_->set_high_watermark(source_->end_offset());
    const auto names = world_.list("");
    const auto is_fork = [](const std::string& name) {
      return name == "f-0" || parse_staged_fork_name(name).has_value();
    };
    if (std::ranges::none_of(names, is_fork)) {
      ++absent;
      continue;
    }
    ++whole;
    Log* fork = open_fork();
    ASSERT_EQ(world_.read_all(*fork), wanted) << after.count();
    ASSERT_TRUE(world_.run(0, world_.storage->store(0).remove(*fork)));
  }
  EXPECT_GT(absent, 3);
  EXPECT_EQ(source_below(58), wanted);
}

TEST_F(Forked, AbortsWhatWasOpenAndForgetsTheSourcesProducers) {
  begin(0);
  const BatchSpec idempotent{.producer = base::ProducerId(5), .sequence = base::Sequence(0)};
  append(*source_, idempotent);
  ASSERT_TRUE(open_transaction());
  for (int i = 0; i < 10; ++i) append(*source_, {.records = 5});
  ASSERT_TRUE(commit_transaction());
  commit(*source_);
  const auto staged = stage(52);
  ASSERT_TRUE(staged.has_value()) << staged.error().message;
  EXPECT_EQ(staged->aborted, 1);
  Log* fork = open_fork();
  fork->set_high_watermark(fork->end_offset());
  EXPECT_EQ(fork->last_stable_offset(), Offset(53));
  const auto aborted = world_.run(0, fork->aborted_between(Offset(0), Offset(53))).value();
  ASSERT_EQ(aborted.size(), 1U);
  EXPECT_EQ(aborted.front().first_offset, Offset(1));

  // A replica that copies the fork from its start knows the source's producers.
  Log* copy = world_.open("c", 0, small_segments(1), 300);
  ASSERT_TRUE(copy->append_as_follower(one(make_batch(idempotent))));
  record::StoredBatch first = make_batch(idempotent);
  first.assign(Offset(1), LeaderEpoch(0));
  first.header.producer_id = base::ProducerId(6);
  ASSERT_TRUE(copy->append_as_follower(one(first)));
  append(*copy, idempotent, 1);
  EXPECT_TRUE(world_.append(*copy, idempotent, LeaderEpoch(1)).value().duplicate);
}

TEST_F(Forked, RefusesWhatIsNotCommittedOrWasCompacted) {
  begin(3);
  EXPECT_EQ(stage(16).error().code, ErrorCode::kOffsetOutOfRange);
  record::StoredBatch behind_gap = make_batch({});
  behind_gap.assign(Offset(40), LeaderEpoch(0));
  ASSERT_TRUE(source_->append_as_follower(one(behind_gap)));
  source_->bound_fetched_gaps(Offset(41));
  for (int i = 0; i < 3; ++i) append(*source_, {.records = 5});
  ASSERT_TRUE(world_.stop());
  world_.start();
  source_ = world_.open("s", 0, small_segments());
  EXPECT_EQ(source_->compacted_upto(), Offset(41));
  EXPECT_EQ(stage(15).error().code, ErrorCode::kInvalidRequest);
  EXPECT_TRUE(
      std::ranges::none_of(world_.list(""), [](auto& name) { return name.contains("fork"); }));
  ASSERT_TRUE(stage(46));
  EXPECT_EQ(world_.read_all(*open_fork()), source_below(46));
}

TEST_F(Forked, RefusesWhileAnotherReplicaMayHaveALostRecord) {
  begin(3);
  source_->want(Offset(5));
  ASSERT_FALSE(stage(15));
  EXPECT_TRUE(stage(5));
}

// Its records may have replaced older ones, and the fork would abort it and have neither.
TEST_F(Forked, RefusesToAbortATransactionThatCompactionHasPassed) {
  begin(1);
  ASSERT_TRUE(open_transaction());
  record::StoredBatch behind_gap = make_batch({});
  behind_gap.assign(Offset(10), LeaderEpoch(0));
  ASSERT_TRUE(source_->append_as_follower(one(behind_gap)));
  source_->bound_fetched_gaps(Offset(11));
  ASSERT_TRUE(commit_transaction());
  commit(*source_);
  ASSERT_EQ(source_->compacted_upto(), Offset(11));
  const auto staged = stage(11);
  ASSERT_FALSE(staged.has_value());
  EXPECT_EQ(staged.error().code, ErrorCode::kInvalidRequest);
  EXPECT_TRUE(stage(12));
}

}  // namespace
}  // namespace moldau::storage::testing
