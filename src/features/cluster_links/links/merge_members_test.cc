// Which topics may join a merge. The local topic has the id 1, and the source's has the id 2.
#include "links/merge_members.h"

#include <gtest/gtest.h>

#include "links/stops.h"
#include "metadata/delta.h"

namespace moldau::links {
namespace {

base::TopicId member_id(std::uint64_t number) {
  return base::TopicId(base::Uuid{.msb = 7, .lsb = number});
}

// Of a topic that is in a merge. The number 0 stands for no founder.
TopicState member_state(std::uint64_t founder, const std::vector<std::uint64_t>& peers = {}) {
  TopicState state{.merge = {.merged = Merged::kAsTable}};
  if (founder != 0) state.merge.founder = member_id(founder);
  for (const std::uint64_t peer : peers) {
    const std::string link = std::to_string(peer);
    state.merge.peers[link] = {.link = link, .cluster_id = link, .topic_id = member_id(peer)};
  }
  return state;
}

class MergeMembers : public testing::Test {
 protected:
  MergeMembers() {
    add(wire::TopicRecord{.name = source_.name, .topic_id = member_id(1)});
    wire::PartitionRecord partition;
    partition.topic_id = member_id(1);
    partition.partition_id = base::PartitionIndex(0);
    partition.leader = base::BrokerId(1);
    partition.replicas = partition.isr = {partition.leader};
    add(partition);
  }

  void add(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record)}).has_value());
  }
  void store(const Change& change) {
    for (const auto& setting : change.settings) {
      add(wire::ConfigRecord{.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
                             .resource_name = "scores",
                             .name = setting.name,
                             .value = setting.value});
    }
  }
  LocalTopic local() const { return {delta_.image(), *delta_.image().topic(member_id(1))}; }
  void keep_note(const CopyNote& note) {
    Change change;
    note_of(local(), source_.id, 0).replace(change, note);
    store(change);
  }
  // Yields the founder's number, or the refusal.
  std::string admit(const TopicState& here, TopicState there, Filled filled) {
    store(local().change_to(here));
    source_.state = std::move(there);
    const auto founder = admit_source(local(), source_, filled);
    return founder ? std::to_string(founder->value().lsb) : founder.error();
  }

  metadata::Delta delta_{metadata::Image()};
  SourceTopic source_{.name = base::TopicName("scores"),
                      .id = member_id(2),
                      .settings = {{"cleanup.policy", "compact"}}};
};

// Guards: links
TEST_F(MergeMembers, OnlyOneTableMayHaveRecordsFromBeforeTheMerge) {
  const auto is_refused = [](const std::string& said) { return said.contains("Both topics"); };
  EXPECT_EQ(admit({}, {}, {}), "0");
  EXPECT_EQ(admit({}, {}, {.here = true}), "1");
  EXPECT_EQ(admit({}, {}, {.at_source = true}), "2");
  EXPECT_TRUE(is_refused(admit({}, {}, {true, true})));
  EXPECT_TRUE(is_refused(admit({}, member_state(0, {3}), {true, true}))) << "written too early";
  EXPECT_TRUE(is_refused(admit(member_state(3), {}, {.at_source = true}))) << "yet to be filled";
  EXPECT_EQ(admit({}, member_state(3, {3}), {.at_source = true}), "3");
  EXPECT_EQ(admit(member_state(2), member_state(2), {true, true}), "2");
  EXPECT_EQ(admit(member_state(0, {3}), member_state(0, {4}), {true, true}), "0");
  EXPECT_EQ(admit(member_state(1), member_state(0, {1}), {true, true}), "1") << "release 0.21.0";
  EXPECT_EQ(admit(member_state(0, {3}), member_state(2, {3}), {true, true}), "2");
  source_.settings.clear();
  EXPECT_EQ(admit({}, {}, {true, true}), "0") << "a log needs no order between its regions";
}

// Guards: links
TEST_F(MergeMembers, ACopyOfAnotherTopicIsRefusedUnlessItIsAMember) {
  TopicState promoted{.link = "eu"};
  EXPECT_TRUE(admit(promoted, {}, {}).starts_with("A promoted mirror"));
  EXPECT_TRUE(admit({}, promoted, {}).starts_with("A promoted mirror"));
  EXPECT_TRUE(
      admit({}, {.history = {.restored_ids = {member_id(3)}}}, {}).starts_with("A restored"));
  promoted.merge = member_state(0, {3}).merge;
  EXPECT_EQ(admit({}, promoted, {}), "0");
  source_.linked = {{std::string(kForkEpochKey), "4"}};
  EXPECT_TRUE(admit({}, member_state(0), {}).starts_with("A fork"));
}

// Guards: links
TEST_F(MergeMembers, ATableDoesNotReadASourceAgainThatItHasForgotten) {
  keep_note({.owed_from = base::Offset(0)});
  EXPECT_TRUE(admit(member_state(0), member_state(0, {1}), {true, true}).contains("deleted keys"));
  const Visitor visitor{.reader = {.cluster_id = "2", .merges = true, .link = "l"}};
  const auto visit = [&](std::uint64_t copy) {
    return plan_visit(local(), true, visitor, {.copies = true, .copy_id = member_id(copy)});
  };
  EXPECT_FALSE(visit(2).has_value());
  EXPECT_TRUE(visit(5).has_value()) << "an empty topic has replaced it";
}

// Guards: link-source
TEST_F(MergeMembers, ATableRejoinsOnlyWhileItsTombstonesAreKept) {
  store(local().change_to(member_state(0, {2})));
  keep_note({.stop = Stop{.kind = StopKind::kLost,
                          .from = {.end = base::Offset(1), .time = base::Timestamp(50)},
                          .to = {.end = base::Offset(2), .time = base::Timestamp(80)},
                          .time = base::Timestamp(90)}});
  EXPECT_EQ(rejoin_refusal(local(), "2", base::Timestamp(50)), "");
  EXPECT_TRUE(rejoin_refusal(local(), "2", base::Timestamp(51)).contains("--accept-loss"));
}

TEST(SharedEnds, PassFromAStandbyOfAnEarlierReleaseToEveryRegion) {
  TopicState next;
  take_shared_ends(next, {});
  EXPECT_EQ(next, TopicState());
  take_shared_ends(next, {.state = {.history = {.ends = {base::Offset(7)}}}});
  TopicState third;
  take_shared_ends(third, {.state = read_state(settings_of(next))});
  EXPECT_EQ(shared_ends_of(third), Offsets{base::Offset(7)});
}

}  // namespace
}  // namespace moldau::links
