#include "wire/topic_entry.h"

#include <gtest/gtest.h>

#include "wire/fetch_request.h"
#include "wire/list_offsets_request.h"

namespace moldau::wire {
namespace {

TEST(TopicEntry, OnlyNeighboursShareAnEntry) {
  ListOffsetsRequest request;
  for (const char* name : {"a", "a", "b", "a"}) {
    entry_of_topic(request.topics, base::TopicName(name)).partitions.emplace_back();
  }
  ASSERT_EQ(request.topics.size(), 3U);
  EXPECT_EQ(request.topics[0].partitions.size(), 2U);
  EXPECT_EQ(request.topics[1].name, base::TopicName("b"));
  EXPECT_EQ(request.topics[2].partitions.size(), 1U);
}

TEST(TopicEntry, AnotherNameOrAnotherIdBeginsAnEntry) {
  const base::TopicId id(base::Uuid{.msb = 1, .lsb = 2});
  FetchRequest request;
  entry_of_topic(request.topics, base::TopicName("a"), {}).partitions.emplace_back();
  entry_of_topic(request.topics, base::TopicName("b"), {}).partitions.emplace_back();
  entry_of_topic(request.topics, base::TopicName("b"), id).partitions.emplace_back();
  entry_of_topic(request.topics, id).partitions.emplace_back();
  ASSERT_EQ(request.topics.size(), 3U);
  EXPECT_EQ(request.topics[2].topic, base::TopicName("b"));
  EXPECT_EQ(request.topics[2].topic_id, id);
  EXPECT_EQ(request.topics[2].partitions.size(), 2U);
}

}  // namespace
}  // namespace moldau::wire
