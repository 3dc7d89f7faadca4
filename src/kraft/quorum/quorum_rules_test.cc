// Who gives up when nodes disagree, and who does not.
#include "quorum/quorum_rules.h"

#include <vector>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

NodeIds node_ids(std::initializer_list<std::int32_t> numbers) {
  NodeIds ids;
  for (const std::int32_t number : numbers) ids.insert(base::BrokerId(number));
  return ids;
}

LocalQuorumState first_of(std::initializer_list<std::int32_t> voters, bool has_records) {
  LocalQuorumState own{.self = {.id = base::BrokerId(1)},
                       .cluster_id = "ours",
                       .directory = "/data",
                       .has_records = has_records,
                       .configured = node_ids(voters),
                       .names_others = voters.size() > 1};
  for (const base::BrokerId id : own.configured) own.voters.put({.key = {.id = id}});
  return own;
}

PeerReport peer_of(std::string cluster_id, bool knows_leader = false) {
  return {.node = {.id = base::BrokerId(2), .address = {.host = "b", .port = 9093}},
          .cluster_id = std::move(cluster_id),
          .knows_leader = knows_leader};
}

bool gives_up(const LocalQuorumState& own, const std::vector<PeerReport>& peers) {
  return peers_problem(own, peers).has_value();
}

TEST(QuorumRules, OneStrangerDoesNotStopTheOthers) {
  const PeerReport silent{.silence = "nothing listens there"};
  EXPECT_FALSE(gives_up(first_of({1, 2, 3}, false), {peer_of("theirs"), silent}));
  EXPECT_FALSE(gives_up(first_of({1, 2, 3}, true), {peer_of("theirs", true), silent}));
  EXPECT_FALSE(
      gives_up(first_of({1, 2, 3}, false), {peer_of("theirs", true), peer_of("ours", true)}));
  EXPECT_TRUE(gives_up(first_of({1, 2, 3}, false), {peer_of("theirs", true), silent}));
}

TEST(QuorumRules, ANodeWithDataIsNotToldToEmptyItself) {
  const std::vector<PeerReport> peers{peer_of("theirs"), peer_of("theirs")};
  EXPECT_TRUE(peers_problem(first_of({1, 2, 3}, false), peers).value_or("").contains("empty this"));
  const std::string said = peers_problem(first_of({1, 2, 3}, true), peers).value_or("");
  EXPECT_TRUE(said.contains("belongs to cluster theirs")) << said;
  EXPECT_FALSE(said.contains("empty this")) << said;
}

TEST(QuorumRules, AMovedQuorumStartsThoughOthersHaveItsOldAddresses) {
  LocalQuorumState own = first_of({1, 2, 3}, true);
  own.voters_in_log = true;
  std::vector<PeerReport> peers{peer_of("theirs", true), peer_of("theirs", true)};
  EXPECT_TRUE(gives_up(own, peers));
  peers.push_back({.node = {.address = {.host = "new"}}, .silence = "nothing listens there"});
  EXPECT_FALSE(gives_up(own, peers));
}

TEST(QuorumRules, AVoterThatMissedTheUpgradeMayStart) {
  PeerReport upgraded = peer_of("ours", true);
  upgraded.configured = NodeIds{};
  EXPECT_FALSE(gives_up(first_of({1, 2, 3}, true), {upgraded, upgraded}));
  EXPECT_TRUE(gives_up(first_of({1, 2, 3}, false), {upgraded, upgraded}));
}

TEST(QuorumRules, FixedVotersGetNoFurtherIdsOnceThereIsData) {
  const auto refused = [](LocalQuorumState own, std::initializer_list<std::int32_t> earlier) {
    own.earlier = node_ids(earlier);
    return own_quorum_problem(own).has_value();
  };
  EXPECT_TRUE(refused(first_of({1, 2, 3}, true), {1}));
  EXPECT_TRUE(refused(first_of({1, 2, 4}, true), {1, 2, 3}));
  EXPECT_FALSE(refused(first_of({1, 2, 3}, false), {1}));
  EXPECT_FALSE(refused(first_of({1, 2, 3}, true), {1, 2, 3}));
  EXPECT_FALSE(refused(first_of({1}, true), {1, 2, 3}));
  LocalQuorumState standalone = first_of({1}, true);
  standalone.voters_in_log = true;
  standalone.configured = node_ids({1, 2, 3});
  EXPECT_TRUE(refused(standalone, {}));
}

TEST(QuorumRules, ARunningOldReleaseOfThisClusterStopsTheStart) {
  const LocalQuorumState own = first_of({1, 2, 3}, true);
  std::vector<PeerReport> peers{peer_of("ours", true), {.silence = "nothing listens there"}};
  EXPECT_FALSE(gives_up(own, peers));
  peers[1] = peer_of("theirs");
  peers[1].runs_old_release = true;
  EXPECT_FALSE(gives_up(own, peers));
  peers[1].cluster_id = "ours";
  EXPECT_TRUE(peers_problem(own, peers).value_or("").contains("runs a release before 0.21.0"));
  EXPECT_TRUE(waiting_text(own, peers).contains("runs a release before 0.21.0"));
}

TEST(QuorumRules, OnlyMoldauBeforeLevel9IsAnOldRelease) {
  const auto is_old = [](std::int16_t metadata_version, const char* feature, std::int16_t level) {
    wire::ApiVersionsResponse versions;
    versions.supported_features = {{.name = "metadata.version", .max_version = metadata_version},
                                   {.name = feature, .max_version = level}};
    return is_of_old_release(versions);
  };
  EXPECT_TRUE(is_old(33, "moldau.version", 8));
  EXPECT_TRUE(is_old(30, "kraft.version", 1)) << "0.1.0";
  EXPECT_FALSE(is_old(33, "moldau.version", 9));
  EXPECT_FALSE(is_old(30, "share.version", 1)) << "Kafka 4.3";
  EXPECT_FALSE(is_old(25, "kraft.version", 1)) << "Kafka 4.0";
  EXPECT_FALSE(is_of_old_release({}));
}

TEST(QuorumRules, AnEmptyVoterJudgesTheNewestLevelsOfItsPeers) {
  std::vector peers{peer_of("ours"), peer_of("ours")};
  peers[0].levels = {{"share.version", 3}};
  peers[0].levels_offset = base::Offset(10);
  const LocalQuorumState empty = first_of({1, 2, 3}, false);
  EXPECT_TRUE(peers_problem(empty, peers).value_or("").contains("share.version=3"));
  EXPECT_EQ(peers_problem(first_of({1, 2, 3}, true), peers), std::nullopt);
  peers[1].levels = {{"kraft.version", 1}};
  peers[1].levels_offset = base::Offset(11);
  EXPECT_EQ(peers_problem(empty, peers), std::nullopt);
}

}  // namespace
}  // namespace moldau::broker
