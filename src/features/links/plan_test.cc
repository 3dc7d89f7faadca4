// The decisions about one topic, "orders", in the cases that whole clusters seldom reach.
#include "links/plan.h"

#include <gtest/gtest.h>

#include "metadata/delta.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

using base::Offset;
using config::LinkState;
namespace said = wire::link_word;

base::TopicId id_numbered(std::uint64_t number) {
  return base::TopicId(base::Uuid{.msb = 7, .lsb = number});
}

class LinkPlan : public testing::Test {
 protected:
  LinkPlan() {
    wire::TopicRecord topic;
    topic.name = source_.name;
    topic.topic_id = id_numbered(1);
    add(topic);
    wire::PartitionRecord partition;
    partition.topic_id = topic.topic_id;
    partition.partition_id = base::PartitionIndex(0);
    partition.leader = base::BrokerId(1);
    partition.replicas = partition.isr = {partition.leader};
    partition.leader_epoch = base::LeaderEpoch(3);
    add(partition);
  }

  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void put(std::string_view key, std::optional<std::string> value) {
    wire::ConfigRecord record;
    record.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
    record.resource_name = "orders";
    record.name = key;
    record.value = std::move(value);
    add(record);
  }
  void store(const Change& change) {
    for (const auto& setting : change.settings) put(setting.name, setting.value);
  }
  void make_mirror(LinkState state) {
    store(local().step_to(state));
    put(config::kLinkNameKey, link_.name);
    put(config::kLinkSourceKey, source_.id.to_string());
    put(config::kLinkTermKey, source_.id.to_string());
  }
  LocalTopic local() const { return {delta_.image(), *delta_.image().topic(id_numbered(1))}; }

  void report(std::int64_t end, std::int64_t high_watermark, int epoch = 3) {
    wire::ReportLinksResponse response;
    response.partitions.push_back({.topic_id = id_numbered(1),
                                   .partition = base::PartitionIndex(0),
                                   .leader_epoch = base::LeaderEpoch(epoch),
                                   .step = local().step(),
                                   .end = Offset(end),
                                   .high_watermark = Offset(high_watermark)});
    reports_ = {};
    reports_.add(std::move(response));
  }
  Situation situation() const { return {.image = &delta_.image(), .reports = &reports_}; }
  Plan mirror() const { return plan_mirror(situation(), link_, source_); }

  // Yields the refusal.
  std::string visit(const std::string& cluster, std::int64_t fence, bool may_alter = true) {
    const Visitor visitor{.reader = {.cluster_id = cluster, .link = "l"}, .may_alter = may_alter};
    for (;;) {
      const auto planned = plan_visit(local(), false, visitor, {.copies = true, .fence = fence});
      if (!planned) return planned.error();
      const std::optional<Change>& change = *planned;
      if (!change) return "";
      store(*change);
    }
  }

  metadata::Delta delta_{metadata::Image()};
  Reports reports_;
  LinkSpec link_{.name = "eu"};
  SourceTopic source_{
      .name = base::TopicName("orders"), .id = id_numbered(2), .partitions = 1, .is_moldau = true};
};

TEST_F(LinkPlan, ATopicThatIsNoCopyIsLeftAlone) {
  EXPECT_EQ(mirror().state, said::kRefused);
  EXPECT_TRUE(mirror().changes.empty());
  make_mirror(LinkState::kMirror);
  EXPECT_EQ(mirror().state, said::kMirroring);
  source_.id = id_numbered(3);
  EXPECT_EQ(mirror().state, said::kStopped);
  EXPECT_TRUE(mirror().changes.empty());
}

TEST_F(LinkPlan, AMergeGoesOnWhereItWasUnderAnotherName) {
  const Peer former{
      .link = "old", .cluster_id = "c", .topic_id = source_.id, .checkpoint = {Offset(7)}};
  put(former.key(), former.value());
  MergeMemory memory;
  store(plan_merge(situation(), link_, source_, "c", memory).changes.at(0));
  const std::vector<Peer> peers = peers_of(local().settings());
  ASSERT_EQ(peers.size(), 1U);
  EXPECT_EQ(peers[0].link, link_.name);
  EXPECT_EQ(peers[0].checkpoint, former.checkpoint);
}

TEST_F(LinkPlan, AMirrorFollowsAnotherCopyOfItsSource) {
  make_mirror(LinkState::kMirror);
  source_.linked.emplace(config::kLinkTermKey, source_.id.to_string());
  source_.id = id_numbered(3);
  store(mirror().changes.at(0));
  EXPECT_EQ(local().get(config::kLinkSourceKey), id_numbered(3).to_string());
}

