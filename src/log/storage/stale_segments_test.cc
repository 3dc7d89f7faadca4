// A log's directory that was copied in two passes, the second of which deleted nothing.
#include <functional>

#include <gtest/gtest.h>

#include "storage/internal/file_names.h"
#include "storage/internal/world_test.h"
#include "storage/table_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

// The parameter says whether the node is killed before the second pass.
class TwoPasses : public ::testing::TestWithParam<bool> {
 protected:
  using Files = std::map<std::string, std::string>;
  static constexpr const char* kSegment3 = "/data/t-0/00000000000000000003.log";
  static constexpr const char* kOld = "/data/old";

  TwoPasses() { start(); }
  void start() {
    world_.start();
    log_ = world_.open("t", 0, options_);
  }
  void add(record::StoredBatch batch) {
    batch.assign(log_->end_offset(), LeaderEpoch(0));
    ASSERT_TRUE(log_->append_as_follower(one(std::move(batch))));
    ASSERT_TRUE(world_.durable(*log_));
    log_->set_high_watermark(log_->end_offset());
  }
  // All timestamps are equal, so that the time index says nothing of a segment's end.
  void put(const std::string& key, const std::optional<std::string>& value, int producer = -1) {
    add(table_write(key, value, time_, producer));
  }
  void roll() {
    ASSERT_TRUE(log_->roll());
    world_.simulation.run_for(1s);
  }
  void put_segments(int count) {
    for (int i = 0; i < count; ++i) {
      for (int key = 0; key < 3; ++key) put(std::to_string(log_->end_offset().value()), "v");
      roll();
    }
  }
  // In enough runs for tombstones and markers to go.
  void compact() {
    options_.cleanup_compact = true;
    log_->set_options(options_);
    put_segments(4);
  }
  Files files() {
    Files all;
    for (const std::string& name : world_.list("t-0")) all[name] = world_.file("t-0/" + name);
    return all;
  }
  void write(const Files& all, const std::string& folder = "/data/t-0/") {
    for (const auto& [name, content] : all) {
      ASSERT_TRUE(world_.run(0, rt::write_file_atomically(world_.node->disk(), folder + name,
                                                          base::SharedBytes::copy_of(content))));
    }
    world_.simulation.run_for(1s);
  }
  void expect_same_log_over(const Files& first_pass) {
    expect_same_log_after([&] {
      const Files second_pass = files();
      write(first_pass);
      write(second_pass);
      ASSERT_GT(files().size(), second_pass.size());
    });
  }
  // Leaves segment 0 without a record from offset 3 on. Segment 3 lies at kOld, with its time.
  void compact_a_segment_away() {
    options_.segment_bytes = 1'000;
    log_->set_options(options_);
    put_segments(1);
    put("erased", "secret");
    put("erased", "secret");
    roll();
    ASSERT_TRUE(world_.run(0, world_.node->disk().link(kSegment3, kOld)));
    put("too large to be merged", std::string(850, 'v'));
    put("erased", std::nullopt);
    compact();
    for (const auto& [name, content] : files()) ASSERT_FALSE(content.contains("secret")) << name;
  }
  void put_back() { ASSERT_TRUE(world_.run(0, world_.node->disk().rename(kOld, kSegment3))); }
  void expect_segment_3_served() {
    start();
    ASSERT_NE(log_, nullptr);
    const auto read = world_.run(0, log_->read({.from = Offset(3), .upto = Offset(4)})).value();
    EXPECT_EQ(read.next_offset, Offset(4));
    for (const auto& [name, content] : files()) EXPECT_FALSE(name.ends_with(".damaged"));
  }
  void expect_same_log_after(const std::function<void()>& copy) {
    const auto values = world_.read_all(*log_);
    const auto producers = log_->producers().producers().size();
    const Offset end = log_->end_offset();
    if (GetParam()) {
      world_.crash(sim::CrashKind::kProcess);
    } else {
      ASSERT_TRUE(world_.stop());
    }
    copy();
    start();
    ASSERT_NE(log_, nullptr);
    EXPECT_EQ(log_->end_offset(), end);
    EXPECT_EQ(world_.read_all(*log_), values);
    EXPECT_EQ(log_->producers().producers().size(), producers);
    EXPECT_EQ(world_.marks("damaged segment"), 0U);
  }

  World world_{1, {.cleaner = CleanerOptions{.backoff = base::Milliseconds64(100)}}, 1};
  base::Timestamp time_{now_of(world_)};
  LogOptions options_{.min_dirty_ratio = 0,
                      .delete_retention = base::Milliseconds64(100),
                      .file_delete_delay = base::Milliseconds64(0)};
  Log* log_ = nullptr;
};

// Guards: damaged-replica
TEST_P(TwoPasses, AMergedSegmentKeepsItsKeys) {
  put_segments(3);
  put("last", "v");
  const Files first_pass = files();
  compact();
  expect_same_log_over(first_pass);
  for (const auto& [name, content] : files()) EXPECT_FALSE(name.ends_with(".damaged"));
}

TEST_P(TwoPasses, ADeletedKeyBesideTheLastOneOfAMergedSegmentDoesNotReturn) {
  options_.segment_bytes = 1'000;
  log_->set_options(options_);
  put_segments(1);
  put("erased", "secret");
  put("kept", "v");
  put("erased", "secret");
  roll();
  const Files first_pass = files();
  put("too large to be merged", std::string(850, 'v'));
  put("erased", std::nullopt);
  compact();
  expect_same_log_over(first_pass);
  for (const auto& [name, content] : files()) EXPECT_FALSE(content.contains("secret")) << name;
  // KafkaJS and kafka-go never get past a response that is one empty batch.
  const auto read = world_.run(0, log_->read({.from = Offset(5), .upto = Offset(7)})).value();
  EXPECT_EQ(read.next_offset, Offset(7));
}

