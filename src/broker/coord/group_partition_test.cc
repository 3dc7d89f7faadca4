#include "coord/group_partition.h"

#include <limits>

#include <gtest/gtest.h>

#include "coord/internal/utf16.h"

namespace moldau::coord {
namespace {

TEST(JavaHash, IsThatOfJavaStrings) {
  EXPECT_EQ(java_hash(""), 0);
  EXPECT_EQ(java_hash("group-1"), 293427299);
  EXPECT_EQ(java_hash("orders"), -1008770331);
  EXPECT_EQ(java_hash("polygenelubricants"), std::numeric_limits<std::int32_t>::min());
  // One unit for "é", the pair D83D DE00 for U+1F600, a replacement for what is not UTF-8.
  EXPECT_EQ(java_hash("\xC3\xA9"), 0xE9);
  EXPECT_EQ(java_hash("\xF0\x9F\x98\x80"), 31 * 0xD83D + 0xDE00);
  EXPECT_EQ(java_hash("\xFF"), 0xFFFD);
}

TEST(JavaHash, LengthCountsUnits) {
  EXPECT_EQ(utf16_length("abc"), 3u);
  EXPECT_EQ(utf16_length("\xE2\x82\xAC"), 1u);
  EXPECT_EQ(utf16_length("\xF0\x9F\x98\x80"), 2u);
  EXPECT_EQ(utf16_length("\xED\xA0\x80"), 3u);  // a surrogate is no UTF-8
}

TEST(GroupPartition, IsTheHashWithoutItsSignModuloThePartitions) {
  EXPECT_EQ(partition_of_group(base::GroupId("group-1"), 50), base::PartitionIndex(49));
  EXPECT_EQ(partition_of_group(base::GroupId("orders"), 50), base::PartitionIndex(31));
  EXPECT_EQ(partition_of_group(base::GroupId("polygenelubricants"), 50), base::PartitionIndex(0));
  EXPECT_EQ(partition_of_group(base::GroupId(""), 50), base::PartitionIndex(0));
}

}  // namespace
}  // namespace moldau::coord
