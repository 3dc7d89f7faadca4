#include "io/internal/page_arena.h"

#include <cstring>
#include <span>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::io::internal {
namespace {

TEST(PageArena, BlocksKeepTheirBytesAndFreePlacesJoin) {
  PageArena arena(4 * PagePool::kPageBytes);
  base::Rng rng(1);
  std::vector<std::span<std::byte>> blocks(12);
  const auto give_back = [&](std::size_t i) {
    if (blocks[i].empty()) return;
    EXPECT_EQ(blocks[i].front(), static_cast<std::byte>(i + 1));
    EXPECT_EQ(blocks[i].back(), static_cast<std::byte>(i + 1));
    EXPECT_TRUE(arena.give_back(blocks[i].data(), blocks[i].size()));
    blocks[i] = {};
  };
  for (int step = 0; step < 200; ++step) {
    const std::size_t i = rng.below(blocks.size());
    give_back(i);
    arena.trim();
    const std::size_t bytes = 1 + rng.below(PagePool::kPageBytes);
    if (std::byte* const block = arena.take(bytes)) blocks[i] = {block, bytes};
    if (!blocks[i].empty()) std::memset(blocks[i].data(), static_cast<int>(i + 1), bytes);
  }
  for (std::size_t i = 0; i < blocks.size(); ++i) give_back(i);
  std::byte* const all = arena.take(arena.bytes_max());
  ASSERT_NE(all, nullptr);
  EXPECT_EQ(arena.take(1), nullptr);
  EXPECT_FALSE(arena.give_back(&rng, 1));
  EXPECT_TRUE(arena.give_back(all, arena.bytes_max()));
  EXPECT_EQ(arena.use().free_bytes, arena.bytes_max());
  arena.trim();
  EXPECT_EQ(arena.use().free_bytes, 0U);
}

TEST(PageArena, KeepsToThePartThatItIsGiven) {
  constexpr std::size_t kPage = PagePool::kPageBytes;
  PageArena arena(4 * kPage);
  std::byte* const block = arena.take(kPage, kPage);
  ASSERT_NE(block, nullptr);
  EXPECT_EQ(arena.take(1, kPage), nullptr);
  EXPECT_TRUE(arena.give_back(block, kPage));
}

}  // namespace
}  // namespace moldau::io::internal