TEST_P(TwoPasses, ADeletedKeyAtTheEndOfAMergedSegmentDoesNotReturn) {
  compact_a_segment_away();
  expect_same_log_after([&] { put_back(); });
  for (const auto& [name, content] : files()) {
    EXPECT_EQ(content.contains("secret"), name.ends_with(".damaged")) << name;
  }
}

TEST_P(TwoPasses, TheLogMayStartWhereAStaleSegmentDoes) {
  put_segments(3);
  const Files first_pass = files();
  compact();
  ASSERT_TRUE(world_.run(0, log_->delete_records_to(Offset(3))));
  expect_same_log_over(first_pass);
}

TEST_P(TwoPasses, AnAbortThatCompactionRemovedHidesNoLaterTransaction) {
  for (const bool commits : {false, true}) {
    put("key", "v", 7);
    add(table_marker(7, commits, time_));
  }
  put_segments(2);
  const Files first_pass = files();
  const std::string index = internal::file_name(Offset(0), internal::kTxnIndexSuffix);
  ASSERT_NE(first_pass.at(index), "");
  compact();
  expect_same_log_over(first_pass);
  EXPECT_EQ(files()[index], "");
}

TEST_P(TwoPasses, DeletedRecordsDoNotReturn) {
  put_segments(2);
  const Files first_pass = files();
  put_segments(3);
  ASSERT_TRUE(world_.run(0, log_->delete_records_to(Offset(12))));
  expect_same_log_over(first_pass);
}

TEST_P(TwoPasses, TruncatedRecordsAndTheirProducersDoNotReturn) {
  put_segments(1);
  put("diverged", "v", 7);
  // Only a clean stop proves that the later segments lie behind the end.
  put_segments(GetParam() ? 1 : 3);
  const Files first_pass = files();
  ASSERT_TRUE(world_.run(0, log_->truncate_to(Offset(2))));
  for (int i = 0; i < 3; ++i) put("new", "w");
  expect_same_log_over(first_pass);
  EXPECT_TRUE(world_.file("t-0/00000000000000000003.damaged").contains("diverged"));
}

INSTANTIATE_TEST_SUITE_P(Killed, TwoPasses, ::testing::Bool());

class TwoPassesAndAStop : public TwoPasses {};

TEST_P(TwoPassesAndAStop, AnOldReplacementDoesNotTakeTheNewOnesPlace) {
  put_segments(2);
  const std::string name = internal::file_name(Offset(0), internal::kLogSuffix);
  const Files first_pass{{name + ".swap", files()[name]}};
  compact();
  expect_same_log_over(first_pass);
}

TEST_P(TwoPassesAndAStop, ANotedEndDoesNotCountForASegmentThatWasWrittenAgain) {
  compact_a_segment_away();
  ASSERT_TRUE(world_.stop());
  put_back();
  world_.simulation.run_for(1s);
  const std::string name = internal::file_name(Offset(0), internal::kLogSuffix);
  write({{name, files()[name]}});
  expect_segment_3_served();
}

TEST_P(TwoPassesAndAStop, ANotedEndDoesNotCountAgainstANewerSegment) {
  compact_a_segment_away();
  ASSERT_TRUE(world_.stop());
  write({{kSegment3, world_.file("old")}}, "");
  expect_segment_3_served();
}

TEST_P(TwoPassesAndAStop, SegmentsThatBothHaveRecordsOfTheirOwnAreRefused) {
  put_segments(2);
  const LogSpec spec{.partition = log_->partition(), .topic_id = log_->topic_id()};
  ASSERT_TRUE(world_.stop());
  Files mixed = files();
  const std::string second = mixed[internal::file_name(Offset(3), internal::kLogSuffix)];
  mixed[internal::file_name(Offset(0), internal::kLogSuffix)] +=
      second.substr(0, second.size() / 3);
  write(mixed);
  world_.start();
  DataDirectory& directory = *world_.storage->directories()[0];
  log_ = world_.run(0, world_.storage->store(0).open(directory, spec, nullptr)).value();
  const auto prepared = world_.run(0, log_->prepare());
  ASSERT_FALSE(prepared);
  EXPECT_TRUE(prepared.error().message.contains("overlaps"));
  EXPECT_EQ(files(), mixed);
}

TEST_P(TwoPassesAndAStop, TheMetadataLogGivesUpWhatItsSnapshotHasReplaced) {
  const std::string folder = "__cluster_metadata-0/";
  const std::string first = folder + internal::file_name(Offset(0), internal::kLogSuffix);
  log_ = world_.run(0, world_.storage->open_metadata_log(options_, nullptr)).value();
  put("early", "v");
  const std::string early = world_.file(first);
  put_segments(3);
  ASSERT_TRUE(world_.run(0, log_->delete_records_to(Offset(7))));
  ASSERT_TRUE(world_.stop());
  write({{first, early}, {folder + "00000000000000000007-0000000000.checkpoint", ""}}, "/data/");
  world_.start();
  const auto opened = world_.run(0, world_.storage->open_metadata_log(options_, nullptr));
  ASSERT_TRUE(opened) << opened.error().message;
  expect_dense(world_, **opened, Offset(7), Offset(10));
}

INSTANTIATE_TEST_SUITE_P(Killed, TwoPassesAndAStop, ::testing::Values(false));

}  // namespace
}  // namespace moldau::storage
