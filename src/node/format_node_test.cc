// Formatting on a simulated disk: what is refused, and that nothing is written then.
#include "node/format_node.h"

#include <set>

#include <gtest/gtest.h>

#include "raft/snapshot.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"
#include "storage/format.h"
#include "storage/snapshot_files.h"

namespace moldau::broker {
namespace {

constexpr const char* kCluster = "the-cluster";

class FormatNode : public ::testing::Test {
 protected:
  FormatNode() : node_(world_.add_node({.name = "n", .loops = 1})) {}

  rt::Loop& loop() { return node_.loop(0); }
  template <class T>
  T run(rt::Task<T> task) {
    return sim::run_task(world_, loop(), std::move(task));
  }
  static config::BrokerConfig config(const std::string& directories, bool voters = false) {
    config::Properties properties = config::default_properties("/a");
    properties.set("log.dirs", directories);
    if (voters) {
      properties.set("controller.quorum.bootstrap.servers", "");
      properties.set("controller.quorum.voters", "1@127.0.0.1:9093");
    }
    auto loaded = config::load(properties);
    EXPECT_TRUE(loaded.ok());
    return std::move(loaded.config);
  }
  auto format(const config::BrokerConfig& config, FormatRequest request) {
    return run(format_node(loop(), config, std::move(request)));
  }
  auto first_start(const config::BrokerConfig& config) {
    return run(format_first_start(loop(), config));
  }
  void write(const std::string& path) {
    EXPECT_TRUE(run(node_.disk().make_directories(path.substr(0, path.rfind('/')))).has_value());
    EXPECT_TRUE(run(rt::write_file_atomically(node_.disk(), path, base::SharedBytes::copy_of("x")))
                    .has_value());
  }
  bool exists(const std::string& path) { return run(node_.disk().info(path)).has_value(); }
  std::optional<storage::MetaProperties> meta(const std::string& directory) {
    auto found = run(storage::read_meta_properties(node_.disk(), directory));
    EXPECT_TRUE(found.has_value());
    return std::move(*found);
  }

