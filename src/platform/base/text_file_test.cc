#include "base/text_file.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

using namespace std::string_view_literals;

std::string decoded_file(std::string_view bytes) {
  const auto text = decode_text_file(bytes);
  return text ? *text : "error: " + text.error();
}

TEST(TextFile, EveryEncodingGivesTheSameText) {
  for (const std::string_view bytes :
       {"k=ü\r\n"sv, "\xef\xbb\xbfk=ü\r\n"sv, "k=\xfc\r\n"sv, "\xff\xfek\0=\0\xfc\0\r\0\n\0"sv,
        "\xfe\xff\0k\0=\0\xfc\0\r\0\n"sv, "k\0=\0\xfc\0\r\0\n\0"sv, "\0k\0=\0\xfc\0\r\0\n"sv}) {
    EXPECT_EQ(decoded_file(bytes), "k=ü\r\n");
  }
  EXPECT_EQ(decoded_file(""), "");
  EXPECT_EQ(decoded_file("\xff\xfe"), "");
}

TEST(TextFile, NamesWhatItCannotDecode) {
  EXPECT_EQ(decoded_file("\xff\xfe\0\0k\0\0\0"sv), "error: is UTF-32; save it as UTF-8");
  EXPECT_TRUE(decoded_file("\xff\xfek\0="sv).starts_with("error: is UTF-16 and ends inside"));
  EXPECT_TRUE(decoded_file("\xef\xbb\xbf\xfc").starts_with("error: is marked as UTF-8"));
}

TEST(TextFile, Utf16MayBeCutAnywhere) {
  // The euro sign, a surrogate pair, a lone low and a lone high surrogate, and a letter.
  const std::string_view bytes = "\xac\x20\x3d\xd8\x00\xde\x00\xde\x3d\xd8z\0"sv;
  for (std::size_t cut = 0; cut <= bytes.size(); ++cut) {
    Utf16Decoder decoder(TextEncoding::kUtf16Little);
    std::string text;
    decoder.append(bytes.substr(0, cut), text);
    decoder.append(bytes.substr(cut), text);
    EXPECT_TRUE(decoder.complete());
    EXPECT_EQ(text, "\u20ac\U0001f600\ufffd\ufffdz");
  }
}

}  // namespace
}  // namespace moldau::base
