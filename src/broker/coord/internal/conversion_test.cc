// A running group changes from the classic protocol to the consumer protocol, and back.
#include "coord/internal/consumer_fixture.h"
#include "wire/consumer_protocol_assignment.h"

namespace moldau::coord {
namespace {

class Conversion : public ConsumersTest {
 protected:
  static std::string as_string(const base::SharedBytes& framed_bytes) {
    return std::string(base::as_text(framed_bytes.span()));
  }
  static std::string assignment_of(const Numbers& partitions, std::string_view user_data = {}) {
    wire::ConsumerProtocolAssignment assignment;
    auto& topic = assignment.assigned_partitions.emplace_back();
    topic.topic = TopicName("t");
    for (const int index : partitions) topic.partitions.emplace_back(index);
    if (!user_data.empty()) assignment.user_data = bytes(user_data);
    return as_string(framed(3, assignment, 3));
  }
  JoinOptions as_classic() const {
    return {.member_id = classic_, .protocols = {{"range", as_string(subscription({"t"}))}}};
  }
  // A stable classic group of one member, which has all partitions.
  void begin_classic(std::string_view user_data = {}) {
    classic_ = new_id(as_classic());
    const Token token = join(as_classic());
    advance(seconds(3));
    generation_ = joined(token).generation_id;
    sync(classic_, generation_, {{classic_, assignment_of({0, 1, 2, 3, 4, 5}, user_data)}});
    ASSERT_EQ(state(), "Stable");
  }
  // As an eager member: it has given up all.
  std::string join_again() {
    const wire::JoinGroupResponse response = joined(join(as_classic()));
    EXPECT_EQ(response.leader, "");
    generation_ = response.generation_id;
    return as_string(synced(sync(classic_, generation_)).assignment);
  }

  std::string classic_;
};

TEST_F(Conversion, AClassicMemberHandsOverByJoiningAgainAndGetsItsGroupBack) {
  begin_classic();
  commit_offset(classic_, generation_, 7);
  pulse("new");
  EXPECT_EQ(group_type(), "consumer");
  EXPECT_EQ(owned("new"), Numbers{});
  EXPECT_EQ(committed(commit_offset(classic_, generation_, 8)), ErrorCode::kNone);
  expect_same_after_load();
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(join_again(), assignment_of({0, 1, 2}));
  pulse("new");
  EXPECT_EQ(owned("new"), (Numbers{3, 4, 5}));
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kNone);
  EXPECT_EQ(consumers().group_state, "Stable");

  quit("new");
  EXPECT_EQ(group_type(), "classic");
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(joined(join(as_classic())).leader, classic_);
  expect_same_after_load();
  EXPECT_EQ(offset(), 8);
}

TEST_F(Conversion, AGroupWithACustomAssignorStaysClassic) {
  begin_classic("state of the assignor");
  const BeatHeard refused = pulse("new");
  EXPECT_EQ(refused.error_code, ErrorCode::kGroupIdNotFound);
  EXPECT_TRUE(refused.error_message.value_or("").contains("custom assignor"));
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kNone);
}

TEST_F(Conversion, ThePolicyMayForbidEachDirection) {
  settings_.consumers.upgrades = false;
  start();
  begin_classic();
  EXPECT_EQ(pulse("new").error_code, ErrorCode::kGroupIdNotFound);
  settings_.consumers.upgrades = true;
  settings_.consumers.downgrades = false;
  fail_over();
  pulse("new");
  quit("new");
  EXPECT_EQ(group_type(), "consumer");
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(join_again(), assignment_of({0, 1, 2, 3, 4, 5}));
}

TEST_F(Conversion, AnEmptyGroupTakesEitherProtocolAndKeepsItsOffsets) {
  commit_offset("", -1, 3);
  pulse("new");
  EXPECT_EQ(group_type(), "consumer");
  quit("new");
  begin_classic();
  EXPECT_EQ(group_type(), "classic");
  expect_same_after_load();
  EXPECT_EQ(offset(), 3);
}

TEST_F(Conversion, AChangeThatTheLogRefusesLeavesTheGroupAsItWas) {
  begin_classic();
  commits_ = false;
  send_beat(first_beat("new"));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(beat(classic_, generation_), ErrorCode::kNone);

  commits_ = true;
  pulse("new");
  commits_ = false;
  BeatSent leaving = next_beat("new");
  leaving.member_epoch = -1;
  send_beat(leaving);
  refuse(ErrorCode::kNotEnoughReplicas);
  commits_ = true;
  EXPECT_EQ(consumers().members.size(), 2U);
  EXPECT_EQ(join_again(), assignment_of({0, 1, 2}));
  advance(seconds(60));
  EXPECT_EQ(consumers().group_state, "Empty");
  expect_same_after_load();
}

// KAFKA-19546
TEST_F(Conversion, AStaticMemberThatReturnsAsClassicWithOtherTopicsCausesARebalance) {
  add_topic("u", 2, 1);
  begin_classic();
  clients_["new"].instance_id = "static";
  pulse("new");
  join_again();
  settle({"new"});
  quit("new", -2);
  join({.instance_id = "static", .protocols = {{"range", as_string(subscription({"u"}))}}});
  EXPECT_EQ(group_type(), "classic");
  EXPECT_EQ(state(), "PreparingRebalance");
}

// KAFKA-19862: the cleaner may pass a coordinator that loads, at any record.
TEST_F(Conversion, ALogThatIsCompactedDuringItsLoadGivesTheSameGroup) {
  begin_classic();
  commit_offset(classic_, generation_, 7);
  pulse("a");
  join_again();
  settle({"a", "b"});
  quit("a");
  quit("b");
  settle({"c", "d"});
  const std::uint64_t digest = coordinator_->digest();
  const std::vector<LoadedRecord> whole = log_;
  std::map<std::string, std::size_t> newest;
  for (std::size_t i = 0; i < whole.size(); ++i) newest[as_string(whole[i].record.key)] = i;
  ASSERT_LT(newest.size(), whole.size());
  for (std::size_t read = 0; read < whole.size(); ++read) {
    log_.clear();
    for (std::size_t i = 0; i < whole.size(); ++i) {
      if (i < read || newest[as_string(whole[i].record.key)] == i) log_.push_back(whole[i]);
    }
    fail_over();
    ASSERT_EQ(coordinator_->digest(), digest) << "compacted from record " << read;
  }
}

// Damage may take any batch out of the log. Whatever is left, all sessions end and the group can
// begin anew.
TEST_F(Conversion, ALogWithGapsLeavesNoPartitionBlocked) {
  begin_classic();
  clients_["b"].instance_id = "static";
  pulse("a");
  join_again();
  settle({"a", "b"});
  quit("a");
  quit("b");
  pulse("c");
  const std::vector<LoadedRecord> whole = log_;
  base::Rng rng(3);
  for (int round = 0; round < 300 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    take(coordinator_->resign());
    log_ = whole;
    std::erase_if(log_, [&](const LoadedRecord&) { return rng.chance(1, 5); });
    start();
    clients_.clear();
    clients_["early"].instance_id = "static";
    if (rng.chance(1, 2)) pulse("early");
    advance(seconds(200));
    settle({"late"});
    EXPECT_EQ(owned("late").size(), 6U);
    expect_same_after_load();
  }
}

}  // namespace
}  // namespace moldau::coord
