#include "cmd/moldau/group/offsets_file.h"

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::cmd {
namespace {

std::string offsets_or_error(std::string_view bytes) {
  const auto offsets = parse_offsets_file(bytes);
  if (!offsets) return offsets.error();
  std::string text;
  for (const auto& [id, offset] : *offsets) {
    text += id.to_string() + "=" + std::to_string(offset.value()) + " ";
  }
  return text;
}

TEST(OffsetsFile, ReadsWhatSpreadsheetsSave) {
  for (const char* text :
       {"t,0,1", "\xef\xbb\xbft,0,1\r\n", "\"t\",\"0\",1\n", "t;0;1\n", "t, 0, 1\n", "t\t0\t1\n",
        "Topic;Partition;Offset\r\nt;0;1;\r\n;;\r\n\r\n"}) {
    EXPECT_EQ(offsets_or_error(text), "t-0=1 ") << text;
  }
  std::string utf16 = "\xff\xfe";
  for (const char letter : std::string_view("t\t0\t1\r\nu\t2\t3\r\n")) utf16 += {letter, '\0'};
  EXPECT_EQ(offsets_or_error(utf16), "t-0=1 u-2=3 ");
}

TEST(OffsetsFile, NeverGuessesANumber) {
  for (const std::string line : {"t,0", "t,0,1,234", "t;0;\"1,234\"", "t,0,1.2E+10", "t,0,-1",
                                 "t,4294967296,1", ",0,1", "t,,1", "topic,partition,offset"}) {
    EXPECT_TRUE(offsets_or_error("a,0,0\n" + line).starts_with(", line 2: ")) << line;
  }
  EXPECT_EQ(offsets_or_error("\n\n"), " names no offset");
}

TEST(OffsetsFile, AnyBytesGiveOffsetsOrAnError) {
  base::Rng rng(1);
  constexpr std::string_view kFileLetters = "t09-,;\t\" \r\n\xff\xfe";
  for (int round = 0; round < 5000; ++round) {
    std::string text = "\"t\",0,1\r\nu;22;333\n";
    const std::size_t at = rng.below(text.size());
    text.replace(at, rng.below(4), rng.below(3), kFileLetters[rng.below(kFileLetters.size())]);
    const std::string result = offsets_or_error(text);
    EXPECT_FALSE(result.empty() || result.contains("=-")) << text;
  }
}

}  // namespace
}  // namespace moldau::cmd
