// The texts of a topic's state, and what becomes of a topic whose texts are damaged.
#include "link_state/topic_state.h"

#include <gtest/gtest.h>

#include "links/description.h"
#include "links/partition_state.h"
#include "links/unreadable.h"
#include "metadata/delta.h"

namespace moldau::links {
namespace {

// Adds the prefix to each key, and puts a topic's id for each @.
config::Values link_texts(const config::Values& brief) {
  config::Values settings;
  for (const auto& [key, value] : brief) {
    std::string& text = settings["moldau.link." + key];
    for (const char c : value) text += c == '@' ? "PyWdlT-uTguEAsk2CgWrBQ" : std::string(1, c);
  }
  return settings;
}

void expect_same_texts(const config::Values& brief) {
  const TopicState state = read_state(link_texts(brief));
  EXPECT_EQ(state.unreadable, std::vector<std::string>());
  EXPECT_EQ(settings_of(state), link_texts(brief));
}

// Those of tests/cluster/stored differ from these only in ids and times.
TEST(LinkStateTexts, ThoseOfStoredClustersAreWrittenAsTheyWereRead) {
  expect_same_texts({{"reader.MkU3OEVBNTcwNTJENDM2Qg", "mirror;source;"}});
  config::Values mirror = {{"name", "source"},
                           {"source", "@"},
                           {"state", "mirror"},
                           {"synced", "1798719058069"},
                           {"term", "@"}};
  expect_same_texts(mirror);
  mirror["lineage.terms"] = "1|@;cmVnaW9uIHNvdXJjZSAgIA;0;";
  expect_same_texts(mirror);

  const config::Values noted = link_texts({{"source", "@"}, {"copy.note.0", "0 @ o0:1 e0:0"}});
  EXPECT_TRUE(unreadable_of_partitions(noted).empty());
  const StoredNote stored = read_note(noted, source_of(noted).value_or(base::TopicId()), 0, false);
  Change change;
  stored.replace(change, stored.note);
  EXPECT_EQ(change.settings.at(0).value, noted.at("moldau.link.copy.note.0"));
}

TEST(LinkStateTexts, EachPhaseAndFieldHasItsFrozenText) {
  expect_same_texts(
      {{"state", "mirror"}, {"name", "(this cluster)"}, {"cut", "3,0"}, {"tail.of", "t;@"}});
  expect_same_texts({{"state", "draining"}, {"step", "4"}, {"switchover", "s;4"}, {"cut", "9"}});
  expect_same_texts({{"state", "sealing"}, {"promotion", "5;@/2;0"}, {"filling", "true"}});
  expect_same_texts({{"state", "closing"}, {"ends", "7,8"}, {"aborted", "0"}});
  expect_same_texts({{"state", "closing"}, {"promotion", "5;@;2;0"}, {"lineage.imported", "1"}});
  expect_same_texts({{"state", "fenced"}, {"fence", "c;@;9223372036854775807"}});
  expect_same_texts({{"state", "saving"}, {"ends", "7"}, {"copy.shown", "4"}, {"copy.since", "2"}});
  expect_same_texts({{"state", "saving"}, {"ends", "7"}, {"copy.ends", "="}});
  expect_same_texts({{"state", "rewinding"}, {"ends", "7"}, {"copy.ends", "=3"}, {"cut", "0"}});
  expect_same_texts({{"term", "@/3"}, {"parent", "@"}, {"ends", "1"}, {"lineage.rewound", "@"}});
  expect_same_texts({{"lineage.chain", "@,@"}, {"since", "5"}, {"filling", "source"}});
  expect_same_texts({{"merged", "true"}, {"peer.a", "c;@;"}, {"peer.b", "d;@;1,2"}});
  expect_same_texts({{"merged", "table"}, {"settled", "1"}, {"reader.c", "merge;l;eu"}});
  expect_same_texts({{"merged", "union"}, {"lineage.claimed", "1|5:|6:1,2"}, {"rule.l", "eu,uk"}});
  expect_same_texts({{"founder", "@"}, {"copy.began", "7,0"}});
  expect_same_texts({{"restored.ids", "@,@"}, {"restored.peers", "@"}, {"conflicts.of", "t"}});
}

TEST(LinkStateTexts, WhatOtherReleasesHaveLeftStaysAndStopsNothing) {
  const config::Values settings = link_texts({{"state", "mirror"},
                                              {"cut", "5"},
                                              {"switchover", "s;1"},
                                              {"later", "?"},
                                              {"reader.c", "mirror;l;eu;later"},
                                              {"copy.note.0", "0 @ o0:1 z?"},
                                              {"lineage.terms", "1|@;;0;|@/2;;5;1|@/2;;6;1"}});
  const TopicState state = read_state(settings);
  EXPECT_TRUE(state.unreadable.empty() && unreadable_of_partitions(settings).empty());
  TopicState next = state;
  next.mirror.synced = base::Timestamp(1);
  Change change;
  write_state(change, settings, state, next);
  EXPECT_EQ(change.settings.size(), 1U);
  next.phase = Draining{};
  ++next.step;
  write_state(change, settings, state, next);
  EXPECT_TRUE(state_after(settings, change) == next) << "the old cut is not taken for quiet ends";
}

TEST(LinkStateDeathTest, AWriterIsNotRewoundBeforeItHasSaved) {
  Change change;
  const TopicState next{.phase = Rewinding{}, .step = 1};
  EXPECT_DEATH(write_state(change, {}, {}, next), "kTransitions");
}

// The topic "t", a mirror by the link "eu".
class StoredLinkState : public testing::Test {
 protected:
  void make(const config::Values& brief, int partitions = 1) {
    delta_ = std::make_unique<metadata::Delta>(metadata::Image());
    Change change{.name = "t", .partitions = partitions};
    write_first_state(change, {.phase = Mirror{}, .link = "eu"});
    for (const auto& [key, value] : link_texts(brief)) set(change, key, value);
    store(change);
  }
  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_->apply({.record = std::move(record)}).has_value());
  }
  void store(const Change& change) {
    const base::TopicId id(base::Uuid{.msb = 6, .lsb = ++changes_});
    if (change.partitions > 0)
      add(wire::TopicRecord{.name = base::TopicName(change.name), .topic_id = id});
    for (int i = 0; i < change.partitions; ++i) {
      wire::PartitionRecord partition;
      partition.topic_id = id;
      partition.partition_id = base::PartitionIndex(i);
      partition.leader = base::BrokerId(1);
      partition.replicas = partition.isr = {partition.leader};
      add(partition);
    }
    for (const auto& setting : change.settings) {
      add(wire::ConfigRecord{.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
                             .resource_name = change.name,
                             .name = setting.name,
                             .value = setting.value});
    }
  }
  LocalTopic local() const { return {delta_->image(), *delta_->image().topic("t")}; }
  TopicState state() const { return read_state(local().settings()); }
  void forget() {
    for (const Change& change : plan_forgetting_unreadable(delta_->image(), local())) store(change);
    EXPECT_EQ(unreadable_problem(local()), "");
  }
  // When all partitions end there.
  std::vector<Change> transition(std::int64_t end) const {
    const LocalTopic topic = local();
    wire::ReportLinksResponse response;
    for (const auto& [index, partition] : topic.topic().partitions) {
      response.partitions.push_back({.topic_id = topic.id(),
                                     .partition = index,
                                     .leader_epoch = partition.leader_epoch,
                                     .step = topic.step(),
                                     .end = base::Offset(end),
                                     .high_watermark = base::Offset(end),
                                     .replicas_agree = true});
    }
    Reports reports;
    reports.add(std::move(response));
    return plan_transition({.image = &delta_->image(), .reports = &reports}, topic, false);
  }
  Plan plan(const char* name, const config::Values& at_source) const {
    return plan_mirror(
        {.image = &delta_->image()}, {.name = "eu"},
        {.name = base::TopicName(name), .partitions = 1, .state = read_state(at_source)});
  }

