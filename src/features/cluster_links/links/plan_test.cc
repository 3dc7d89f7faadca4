// The decisions about one topic, "orders", in the cases that whole clusters seldom reach.
#include "links/plan.h"

#include <gtest/gtest.h>

#include "config/lineage_settings.h"
#include "config/link_filling.h"
#include "links/description.h"
#include "links/promotion_record.h"
#include "links/settings_plan.h"
#include "links/state_test.h"
#include "links/stops.h"
#include "links/succession.h"
#include "metadata/delta.h"
#include "wire/chained_mirror.h"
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
    store(forced_step(local(), state));
    put(config::kLinkNameKey, link_.name);
    put(config::kLinkSourceKey, source_.id.to_string());
    put(config::kLinkTermKey, source_.id.to_string());
    put(config::kLineageTermsKey, promotion_history_of(source_).text());
  }
  LocalTopic local() const { return {delta_.image(), *delta_.image().topic(id_numbered(1))}; }

  void report(std::int64_t end, std::int64_t high_watermark, int epoch = 3,
              std::int64_t start = 0) {
    wire::ReportLinksResponse response;
    response.partitions.push_back({.topic_id = id_numbered(1),
                                   .partition = base::PartitionIndex(0),
                                   .leader_epoch = base::LeaderEpoch(epoch),
                                   .step = local().step(),
                                   .end = Offset(end),
                                   .high_watermark = Offset(high_watermark),
                                   .log_start = Offset(start)});
    reports_ = {};
    reports_.add(std::move(response));
  }
  Situation situation() const { return {.image = &delta_.image(), .reports = &reports_}; }
  Plan mirror() const { return plan_mirror(situation(), link_, source_); }

  // The source has taken over from the topic with that id.
  void promote_source(const base::TopicId& former, const Offsets& starts) {
    PromotionHistory(Term{.id = former.to_string(), .writer = "former"})
        .followed_by({.id = source_.id.to_string() + "/3", .starts = starts})
        .store(source_.state);
    for (const auto& [key, value] : settings_of(source_.state)) source_.linked[key] = value;
  }
  void set_at_source(std::string_view key, std::string value) {
    source_.linked[std::string(key)] = std::move(value);
    std::erase_if(source_.linked, [](const auto& setting) { return setting.second.empty(); });
    source_.state = read_state(source_.linked);
  }
  Plan merge() {
    MergeMemory memory;
    return plan_merge(situation(), link_, source_, memory);
  }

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

TEST_F(LinkPlan, AMirrorWaitsWhileItsSourceIsCopiedAfresh) {
  make_mirror(LinkState::kMirror);
  put(config::kLinkSourceKey, id_numbered(3).to_string());
  set_at_source(config::kLinkStateKey, std::string(to_string(LinkState::kMirror)));
  set_at_source(config::kLinkFillingKey, "true");
  EXPECT_EQ(mirror().state, said::kStarting);
  EXPECT_TRUE(mirror().changes.empty());
  set_at_source(config::kLinkFillingKey, "");
  store(mirror().changes.at(0));
  EXPECT_EQ(local().get(config::kLinkSourceKey), source_.id.to_string());
}

TEST_F(LinkPlan, AMergeGoesOnWhereItWasUnderAnotherName) {
  const Peer former{
      .link = "old", .cluster_id = "c", .topic_id = source_.id, .checkpoint = {Offset(7)}};
  put(key_of_peer(former), texts::print(former));
  MergeMemory memory;
  store(plan_merge(situation(), link_, source_, memory).changes.at(0));
  const std::vector<Peer> peers = peers_of(local().settings());
  ASSERT_EQ(peers.size(), 1U);
  EXPECT_EQ(peers[0].link, link_.name);
  EXPECT_EQ(peers[0].checkpoint, former.checkpoint);
}

TEST_F(LinkPlan, AMirrorFollowsAnotherCopyOfItsSource) {
  make_mirror(LinkState::kMirror);
  set_at_source(config::kLinkTermKey, source_.id.to_string());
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
  for (const char* reader : {"us", "uk"}) EXPECT_EQ(visit(reader, 0), "");
  EXPECT_TRUE(visit("us", 5, false).contains("AlterConfigs"));
  EXPECT_EQ(visit("us", 5), "");
  EXPECT_TRUE(visit("uk", 1).contains("another mirror"));
  EXPECT_EQ(visit("uk", -9), "");
  EXPECT_EQ(visit("us", -4), "");
  EXPECT_EQ(local().state(), LinkState::kFenced);
  EXPECT_EQ(visit("us", -6), "");
  EXPECT_EQ(local().state(), LinkState::kOpen);
}

