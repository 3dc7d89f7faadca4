// The assignors on drawn groups: complete, even and sticky.
#include "coord/internal/assignors.h"

#include <algorithm>
#include <set>

#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

// `previous` gets an empty entry for each new member.
AssignorInput all_alike(const std::vector<std::size_t>& sizes, std::size_t members,
                        std::vector<Places>& previous) {
  AssignorInput input;
  input.interests.emplace_back();
  for (const std::size_t size : sizes) {
    input.interests[0].push_back(input.topics.size());
    input.topics.push_back({.id = topic_id(input.topics.size()), .partitions = size});
  }
  previous.resize(members);
  for (const Places& places : previous) input.members.push_back({.previous = &places});
  return input;
}

bool is_interested(const AssignorInput& input, std::size_t member, const base::TopicId& topic) {
  const auto& interest = input.interests[input.members[member].interest];
  return std::ranges::any_of(interest, [&](auto at) { return input.topics[at].id == topic; });
}

void expect_complete(const AssignorInput& input, const std::vector<Places>& result) {
  std::set<base::TopicIdPartition> given;
  for (std::size_t member = 0; member < result.size(); ++member) {
    EXPECT_TRUE(std::ranges::is_sorted(result[member]));
    for (const auto& place : result[member]) {
      EXPECT_TRUE(given.insert(place).second);
      EXPECT_TRUE(is_interested(input, member, place.topic_id));
    }
  }
  std::size_t wanted = 0;
  for (const auto& topic : input.topics) {
    bool any = false;
    for (std::size_t i = 0; i < result.size(); ++i) any = any || is_interested(input, i, topic.id);
    if (any) wanted += topic.partitions;
  }
  EXPECT_EQ(given.size(), wanted);
}

TEST(UniformAssignor, ANewcomerTakesItsShareAndNothingElseMoves) {
  std::vector<Places> before;
  before = assign_uniformly(all_alike({3'000, 2'000}, 500, before));
  const AssignorInput input = all_alike({3'000, 2'000}, 501, before);
  const std::vector<Places> after = assign_uniformly(input);
  expect_complete(input, after);
  EXPECT_EQ(after.back().size(), 9U);
  for (std::size_t i = 0; i < 500; ++i) {
    EXPECT_TRUE(std::ranges::includes(before[i], after[i]));
    EXPECT_GE(after[i].size(), 9U);
  }
}

TEST(UniformAssignor, NoMemberCouldGiveToOneWithTwoFewer) {
  base::Rng rng(5);
  std::vector<Places> before;
  for (int round = 0; round < 200 && !HasFailure(); ++round) {
    AssignorInput input = all_alike({1 + rng.below(20), 1 + rng.below(5), 1 + rng.below(9)},
                                    1 + rng.below(7), before);
    input.interests = {{0, 1, 2}, {0}, {1, 2}, {2}, {}};
    for (auto& member : input.members) member.interest = rng.below(input.interests.size());
    const std::vector<Places> result = assign_uniformly(input);
    expect_complete(input, result);
    expect_complete(input, assign_ranges(input));
    for (const Places& giver : result) {
      for (std::size_t taker = 0; taker < result.size(); ++taker) {
        if (result[taker].size() + 2 > giver.size()) continue;
        for (const auto& place : giver) EXPECT_FALSE(is_interested(input, taker, place.topic_id));
      }
    }
    before = result;
    EXPECT_EQ(assign_uniformly(input), result) << "an even assignment stays";
  }
}

TEST(RangeAssignor, KeepsEqualPartitionsOfTopicsTogether) {
  std::vector<Places> none;
  const std::vector<Places> result = assign_ranges(all_alike({5, 5}, 2, none));
  const auto place = [](std::uint64_t topic, int index) {
    return base::TopicIdPartition{.topic_id = topic_id(topic), .partition = PartitionIndex(index)};
  };
  EXPECT_EQ(result[1], (Places{place(0, 3), place(0, 4), place(1, 3), place(1, 4)}));
}

}  // namespace
}  // namespace moldau::coord
