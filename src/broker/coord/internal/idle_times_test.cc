// The retention of offsets counts from when their topic was last subscribed to, in each kind of
// group and at each coordinator.
#include "coord/internal/idle_times.h"

#include "coord/internal/record.h"
#include "coord/internal/streams_fixture.h"

namespace moldau::coord {
namespace {

using std::chrono::minutes;

class IdleGroups : public StreamsTest, public ::testing::WithParamInterface<GroupType> {
 protected:
  IdleGroups() {
    settings_.offsets_retention = minutes(10);
    settings_.retention_check_interval = seconds(10);
    add_internal_topics();
    start();
    commit_offset("", -1, 5, "t");
    commit_offset("", -1, 6, "old");
  }
  // The only member, which reads the topic t.
  void arrive() {
    if (GetParam() == GroupType::kConsumer) return settle({"a"});
    if (GetParam() == GroupType::kStreams) return converge({"a"});
    const JoinOptions options{.protocols = {{"range", std::string(subscription({"t"}).text())}}};
    const Token token = join_new(options);
    advance(seconds(4));
    const auto joined = answer<wire::JoinGroupResponse>(token);
    member_ = joined.member_id;
    generation_ = joined.generation_id;
    sync(member_, generation_, {{member_, "share"}});
  }
  void depart() {
    if (GetParam() == GroupType::kConsumer) quit("a");
    if (GetParam() == GroupType::kStreams) stop("a");
    if (GetParam() == GroupType::kClassic) leave({{member_, {}}});
  }
  void stay(minutes time) {
    for (seconds passed(0); passed < time; passed += seconds(5)) {
      advance(seconds(5));
      ASSERT_EQ(GetParam() == GroupType::kConsumer  ? pulse("a").error_code
                : GetParam() == GroupType::kStreams ? ask("a").error_code
                                                    : beat(member_, generation_),
                ErrorCode::kNone);
    }
  }
  // As Kafka or an older release would have written the log.
  void fail_over_without_times() {
    for (LoadedRecord& loaded : log_) {
      Record record = *decode(loaded.record).value();
      const auto strip = [](auto* stored) {
        if (stored == nullptr || *stored == nullptr) return;
        auto value = **stored;
        value.unknown_tags.clear();
        *stored = to_stored(std::move(value));
      };
      if (auto* of = std::get_if<GroupRecord>(&record)) strip(&of->value);
      if (auto* of = std::get_if<ConsumerRecord>(&record)) {
        strip(std::get_if<Stored<GroupEpoch>>(&of->value));
      }
      if (auto* of = std::get_if<StreamsRecord>(&record)) {
        strip(std::get_if<Stored<StreamsEpoch>>(&of->value));
      }
      loaded.record = encode({&record, 1}).front();
    }
    fail_over();
  }
  // The coordinator changes every three minutes.
  void expect_gone_after_ten_minutes() {
    for (int i = 0; i < 3; ++i) {
      advance(minutes(3));
      EXPECT_EQ(offset(), 5) << i;
      fail_over();
    }
    advance(minutes(2));
    EXPECT_EQ(offset(), -1);
    EXPECT_EQ(coordinator_->metrics().groups, 0u);
  }

