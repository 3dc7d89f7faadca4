#include "base/block_pool.h"

#include <cstring>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/reused_memory.h"

namespace moldau::base {
namespace {

class BlockPoolTest : public testing::Test {
 protected:
  BlockPoolTest() { BlockPool::use(&pool); }
  ~BlockPoolTest() override { BlockPool::use(nullptr); }

  BlockPool pool;
};

TEST_F(BlockPoolTest, KeepsNoEmptyOrLargeBlock) {
  for (const std::size_t bytes : {std::size_t{0}, BlockPool::kBlockBytesMax + 1}) {
    give_back_reused(take_reused(bytes), bytes);
    EXPECT_EQ(pool.kept_bytes(), 0U);
  }
}

TEST_F(BlockPoolTest, BlocksInUseDoNotOverlap) {
  std::vector<ReusedVector<std::size_t>> held(97);
  for (std::size_t i = 0; i < 1500; ++i) {
    auto& values = held[i % held.size()];
    ASSERT_EQ(values, ReusedVector<std::size_t>(values.size(), i - held.size()));
    values = ReusedVector<std::size_t>(i * 31 % 200, i);
  }
}

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)

TEST_F(BlockPoolTest, KeepsNothingFromASanitizer) {
  give_back_reused(take_reused(100), 100);
  EXPECT_EQ(pool.kept_bytes(), 0U);
}

#else

TEST_F(BlockPoolTest, ReusesABlockThatWasTakenWithoutAPoolForItsWholeStep) {
  for (const std::size_t most : {BlockPool::kSizeStep, BlockPool::kBlockBytesMax}) {
    const std::size_t least = most - BlockPool::kSizeStep + 1;
    BlockPool::use(nullptr);
    void* block = take_reused(least);
    BlockPool::use(&pool);
    give_back_reused(block, least);
    EXPECT_EQ(pool.kept_bytes(), most);
    block = take_reused(most);
    EXPECT_EQ(pool.kept_bytes(), 0U);
    std::memset(block, 1, most);
    BlockPool::use(nullptr);
    give_back_reused(block, most);
    EXPECT_EQ(pool.kept_bytes(), 0U);
  }
}

TEST_F(BlockPoolTest, FreesAllAboveItsLimit) {
  pool.set_limit(96);
  give_back_reused(take_reused(32), 32);
  give_back_reused(take_reused(64), 64);
  EXPECT_EQ(pool.kept_bytes(), 96U);
  give_back_reused(take_reused(16), 16);
  EXPECT_EQ(pool.kept_bytes(), 0U);
  give_back_reused(take_reused(32), 32);
  EXPECT_EQ(pool.kept_bytes(), 32U);
}

TEST_F(BlockPoolTest, KeepsTheBlockOfAMappingByItsOwnSize) {
  struct Page final : Mapping {
    [[nodiscard]] Bytes bytes() const override { return content; }
    std::vector<std::byte> content = std::vector<std::byte>(4096);
  };
  EXPECT_EQ(SharedBytes::of_mapping(std::make_unique<Page>()).pinned(), 4096U);
  EXPECT_EQ(pool.kept_bytes(), 2 * BlockPool::kSizeStep);
}

#endif

}  // namespace
}  // namespace moldau::base