// Guards: one-writer, links
TEST_F(LinkPlan, ALiftedFenceEndsItsAttemptAndNoLaterOne) {
  const auto fences = [&](std::int64_t attempt) {
    return visit("us", attempt).empty() && local().state() == LinkState::kFenced;
  };
  EXPECT_FALSE(fences(5)) << "the source does not know that cluster";
  EXPECT_FALSE(fences(-4));
  EXPECT_TRUE(fences(5));
  store(plan_forgetting(local(), "us").value_or(Change()));
  EXPECT_FALSE(fences(5));
  EXPECT_FALSE(fences(-4)) << "a late request";
  EXPECT_FALSE(fences(5));
  EXPECT_TRUE(fences(7));
}

TEST(UpstreamLag, IsAProblemOnlyIfItLasts) {
  const auto problem_after = [](std::int64_t lag_ms) {
    wire::DescribeLinksResponse upstream;
    upstream.links.push_back({.topics = {{.lag_records = 7, .lag_ms = lag_ms}}});
    upstream.links[0].topics[0].partitions.resize(1);
    wire::DescribeLinksResponse::Link told;
    told.topics.emplace_back().state_left.push_back({.reason = std::string(wire::kChainedMirror)});
    describe_upstream_lag(told, upstream);
    return told.topics[0].problem;
  };
  EXPECT_EQ(problem_after(500), "");
  EXPECT_TRUE(problem_after(60'000).contains("lacks 7 records"));
}

TEST_F(LinkPlan, AMirrorGivesUpARevokedSwitchover) {
  make_mirror(LinkState::kDraining);
  source_.state.readers[situation().cluster_id] = {};
  EXPECT_TRUE(mirror().changes.empty());
  source_.state.readers.clear();
  store(mirror().changes.at(0));
  EXPECT_EQ(local().state(), LinkState::kMirror);
}

TEST_F(LinkPlan, AWriterGivesWayNeitherToACopyNorToARevokedSwitchover) {
  promote_source(local().id(), {Offset(4)});
  const auto gives_way = [&] {
    const auto fence = plan_visit(local(), false, {.may_alter = true},
                                  {.lineage = promotion_history_of(source_).as_claim().text()});
    EXPECT_EQ(fence.value_or(std::nullopt).has_value(), !mirror().changes.empty());
    EXPECT_EQ(mirror().problem.contains("two writers"), mirror().changes.empty());
    return mirror().state == said::kFailingBack;
  };
  EXPECT_TRUE(gives_way());
  set_at_source(texts::kSparedKey, local().term());
  EXPECT_FALSE(gives_way());
  set_at_source(texts::kSparedKey, "");
  put(texts::kLiftedKey, texts::print(Fence{"us", source_.id, 3 - kStepsOfSwitchover}));
  EXPECT_FALSE(gives_way());
  EXPECT_EQ(visit("ap", -4), "");
  EXPECT_EQ(visit("ap", 5), "");
  store(plan_forgetting(local(), "ap").value_or(Change()));
  ASSERT_EQ(revoked_terms_of(local().stored()).size(), 2U);
  EXPECT_FALSE(gives_way()) << "a second revoked switchover does not make the first one valid";
}

TEST_F(LinkPlan, ACopyRefusesOnlyALinkThatDoesNotKnowSparedTerms) {
  put(config::kLinkParentKey, source_.id.to_string());
  EXPECT_TRUE(plan_visit(local(), false, {}, {.copy_id = source_.id}).has_value());
  put(texts::kSparedKey, source_.id.to_string());
  const auto refused = plan_visit(local(), false, {}, {.copy_id = source_.id});
  ASSERT_FALSE(refused.has_value());
  EXPECT_TRUE(refused.error().contains("Upgrade the link's cluster to release 0.21.0"));
  EXPECT_TRUE(plan_visit(local(), false, {}, {.copy_id = id_numbered(77)}).has_value())
      << "a mirror that has never written the topic";
  EXPECT_TRUE(plan_visit(local(), false, {}, {.copy_id = source_.id, .fence = -1}).has_value());
  EXPECT_TRUE(
      plan_visit(local(), false, {}, {.copy_id = source_.id, .reads_spared = true}).has_value());
}

TEST_F(LinkPlan, ASwitchoverNotesWhatLiesBeforeTheMirrorsStart) {
  make_mirror(LinkState::kDraining);
  source_.ends = {Offset(10)};
  report(10, 10);
  EXPECT_FALSE(needs_starts(local(), reports_));
  report(10, 10, 3, 6);
  EXPECT_TRUE(needs_starts(local(), reports_));
  EXPECT_FALSE(mirror().drained);
  source_.starts = {Offset(6)};
  EXPECT_EQ(mirror().changes.at(0).settings, local().step_to(Sealing{}).settings);
  EXPECT_EQ(lack_of_oldest(local(), reports_, source_), "");
  source_.starts = {Offset(2)};
  EXPECT_TRUE(lack_of_oldest(local(), reports_, source_).contains("offsets 2 to 5 of partition 0"));
  source_.consumed = {Offset(5)};
  EXPECT_NE(lack_of_oldest(local(), reports_, source_), "");
  store(mirror().changes.at(0));
  const Skip lacking = notes_of(local(), link_.name).at(0).note.skips.at(0);
  EXPECT_EQ(lacking.from, Offset(2));
  EXPECT_EQ(lacking.to, Offset(6));
}

TEST_F(LinkPlan, OldestRecordsThatEveryGroupHasPassedAreListedAndBarNoSwitchover) {
  make_mirror(LinkState::kDraining);
  source_.ends = {Offset(10)};
  source_.starts = {Offset(2)};
  source_.consumed = {Offset(6)};
  report(10, 10, 3, 6);
  EXPECT_EQ(lack_of_oldest(local(), reports_, source_), "");
  store(mirror().changes.at(0));
  const CopyNote note = notes_of(local(), link_.name).at(0).note;
  EXPECT_TRUE(note.skips.empty());
  EXPECT_EQ(note.passed.at(0).to, Offset(6));
}

TEST_F(LinkPlan, APromotionDropsOnlyTheDefaultsThatAreStillCopies) {
  make_mirror(LinkState::kMirror);
  source_.cluster_id = "eu";
  source_.settings = {{"cleanup.policy", "compact,delete"},
                      {"retention.ms", "5"},
                      {"retention.bytes", "-1"},
                      {"delete.retention.ms", "7"}};
  source_.defaulted = {"cleanup.policy", "retention.ms", "delete.retention.ms"};
  store(mirror().changes.at(0));
  put("delete.retention.ms", "8");
  const auto dropped = [&](config::Values defaults) {
    Situation here = situation();
    here.defaults = std::move(defaults);
    Change change;
    TopicState next = local().stored();
    drop_copied_defaults(change, next, here, local());
    std::vector<std::string> keys;
    for (const auto& setting : change.settings) keys.push_back(setting.name);
    return keys;
  };
  EXPECT_EQ(dropped({{"cleanup.policy", "compact,delete"},
                     {"retention.ms", "6"},
                     {"retention.bytes", "-1"},
                     {"delete.retention.ms", "8"}}),
            std::vector<std::string>{"cleanup.policy"});
  EXPECT_TRUE(dropped({}).empty());
}

TEST(SideTopicNames, OnlyAPatternThatSpellsThemCopiesThem) {
  EXPECT_TRUE(passes_side_topic(".*", "orders.diverged-12"));
  EXPECT_FALSE(passes_side_topic("orders.diverged-.*", "orders.diverged-12"));
  for (const char* name : {"orders", "12", "orders.diverged-", "orders.diverged-2a", "diverged-2"})
    EXPECT_FALSE(passes_side_topic(".*", name)) << name;
}

TEST_F(LinkPlan, AMirrorIsStoppedWhileItsSourceIsCutOffFromTheWriter) {
  make_mirror(LinkState::kMirror);
  const auto state_with = [&](TopicState source) {
    source_.state = std::move(source);
    Situation here = situation();
    here.cluster_id = "uk";
    const Plan plan = plan_mirror(here, link_, source_);
    for (const Change& change : plan.changes) store(change);
    return describe_link(delta_.image(), link_, reports_, {}).topics.at(0).state;
  };
  EXPECT_EQ(state_with({.phase = Fenced{{"us", id_numbered(3), 1}}}), said::kStopped);
  EXPECT_EQ(state_with({.phase = Mirror{}, .source = id_numbered(3)}), said::kMirroring);
  EXPECT_EQ(state_with({.phase = Mirror{}, .source = id_numbered(3), .mirror = {.moved_to = "us"}}),
            said::kStopped);
  EXPECT_EQ(state_with({.phase = Fenced{{"uk", local().id(), 1}}}), said::kMirroring);
  EXPECT_EQ(state_with({.phase = Fenced{{"uk", id_numbered(3), INT64_MAX}}}), said::kStopped);
  EXPECT_EQ(state_with({}), said::kMirroring);
}

TEST_F(LinkPlan, ALowerMinInSyncReplicasIsNamedAndNotTaken) {
  make_mirror(LinkState::kMirror);
  source_.settings = {{"min.insync.replicas", "2"}};
  EXPECT_TRUE(mirror().changes.empty());
  EXPECT_EQ(setting_remarks(situation(), link_, local(), source_).size(), 1U);
  put("min.insync.replicas", "2");
  EXPECT_TRUE(setting_remarks(situation(), link_, local(), source_).empty());
}

TEST_F(LinkPlan, TheSettingsForRacksStayInEachCluster) {
  make_mirror(LinkState::kMirror);
  for (const char* key :
       {"moldau.min.insync.racks", "moldau.min.insync.regions", "moldau.leader.racks"}) {
    EXPECT_FALSE(is_mirrored_setting(key, "2", false)) << key;
    put(key, "2");
  }
  EXPECT_TRUE(mirror().changes.empty());
}

TEST_F(LinkPlan, ReadersAreLimitedAndCanBeForgotten) {
  for (std::size_t i = 0; i < kReadersMax; ++i) EXPECT_EQ(visit(std::to_string(i), 0), "");
  EXPECT_TRUE(visit("more", 0).contains("no more may"));
  store(plan_forgetting(local(), "0").value_or(Change()));
  EXPECT_EQ(visit("more", 0), "");
}

TEST_F(LinkPlan, AWriterThatCannotFailBackIsFencedAndKeepsItsRecords) {
  promote_source(local().id(), {});
  const Plan plan = mirror();
  EXPECT_EQ(plan.state, said::kRefused);
  store(plan.changes.at(0));
  EXPECT_EQ(local().state(), LinkState::kFenced);
  EXPECT_TRUE(mirror().changes.empty());
}

TEST_F(LinkPlan, AVisitFencesAReplacedWriterOnlyWithTheRightToAlterIt) {
  promote_source(local().id(), {Offset(4)});
  wire::VisitSourceRequest::Topic asked{.lineage = promotion_history_of(source_).text()};
  const auto fences = [&](bool may_alter) {
    return plan_visit(local(), false, {.may_alter = may_alter}, asked).value_or(std::nullopt);
  };
  EXPECT_FALSE(fences(false).has_value());
  const Change fence = fences(true).value_or(Change());
  asked.lineage = "1|other;;0;|later;;5;";
  EXPECT_FALSE(fences(true).has_value());
  store(fence);
  EXPECT_EQ(visit("", -99), "");
  EXPECT_EQ(local().state(), LinkState::kFenced);
}

TEST_F(LinkPlan, AMirrorGivesUpATailOnlyWhenItsSourceHasOrIsAnother) {
  make_mirror(LinkState::kMirror);
  promote_source(source_.id, {Offset(7)});
  report(9, 9);
  EXPECT_EQ(mirror().state, said::kMirroring);
  set_at_source(config::kLineageRewoundKey, promotion_history_of(source_).last().id);
  EXPECT_EQ(mirror().state, said::kFailingBack);
  set_at_source(config::kLineageRewoundKey, "");
  source_.id = id_numbered(3);
  EXPECT_EQ(mirror().state, said::kFailingBack);
  report(7, 7);
  store(mirror().changes.at(0));
  EXPECT_EQ(local().state(), LinkState::kMirror);
  EXPECT_EQ(promotion_history_of(situation(), local()).terms().size(), 2U);
}

TEST_F(LinkPlan, AMirrorDoesNotFollowASourceThatLeadsBackToIt) {
  make_mirror(LinkState::kMirror);
  set_at_source(config::kLinkStateKey, "mirror");
  set_at_source(config::kLinkSourceKey, id_numbered(3).to_string());
  EXPECT_EQ(mirror().state, said::kMirroring);
  set_at_source(config::kLineageChainKey,
                id_numbered(3).to_string() + "," + local().id().to_string());
  EXPECT_TRUE(mirror().problem.contains("circle"));
  store(mirror().changes.at(0));
  EXPECT_TRUE(mirror().changes.empty());
  EXPECT_EQ(mirror().state, said::kStopped);
}

TEST_F(LinkPlan, AMirrorThatCannotGrowNorTakeAPolicyKeepsItsRecordsAndTakesTheRule) {
  make_mirror(LinkState::kMirror);
  put("cleanup.policy", "delete");
  link_.settings[std::string(wire::link_setting::kOwnSettings)] = "retention.ms";
  source_.settings = {{"cleanup.policy", "compact"}, {"retention.bytes", "9"}};
  source_.partitions = 2;
  set_at_source("moldau.residency", "eu");
  const auto instead_of = [&](const Change& refused) {
    return plan_fallback(situation(), link_, local(), source_, refused);
  };
  source_.settings["max.message.bytes"] = "77";
  const std::vector<Change> parts = instead_of(instead_of(mirror().changes.at(0)).at(0));
  ASSERT_EQ(parts.size(), 3U);
  const Change keeps_all = instead_of(parts[0]).at(0);
  EXPECT_TRUE(instead_of(keeps_all).empty());
  for (const Change& change : {keeps_all, parts[1], parts[2]}) store(change);
  EXPECT_EQ(local().settings().at("cleanup.policy"), "");
  EXPECT_EQ(local().get("retention.bytes"), "-1");
  EXPECT_EQ(local().get("retention.ms"), "");
  EXPECT_EQ(local().get("max.message.bytes"), "77");
  EXPECT_EQ(local().get("moldau.residency"), "eu");
  EXPECT_TRUE(instead_of(instead_of(mirror().changes.at(0)).at(0)).empty());
}

TEST_F(LinkPlan, AMirrorThatCannotTakeAHoldDoesNotTakeTheRetentionThatItLifts) {
  make_mirror(LinkState::kMirror);
  source_.settings = {
      {"moldau.retention.holds", "case-1"}, {"retention.ms", "9"}, {"max.message.bytes", "77"}};
  // The controller refuses each change that has the hold.
  std::vector<Change> changes = mirror().changes;
  while (!changes.empty()) {
    const Change change = changes.back();
    changes.pop_back();
    if (!settings_after({}, change).contains("moldau.retention.holds")) {
      store(change);
      continue;
    }
    for (Change& other : plan_fallback(situation(), link_, local(), source_, change))
      changes.push_back(std::move(other));
  }
  EXPECT_EQ(local().get("retention.ms"), "-1");
  EXPECT_EQ(local().get("max.message.bytes"), "77");
}

TEST_F(LinkPlan, ATableThatFailsBackGetsNoRetentionFromItsNewSource) {
  put("cleanup.policy", "compact");
  promote_source(id_numbered(1), {Offset(7)});
  source_.settings = {{"cleanup.policy", "delete"}, {"retention.ms", "9"}};
  store(mirror().changes.at(0));
  make_mirror(LinkState::kMirror);
  store(mirror().changes.at(0));
  EXPECT_EQ(local().get("cleanup.policy"), "delete");
  EXPECT_EQ(local().get("retention.ms"), "-1");
}

TEST_F(LinkPlan, AMergeRefusesAnotherKind) {
  source_.settings = {{"cleanup.policy", "compact"}};
  EXPECT_EQ(merge().state, said::kMerging);
  put(config::kLinkMergedKey, "union");
  EXPECT_TRUE(merge().problem.contains("another cleanup.policy"));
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
