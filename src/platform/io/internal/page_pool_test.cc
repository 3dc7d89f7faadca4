#include "io/internal/page_pool.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <span>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kPoolPage = PagePool::kPageBytes;

TEST(PagePool, MakesOneBlockOfThePagesOfSeveral) {
  PagePool pool;
  std::byte* const first = pool.take(2 * kPoolPage);
  std::byte* const second = pool.take(kPoolPage + 1);
  for (std::byte* block : {first, second}) std::memset(block, 7, 2 * kPoolPage);
  for (std::byte* block : {first, second}) ASSERT_TRUE(pool.give_back(block));
  EXPECT_EQ(pool.use().free_bytes, 4 * kPoolPage);

  const std::span whole(pool.take(5 * kPoolPage), 5 * kPoolPage);
  EXPECT_EQ(pool.use().free_bytes, 0U);
  EXPECT_EQ(std::ranges::count(whole, std::byte{7}), 4 * kPoolPage) << "fresh pages have zeros";
  ASSERT_TRUE(pool.give_back(whole.data()));
  pool.trim();
  EXPECT_EQ(pool.use().free_bytes + pool.use().used_bytes, 0U);
}

TEST(PagePool, HoldsNoMoreThanWasInUseAtOneTimeAndKeepsBlocksApart) {
  constexpr std::size_t kStep = 4096;
  PagePool pool;
  base::Rng rng(1);
  std::deque<std::pair<std::span<std::byte>, std::byte>> blocks;
  std::size_t most = 0;
  for (int i = 0; i < 100 || !blocks.empty(); ++i) {
    if (i < 100) {
      const auto bytes = static_cast<std::size_t>(rng.between(1, 12 << 20));
      const auto& [block, mark] =
          blocks.emplace_back(std::span(pool.take(bytes), bytes), static_cast<std::byte>(i));
      for (std::size_t at = 0; at < bytes; at += kStep) block[at] = mark;
    }
    most = std::max(most, pool.use().used_bytes);
    ASSERT_EQ(pool.use().used_bytes + pool.use().free_bytes, most);
    if (i < 2) continue;
    const auto [block, mark] = blocks.front();
    for (std::size_t at = 0; at < block.size(); at += kStep) ASSERT_EQ(block[at], mark);
    ASSERT_TRUE(pool.give_back(block.data()));
    blocks.pop_front();
  }
}

TEST(PagePool, TakesNothingBackThatItDidNotGive) {
  PagePool pool;
  int other = 0;
  EXPECT_FALSE(pool.give_back(&other));
}

}  // namespace
}  // namespace moldau::io::internal
