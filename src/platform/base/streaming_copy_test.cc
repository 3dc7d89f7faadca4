#include "base/streaming_copy.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::base {
namespace {

TEST(StreamingCopy, CopiesAllAndNoMoreAtAnyPlace) {
  constexpr std::array<std::size_t, 9> kSizes{0, 1, 63, 64, 65, 200, 1'023, 1'100, 2'049};
  constexpr std::size_t kPlaces = 66;
  Rng rng(1);
  std::vector<std::byte> source(kSizes.back() + kPlaces);
  for (std::byte& byte : source) byte = static_cast<std::byte>(rng.between(1, 255));
  for (const std::size_t size : kSizes) {
    for (std::size_t at = 0; at < kPlaces; ++at) {
      const Bytes from = Bytes(source).subspan(rng.below(kPlaces), size);
      std::vector<std::byte> expected(size + 2 * kPlaces);
      std::vector<std::byte> target = expected;
      std::ranges::copy(from, expected.data() + at);
      streaming_copy(from, target.data() + at);
      finish_streaming_copies();
      ASSERT_EQ(as_text(target), as_text(expected)) << "size=" << size << " at=" << at;
    }
  }
}

}  // namespace
}  // namespace moldau::base
