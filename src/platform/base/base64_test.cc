// Base64 in both alphabets.
#include "base/base64.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(Base64, PadsToFourDigits) {
  for (const auto& [bytes, text] :
       {std::pair{"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foo", "Zm9v"}, {"\xfb\xff", "+/8="}}) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
}

TEST(Base64, ReadsOnlyItsOwnAlphabet) {
  EXPECT_EQ(from_base64_url("-_8"), "\xfb\xff");
  EXPECT_FALSE(from_base64_url("+/8"));
  for (const char* text : {"-_8", "Z", "Zg=", "Z===", "Zg\xff"})
    EXPECT_FALSE(from_base64(text)) << text;
}

}  // namespace
}  // namespace moldau::base
