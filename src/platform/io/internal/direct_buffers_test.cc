#include "io/internal/direct_buffers.h"

#include <algorithm>
#include <array>
#include <set>
#include <thread>

#include <gtest/gtest.h>

namespace moldau::io::internal {
namespace {

TEST(DirectBuffers, ManyThreadsShareFewPagesAndNoByte) {
  DirectBuffers buffers(2, std::chrono::hours(1));
  std::mutex mutex;
  std::set<std::uintptr_t> pages;
  const auto borrow = [&](std::size_t thread) {
    for (std::size_t bytes = thread + 1; bytes < 2 * kDirectBufferBytes; bytes *= 2) {
      const base::MutableBytes buffer = buffers.take(bytes);
      EXPECT_GE(buffer.size(), std::min(bytes, kDirectBufferBytes));
      const auto mark = static_cast<std::byte>(thread);
      std::ranges::fill(buffer, mark);
      std::this_thread::yield();
      EXPECT_EQ(std::ranges::count(buffer, mark), std::ssize(buffer));
      buffers.give_back(buffer);
      const std::lock_guard guard(mutex);
      pages.insert(reinterpret_cast<std::uintptr_t>(buffer.data()) / kDirectBufferBytes);
    }
  };
  std::array<std::thread, 8> threads;
  for (std::size_t i = 0; i < threads.size(); ++i) threads[i] = std::thread(borrow, i);
  for (std::thread& thread : threads) thread.join();
  EXPECT_LE(pages.size(), 3U);
}

TEST(DirectBuffers, ASmallOneDoesNotWaitForLargeOnes) {
  DirectBuffers buffers(1, std::chrono::hours(1));
  const base::MutableBytes large = buffers.take(kDirectBufferBytes);
  std::thread next([&] { buffers.give_back(buffers.take(kDirectBufferBytes)); });
  const base::MutableBytes small = buffers.take(DirectBuffers::kSmallBytesMax);
  EXPECT_EQ(small.size(), DirectBuffers::kSmallBytesMax);
  buffers.give_back(small);
  buffers.give_back(large);
  next.join();
}

TEST(DirectBuffers, AWriteThatHangsDoesNotStopOthers) {
  DirectBuffers buffers(1, std::chrono::milliseconds(1));
  const base::MutableBytes hung = buffers.take(kDirectBufferBytes);
  const base::MutableBytes other = buffers.take(kDirectBufferBytes);
  EXPECT_EQ(other.size(), kDirectBufferBytes);
  EXPECT_NE(other.data(), hung.data());
  buffers.give_back(other);
  buffers.give_back(hung);
}

}  // namespace
}  // namespace moldau::io::internal
