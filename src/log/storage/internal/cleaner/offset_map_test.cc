#include "storage/internal/cleaner/offset_map.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::storage::internal {
namespace {

TEST(OffsetMap, KnowsTheNewestOffsetOfEachKey) {
  base::Rng rng(3);
  OffsetMap map(500, {.low = 1, .high = 2});
  std::map<std::string, base::Offset> expected;
  for (std::int64_t offset = 0; offset < 5'000; ++offset) {
    const std::string key = "key" + std::to_string(rng.below(500));
    ASSERT_TRUE(map.put(base::as_bytes(key), base::Offset(offset)));
    expected[key] = base::Offset(offset);
  }
  EXPECT_EQ(map.size(), expected.size());
  for (const auto& [key, offset] : expected) EXPECT_EQ(map.find(base::as_bytes(key)), offset);
  EXPECT_EQ(map.find(base::as_bytes("another")), std::nullopt);
}

TEST(OffsetMap, TakesNoMoreKeysThanItsLimit) {
  OffsetMap map(2, {});
  EXPECT_TRUE(map.put(base::as_bytes("a"), base::Offset(0)));
  EXPECT_TRUE(map.put(base::as_bytes("b"), base::Offset(1)));
  EXPECT_FALSE(map.put(base::as_bytes("c"), base::Offset(2)));
  EXPECT_TRUE(map.put(base::as_bytes("a"), base::Offset(3)));  // Known: no new entry.
  EXPECT_EQ(map.find(base::as_bytes("a")), base::Offset(3));
  EXPECT_EQ(map.find(base::as_bytes("c")), std::nullopt);
}

TEST(OffsetMap, FillsTheMemoryItIsGiven) {
  EXPECT_EQ(OffsetMap::keys_in(24'000, 0.5), 500U);
  EXPECT_EQ(OffsetMap::keys_in(24'000, 2.0), 900U);  // A hash table needs free places.
  EXPECT_EQ(OffsetMap::keys_in(0, 0.9), 1U);
}

}  // namespace
}  // namespace moldau::storage::internal
