// Which topics of a switchover go together, what stands against one, and whose offset stays.
#include <gtest/gtest.h>

#include "links/group_plan.h"
#include "links/promotion_record.h"
#include "links/state_test.h"
#include "links/switchover_check.h"
#include "links/switchover_plan.h"
#include "metadata/delta.h"

namespace moldau::links {
namespace {

class Switchovers : public testing::Test {
 protected:
  Switchovers() {
    for (const char* name : {"a", "b", "c"}) {
      wire::TopicRecord topic;
      topic.name = base::TopicName(name);
      topic.topic_id = base::TopicId(base::Uuid{.msb = 7, .lsb = source_.topics.size() + 1});
      add(topic);
      wire::PartitionRecord partition;
      partition.topic_id = topic.topic_id;
      partition.partition_id = base::PartitionIndex(0);
      partition.leader = base::BrokerId(1);
      partition.replicas = partition.isr = {partition.leader};
      add(partition);
      Change change = forced_step(local(name), config::LinkState::kMirror);
      set(change, config::kLinkNameKey, "eu");
      set(change, config::kLinkSourceKey, base::TopicId().to_string());
      store(change);
      source_.topics[topic.name] = {.partitions = 1, .matches = true};
      told_.topics.emplace_back().name = topic.name;
      told_.topics.back().state = wire::link_word::kMirroring;
    }
  }

  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void store(const Change& change) {
    for (const auto& setting : change.settings) {
      wire::ConfigRecord record;
      record.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
      record.resource_name = change.name;
      record.name = setting.name;
      record.value = setting.value;
      add(record);
    }
  }
  LocalTopic local(std::string_view name) const {
    return {delta_.image(), *delta_.image().topic(name)};
  }
  Plan& plan(const char* name) { return plans_[base::TopicName(name)]; }
  void drain(const char* name, std::string_view id, bool drained) {
    store(local(name).step_to(Draining{.switchover = std::string(id)}));
    plan(name) = {.state = wire::link_word::kDraining, .drained = drained};
    if (drained) plan(name).changes = {forced_step(local(name), config::LinkState::kSealing)};
  }
  std::vector<Switchover> drained() {
    return drained_switchovers({.image = &delta_.image(), .reports = &reports_}, "eu", plans_);
  }
  SeenTopic& seen(const char* name) { return source_.topics[base::TopicName(name)]; }
  std::string obstacle(const LinkNote* note = nullptr) const {
    const auto found = switchover_obstacles({local("a")}, told_, note, source_, "us");
    return found.empty() ? "" : found.front().reason;
  }

  metadata::Delta delta_{metadata::Image()};
  Reports reports_;
  Plans plans_;
  SeenSource source_{.is_moldau = true};
  wire::DescribeLinksResponse::Link told_;
};

// Guards: links
TEST_F(Switchovers, ATopicWaitsForThoseOfItsCommandOnly) {
  drain("a", "first", true);
  drain("b", "first", false);
  drain("c", "second", true);
  const std::vector<Switchover> found = drained();
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].at(0).name(), "c");
  EXPECT_TRUE(plan("a").changes.empty());
  EXPECT_EQ(plan("c").changes.size(), 1U);
}

TEST_F(Switchovers, WhenOneTopicIsCancelledAllOfItsCommandAre) {
  drain("a", "first", true);
  drain("b", "first", false);
  drain("c", "second", false);
  plan("b") = {.state = wire::link_word::kMirroring, .changes = {local("b").step_to(Mirror{})}};
  EXPECT_TRUE(drained().empty());
  store(plan("a").changes.at(0));
  EXPECT_EQ(local("a").state(), config::LinkState::kMirror);
  EXPECT_TRUE(plan("c").changes.empty());
}

TEST_F(Switchovers, WhatAnOlderBrokerHasLeftStandingDoesNotCount) {
  store(local("a").step_to(Draining{.switchover = "first"}));
  EXPECT_EQ(std::string(switchover_of(local("a"))), "first");
  store(forced_step(local("a"), config::LinkState::kMirror));
  store(forced_step(local("a"), config::LinkState::kDraining));
  EXPECT_EQ(std::string(switchover_of(local("a"))), "");

  const auto promoted_by = [&](std::string_view parent) {
    Change change = forced_step(local("a"), config::LinkState::kOpen);
    set(change, config::kLinkParentKey, parent);
    store(change);
    wire::DescribeLinksResponse::Topic told;
    told.state = wire::link_word::kPromoted;
    describe_promotion(told, local("a"), nullptr, nullptr);
    return told.promoted_by;
  };
  Change seal = forced_step(local("a"), config::LinkState::kSealing);
  record_promotion(seal, local("a"), wire::LinkCommand::kSwitchover);
  store(seal);
  EXPECT_EQ(promoted_by(local("a").term()), std::to_underlying(wire::LinkCommand::kSwitchover));
  EXPECT_EQ(promoted_by("later"), 0);
}

