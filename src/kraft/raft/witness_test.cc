// Quorums in which voters come back with less than they had, or at other addresses.
#include "raft/witness.h"

#include <array>

#include "raft/internal/test_quorum.h"

namespace moldau::raft {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kWitnessSeeds = 12;

// Three voters, and node 4 as an observer.
class Comeback : public testing::TestQuorum {
 public:
  explicit Comeback(std::uint64_t seed, KRaftVersion version = kKRaftVersion1, bool may_end = false)
      : TestQuorum({.seed = seed,
                    .observers = 1,
                    .kraft_version = version,
                    .ports_refuse = seed % 2 == 0,
                    .may_end = may_end}) {
    start_all();
    EXPECT_TRUE(commits("first", {1, 2, 3, 4}));
  }

  bool commits(const std::string& value, const std::vector<int>& ids) {
    if (!run_until([this] { return leader().has_value(); }, 30s)) return false;
    run_for(5s);
    for (const int id : ids) append(id, value);
    const auto has = [&](int id) { return at(id).data.contains(value); };
    const bool done = run_until([&] { return std::ranges::all_of(ids, has); }, 30s);
    run_for(2s);
    return done;
  }
  void crash_each(const std::vector<int>& ids) {
    for (const int id : ids) crash(id);
  }
  void start_each(const std::vector<int>& ids) {
    for (const int id : ids) start(id);
  }
  bool stays_without_leader() {
    return !run_until([this] { return leader().has_value(); }, 30s);
  }
  std::string why(int id) { return at(id).raft->why_votes_do_not_count(instant()).value_or(""); }

  // Voters 1 and 3 commit "late" without voter 2. All go down, and voter 3 gets the given disk.
  void lose_late_record_on_3(const testing::TestDisk& disk) {
    EXPECT_TRUE(commits("seen", {1, 2, 3, 4}));
    crash_each({2, 4});
    EXPECT_TRUE(commits("late", {1, 3}));
    crash_each({1, 3});
    restore(3, disk);
  }
};

TEST(Witness, ATestimonyThatIsCutShortIsNone) {
  ProgressReport testimony{.witnessed = {.restored = true}, .accepts_loss = true};
  for (int id = 0; id < 40; ++id) {
    testimony.witnessed.raise(base::BrokerId(id), {base::Offset(id), base::LeaderEpoch(2)});
  }
  EXPECT_EQ(testimony.witnessed.progress.size(), kWitnessedVotersMax);
  const std::vector<std::byte> bytes = encode_progress_report(testimony);
  EXPECT_EQ(decode_progress_report(bytes), testimony);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(decode_progress_report(base::Bytes(bytes).first(size)), std::nullopt);
  }
}

// Guards: restored-voter
TEST(Witness, ARestoredOrEmptiedVoterMakesNoMajorityWithOneThatWasAway) {
  for (std::uint64_t seed = 1; seed <= kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    const bool emptied = seed % 3 == 0;
    Comeback quorum(seed, emptied ? kKRaftVersion0 : kKRaftVersion1);
    quorum.lose_late_record_on_3(emptied ? testing::TestDisk{} : quorum.at(3).disk.copy());
    quorum.start_each({2, 3});
    ASSERT_TRUE(quorum.stays_without_leader()) << quorum.describe();
    for (const int id : {2, 3}) EXPECT_TRUE(quorum.why(id).contains("restored: 3")) << id;
    quorum.start(1);
    ASSERT_TRUE(quorum.commits("last", {1, 2, 3})) << quorum.describe();
    EXPECT_TRUE(quorum.at(2).data.contains("late"));
    // It has caught up, and counts again.
    quorum.crash_each({1, 2, 3});
    quorum.start_each({2, 3});
    EXPECT_TRUE(quorum.commits("without 1", {2, 3})) << quorum.describe();
  }
}

