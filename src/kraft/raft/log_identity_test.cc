// Quorums in which a node comes back with another disk.
#include "raft/log_identity.h"

#include "raft/internal/test_quorum.h"
#include "wire/quorum_tags.h"
#include "wire/tag_content.h"

namespace moldau::raft {
namespace {

using namespace std::chrono_literals;

// Three voters, and node 4 as an observer. All have committed the value "kept".
class DiskSwap : public testing::TestQuorum {
 public:
  explicit DiskSwap(std::uint64_t seed, KRaftVersion version = kKRaftVersion1, bool lineage = true)
      : TestQuorum({.seed = seed,
                    .observers = 1,
                    .kraft_version = version,
                    .may_end = true,
                    .sends_lineage = lineage}) {
    start_all();
    EXPECT_TRUE(commits("kept", {1, 2, 3, 4}));
  }

  bool commits(const std::string& value, const std::vector<int>& ids) {
    run_for(10s);
    for (const int id : ids) append(id, value);
    run_for(2s);
    return std::ranges::all_of(ids, [&](int id) { return at(id).data.contains(value); });
  }
  void crash_all() {
    for (const int id : {1, 2, 3, 4}) crash(id);
  }
  void replace_disk(int id) {
    at(id).disk = {};
    at(id).data.clear();
    at(id).key.directory = base::DirectoryId(base::Uuid::random(rng()));
  }
  // As `storage format --standalone`, and some starts with records.
  void found_alone(int id, int epochs) {
    replace_disk(id);
    at(id).foreign = true;
    VoterSet alone;
    alone.put(voter_node(at(id)));
    at(id).disk.snapshots[kBootstrapSnapshotId] = snapshot_bytes(
        {.id = kBootstrapSnapshotId, .kraft_version = kKRaftVersion1, .voters = alone}, {});
    for (int epoch = 0; epoch < epochs; ++epoch) {
      crash(id);
      start(id);
      for (int i = 0; i < 5; ++i) append(id, "foreign");
      run_for(1s);
    }
  }
  // As a log whose start was deleted under Apache Kafka.
  void crash_without_founding_time() {
    for (const int id : {1, 2, 3, 4}) snapshot(id);
    crash_all();
    for (auto& node : nodes()) node.disk.committed.founded.reset();
  }
  void expect_to_end_unchanged(int id) {
    const base::Offset end = at(id).disk.end();
    start(id);
    run_for(20s);
    EXPECT_TRUE(at(id).fatal.contains("committed metadata")) << id << describe();
    EXPECT_EQ(at(id).disk.end(), end);
  }
};

// Guards: standalone-voter, lost-quorum
TEST(LogIdentity, SurvivesItsTag) {
  LogIdentity lineage{.replica = {.id = base::BrokerId(7),
                                  .directory = base::DirectoryId(base::Uuid{.msb = 1, .lsb = 2})}};
  EXPECT_EQ(log_identity_in(log_identity_tags(lineage)), lineage);
  lineage.founded = base::Timestamp(3);
  lineage.voters_offset = base::Offset(0);
  lineage.mark = {.epoch = base::LeaderEpoch(5), .began = base::Timestamp(6)};
  lineage.history = {{.epoch = base::LeaderEpoch(2),
                      .start = base::Offset(3),
                      .end = base::Offset(9),
                      .began = base::Timestamp(4)}};
  lineage.testimony = {.just_started = true};
  lineage.testimony->witnessed.raise(base::BrokerId(2), {base::Offset(8), base::LeaderEpoch(3)});
  lineage.address = {.listener = "QUORUM", .at = {.host = "node7", .port = 9093}};
  lineage.uncommitted = lineage.history;
  auto tags = log_identity_tags(lineage);
  EXPECT_EQ(log_identity_in(tags), lineage);
  tags.front().bytes = tags.front().bytes.slice(1);
  EXPECT_EQ(log_identity_in(tags), std::nullopt);
}

TEST(LogIdentity, NamesOnlyAnUnusualListenerOnTheWire) {
  for (const auto& [listener, bytes] :
       {std::pair("CONTROLLER", "ABhost"), std::pair("TLS", "ABTLS/host")}) {
    const LogIdentity lineage{
        .address = AnnouncedAddress{.listener = listener, .at = {.host = "host", .port = 0x4142}}};
    const wire::UnknownTags tags = log_identity_tags(lineage);
    const base::SharedBytes content = wire::tag_content(tags, wire::kVoterAddressTag);
    EXPECT_EQ(content.text(), bytes);
    EXPECT_EQ(log_identity_in(tags), lineage);
  }
}

// With one epoch, the impostor's log has the epoch and the offsets of the real one.
TEST(LogIdentity, TheMajorityGoesOnBesideANodeThatWasFormattedAgain) {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    SCOPED_TRACE(seed);
    DiskSwap quorum(seed);
    seed > 8 ? quorum.crash_without_founding_time() : quorum.crash_all();
    quorum.found_alone(1, seed % 2 == 0 ? 1 : 6);
    for (const int id : {2, 3, 4}) quorum.start(id);
    EXPECT_TRUE(quorum.at(4).raft->doubts_leader());
    EXPECT_TRUE(quorum.commits("later", {2, 3, 4})) << quorum.describe();
    EXPECT_TRUE(quorum.at(1).fatal.contains("second quorum")) << quorum.describe();
  }
}

TEST(LogIdentity, AnObserverThatMissedAReplacementFollowsTheNewDisk) {
  using enum VoterChangeRequest::Kind;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    DiskSwap quorum(seed);
    seed > 2 ? quorum.crash_without_founding_time() : quorum.crash_all();
    const auto change = [&](VoterChangeRequest::Kind kind, int id) {
      quorum.run_for(10s);
      quorum.ask(quorum.leader().value_or(2),
                 VoterChangeRequest{.kind = kind, .voter = quorum.voter_node(quorum.at(id))});
    };
    for (const int id : {2, 3}) quorum.start(id);
    change(kRemove, 1);
    quorum.replace_disk(1);
    quorum.start(1);
    change(kAdd, 1);
    change(kRemove, 2);
    change(kRemove, 3);
    quorum.run_for(10s);
    ASSERT_EQ(quorum.leader(), 1) << quorum.describe();
    quorum.start(4);
    EXPECT_TRUE(quorum.commits("later", {1, 4})) << quorum.describe();
  }
}