  std::unique_ptr<metadata::Delta> delta_;
  std::uint64_t changes_ = 0;
};

TEST_F(StoredLinkState, ADamagedValueStopsOnlyItsTopicUntilItIsForgotten) {
  const config::Values damaged = {{"state", "later"},
                                  {"step", "9223372036854775807"},
                                  {"source", "x"},
                                  {"synced", "soon"},
                                  {"ends", "1,-2"},
                                  {"term", "a|b"},
                                  {"peer.l", "c;@;1,"},
                                  {"reader.c", "?"},
                                  {"lineage.terms", "2"},
                                  {"promotion", "300;@;0"},
                                  {"lineage.imported", "1|x"},
                                  {"copy.note.0", "0 @ o0:1 s2::"},
                                  {"copy.read.x.0", "0:x"}};
  for (const auto& [key, value] : damaged) {
    SCOPED_TRACE(key);
    make({{key, value}});
    const auto told = describe_link(delta_->image(), {.name = "eu"}, {}, {}).topics.at(0);
    EXPECT_EQ(told.state, "stopped");
    EXPECT_TRUE(told.problem.contains("moldau.link." + key));
    EXPECT_EQ(plan("t", {}).problem, told.problem);
    EXPECT_EQ(plan("other", {}).changes.size(), 1U);
    if (!key.starts_with("copy.")) {
      const Plan of_source = plan("other", local().settings());
      EXPECT_TRUE(of_source.changes.empty() && of_source.problem.contains("at the source"));
    }
    forget();
    EXPECT_NE(local().state(), config::LinkState::kOpen);
  }
}