// Voter 2 went down before the backup, so only voter 1 or the observer can tell.
TEST(Witness, AWitnessOutsideOfTheMajorityIsHeard) {
  for (std::uint64_t seed = 1; seed <= kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed);
    quorum.crash(2);
    ASSERT_TRUE(quorum.commits("missed", {1, 3, 4}));
    const testing::TestDisk backup = quorum.at(3).disk.copy();
    ASSERT_TRUE(quorum.commits("late", {1, 3, 4}));
    quorum.crash_each({1, 3, 4});
    quorum.restore(3, backup);
    quorum.start_each({2, 3});
    if (seed % 4 == 0) {
      quorum.start(4);
      ASSERT_TRUE(quorum.stays_without_leader()) << quorum.describe();
    }
    quorum.start(1);
    ASSERT_TRUE(quorum.commits("last", {1, 2, 3})) << quorum.describe();
    EXPECT_TRUE(quorum.at(2).data.contains("late"));
  }
}

// Voter 2 has run all the time. It stands as soon as voter 3 is back, and the observer is slower.
TEST(Witness, AVoterThatWasCutOffBelievesAnObserver) {
  for (std::uint64_t seed = 1; seed <= kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed);
    quorum.isolate(2);
    ASSERT_TRUE(quorum.commits("missed", {1, 3, 4}));
    const testing::TestDisk backup = quorum.at(3).disk.copy();
    ASSERT_TRUE(quorum.commits("late", {1, 3, 4}));
    quorum.crash_each({1, 3});
    quorum.restore(3, backup);
    quorum.heal();
    quorum.cut(3, 4);
    quorum.run_for(20s);
    quorum.start(3);
    ASSERT_TRUE(quorum.stays_without_leader()) << quorum.describe();
  }
}

TEST(Witness, AVoterRemembersThatItWasRestored) {
  Comeback quorum(1);
  quorum.lose_late_record_on_3(quorum.at(3).disk.copy());
  quorum.start_each({2, 3});
  quorum.run_for(5s);
  quorum.crash_each({2, 3});
  quorum.start(3);
  EXPECT_TRUE(quorum.at(3).raft->is_restored());
}

TEST(Witness, ACandidateWithoutTestimonyGetsNoVoteOfARestoredVoter) {
  Comeback quorum(1);
  quorum.crash_each({1, 2, 3, 4});
  quorum.at(3).disk.committed.witnessed.restored = true;
  quorum.start(3);
  const VoteRequest request{.candidate = quorum.at(2).key,
                            .epoch = base::LeaderEpoch(50),
                            .last = {base::Offset(100), base::LeaderEpoch(49)}};
  EXPECT_FALSE(std::get<VoteResponse>(*quorum.ask(3, request)).granted);
  quorum.at(3).raft->accept_loss();
  EXPECT_TRUE(std::get<VoteResponse>(*quorum.ask(3, request)).granted);
}

TEST(Witness, TheOperatorLetsAMajorityGoOnFromAnyOfItsVoters) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    Comeback quorum(seed);
    quorum.lose_late_record_on_3(quorum.at(3).disk.copy());
    for (const int id : {2, 3}) quorum.at(id).foreign = true;
    quorum.start_each({2, 3});
    ASSERT_TRUE(quorum.stays_without_leader());
    quorum.at(seed > 2 ? 2 : 3).raft->accept_loss();
    ASSERT_TRUE(quorum.run_until([&] { return quorum.leader().has_value(); }, 10s));
    EXPECT_EQ(quorum.leader(), 2);
    quorum.run_for(2s);
    EXPECT_FALSE(quorum.at(3).raft->is_restored());
  }
}