TEST(LogIdentity, CanBeDemandedOfANewVoter) {
  for (const bool sends : {false, true}) {
    DiskSwap quorum(1, kKRaftVersion1, sends);
    const int leader = quorum.leader().value_or(1);
    quorum.ask(leader,
               VoterChangeRequest{.voter = quorum.voter_node(quorum.at(4)), .needs_lineage = true});
    EXPECT_EQ(quorum.at(leader).raft->voters().size(), sends ? 4U : 3U);
  }
}

TEST(LogIdentity, ReplicasEndWhenAnEmptiedMajorityHasBegunAgain) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    DiskSwap quorum(seed, kKRaftVersion0);
    quorum.crash_all();
    for (const int id : {1, 2}) {
      quorum.replace_disk(id);
      quorum.at(id).foreign = true;
      quorum.start(id);
    }
    for (int i = 0; i < 3; ++i) quorum.commits("foreign", {1, 2});
    for (const int id : {3, 4}) quorum.expect_to_end_unchanged(id);
  }
}

// `epoch_again`: the restored voters number an epoch as one that they have forgotten.
void restore_a_majority(std::uint64_t seed, bool epoch_again, bool trims = false) {
  DiskSwap quorum(seed, kKRaftVersion1, epoch_again || trims);
  std::map<int, testing::TestDisk> backup;
  for (const int id : {1, 2}) {
    const testing::TestDisk& disk = quorum.at(id).disk;
    backup[id] = {.batches = disk.batches,
                  .durable = disk.durable,
                  .election = disk.election,
                  .snapshots = disk.snapshots};
  }
  if (epoch_again) {
    quorum.crash_all();
    quorum.start_all();
  }
  ASSERT_TRUE(quorum.commits("after the backup", {1, 2, 3, 4}));
  quorum.crash_all();
  for (auto& [id, disk] : backup) {
    quorum.at(id).disk = std::move(disk);
    quorum.at(id).foreign = true;
    quorum.start(id);
  }
  for (int i = 0; i < 3; ++i) quorum.commits("foreign", {1, 2});
  for (int round = 0; trims && round < 2; ++round) {
    for (const int id : {1, 2}) {
      quorum.snapshot(id);
      quorum.run_for(1s);
      ASSERT_GT(quorum.at(id).disk.start, quorum.at(3).disk.end());
    }
    quorum.crash_all();
    for (const int id : {1, 2}) quorum.start(id);
    quorum.commits("foreign", {1, 2});
  }
  for (const int id : {3, 4}) quorum.expect_to_end_unchanged(id);
}

TEST(LogIdentity, ARestartedReplicaTruncatesNothingForALeaderThatSendsNone) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) restore_a_majority(seed, false);
}

TEST(LogIdentity, ASnapshotOfARestoredQuorumReplacesNoNewerMetadata) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) restore_a_majority(seed, seed > 2, true);
}

TEST(LogIdentity, AReplicaTakesTheHistoryWithTheSnapshot) {
  DiskSwap quorum(1);
  quorum.crash_all();
  for (const int id : {1, 2, 3}) quorum.start(id);
  ASSERT_TRUE(quorum.commits("missed", {1, 2, 3}));
  for (const int id : {1, 2, 3}) quorum.snapshot(id);
  quorum.start(4);
  ASSERT_TRUE(quorum.commits("later", {1, 2, 3, 4})) << quorum.describe();
  EXPECT_GE(quorum.at(4).disk.committed.trimmed.size(), 2U);
  EXPECT_EQ(quorum.at(4).disk.committed.trimmed, quorum.at(1).disk.committed.trimmed);
}

TEST(LogIdentity, ASnapshotReplacesOnlyALogThatItsHistoryReaches) {
  for (const std::size_t missed : {kEpochSpansMax - 1, kEpochSpansMax}) {
    DiskSwap quorum(1);
    for (std::size_t epoch = 0; epoch < missed; ++epoch) {
      quorum.crash_all();
      for (const int id : {1, 2, 3}) quorum.start(id);
      ASSERT_TRUE(quorum.commits(std::to_string(epoch), {1, 2, 3}));
    }
    for (const int id : {1, 2, 3}) quorum.snapshot(id);
    if (missed == kEpochSpansMax) {
      quorum.expect_to_end_unchanged(4);
      quorum.crash(4);
      quorum.replace_disk(4);
    }
    quorum.start(4);
    EXPECT_TRUE(quorum.commits("later", {1, 2, 3, 4})) << missed << quorum.describe();
  }
}

TEST(LogIdentity, AnEpochThatWasLedTwiceIsNoticed) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) restore_a_majority(seed, true);
}

}  // namespace
}  // namespace moldau::raft
