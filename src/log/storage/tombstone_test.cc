// Tombstones make a log due for compaction by time, also when nothing more is written.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"
#include "storage/table_test.h"
#include "storage/tombstone_judge.h"

namespace moldau::storage::testing {
namespace {

class JudgeOfKeys final : public TombstoneJudge {
 public:
  rt::Task<Result<std::vector<bool>>> needed(base::TopicPartition /*partition*/,
                                             std::vector<base::SharedBytes> keys) override {
    if (fails) co_return error(ErrorCode::kUnknownServerError, "nobody responds");
    std::vector<bool> verdict;
    verdict.reserve(keys.size());
    for (const auto& key : keys) verdict.push_back(kept.contains(std::string(key.text())));
    co_return verdict;
  }

  std::set<std::string> kept;
  bool fails = false;
};

// A segment stays active for 10 s, and a tombstone for 20 s. No log is ever dirty enough.
class QuietLog : public ::testing::Test {
 protected:
  QuietLog() {
    world_.start();
    log_ = world_.open("t", 0, options_);
    put("deleted", "secret");
    put("kept", "x");
  }
  void put(const std::string& key, const std::optional<std::string>& value) {
    ASSERT_TRUE(log_->append_as_leader(table_write(key, value, base::Timestamp(now_of(world_))),
                                       LeaderEpoch(0), logstate::AppendOrigin::kClient));
    ASSERT_TRUE(world_.durable(*log_));
    log_->set_high_watermark(log_->end_offset());
  }
  void restart_without_use() {
    ASSERT_TRUE(world_.stop());
    world_.start();
    const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                       .topic_id = base::TopicId(uuid(100)),
                       .options = options_};
    DataDirectory& directory = *world_.storage->directories()[0];
    log_ = world_.run(0, world_.storage->store(0).open(directory, spec, nullptr)).value();
  }
  void pass(base::Duration time) { world_.simulation.run_for(time); }
  bool has(std::string_view text) {
    return std::ranges::any_of(world_.list("t-0"), [&](const std::string& name) {
      return name.ends_with(".log") && world_.file("t-0/" + name).contains(text);
    });
  }
  std::uint64_t runs() { return world_.storage->store(0).stats().cleaner_runs; }

  JudgeOfKeys judge_;
  World world_{1, {.cleaner = CleanerOptions{.backoff = base::Milliseconds64(100)}}};
  LogOptions options_{.segment_time = 10s,
                      .cleanup_delete = false,
                      .cleanup_compact = true,
                      .min_dirty_ratio = 1,
                      .delete_retention = 20s,
                      .file_delete_delay = 1ms};
  Log* log_ = nullptr;
};

// Guards: deletion
TEST_F(QuietLog, LosesADeletedValueAndThenItsKey) {
  put("deleted", std::nullopt);
  pass(9s);
  EXPECT_TRUE(has("secret"));
  pass(2s);
  EXPECT_FALSE(has("secret"));
  pass(18s);
  EXPECT_TRUE(has("deleted"));
  pass(3s);
  EXPECT_FALSE(has("deleted"));
  EXPECT_TRUE(has("kept"));
  pass(2min);
  EXPECT_EQ(runs(), 2U);
}

TEST_F(QuietLog, IsLeftAloneWithoutATombstone) {
  put("deleted", "newer");
  pass(1min);
  restart_without_use();
  pass(1min);
  EXPECT_TRUE(has("secret"));
  EXPECT_FALSE(log_->prepared());
  EXPECT_EQ(world_.marks("segment rolled") + world_.marks("segments replaced"), 0U);
}

TEST_F(QuietLog, KeepsBothDeadlinesThroughRestartsWithoutUse) {
  put("deleted", std::nullopt);
  restart_without_use();
  pass(13s);
  EXPECT_FALSE(has("secret"));
  restart_without_use();
  pass(10s);
  EXPECT_TRUE(has("deleted"));
  EXPECT_FALSE(log_->prepared());
  pass(12s);
  EXPECT_FALSE(has("deleted"));
  EXPECT_FALSE(log_->prepared());
}

TEST_F(QuietLog, APurgeLeavesNewRecordsToTheirOwnRun) {
  put("deleted", std::nullopt);
  pass(11s);
  put("kept", "newer");
  ASSERT_TRUE(log_->roll());
  pass(1min);
  EXPECT_FALSE(has("deleted"));
  EXPECT_EQ(log_->cleaned_upto(), Offset(3));
  EXPECT_EQ(runs(), 2U);
}

TEST_F(QuietLog, KeepsATombstoneThatAnotherRegionNeedsWithoutFurtherRuns) {
  options_.tombstones_kept_from = Offset(2);
  log_->set_options(options_);
  put("deleted", std::nullopt);
  pass(2min);
  EXPECT_TRUE(has("deleted"));
  EXPECT_EQ(runs(), 1U);
}

TEST_F(QuietLog, KeepsEverythingUnderAHold) {
  options_.protected_age = base::Milliseconds64::max();
  log_->set_options(options_);
  put("deleted", std::nullopt);
  pass(2min);
  EXPECT_TRUE(has("secret"));
  EXPECT_EQ(runs(), 0U);
}

TEST_F(QuietLog, AFollowerGoesAsFarAsItsLeaderAlsoWithinASegment) {
  put("deleted", std::nullopt);
  put("other", "replaced");
  put("other", "newer");
  options_.follows = true;
  log_->set_options(options_);
  pass(1min);
  EXPECT_TRUE(has("secret"));
  log_->set_compaction_limits({.compacted_upto = Offset(3)});
  pass(1min);
  EXPECT_FALSE(has("secret"));
  EXPECT_TRUE(has("deleted"));
  log_->set_compaction_limits({.compacted_upto = Offset(3), .purged_upto = Offset(3)});
  pass(1min);
  EXPECT_FALSE(has("deleted"));
  EXPECT_TRUE(has("replaced"));
  EXPECT_EQ(log_->cleaned_upto(), Offset(3));
  EXPECT_EQ(runs(), 2U);
}

TEST_F(QuietLog, ForgetsATombstoneThatWasTruncated) {
  options_.follows = true;
  log_->set_options(options_);
  put("deleted", std::nullopt);
  pass(11s);
  ASSERT_TRUE(world_.run(0, log_->truncate_to(Offset(2))));
  log_->set_compaction_limits({.compacted_upto = Offset(2)});
  pass(1min);
  EXPECT_EQ(runs(), 0U);
}

TEST_F(QuietLog, PurgesOnlyWhatItsJudgeLetsGo) {
  judge_.kept = {"shadowed"};
  judge_.fails = true;
  options_.tombstone_judge = &judge_;
  log_->set_options(options_);
  put("shadowed", std::nullopt);
  put("deleted", std::nullopt);
  put("other", "x");
  pass(45s);
  EXPECT_TRUE(has("deleted"));
  EXPECT_EQ(runs(), 2U);
  judge_.fails = false;
  pass(30s);
  EXPECT_FALSE(has("deleted"));
  EXPECT_TRUE(has("shadowed"));
  judge_.kept.clear();
  pass(30s);
  EXPECT_FALSE(has("shadowed"));
}

}  // namespace
}  // namespace moldau::storage::testing
