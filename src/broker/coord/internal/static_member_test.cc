#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

// A stable group of the static members "i0" (leads) and "i1".
class StaticMember : public CoordinatorTest {
 protected:
  StaticMember() {
    const Token a = join(instance("i0"));
    const Token b = join(instance("i1"));
    advance(seconds(9));
    const bool first_leads = joined(a).leader == joined(a).member_id;
    leader_instance_ = first_leads ? "i0" : "i1";
    follower_instance_ = first_leads ? "i1" : "i0";
    const auto ids = sync_all({a, b});
    leader_ = ids[0];
    follower_ = ids[1];
  }

  static JoinOptions instance(std::string id) {
    return {.instance_id = std::move(id), .session_ms = 30'000};
  }
  JoinOptions again(std::string id, std::int16_t version = 9) {
    JoinOptions options = instance(std::move(id));
    options.version = version;
    return options;
  }

  std::string leader_instance_;
  std::string follower_instance_;
  std::string leader_;
  std::string follower_;
};

TEST_F(StaticMember, JoinsAtOnceUnderAnIdOfItsInstance) {
  EXPECT_EQ(leader_.substr(0, 3), leader_instance_ + "-");
  EXPECT_EQ(describe().members.at(0).group_instance_id, "i0");
}

TEST_F(StaticMember, ComesBackWithoutARebalance) {
  commits_ = false;
  const Token token = join(again(follower_instance_));
  EXPECT_FALSE(answered(token));
  commit();
  const auto& response = joined(token);
  EXPECT_EQ(response.error_code, ErrorCode::kNone);
  EXPECT_EQ(response.generation_id, 1);
  EXPECT_NE(response.member_id, follower_);
  EXPECT_EQ(response.leader, leader_);
  EXPECT_FALSE(response.skip_assignment);
  EXPECT_TRUE(response.members.empty());
  EXPECT_EQ(state(), "Stable");
  commits_ = true;
  // Its assignment is that of before; its old id is out.
  EXPECT_EQ(synced(sync(response.member_id, 1)).assignment, bytes("to " + follower_));
  EXPECT_EQ(beat(follower_, 1, "g", follower_instance_), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(beat(follower_, 1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(beat(response.member_id, 1, "g", follower_instance_), ErrorCode::kNone);
}

TEST_F(StaticMember, ALeaderThatComesBackSkipsTheAssignment) {
  const auto& response = joined(join(again(leader_instance_)));
  EXPECT_TRUE(response.skip_assignment);
  EXPECT_EQ(response.leader, response.member_id);
  EXPECT_EQ(response.members.size(), 2u);
  EXPECT_EQ(synced(sync(response.member_id, 1)).assignment, bytes("to " + leader_));
}

TEST_F(StaticMember, AnOlderLeaderThatComesBackIsToldThatAnotherLeads) {
  const auto& response = joined(join(again(leader_instance_, 8)));
  EXPECT_FALSE(response.skip_assignment);
  EXPECT_EQ(response.leader, leader_);
  EXPECT_TRUE(response.members.empty());
}

TEST_F(StaticMember, RebalancesOnlyWhenTheProtocolWouldChange) {
  JoinOptions options = instance("x0");
  options.group = "h";
  options.protocols = {{"range", "r"}, {"sticky", "s"}};
  const Token a = join(options);
  options.instance_id = "x1";
  const Token b = join(options);
  advance(seconds(9));
  const auto ids = sync_all({a, b}, "h");
  EXPECT_EQ(joined(a).protocol_name, "range");

  options.protocols = {{"range", "other metadata"}};
  EXPECT_EQ(joined(join(options)).generation_id, 1);
  EXPECT_EQ(state("h"), "Stable");
  options.protocols = {{"sticky", "s"}};
  EXPECT_EQ(join_error(options), ErrorCode::kInconsistentGroupProtocol);
  options.protocols = {{"range", "r"}, {"sticky", "s"}};
  join(options);
  options.protocols = {{"sticky", "s"}};
  const Token changed = join(options);
  EXPECT_FALSE(answered(changed));
  EXPECT_EQ(state("h"), "PreparingRebalance");
  options.instance_id = "x0";
  EXPECT_EQ(join_error(options), ErrorCode::kNone);
  EXPECT_EQ(joined(changed).protocol_name, "sticky");
}

TEST_F(StaticMember, TheGroupWaitsWhileAllOfThemAreAway) {
  const std::string guest = new_id();
  const Token joins = join({.member_id = guest});
  leave({{guest, {}}});
  EXPECT_EQ(joined(joins).error_code, ErrorCode::kUnknownMemberId);
  for (int i = 0; i < 5; ++i) {
    advance(seconds(20));
    EXPECT_EQ(beat(leader_, 1, "g", leader_instance_), ErrorCode::kRebalanceInProgress);
    EXPECT_EQ(beat(follower_, 1, "g", follower_instance_), ErrorCode::kRebalanceInProgress);
  }
  const Token back = join({.member_id = follower_, .instance_id = follower_instance_});
  join({.member_id = leader_, .instance_id = leader_instance_});
  EXPECT_EQ(joined(back).generation_id, 2);
}

TEST_F(StaticMember, ComesBackDuringARebalanceAsAMemberOfIt) {
  const Token waits = join({.member_id = leader_, .instance_id = leader_instance_});
  const Token twin = join(again(leader_instance_));
  EXPECT_EQ(joined(waits).error_code, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(joined(waits).member_id, leader_);
  const Token follower = join({.member_id = follower_, .instance_id = follower_instance_});
  EXPECT_EQ(joined(twin).generation_id, 2);
  EXPECT_EQ(joined(follower).leader, joined(twin).member_id);
}

TEST_F(StaticMember, ComingBackBeforeTheAssignmentBeginsAnotherRound) {
  join({.member_id = leader_, .instance_id = leader_instance_});
  join({.member_id = follower_, .instance_id = follower_instance_});
  const Token waits = sync(follower_, 2);
  EXPECT_EQ(state(), "CompletingRebalance");
  const Token back = join(again(follower_instance_));
  EXPECT_EQ(synced(waits).error_code, ErrorCode::kFencedInstanceId);
  EXPECT_FALSE(answered(back));
  join({.member_id = leader_, .instance_id = leader_instance_});
  EXPECT_EQ(joined(back).generation_id, 3);
}

TEST_F(StaticMember, ComingBackBeforeItsSyncCostsNoRebalance) {
  join({.member_id = leader_, .instance_id = leader_instance_, .session_ms = 100'000});
  join({.member_id = follower_, .instance_id = follower_instance_, .session_ms = 100'000});
  sync(leader_, 2);
  EXPECT_EQ(state(), "Stable");
  JoinOptions options = again(follower_instance_);
  options.session_ms = 100'000;
  const std::string now = joined(join(options)).member_id;
  EXPECT_EQ(synced(sync(now, 2)).error_code, ErrorCode::kNone);
  advance(seconds(70));  // past the rebalance timeout
  EXPECT_EQ(state(), "Stable");
}

TEST_F(StaticMember, WhoReplacesANewOneWaitsAsLongAsTheOthers) {
  const Token first = join(instance("i2"));
  const Token twin = join(instance("i2"));
  EXPECT_EQ(joined(first).error_code, ErrorCode::kFencedInstanceId);
  advance(seconds(20));
  beat(leader_, 1);
  beat(follower_, 1);
  advance(seconds(20));  // past its session
  EXPECT_FALSE(answered(twin));
  join({.member_id = leader_, .instance_id = leader_instance_});
  join({.member_id = follower_, .instance_id = follower_instance_});
  EXPECT_EQ(joined(twin).error_code, ErrorCode::kNone);
}

TEST_F(StaticMember, IsFencedWhenAnotherHasItsInstanceId) {
  const std::string now = joined(join(again(follower_instance_))).member_id;
  EXPECT_EQ(join_error({.member_id = follower_, .instance_id = follower_instance_}),
            ErrorCode::kFencedInstanceId);
  EXPECT_EQ(join_error({.member_id = now, .instance_id = "nobody"}), ErrorCode::kUnknownMemberId);
}

TEST_F(StaticMember, KeepsItsPlaceWhileItIsAway) {
  // A dynamic member comes; the static follower stays away, within its session.
  const Token fresh = join_new({.rebalance_ms = 10'000});
  const Token leads = join({.member_id = leader_,
                            .instance_id = leader_instance_,
                            .session_ms = 30'000,
                            .rebalance_ms = 10'000});
  beat(follower_, 1, "g", follower_instance_);
  advance(seconds(25));
  beat(follower_, 1, "g", follower_instance_);
  EXPECT_FALSE(answered(leads));
  advance(seconds(25));
  beat(follower_, 1, "g", follower_instance_);
  advance(seconds(10));  // 60 s: the follower's rebalance timeout
  EXPECT_EQ(joined(leads).members.size(), 3u);
  EXPECT_EQ(joined(fresh).generation_id, 2);
}

TEST_F(StaticMember, CanBeRemovedByItsInstanceIdAlone) {
  const Token token = leave({{"", follower_instance_}, {"", leader_instance_}});
  EXPECT_EQ(answer<wire::LeaveGroupResponse>(token).members.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(answer<wire::LeaveGroupResponse>(token).members.at(0).member_id, "");
  EXPECT_EQ(state(), "Empty");
}

TEST_F(StaticMember, IsWhoItWasWhenItsReturnIsNotWritten) {
  commits_ = false;
  const Token token = join(again(leader_instance_));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(joined(token).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(joined(token).member_id, "");
  commits_ = true;
  EXPECT_EQ(beat(leader_, 1, "g", leader_instance_), ErrorCode::kNone);
  EXPECT_EQ(synced(sync(leader_, 1)).assignment, bytes("to " + leader_));
}

TEST_F(StaticMember, ARebalanceThatBeganMeanwhileAnswersIt) {
  commits_ = false;
  const Token back = join(again(follower_instance_));
  join_new();
  commit();
  EXPECT_FALSE(answered(back));
  join({.member_id = leader_, .instance_id = leader_instance_});
  EXPECT_EQ(joined(back).generation_id, 2);
  commits_ = true;
}

TEST_F(StaticMember, ARebalanceThatBeganMeanwhileKeepsItsNewId) {
  commits_ = false;
  const Token back = join(again(follower_instance_));
  join({.member_id = leader_, .instance_id = leader_instance_});
  const std::string now = joined(back).member_id;
  EXPECT_EQ(joined(back).generation_id, 2);
  refuse(ErrorCode::kNotEnoughReplicas);
  commits_ = true;
  EXPECT_EQ(beat(now, 2, "g", follower_instance_), ErrorCode::kNone);
}

TEST_F(StaticMember, IsKnownToTheNextCoordinator) {
  const std::string now = joined(join(again(follower_instance_))).member_id;
  fail_over();
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(beat(now, 1, "g", follower_instance_), ErrorCode::kNone);
  EXPECT_EQ(beat(follower_, 1, "g", follower_instance_), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(synced(sync(now, 1)).assignment, bytes("to " + follower_));
}

}  // namespace
}  // namespace moldau::coord
