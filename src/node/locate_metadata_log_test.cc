// A node whose settings or disks have changed finds its metadata log, or does not start.
#include "node/locate_metadata_log.h"

#include "node/node_test.h"
#include "storage/format.h"

namespace moldau::broker {
namespace {

constexpr const char* kMissing = "its metadata log is not in ";
constexpr const char* kCountsAsRestored = "has less than this node once had";

class MetadataLogPlace : public NodeTest, public ::testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    // A static voter would vote with any log.
    properties_.set("controller.quorum.bootstrap.servers", "");
    properties_.set("controller.quorum.voters", "1@server:9093");
    properties_.set("log.dirs", "/a,/b");
    format();
    cluster_id_ = *(*run(storage::read_meta_properties(node_.disk(), "/a")))->cluster_id;
    Broker broker(node_.loops(), config());
    ASSERT_TRUE(run(broker.start()).has_value());
    world_.run_for(1s);
    if (GetParam()) sim::run_task(world_, loop(), broker.stop());
    node_.crash(sim::CrashKind::kProcess);
  }
  void change(const std::string& log_dirs, const std::vector<std::string>& wiped = {}) {
    if (node_.alive()) node_.crash(sim::CrashKind::kProcess);
    for (const std::string& path : wiped) node_.wipe(path);
    node_.restart();
    properties_.set("log.dirs", log_dirs);
  }
  std::string format_error(FormatRequest request = {.ignore_formatted = true}) {
    request.cluster_id = cluster_id_;
    const auto outcome = run(format_node(loop(), config(), std::move(request)));
    return outcome ? "" : outcome.error();
  }

  std::string cluster_id_;
};

TEST_P(MetadataLogPlace, AnotherOrderNeedsTheSetting) {
  change("/b,/a");
  expect_refused("Set metadata.log.dir=/a.");
  change("/c,/b,/a");
  EXPECT_TRUE(format_error().contains("Set metadata.log.dir=/a."));
  EXPECT_TRUE(format_error({.new_metadata_log = true}).contains("Set metadata.log.dir=/a."));
  properties_.set("metadata.log.dir", "/a");
  EXPECT_TRUE(format_error({.new_metadata_log = true}).contains("has a metadata log"));
  EXPECT_EQ(format_error(), "");
  EXPECT_EQ(start(), "");
  EXPECT_FALSE(log_.contains(kCountsAsRestored));
}

// Guards: lost-metadata-log
TEST_P(MetadataLogPlace, WithoutTheFirstDiskOnlyTheOperatorBeginsANewLog) {
  change("/b");
  expect_refused(kMissing);
  EXPECT_EQ(format_error(), "");
  expect_refused(kMissing);
  EXPECT_EQ(format_error({.new_metadata_log = true}), "");
  EXPECT_EQ(start(), "");
  EXPECT_TRUE(log_.contains(kCountsAsRestored));
}

TEST_P(MetadataLogPlace, AnEmptyFirstDiskIsNotFormattedUnasked) {
  change("/a,/b", {"/a"});
  EXPECT_TRUE(run(format_first_start(loop(), config(), {.cluster_id = cluster_id_})).has_value());
  expect_refused(kMissing);
  EXPECT_TRUE(format_error().contains(kMissing));
  // As Kafka's tool or an older release would format it.
  change("/a");
  EXPECT_EQ(format_error(), "");
  change("/a,/b");
  expect_refused(kMissing);
  EXPECT_EQ(format_error({.new_metadata_log = true}), "");
  EXPECT_EQ(start(), "");
}

TEST_P(MetadataLogPlace, TheLogCanBeGivenUpInPlace) {
  change("/a,/b", {"/a/__cluster_metadata-0"});
  const auto removed = run(node_.disk().remove("/a/replication-offset-checkpoint"));
  ASSERT_TRUE(removed || removed.error().code == rt::IoErrorCode::kNotFound);
  EXPECT_EQ(start(), "");
  EXPECT_TRUE(log_.contains(kCountsAsRestored));
}

INSTANTIATE_TEST_SUITE_P(StoppedCleanly, MetadataLogPlace, ::testing::Bool());

TEST(MetadataLogProblem, FollowsTheSigns) {
  const DirectorySigns fresh{.formatted = true};
  const DirectorySigns with_log{.formatted = true, .has_log = true};
  const DirectorySigns of_partitions{.has_run = true, .has_files = true, .has_offsets = true};
  const struct {
    std::vector<DirectorySigns> directories;
    const char* says;
  } cases[] = {
      {{fresh, fresh}, nullptr},
      {{with_log, of_partitions, fresh}, nullptr},
      {{{.unreadable = true}, of_partitions}, nullptr},
      {{{.has_files = true}, of_partitions}, nullptr},
      {{{.has_run = true}}, nullptr},  // wiped, but for the marker of a clean stop
      {{of_partitions}, kMissing},
      {{{}, of_partitions}, kMissing},
      {{fresh, fresh, of_partitions}, kMissing},
      {{of_partitions, with_log}, "Set metadata.log.dir="},
      {{with_log, with_log}, "both"},
  };
  for (const auto& one : cases) {
    const std::string said = metadata_log_problem(one.directories).value_or("");
    EXPECT_TRUE(one.says == nullptr ? said.empty() : said.contains(one.says))
        << &one - cases << ": " << said;
  }
}

}  // namespace
}  // namespace moldau::broker