  sim::Simulation world_{{.seed = 1, .log_level = base::LogLevel::kError}};
  sim::Node& node_;
};

#define EXPECT_REFUSED(outcome, part)                                                \
  do {                                                                               \
    ASSERT_FALSE((outcome).has_value());                                             \
    EXPECT_NE((outcome).error().find(part), std::string::npos) << (outcome).error(); \
  } while (false)

TEST_F(FormatNode, AStartFormatsNoDirectoryThatWasNotMeant) {
  config::BrokerConfig unnamed = config("/tmp/kafka-logs");
  unnamed.layers.file.erase("log.dirs");
  for (const auto& node : {config("/a # the big disk"), config("/'b'"), unnamed}) {
    const auto refused = first_start(node);
    EXPECT_REFUSED(refused, node.metadata_log.dir);
    EXPECT_FALSE(exists(node.metadata_log.dir));
    ASSERT_TRUE(format(node, {.cluster_id = kCluster, .standalone = true}).has_value());
    EXPECT_TRUE(first_start(node).has_value());
  }
}

TEST_F(FormatNode, AStartCreatesNoStoreThatWasNotMeant) {
  config::BrokerConfig node = config("/a");
  node.layers.file["moldau.tier.url"] = "file:///tier # on NFS";
  const auto refused = first_start(node);
  EXPECT_REFUSED(refused, "moldau.tier.url");
  write("/tier # on NFS/marker");
  EXPECT_TRUE(first_start(node).has_value());
}

TEST_F(FormatNode, WritesEveryDirectoryOnce) {
  const auto node = config("/a,/b");
  const auto formatted = format(node, {.cluster_id = kCluster, .standalone = true});
  ASSERT_TRUE(formatted.has_value()) << formatted.error();
  EXPECT_EQ(formatted->formatted, (std::vector<std::string>{"/a", "/b"}));
  EXPECT_EQ(meta("/a")->cluster_id, kCluster);
  EXPECT_NE(meta("/a")->directory_id, meta("/b")->directory_id);
  EXPECT_TRUE(exists("/a/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"));
  EXPECT_FALSE(exists("/b/__cluster_metadata-0"));
  EXPECT_REFUSED(format(node, {.cluster_id = kCluster, .standalone = true}),
                 "/a is already formatted");
  const auto again =
      format(node, {.cluster_id = kCluster, .ignore_formatted = true, .standalone = true});
  ASSERT_TRUE(again.has_value()) << again.error();
  EXPECT_EQ(again->untouched, (std::vector<std::string>{"/a", "/b"}));
}

TEST_F(FormatNode, OnlyANewControllerNeedsAQuorumFlag) {
  const FormatRequest plain{.cluster_id = kCluster, .ignore_formatted = true};
  EXPECT_REFUSED(format(config("/a"), plain), "say --standalone");
  ASSERT_TRUE(format(config("/a"), {.cluster_id = kCluster, .standalone = true}).has_value());
  const auto added = format(config("/a,/b"), plain);
  ASSERT_TRUE(added.has_value()) << added.error();
  EXPECT_EQ(added->formatted, std::vector<std::string>{"/b"});
}

// Kafka: createStandaloneDynamicVoters.
TEST_F(FormatNode, AListenerWithoutAHostMakesAVoterOnLocalhost) {
  auto node = config("/a");
  node.network.advertised_controller_listeners.front().host = "";
  ASSERT_TRUE(format(node, {.cluster_id = kCluster, .standalone = true}).has_value());
  const auto bytes =
      run(storage::read_snapshot(node_.disk(), "/a/__cluster_metadata-0", storage::SnapshotName{}));
  ASSERT_TRUE(bytes.has_value());
  const auto head = raft::read_snapshot_head(*bytes);
  ASSERT_TRUE(head.has_value());
  const auto& endpoints = head->control.voters->by_id().begin()->second.endpoints;
  EXPECT_EQ(endpoints.begin()->second.host, "localhost");
}

TEST_F(FormatNode, StandaloneAndFixedVotersExcludeEachOther) {
  EXPECT_REFUSED(format(config("/a", true), {.cluster_id = kCluster, .standalone = true}),
                 "controller.quorum.voters");
  EXPECT_FALSE(exists("/a"));
}

// Regression: the first directory kept the new cluster's id when the second was refused.
TEST_F(FormatNode, ARefusalLeavesAllDirectoriesAsTheyWere) {
  ASSERT_TRUE(format(config("/b"), {.cluster_id = kCluster, .standalone = true}).has_value());
  EXPECT_REFUSED(format(config("/a,/b"), {.cluster_id = "another", .standalone = true}),
                 "/b is already formatted");
  EXPECT_FALSE(exists("/a"));
}

// Regression: the rest was formatted with the other id, and the node could not start.
TEST_F(FormatNode, WhatIsFormattedMustAgreeWithWhatIsAsked) {
  ASSERT_TRUE(format(config("/b"), {.cluster_id = kCluster, .standalone = true}).has_value());
  EXPECT_REFUSED(format(config("/a,/b"),
                        {.cluster_id = "another", .ignore_formatted = true, .standalone = true}),
                 "/b has cluster.id the-cluster, not another");
  auto other = config("/a,/b");
  other.node_id = base::BrokerId(2);
  EXPECT_REFUSED(
      format(other, {.cluster_id = kCluster, .ignore_formatted = true, .standalone = true}),
      "/b has node.id 1, not 2");
  EXPECT_FALSE(exists("/a"));
}

TEST_F(FormatNode, ADirectoryInUseIsNotFormatted) {
  ASSERT_TRUE(run(node_.disk().make_directories("/a")).has_value());
  const auto lock = run(node_.disk().lock("/a/.lock"));
  ASSERT_TRUE(lock.has_value());
  EXPECT_REFUSED(format(config("/a"), {.cluster_id = kCluster, .standalone = true}), "in use");
  EXPECT_REFUSED(first_start(config("/a")), "in use");
}

TEST_F(FormatNode, AFirstStartFormatsEmptyDirectories) {
  // What an interrupted format and the system leave counts as empty.
  write("/a/lost+found/x");
  write("/a/bootstrap.checkpoint");
  write("/a/meta.properties.tmp");
  write("/a/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint.part");
  const auto made = first_start(config("/a,/b"));
  ASSERT_TRUE(made.has_value()) << made.error();
  EXPECT_EQ(made->formatted.size(), 2U);
  EXPECT_EQ(meta("/b")->cluster_id, made->cluster_id);
  const auto again = first_start(config("/a,/b"));
  ASSERT_TRUE(again.has_value()) << again.error();
  EXPECT_TRUE(again->formatted.empty());
}

TEST_F(FormatNode, AFirstStartAmongOtherNodesFoundsNothing) {
  const std::string snapshot = "/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
  auto joining = config("/a");
  joining.quorum.bootstrap_servers.push_back({.host = "other", .port = 9093});
  auto fixed = config("/b", true);
  fixed.quorum.voters.push_back({.id = base::BrokerId(2), .address = {.host = "b", .port = 9093}});
  for (const auto& node : {joining, fixed}) {
    const std::string directory = node.metadata_log.dir;
    EXPECT_REFUSED(first_start(node), "--cluster-id");
    EXPECT_FALSE(exists(directory));
    ASSERT_TRUE(run(format_first_start(loop(), node, {.cluster_id = kCluster})).has_value());
    EXPECT_EQ(meta(directory)->cluster_id, kCluster);
    EXPECT_FALSE(exists(directory + snapshot));
    const auto again = run(format_first_start(loop(), node, {.cluster_id = "another"}));
    EXPECT_REFUSED(again, "belongs to cluster the-cluster, not to another");
  }
}

// Regression: the node took itself for the whole cluster.
TEST_F(FormatNode, NamesOfOtherNodesThatResolveToThisOneFoundNothing) {
  auto member = config("/a");
  member.network.controller_listeners.front().host = "n";
  member.quorum.bootstrap_servers.clear();
  for (const char* host : {"second", "third", "n"}) {
    world_.misdirect(node_, host, &node_);
    member.quorum.bootstrap_servers.push_back({.host = host, .port = 9093});
  }
  EXPECT_REFUSED(first_start(member), "--cluster-id");
  EXPECT_FALSE(exists("/a"));
  member.quorum.bootstrap_servers.resize(1);
  EXPECT_TRUE(first_start(member).has_value()) << "a single name is an alias";
}

TEST_F(FormatNode, InitialControllersGiveTheDirectoryItsId) {
  const std::string own = "1@a:9093:AAAAAAAAAAEAAAAAAAAAAQ";
  const std::string other = "2@[::1]:9093:AAAAAAAAAAIAAAAAAAAAAg";
  const auto with = [&](const std::string& voters) {
    return format(config("/a"), {.cluster_id = kCluster, .initial_controllers = voters});
  };
  EXPECT_REFUSED(with(other), "does not name this node 1");
  EXPECT_REFUSED(with("1@a:9093"), "id@host:port:directory-id");
  EXPECT_REFUSED(with(own + ","), "id@host:port:directory-id");
  EXPECT_REFUSED(with(own + "," + own), "node id 1 is listed twice");
  EXPECT_REFUSED(with(own + ",2" + own.substr(1)), "AAAAAAAAAAEAAAAAAAAAAQ is listed twice");
  EXPECT_FALSE(exists("/a"));
  ASSERT_TRUE(with(own + ", " + other).has_value());
  const auto bytes =
      run(storage::read_snapshot(node_.disk(), "/a/__cluster_metadata-0", storage::SnapshotName{}));
  const raft::VoterSet voters = *raft::read_snapshot_head(*bytes)->control.voters;
  EXPECT_EQ(voters.size(), 2U);
  EXPECT_TRUE(voters.is_voter({.id = base::BrokerId(1), .directory = *meta("/a")->directory_id}));
}

TEST_F(FormatNode, KraftVersionMustFitTheSettings) {
  EXPECT_REFUSED(
      format(config("/a", true), {.cluster_id = kCluster, .features = {{"kraft.version", 1}}}),
      "contradicts the settings");
  EXPECT_REFUSED(
      format(config("/a"),
             {.cluster_id = kCluster, .standalone = true, .features = {{"kraft.version", 0}}}),
      "contradicts the settings");
  EXPECT_FALSE(exists("/a"));
}

// Regression: a lost meta.properties made a new cluster over old data.
TEST_F(FormatNode, AFirstStartLeavesDataWithoutAnIdentityAlone) {
  for (const std::string used :
       {"orders-0/00000000000000000000.log", "__cluster_metadata-0/quorum-state", "moldau.journal",
        "recovery-point-offset-checkpoint"}) {
    const std::string directory = "/" + used.substr(0, 4);
    write(directory + "/" + used);
    EXPECT_REFUSED(first_start(config("/a," + directory)), directory + " has no meta.properties");
    EXPECT_FALSE(meta(directory).has_value());
    EXPECT_FALSE(meta("/a").has_value());
  }
}

}  // namespace
}  // namespace moldau::broker
