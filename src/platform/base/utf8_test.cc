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

TEST(Utf8Test, EachByteOfAMalformedCharacterIsReplaced) {
  // Cut, a lone continuation, an overlong form, a surrogate, and beyond U+10FFFF.
  for (const std::string bad :
       {"\xe2\x82", "\x80", "\xc0\x80", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xf4\x90\x80\x80"}) {
    std::string replaced;
    for (std::size_t i = 0; i < bad.size(); ++i) replaced += kUtf8Replacement;
    EXPECT_EQ(utf8_character_bytes(bad), 0U);
    EXPECT_EQ(code_point(bad), U'\ufffd');
    // At every position of the eight bytes that are tested together.
    for (std::string before = "€"; before.size() < 20; before += 'a') {
      EXPECT_TRUE(is_valid_utf8(before));
      EXPECT_FALSE(is_valid_utf8(before + bad));
      EXPECT_EQ(valid_utf8_bytes(before + bad + "12345678"), before.size());
      EXPECT_EQ(with_valid_utf8(before + bad + "z"), before + replaced + "z");
    }
  }
}

TEST(Utf8Test, CountsAndConvertsCharacters) {
  EXPECT_EQ(utf8_length("aé€\U0001f41f"), 4U);
  EXPECT_EQ(code_point("\U0001f41fz"), U'\U0001f41f');
  EXPECT_EQ(latin1_to_utf8("a\xe9\xff"), "aéÿ");
  EXPECT_EQ(utf8_to_latin1("aéÿ"), "a\xe9\xff");
  EXPECT_EQ(utf8_to_latin1("€"), std::nullopt);
  EXPECT_EQ(utf8_to_latin1("\xc3"), std::nullopt);
}

}  // namespace
}  // namespace moldau::base
