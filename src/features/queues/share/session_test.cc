// Epochs and partitions of a session.
#include "share/session.h"

#include <gtest/gtest.h>

namespace moldau::share {
namespace {

Partitions numbered(std::initializer_list<std::int32_t> numbers) {
  Partitions partitions;
  for (const std::int32_t number : numbers)
    partitions.push_back({{}, base::PartitionIndex(number)});
  return partitions;
}

TEST(ShareSession, TakesEachEpochOnce) {
  Session session;
  EXPECT_FALSE(session.advance(2));
  EXPECT_TRUE(session.advance(1));
  EXPECT_FALSE(session.advance(1));
  EXPECT_TRUE(session.advance(2));
}

TEST(ShareSession, ForgetsAlsoWhatTheSameRequestNames) {
  Session session;
  EXPECT_EQ(session.update(numbered({3, 1, 3}), {}), numbered({1, 3}));
  EXPECT_EQ(session.update(numbered({1, 2, 4}), numbered({4, 3})), numbered({2}));
  EXPECT_EQ(session.partitions(), numbered({1, 2}));
  EXPECT_EQ(session.replace(numbered({2, 5})), numbered({5}));
  EXPECT_EQ(session.partitions(), numbered({2, 5}));
}

}  // namespace
}  // namespace moldau::share
