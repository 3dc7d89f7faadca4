#include "cmd/moldau/group/group_changes.h"

#include <gtest/gtest.h>

namespace moldau::cmd {
namespace {

base::TopicPartition partition(const char* topic, std::int32_t index) {
  return {.topic = base::TopicName(topic), .partition = base::PartitionIndex(index)};
}

TEST(GroupChanges, TellsARebalance) {
  const GroupSnapshot before{.state = "Stable",
                             .members = {{"a", "h1"}, {"b", "h2"}},
                             .owners = {{partition("t", 0), "a"},
                                        {partition("t", 1), "a"},
                                        {partition("t", 2), "b"},
                                        {partition("t", 3), "b"}}};
  const GroupSnapshot now{
      .state = "Stable",
      .members = {{"a", "h1"}, {"c", "h3"}},
      .owners = {{partition("t", 0), "a"}, {partition("t", 1), "c"}, {partition("t", 2), "c"}}};
  std::vector<std::string> told;
  for (const GroupChange& change : changes_between(before, now)) {
    told.push_back(change.before + ">" + change.now + " " + short_list(change.partitions));
  }
  EXPECT_EQ(told, (std::vector<std::string>{">b ", ">c ", "a>c t 1", "b> t 3", "b>c t 2"}));
  EXPECT_TRUE(changes_between(now, now).empty());
}

TEST(GroupChanges, AStateIsToldAfterWhoCame) {
  const auto changes =
      changes_between({}, {.state = "Stable", .members = {{"a", "h"}}, .owners = {}});
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].kind, GroupChange::Kind::kJoined);
  EXPECT_EQ(changes[1].kind, GroupChange::Kind::kState);
}

TEST(GroupChanges, MembersInShort) {
  EXPECT_EQ(short_member("cli-1-0dd4e6a2-1c5e-4d4c-8a6b-2f3f1f0c9f11"), "cli-1-0dd4e6a2");
  EXPECT_EQ(short_member("billing"), "billing");
}

TEST(GroupChanges, PartitionsInShort) {
  EXPECT_EQ(short_list({partition("a", 0), partition("a", 1), partition("a", 2), partition("a", 5),
                        partition("b", 6)}),
            "a 0-2,5, b 6");
  EXPECT_EQ(short_list({}), "");
}

}  // namespace
}  // namespace moldau::cmd