TEST_F(Switchovers, EachReasonAgainstOneIsFoundBeforeTheFence) {
  EXPECT_EQ(obstacle(), "");
  LinkNote note;
  note.topics.emplace_back().name = base::TopicName("a");
  note.topics.back().groups_problem = "groups";
  EXPECT_EQ(obstacle(&note), "groups");
  config::Values& linked = seen("a").linked;
  linked[std::string(config::kLinkStateKey)] = to_string(config::LinkState::kMirror);
  EXPECT_TRUE(obstacle().contains("a link writes the topic there"));
  linked[std::string(config::kLinkStateKey)] = to_string(config::LinkState::kFenced);
  linked[std::string(config::kLinkFenceKey)] = texts::print(Fence{"us", local("a").id(), 2});
  EXPECT_EQ(obstacle(), "");
  linked[std::string(config::kLinkFenceKey)] = texts::print(Fence{"asia", local("a").id(), 2});
  EXPECT_TRUE(obstacle().contains("fenced for another mirror"));
  seen("a").may_alter = false;
  EXPECT_TRUE(obstacle().contains("lacks AlterConfigs"));
  seen("a").partitions = 2;
  EXPECT_TRUE(obstacle().contains("The source has 2 partitions"));
  seen("a").id = local("b").id();
  EXPECT_TRUE(obstacle().contains("not the one that was mirrored"));
  source_.topics.clear();
  EXPECT_TRUE(obstacle().contains("no topic of that name"));
  told_.topics[0].state = wire::link_word::kStopped;
  EXPECT_EQ(obstacle(), "It is stopped.");
}

TEST_F(Switchovers, LeaveOutWhatMatchesAndIsNotWrittenHere) {
  told_.topics[1].state = wire::link_word::kStandby;
  told_.topics[2].state = wire::link_word::kRefused;
  seen("new").matches = true;
  seen("other").matches = false;
  const std::vector<Remark> left = topics_left_out({local("a")}, told_, source_);
  ASSERT_EQ(left.size(), 2U);
  EXPECT_EQ(left[0].topic.value(), "c");
  EXPECT_EQ(left[1].topic.value(), "new");
}

TEST(SkippedRange, BarsASwitchoverUntilEveryGroupHasPassedIt) {
  using base::Offset;
  wire::DescribeLinksResponse::Topic shown{.name = base::TopicName("t")};
  shown.skipped.push_back(
      {.partition = base::PartitionIndex(0), .from_offset = Offset(4), .end_offset = Offset(9)});
  const auto group_at = [&](std::int64_t offset) {
    LowestOffsets lowest;
    lowest[{.topic = shown.name, .partition = base::PartitionIndex(0)}] = {Offset(offset),
                                                                           base::GroupId("g")};
    return lowest;
  };
  const auto doubt = [&](int own, int source, const std::optional<LowestOffsets>& lowest) {
    return doubt_of_skips(shown, {Offset(own)}, {Offset(source)}, lowest);
  };
  EXPECT_EQ(doubt(0, 9, group_at(9)), "");
  EXPECT_TRUE(doubt(0, 9, group_at(8)).contains("offsets 4 to 8 of partition 0, and the group g"));
  EXPECT_TRUE(doubt(0, 8, group_at(9)).contains("the source has records"));
  EXPECT_EQ(doubt(9, 0, group_at(9)), "") << "it lies before the mirror's first offset";
  EXPECT_TRUE(doubt(9, 0, group_at(8)).contains("the group g"));
  EXPECT_TRUE(doubt(9, 9, std::nullopt).contains("does not tell"));
  EXPECT_TRUE(doubt(0, 9, LowestOffsets()).contains("no group"));
  EXPECT_EQ(doubt(9, 9, LowestOffsets()), "") << "the mirror's own retention has passed it";
  shown.skipped[0].compacted = true;
  EXPECT_TRUE(doubt(9, 9, group_at(9)).contains("deleted keys"));
}

TEST(GroupPlan, OnlyWhatAConsumerHasCommittedInThisMirrorStandsAgainstTheSource) {
  using enum OffsetVerdict;
  const auto judge = [](std::int64_t wanted, const OffsetHere& here, std::int64_t before = -1) {
    return judge_offset({.offset = base::Offset(wanted)}, &here, base::Offset(before),
                        base::Timestamp(1000));
  };
  OffsetHere here{.committed = {.offset = base::Offset(50)},
                  .has_epoch = true,
                  .origin = wire::OffsetOrigin{.committed_at = base::Timestamp(1001)}};
  EXPECT_EQ(judge(60, here), kCommit);
  EXPECT_EQ(judge(50, here), kSame);
  EXPECT_EQ(judge(20, here, 50), kReadFurther);
  here.origin = wire::OffsetOrigin{.committed_at = base::Timestamp(999)};
  EXPECT_EQ(judge(20, here), kCommit);
  here.origin = wire::OffsetOrigin{.committed_at = base::Timestamp(1001), .copied = true};
  EXPECT_EQ(judge(20, here), kCommit);
  here = {.committed = {.offset = base::Offset(50)}};
  EXPECT_EQ(judge(20, here), kReadFurther);
  EXPECT_EQ(judge(20, here, 50), kCommit);
}

}  // namespace
}  // namespace moldau::links
