#include "base/utf8.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(Utf8Test, APrefixEndsBetweenCharacters) {
  constexpr std::string_view kText = "a\xc3\xa9\xf0\x9f\x90\x9fz";
  const std::size_t sizes[] = {0, 1, 1, 3, 3, 3, 3, 7, 8, 8};
  for (std::size_t size = 0; size < std::size(sizes); ++size) {
    EXPECT_EQ(utf8_prefix(kText, size), kText.substr(0, sizes[size])) << size;
  }
}

TEST(Utf8Test, APrefixOfOtherBytesHasTheWholeSize) {
  EXPECT_EQ(utf8_prefix("\x80\x80\x80\x80\x80\x80", 5).size(), 5U);
}

}  // namespace
}  // namespace moldau::base