// Guards: lost-quorum
TEST(Witness, BackupsOfDifferentMomentsElectTheNewestWhenAllAreThere) {
  for (std::uint64_t seed = 1; seed <= kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed, KRaftVersion(static_cast<std::int16_t>(seed > 6)));
    std::map<int, testing::TestDisk> backups;
    for (const int id : {1, 2, 3}) {
      quorum.crash_each({1, 2, 3, 4});
      quorum.start_each({1, 2, 3});
      ASSERT_TRUE(quorum.commits("before " + std::to_string(id), {1, 2, 3}));
      backups[id] = quorum.at(id).disk.copy();
    }
    quorum.crash_each({1, 2, 3});
    for (const auto& [id, backup] : backups) quorum.restore(id, backup);
    quorum.start_each({3, 2});
    ASSERT_TRUE(quorum.stays_without_leader());
    quorum.start(1);
    ASSERT_TRUE(quorum.commits("last", {1, 2, 3})) << quorum.describe();
    EXPECT_TRUE(quorum.at(1).data.contains("before 3"));
  }
}

TEST(Witness, ATruncatedTailIsNoRestore) {
  Comeback quorum(3);
  const int old = quorum.leader().value_or(1);
  quorum.isolate(old);
  for (int i = 0; i < 20; ++i) quorum.append(old, "never committed");
  quorum.run_for(10s);
  quorum.crash(old);
  quorum.heal();
  quorum.start(old);
  EXPECT_FALSE(quorum.run_until([&] { return quorum.at(old).raft->is_restored(); }, 10s));
  EXPECT_TRUE(quorum.commits("later", {1, 2, 3}));
}

TEST(Witness, AnObserverWithAbandonedMetadataStallsNoElection) {
  Comeback quorum(1);
  quorum.crash(4);
  quorum.at(4).disk.election = {.epoch = base::LeaderEpoch(90)};
  for (const int id : {1, 2, 3}) {
    quorum.at(4).disk.committed.witnessed.raise(base::BrokerId(id),
                                                {base::Offset(900), base::LeaderEpoch(90)});
  }
  quorum.start(4);
  quorum.run_for(5s);
  const int old = quorum.leader().value_or(1);
  quorum.crash(old);
  EXPECT_FALSE(quorum.stays_without_leader()) << quorum.describe();
}

// Voter 3 is down, and has records of later epochs. The others have gone on from a backup, in an
// epoch of which voter 3 has no record.
void abandon_the_metadata_of_3(Comeback& quorum) {
  const std::array backups{quorum.at(1).disk.copy(), quorum.at(2).disk.copy()};
  for (int i = 0; i < 5; ++i) {
    quorum.crash_each({1, 2, 3, 4});
    for (const int id : {1, 2, 3}) {
      quorum.at(id).disk.election = {.epoch = base::LeaderEpoch(20 * (i + 1))};
    }
    quorum.start_each({1, 2, 3});
    ASSERT_TRUE(quorum.commits("given up " + std::to_string(i), {1, 2, 3}));
  }
  quorum.crash_each({1, 2, 3});
  for (const int id : {1, 2}) quorum.restore(id, backups.at(static_cast<std::size_t>(id - 1)));
  for (const int id : {1, 2, 3}) quorum.at(id).foreign = true;
  quorum.start_each({1, 2});
  ASSERT_FALSE(quorum.stays_without_leader());
  quorum.run_for(5s);
}

// Guards: given-up-metadata
TEST(Witness, AVoterWithAbandonedMetadataEndsAlone) {
  for (std::uint64_t seed = 1; seed <= 2 * kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed, kKRaftVersion1, true);
    abandon_the_metadata_of_3(quorum);
    if (seed % 3 == 0) {
      quorum.crash_each({1, 2});
      quorum.start_each({1, 2});
    }
    quorum.start(3);
    quorum.run_for(20s);
    ASSERT_EQ(quorum.at(1).fatal + quorum.at(2).fatal, "");
    EXPECT_TRUE(quorum.at(3).fatal.contains("keeps its committed metadata")) << quorum.describe();
    EXPECT_TRUE(quorum.leader().has_value()) << quorum.describe();
  }
}

