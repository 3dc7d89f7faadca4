#include "client/group_assignment.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::client {
namespace {

using Topics = std::vector<std::string>;

Subscriber subscriber(std::string member_id, const Topics& topics, std::string instance_id = {}) {
  Subscriber made{.member_id = std::move(member_id), .instance_id = {}, .subscription = {}};
  if (!instance_id.empty()) made.instance_id = std::move(instance_id);
  for (const std::string& topic : topics) made.subscription.topics.emplace_back(topic);
  return made;
}

void own(Subscriber& member, const std::vector<base::TopicPartition>& partitions,
         std::int32_t generation) {
  member.subscription.owned_partitions.clear();
  for (const auto& one : partitions) {
    member.subscription.owned_partitions.push_back(
        {.topic = one.topic, .partitions = {one.partition}});
  }
  member.subscription.generation_id = generation;
}

std::string text_of(const std::vector<base::TopicPartition>& partitions) {
  std::string text;
  for (const auto& one : partitions) text += (text.empty() ? "" : " ") + one.to_string();
  return text;
}

const PartitionCounts kTopics{{base::TopicName("a"), 3}, {base::TopicName("b"), 1}};

TEST(AssignRanges, GivesNeighboursOfEachTopic) {
  const auto given =
      assign_ranges({subscriber("y", {"a", "b"}), subscriber("x", {"a", "b"})}, kTopics);
  EXPECT_EQ(text_of(given.at("x")), "a-0 a-1 b-0");
  EXPECT_EQ(text_of(given.at("y")), "a-2");
}

// Their member ids change with each start, and so would their partitions.
TEST(AssignRanges, StaticMembersKeepTheirOrder) {
  for (const std::string id : {"a-1", "z-1"}) {
    const auto given = assign_ranges(
        {subscriber("m", {"a"}), subscriber(id, {"a"}, "one"), subscriber("k", {"a"}, "two")},
        kTopics);
    EXPECT_EQ(text_of(given.at(id)), "a-0");
    EXPECT_EQ(text_of(given.at("k")), "a-1");
    EXPECT_EQ(text_of(given.at("m")), "a-2");
  }
}

TEST(AssignRanges, NobodyGetsWhatItDoesNotWant) {
  const auto given = assign_ranges({subscriber("x", {"b"}), subscriber("y", {"c"})}, kTopics);
  EXPECT_EQ(text_of(given.at("x")), "b-0");
  EXPECT_EQ(text_of(given.at("y")), "");
}

TEST(AssignCooperatively, WhatMovesIsNobodysAtFirst) {
  Subscriber old = subscriber("old", {"a", "b"});
  const Subscriber fresh = subscriber("new", {"a", "b"});
  const auto alone = assign_cooperatively({old}, kTopics);
  EXPECT_EQ(text_of(alone.at("old")), "a-0 a-1 a-2 b-0");
  own(old, alone.at("old"), 1);
  const auto first = assign_cooperatively({old, fresh}, kTopics);
  EXPECT_EQ(first.at("old").size(), 2U);
  EXPECT_EQ(text_of(first.at("new")), "");
  own(old, first.at("old"), 2);
  const auto second = assign_cooperatively({old, fresh}, kTopics);
  EXPECT_EQ(second.at("old"), first.at("old"));
  EXPECT_EQ(second.at("new").size(), 2U);
}

// A member that slept through a generation still believes in its partitions.
TEST(AssignCooperatively, TheNewestClaimCounts) {
  Subscriber slept = subscriber("a", {"b"});
  Subscriber awake = subscriber("b", {"b"});
  const base::TopicPartition only{.topic = base::TopicName("b"),
                                  .partition = base::PartitionIndex(0)};
  own(slept, {only}, 4);
  own(awake, {only}, 5);
  const auto given = assign_cooperatively({slept, awake}, kTopics);
  EXPECT_EQ(text_of(given.at("a")), "");
  EXPECT_EQ(text_of(given.at("b")), "b-0");
}

// Members come, go and want other topics. Nothing is given to two, or while somebody else owns it;
// when nobody changes any more, all is given after one more round, and evenly.
TEST(AssignCooperatively, SettlesFromAnywhere) {
  base::Rng rng(1);
  const PartitionCounts topics{{base::TopicName("a"), 7}, {base::TopicName("b"), 5}};
  std::map<std::string, Subscriber> members{{"a", subscriber("a", {"a", "b"})}};
  std::map<std::string, std::vector<base::TopicPartition>> owned;
  for (std::int32_t generation = 1; generation <= 600; ++generation) {
    const bool quiet = generation % 3 != 0;
    if (!quiet) {
      const std::string name(1, static_cast<char>('a' + rng.below(6)));
      if (members.erase(name) == 0 || members.empty()) {
        members.insert_or_assign(name, subscriber(name, {"a", "b"}));
      }
      owned.erase(name);
    }
    std::vector<Subscriber> all;
    for (auto& [name, member] : members) {
      own(member, owned[name], generation - 1);
      all.push_back(member);
    }
    const auto given = assign_cooperatively(all, topics);
    std::set<base::TopicPartition> seen;
    for (const auto& [name, partitions] : given) {
      for (const auto& one : partitions) {
        EXPECT_TRUE(seen.insert(one).second) << one.to_string() << " is given twice";
        for (const auto& [other, theirs] : owned) {
          EXPECT_TRUE(other == name || std::ranges::find(theirs, one) == theirs.end())
              << one.to_string() << " still belongs to " << other;
        }
      }
    }
    for (const auto& [name, partitions] : given) owned[name] = partitions;
    if (generation % 3 != 2) continue;
    EXPECT_EQ(seen.size(), 12U);
    const std::size_t fair = 12 / members.size();
    for (const auto& [name, partitions] : given) {
      EXPECT_GE(partitions.size(), fair);
      EXPECT_LE(partitions.size(), fair + 1);
    }
  }
}

}  // namespace
}  // namespace moldau::client
