#include "base/text_file.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

using namespace std::string_view_literals;

// The text, and behind it the error.
std::string decoded_in_pieces(std::string_view bytes, TextRule rule, std::size_t piece_bytes) {
  TextDecoder decoder(rule);
  std::string text;
  for (;;) {
    const std::string_view piece = bytes.substr(0, piece_bytes);
    bytes.remove_prefix(piece.size());
    const auto done = decoder.append(piece, piece.empty(), text);
    if (!done) return text + "|" + done.error();
    if (piece.empty()) return text;
  }
}

// Also proves that a pipe, which may deliver any pieces, gives the same.
std::string decoded_file(std::string_view bytes, TextRule rule = TextRule::kNoZero) {
  const std::string whole = decoded_in_pieces(bytes, rule, bytes.size());
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_EQ(decoded_in_pieces(bytes, rule, size), whole) << size;
  }
  return whole;
}

TEST(TextFile, Utf8AndMarkedUtf16GiveTheSameText) {
  for (const std::string_view bytes : {"k€\U0001f600\r\n"sv, "\xef\xbb\xbfk€\U0001f600\r\n"sv,
                                       "\xff\xfek\0\xac\x20\x3d\xd8\x00\xde\r\0\n\0"sv,
                                       "\xfe\xff\0k\x20\xac\xd8\x3d\xde\x00\0\r\0\n"sv}) {
    EXPECT_EQ(decoded_file(bytes), "k€\U0001f600\r\n");
    EXPECT_EQ(decode_text_file(bytes), "k€\U0001f600\r\n");
  }
  EXPECT_EQ(decoded_file(""), "");
  EXPECT_EQ(decoded_file("\xff\xfe"), "");
}

TEST(TextFile, AnyOtherFileIsRefusedWithItsLineAndAConversion) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"a\r\n5 \x80\r\nb"sv, "a\r\n5 |is not UTF-8 in line 2;"},
      {"a\rb\rZo\xeb\r"sv, "a\rb\rZo|is not UTF-8 in line 3;"},
      {"a\n\xe2\x82"sv, "a\n|is not UTF-8 in line 2;"},
      {"\xef\xbb\xbf\n\xfc"sv, "\n|is marked as UTF-8, but line 2"},
      {"k\0=\0"sv, "k|has a zero byte in line 1, as UTF-16"},
      {"\0k\0="sv, "|has a zero byte in line 1, as UTF-16"},
      {"\xff\xfek\0="sv, "k|is marked as UTF-16, but line 1"},
      {"\xff\xfe\n\0\x00\xdez\0"sv, "\n|is marked as UTF-16, but line 2"},
      {"\xff\xfek\0\x3d\xd8z\0"sv, "k|is marked as UTF-16, but line 1"},
      {"\xff\xfek\0\x3d\xd8"sv, "k|is marked as UTF-16, but line 1"},
      {"\xff\xfe\0\0k\0\0\0"sv, "|is UTF-32;"}};
  for (const auto& [bytes, start] : cases) {
    const std::string result = decoded_file(bytes);
    EXPECT_TRUE(result.starts_with(start) && result.contains("iconv")) << result;
    EXPECT_FALSE(decode_text_file(bytes).has_value()) << result;
  }
}

TEST(TextFile, TheRuleSaysWhichBytesPass) {
  EXPECT_TRUE(decoded_file("a\nb\0"sv).contains("zero byte in line 2"));
  EXPECT_EQ(decoded_file("a\nb\0"sv, TextRule::kNoZeroInFirstLine), "a\nb\0"sv);
  EXPECT_TRUE(decoded_file("a\0\n"sv, TextRule::kNoZeroInFirstLine).contains("zero byte"));
  EXPECT_EQ(decoded_file("a\0\n"sv, TextRule::kUtf8), "a\0\n"sv);
  EXPECT_EQ(decoded_file("\xef\xbb\xbf\0\x80"sv, TextRule::kAnyBytes), "\0\x80"sv);
  EXPECT_EQ(decoded_file("\x80\n\0"sv, TextRule::kAnyBytesButZeroInFirstLine), "\x80\n\0"sv);
  EXPECT_TRUE(
      decoded_file("\x80\0\n"sv, TextRule::kAnyBytesButZeroInFirstLine).contains("zero byte"));
  EXPECT_TRUE(decoded_file("\xff\xfek\0="sv, TextRule::kAnyBytes).contains("broken character"));
}

TEST(TextFile, AShortLineDoesNotWaitForTheNext) {
  std::string text;
  TextDecoder decoder(TextRule::kUtf8);
  EXPECT_TRUE(decoder.append("a\n", false, text).has_value());
  EXPECT_EQ(text, "a\n");
  EXPECT_FALSE(decoder.append("\xe9\n", false, text).has_value());
}

TEST(TextFile, PropertiesMayAlsoBeLatin1) {
  for (const std::string_view bytes : {"k=ü"sv, "k=\xfc"sv, "\xff\xfek\0=\0\xfc\0"sv}) {
    EXPECT_EQ(decode_properties_file(bytes), "k=ü");
  }
  EXPECT_FALSE(decode_properties_file("k\0=\0\xfc\0"sv).has_value());
  EXPECT_FALSE(decode_properties_file("\xef\xbb\xbfk=\xfc").has_value());
}

}  // namespace
}  // namespace moldau::base