  std::string member_;
  std::int32_t generation_ = 0;
};

// Guards: crash
TEST_P(IdleGroups, KeepOldCommitsFromWhenTheLastMemberLeft) {
  arrive();
  stay(minutes(11));
  depart();
  expect_gone_after_ten_minutes();
}

TEST_P(IdleGroups, KeepThemWhenTheLastMemberDies) {
  arrive();
  stay(minutes(11));
  fail_over();
  expect_gone_after_ten_minutes();
}

TEST_P(IdleGroups, CountAnewAfterAVisitBetweenTwoChecks) {
  for (int visit = 0; visit < 2; ++visit) {
    advance(minutes(9));
    arrive();
    depart();
  }
  expect_gone_after_ten_minutes();
}

TEST_P(IdleGroups, CountFromTheFirstCheckWhenTheRecordHasNoTime) {
  arrive();
  stay(minutes(11));
  depart();
  fail_over_without_times();
  expect_gone_after_ten_minutes();
}

TEST_P(IdleGroups, KeepThemWhenAClassicMemberOnlyAsksForItsId) {
  arrive();
  stay(minutes(11));
  depart();
  join({});
  expect_gone_after_ten_minutes();
}

TEST_P(IdleGroups, CountFromACommitThatCameLater) {
  arrive();
  depart();
  advance(minutes(9));
  commit_offset("", -1, 5);
  expect_gone_after_ten_minutes();
}

// Guards: wrong-clock
TEST_P(IdleGroups, CountFromTheFirstCheckWhenAClockThatWasBehindSawTheLastMemberLeave) {
  arrive();
  stay(minutes(11));
  clock_is_behind_ = true;
  depart();
  clock_is_behind_ = false;
  expect_gone_after_ten_minutes();
}

// Guards: wrong-clock
TEST_P(IdleGroups, KeepATopicThatWasGivenUpByAClockThatWasBehind) {
  clock_is_behind_ = true;
  advance(minutes(11));
  arrive();
  clock_is_behind_ = false;
  stay(minutes(9));
  EXPECT_EQ(offset("old"), 6);
  stay(minutes(2));
  EXPECT_EQ(offset("old"), -1);
}

// Guards: wrong-clock
TEST_P(IdleGroups, KeepACommitOfAClockThatWasBehind) {
  for (const bool fails_over : {false, true}) {
    advance(minutes(9));
    clock_is_behind_ = true;
    commit_offset("", -1, 7);
    clock_is_behind_ = false;
    if (fails_over) fail_over();
    advance(minutes(9));
    EXPECT_EQ(offset(), 7);
    advance(minutes(2));
    EXPECT_EQ(offset(), -1);
  }
}

// Guards: wrong-clock
TEST_P(IdleGroups, LoseOnlyConfirmedCommitsWithoutAMajority) {
  has_majority_ = false;
  commit_offset("", -1, 7);
  advance(minutes(30));
  EXPECT_EQ(offset("old"), -1);
  has_majority_ = true;
  advance(minutes(9));
  EXPECT_EQ(offset(), 7);
  advance(minutes(2));
  EXPECT_EQ(offset(), -1);
}

TEST_P(IdleGroups, LoseATopicThatNobodyReadsHoweverOftenTheyRestart) {
  advance(minutes(9));
  for (int restart = 0; restart < 3; ++restart) {
    arrive();
    stay(minutes(3));
    EXPECT_EQ(offset("old"), 6) << restart;
    depart();
    fail_over();
  }
  arrive();
  stay(minutes(2));
  EXPECT_EQ(offset("old"), -1);
  EXPECT_EQ(offset(), 5);
}

TEST_P(IdleGroups, WriteAMissingTimeOnceAndWithoutARebalance) {
  arrive();
  fail_over_without_times();
  const std::size_t before = log_.size();
  stay(minutes(9));
  EXPECT_EQ(log_.size(), before + 1);
  EXPECT_EQ(offset("old"), 6);
  stay(minutes(2));
  EXPECT_EQ(offset("old"), -1);
}

TEST_P(IdleGroups, MakeWayOnceTheyHaveNeitherMembersNorOffsets) {
  advance(minutes(11));
  for (const bool has_member : {true, false}) {
    has_member ? arrive() : depart();
    coordinator_->sweep(Sweep::kFinishedGroups);
    advance(seconds(0));
    EXPECT_EQ(coordinator_->group_count(), has_member ? 1U : 0U);
  }
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
}

INSTANTIATE_TEST_SUITE_P(Kinds, IdleGroups,
                         ::testing::Values(GroupType::kClassic, GroupType::kConsumer,
                                           GroupType::kStreams),
                         [](const auto& kind) { return std::string(to_string(kind.param)); });

class IdleConsumers : public IdleGroups {};

TEST_P(IdleConsumers, CountAnewEachTimeThatTheyGiveATopicUp) {
  arrive();
  const auto subscribe = [&](const std::string& topic) {
    BeatSent request = next_beat("a");
    request.subscribed_topic_names = {{TopicName(topic)}};
    say(request);
    settle({"a"});
  };
  stay(minutes(11));
  for (int i = 0; i < 2; ++i) {
    subscribe("t");
    subscribe("r");
    stay(minutes(9));
    EXPECT_EQ(offset(), 5) << i;
  }
  stay(minutes(2));
  EXPECT_EQ(offset(), -1);
}

INSTANTIATE_TEST_SUITE_P(Kinds, IdleConsumers, ::testing::Values(GroupType::kConsumer));

}  // namespace
}  // namespace moldau::coord