// Guards: given-up-metadata
TEST(Witness, AbandonedMetadataThatIsNotKnownAsCommittedWinsNoElection) {
  for (std::uint64_t seed = 1; seed <= 2 * kWitnessSeeds; ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed, kKRaftVersion1, true);
    const Committed known = quorum.at(3).disk.committed;
    abandon_the_metadata_of_3(quorum);
    quorum.at(3).disk.committed = known;
    quorum.start(3);
    quorum.run_for(20s);
    ASSERT_EQ(quorum.at(1).fatal + quorum.at(2).fatal, "");
    EXPECT_NE(quorum.leader().value_or(3), 3) << quorum.describe();
  }
}

TEST(Witness, ProgressThatContradictsTheCommittedLogIsIgnored) {
  Comeback quorum(1);
  quorum.crash_each({1, 2, 3, 4});
  quorum.start_each({1, 2});
  LogIdentity sender{.replica = quorum.at(3).key, .testimony = ProgressReport{}};
  const OffsetAndEpoch given_up{quorum.at(1).disk.committed.end.offset, base::LeaderEpoch(9)};
  for (const int id : {1, 2, 3}) sender.testimony->witnessed.raise(base::BrokerId(id), given_up);
  quorum.ask(1, VoteRequest{.candidate = sender.replica,
                            .epoch = given_up.epoch,
                            .last = {base::Offset(1), given_up.epoch},
                            .pre_vote = true,
                            .sender = sender});
  EXPECT_FALSE(quorum.stays_without_leader()) << quorum.why(1);
}

TEST(MovedVoters, AreDialledOnlyAtAnAddressOfTheSameListener) {
  for (const std::string listener : {"CONTROLLER", "TLS"}) {
    Comeback quorum(1);
    const int leader = quorum.leader().value_or(1);
    const int follower = leader % 3 + 1;
    quorum.crash_each({1, 2, 3, 4});
    quorum.start(follower);
    const AnnouncedAddress told{.listener = listener, .at = {.host = "elsewhere", .port = 1}};
    const ReplicaKey sender = quorum.at(leader).key;
    quorum.ask(follower, VoteRequest{.candidate = sender,
                                     .sender = LogIdentity{.replica = sender, .address = told}});
    EXPECT_EQ(quorum.at(follower).raft->view().endpoints.at("CONTROLLER") == told.at,
              listener == "CONTROLLER");
  }
}

// Guards: moved-cluster
TEST(MovedVoters, FindEachOtherAndCorrectTheLog) {
  const std::vector<std::vector<int>> places{{11, 12, 13}, {11, 2, 13}, {2, 1, 3},
                                             {1, 3, 2},    {2, 3, 1},   {4, 1, 12}};
  for (std::uint64_t seed = 0; seed < 6 * places.size(); ++seed) {
    SCOPED_TRACE(seed);
    Comeback quorum(seed + 1);
    quorum.crash_each({1, 2, 3, 4});
    quorum.at(4).place = 14;
    for (const int id : {1, 2, 3}) {
      quorum.at(id).place = places[seed / 6][static_cast<std::size_t>(id - 1)];
    }
    // Any majority will do, also one with a single bootstrap server.
    const int late = static_cast<int>(seed % 3) + 1;
    std::vector<int> first{1, 2, 3, 4};
    std::erase(first, late);
    quorum.start_each(first);
    ASSERT_TRUE(quorum.commits("moved", first)) << quorum.describe();
    quorum.start(late);
    ASSERT_TRUE(quorum.commits("all", {1, 2, 3, 4})) << quorum.describe();
    for (const int id : {1, 2, 3}) {
      if (const auto change = quorum.at(id).raft->own_change(false)) {
        quorum.ask(quorum.leader().value_or(1), *change);
      }
      quorum.run_for(2s);
      EXPECT_EQ(*quorum.at(4).raft->voters().find(base::BrokerId(id)),
                quorum.voter_node(quorum.at(id)));
    }
  }
}

}  // namespace
}  // namespace moldau::raft
