// When a mirror of a table is whole, and which residency rule a linked topic gets.
#include <chrono>

#include <gtest/gtest.h>

#include "config/link_filling.h"
#include "links/filling_plan.h"
#include "links/residency_plan.h"
#include "links/state_test.h"
#include "metadata/delta.h"

namespace moldau::links {
namespace {

// The table "players" with two partitions, a mirror by the link "eu".
class MirroredTable : public testing::Test {
 protected:
  MirroredTable() {
    wire::TopicRecord topic;
    topic.name = source_.name;
    topic.topic_id = id_;
    add(topic);
    for (const int index : {0, 1}) {
      wire::PartitionRecord partition;
      partition.topic_id = id_;
      partition.partition_id = base::PartitionIndex(index);
      partition.leader = base::BrokerId(1);
      partition.replicas = partition.isr = {partition.leader};
      partition.leader_epoch = base::LeaderEpoch(0);
      add(partition);
    }
    store(forced_step(local(), config::LinkState::kMirror));
    put(config::kLinkNameKey, link_.name);
    put(config::kLinkSourceKey, source_.id.to_string());
  }

  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void put(std::string_view key, std::optional<std::string> value) {
    wire::ConfigRecord record;
    record.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
    record.resource_name = source_.name.value();
    record.name = key;
    record.value = std::move(value);
    add(record);
  }
  void store(const Change& change) {
    for (const auto& setting : change.settings) put(setting.name, setting.value);
  }
  LocalTopic local() const { return {delta_.image(), *delta_.image().topic(id_)}; }

  // For each partition its high watermark, and the source's end as its leader has last heard it.
  bool whole_with(const std::vector<std::pair<int, int>>& partitions) {
    wire::ReportLinksResponse response;
    for (const auto& [own, theirs] : partitions) {
      const auto index = static_cast<std::int32_t>(response.partitions.size());
      PartitionReport& report = response.partitions.emplace_back();
      report.topic_id = id_;
      report.partition = base::PartitionIndex(index);
      report.leader_epoch = base::LeaderEpoch(0);
      report.step = local().step();
      report.end = report.high_watermark = base::Offset(own);
      report.pulls.push_back({.link = link_.name,
                              .source_id = source_.id,
                              .source_end = base::Offset(theirs),
                              .source_end_age_ms = age_ms_,
                              .unproved = unproved_});
    }
    Reports reports;
    reports.add(std::move(response));
    for (const Change& change : goals_.plan(filling_mirrors(delta_.image()), reports, now_)) {
      store(change);
    }
    return !config::is_filling(local().settings());
  }

  // The rule here, once the link has seen this one at the source.
  std::string rule_with(const std::string& theirs) {
    source_.linked[std::string(config::kResidencyKey)] = theirs;
    Change change = local().change();
    TopicState next = local().stored();
    take_rule(change, next, link_, source_, local().settings());
    local().write(change, next);
    store(change);
    Change again = local().change();
    take_rule(again, next, link_, source_, local().settings());
    local().write(again, next);
    EXPECT_TRUE(again.settings.empty());
    return std::string(local().get(config::kResidencyKey));
  }

  base::TopicId id_{base::Uuid{.msb = 9, .lsb = 1}};
  metadata::Delta delta_{metadata::Image()};
  FillingGoals goals_;
  base::Instant now_{std::chrono::hours(1)};
  std::int64_t age_ms_ = 0;
  bool unproved_ = false;
  LinkSpec link_{.name = "eu"};
  SourceTopic source_{.name = base::TopicName("players"),
                      .id = base::TopicId(base::Uuid{.msb = 9, .lsb = 2}),
                      .partitions = 2};
};

TEST_F(MirroredTable, IsWholeAtTheFirstEndsOfABusySource) {
  put(config::kLinkFillingKey, "true");
  EXPECT_FALSE(whole_with({{0, -1}, {0, -1}})) << "the source has not been heard";
  EXPECT_FALSE(whole_with({{5, 10}, {0, 0}}));
  EXPECT_FALSE(whole_with({{10, 20}})) << "a leader has not reported";
  EXPECT_TRUE(whole_with({{10, 30}, {0, 7}}));
}

TEST_F(MirroredTable, IsNotWholeAtAnEndThatCompactionMayHavePassed) {
  put(config::kLinkFillingKey, "true");
  EXPECT_FALSE(whole_with({{5, 10}, {0, 0}}));
  now_ = now_ + std::chrono::hours(1);
  EXPECT_FALSE(whole_with({{10, 500}, {0, 7}}));
  EXPECT_TRUE(whole_with({{500, 510}, {0, 9}}));
}

TEST_F(MirroredTable, TakesNoEndOfASourceThatIsNotWhole) {
  const auto hear = [this] {
    TopicState next = local().stored();
    note_source_filling(next, local(), source_);
    store(local().change_to(next));
  };
  put(config::kLinkFillingKey, "source");
  EXPECT_FALSE(whole_with({{0, 0}, {0, 0}})) << "the link has not looked at the source";
  source_.linked = local().settings();
  hear();
  EXPECT_FALSE(whole_with({{0, 0}, {0, 0}}));
  source_.linked.clear();
  hear();
  age_ms_ = 100;
  EXPECT_FALSE(whole_with({{0, 0}, {0, 0}})) << "those ends are from before";
  age_ms_ = 0;
  unproved_ = true;
  EXPECT_FALSE(whole_with({{5, 0}, {0, 0}}));
  unproved_ = false;
  EXPECT_TRUE(whole_with({{5, 5}, {0, 0}}));
  hear();
  EXPECT_FALSE(config::is_filling(local().settings()));
}

TEST_F(MirroredTable, NeedsNewEndsInANewStep) {
  put(config::kLinkFillingKey, "true");
  EXPECT_FALSE(whole_with({{5, 10}, {0, 0}}));
  store(forced_step(local(), config::LinkState::kMirror));
  EXPECT_FALSE(whole_with({{10, 20}, {0, 0}}));
}

TEST_F(MirroredTable, IsNotFillingOnceItIsWritten) {
  put(config::kLinkFillingKey, "true");
  store(forced_step(local(), config::LinkState::kRewinding));
  EXPECT_FALSE(whole_with({{0, 0}, {0, 0}}));
  store(forced_step(local(), config::LinkState::kOpen));
  EXPECT_FALSE(config::is_filling(local().settings()));
}

TEST_F(MirroredTable, IsMarkedWhenItIsCreatedAndAStreamIsNot) {
  TopicState next = local().stored();
  mark_if_table(next, source_);
  EXPECT_EQ(next.mirror.filling, Filling::kNo);
  source_.settings = {{"cleanup.policy", "compact,delete"}};
  mark_if_table(next, source_);
  store(local().change_to(next));
  EXPECT_TRUE(config::is_filling(local().settings()));
}

TEST_F(MirroredTable, FollowsItsSourcesRuleButIsNeverLeftWithoutOne) {
  EXPECT_EQ(rule_with(""), "");
  EXPECT_EQ(rule_with("eu,uk"), "eu,uk");
  EXPECT_EQ(rule_with("ch,eu,uk"), "ch,eu,uk");
  EXPECT_EQ(rule_with(""), "ch,eu,uk");
}

TEST_F(MirroredTable, KeepsAStricterRuleOfItsOwn) {
  put(config::kResidencyKey, "uk,us");
  EXPECT_EQ(rule_with("eu,uk"), "uk");
  EXPECT_EQ(rule_with("ch,eu,uk"), "uk");
  EXPECT_EQ(rule_with("eu"), "eu") << "its replicas then lie outside, which stops it";
}

}  // namespace
}  // namespace moldau::links