TEST_F(LinkPlan, SettingsFollowTheSourceButForTheMirrorsOwn) {
  make_mirror(LinkState::kMirror);
  put("retention.ms", "1");
  put("segment.ms", "2");
  put("min.insync.replicas", "3");
  link_.settings.emplace(wire::link_setting::kOwnSettings, "retention.ms");
  source_.settings = {{"retention.ms", "9"}, {"cleanup.policy", "delete"}};
  store(mirror().changes.at(0));
  EXPECT_EQ(local().get("retention.ms"), "1");
  EXPECT_EQ(local().get("segment.ms"), "");
  EXPECT_EQ(local().get("min.insync.replicas"), "3");
  EXPECT_EQ(local().get("cleanup.policy"), "delete");
  EXPECT_TRUE(mirror().changes.empty());
}

TEST_F(LinkPlan, ASwitchoverEndsWhenTheCurrentLeaderHasCommittedAll) {
  make_mirror(LinkState::kDraining);
  report(10, 10);
  EXPECT_FALSE(mirror().drained) << "the source is not fenced yet";
  source_.ends = {Offset(10)};
  EXPECT_TRUE(mirror().drained);
  report(10, 9);
  EXPECT_FALSE(mirror().drained);
  report(10, 10, 2);
  EXPECT_FALSE(mirror().drained) << "a former leader has reported";
}

TEST_F(LinkPlan, ASwitchoverFromApacheKafkaIsCancelledWhenItsEndMoves) {
  make_mirror(LinkState::kDraining);
  put(config::kLinkCutKey, "10");
  source_.is_moldau = false;
  source_.ends = {Offset(11)};
  report(11, 11);
  const Plan plan = mirror();
  EXPECT_FALSE(plan.drained);
  store(plan.changes.at(0));
  EXPECT_EQ(local().state(), LinkState::kMirror);
}

TEST_F(LinkPlan, NothingIsCutBeforeTheSideTopicHasIt) {
  make_mirror(LinkState::kSaving);
  put(config::kLinkEndsKey, "7");
  report(9, 9);
  EXPECT_EQ(plan_transition(situation(), local(), false).at(0).name, "orders.diverged-1");
  report(7, 7);
  store(plan_transition(situation(), local(), false).at(0));
  EXPECT_EQ(local().state(), LinkState::kRewinding);
  EXPECT_EQ(local().get(config::kLinkCutKey), "7");
}

TEST_F(LinkPlan, OnlyItsOwnAttemptOrALaterOneLiftsAFence) {
  EXPECT_TRUE(visit("us", 5, false).contains("AlterConfigs"));
  EXPECT_EQ(visit("us", 5), "");
  EXPECT_TRUE(visit("uk", 1).contains("another mirror"));
  EXPECT_EQ(visit("uk", -9), "");
  EXPECT_EQ(visit("us", -4), "");
  EXPECT_EQ(local().state(), LinkState::kFenced);
  EXPECT_EQ(visit("us", -6), "");
  EXPECT_EQ(local().state(), LinkState::kOpen);
}

TEST_F(LinkPlan, ReadersAreLimitedAndCanBeForgotten) {
  for (std::size_t i = 0; i < kReadersMax; ++i) EXPECT_EQ(visit(std::to_string(i), 0), "");
  EXPECT_TRUE(visit("more", 0).contains("no more may"));
  store(plan_forgetting(local(), "0").value_or(Change()));
  EXPECT_EQ(visit("more", 0), "");
}

TEST(LinkSettlement, ATombstoneIsSettledOnceThePeersLogIsReadUpToItsReport) {
  Settlement settlement;
  settlement.hear({Offset(5)}, {Offset(20)});
  settlement.hear({Offset(8)}, {Offset(30)});
  settlement.have_read({Offset(19)});
  EXPECT_EQ(settlement.agreed(), Offsets{Offset(0)});
  settlement.have_read({Offset(25)});
  EXPECT_EQ(settlement.agreed(), Offsets{Offset(5)});
}

TEST(LinkSettings, AreRefusedWithTheirReason) {
  const auto refusal = [](const std::string& key, const std::string& value) {
    LinkSpec link{.name = "eu",
                  .settings = {{"mode", "mirror"}, {"source", "a:1,[::1]:2"}, {"topics", ".*"}}};
    link.settings[key] = value;
    const auto checked = link.check();
    return checked ? "" : checked.error();
  };
  EXPECT_EQ(refusal("region", "eu"), "");
  EXPECT_TRUE(refusal("region", "e u").contains("A region has"));
  EXPECT_TRUE(refusal("source", "alice:secret@a:1").contains("without a user or a password"));
  EXPECT_TRUE(refusal("source", "a:65536").contains("HOST:PORT"));
  EXPECT_TRUE(refusal("groups", "(").contains("not a regular expression"));
  EXPECT_TRUE(refusal("id", "x").contains("not a setting"));
  EXPECT_TRUE(refusal(std::string(wire::link_setting::kOwnSettings), "moldau.residency")
                  .contains("of its own"));
}

}  // namespace
}  // namespace moldau::links