TEST_F(StoredLinkState, ADamagedFenceHoldsUntilItIsLiftedByName) {
  make({{"state", "fenced"}, {"fence", "c;x;1"}});
  forget();
  EXPECT_EQ(local().state(), config::LinkState::kFenced);
  store(plan_forgetting(local(), kUnknownCluster).value_or(Change()));
  EXPECT_EQ(local().state(), config::LinkState::kOpen);
}

TEST_F(StoredLinkState, AMissingCutTruncatesNothingAndIsMadeAnew) {
  make({{"state", "rewinding"}, {"ends", "7"}});
  EXPECT_FALSE(std::get<Rewinding>(state().phase).end_of(0).has_value());
  EXPECT_TRUE(transition(0).empty());
  forget();
  EXPECT_EQ(transition(9).at(0).name, "t.diverged-1");
  store(transition(7).at(0));
  EXPECT_EQ(std::get<Rewinding>(state().phase).end_of(0), base::Offset(7));
}

TEST_F(StoredLinkState, APartitionThatTheCutLacksKeepsWhatIsNotSaved) {
  make({{"state", "rewinding"}, {"ends", "7,8"}, {"cut", "7"}}, 2);
  EXPECT_EQ(std::get<Rewinding>(state().phase).end_of(1), base::Offset(8));
  EXPECT_EQ(transition(7).size(), 1U);
}

TEST_F(StoredLinkState, TheCutOfThousandsOfPartitionsIsStored) {
  const Offsets boundary(2'000, base::Offset(100'000'000'000'000));
  make({{"state", "saving"}, {"ends", config::offsets_text(boundary).value_or("")}}, 2'010);
  store(transition(0).at(0));
  EXPECT_EQ(std::get<Rewinding>(state().phase).truncate_to, boundary);
  EXPECT_EQ(transition(0).size(), 1U);
}

TEST_F(StoredLinkState, ALostStepDoesNotTakeAnOldSideTopicForTheNewOne) {
  make({{"state", "saving"}, {"ends", "7"}, {"step", "1"}});
  store(transition(9).at(0));
  store({.name = "t", .settings = {{.name = "moldau.link.step", .value = "?"}}});
  forget();
  EXPECT_EQ(transition(9).at(0).name, "t.diverged-2");
}

}  // namespace
}  // namespace moldau::links
