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

TEST(OffsetsFile, FindsColumnsByTheHeader) {
  for (const char* text :
       {"offset,topic,partition\r12,t,3\r", "Offset;Partition;Topic\n12;3;t",
        "partition,offset,topic\n3,12,t", "Thema;Partition;Stand\nt;3;12",
        ",topic,partition,offset\n0,t,3.0,1.20E+01",
        "note,topic,partition,offset,by\n\"a,\"\"b\"\"\nu,1,2\",t,3,12,x;y\n,,,,\n",
        "a, b;topic;partition;offset;c\n1,5;t;3;12;",
        "GROUP,TOPIC,PARTITION,CURRENT-OFFSET,LOG-END-OFFSET,LAG\ng,t,3,12,20,8",
        "TOPIC\tPARTITION\tCOMMITTED\tNEW OFFSET\nt\t3\t7\t12"}) {
    EXPECT_EQ(offsets_or_error(text), "t-3=12 ") << text;
  }
  EXPECT_EQ(offsets_or_error("partition,0,1\ru,2,9.007199254740993e15"),
            "partition-0=1 u-2=9007199254740993 ");
}

TEST(OffsetsFile, NamesTheCause) {
  for (const auto& [text, cause] : std::vector<std::pair<const char*, const char*>>{
           {"t,0,1\rt,1,1.23457E+11", "line 2: the offset 1.23457E+11 lacks its last digits"},
           {"t;0;1.000", "plain digits"},
           {"t,0,1.25e1", "whole number"},
           {"t,0,1,x", "header"},
           {"topic,partition,offset,new offset\nt,0,1,2", "once"},
           {"topic,partition,end,lag\nt,0,1,2", "once"},
           {"topic,partition,offset,note\nt,0,1,234,", "5 fields, not 4"},
           {"group,topic,partition,offset\ng,t,0,1\nh,t,1,1", "several groups"},
           {"day,topic,partition,offset\n1,t,0,1\n2,t,0,2", "another offset for t-0"}}) {
    EXPECT_TRUE(offsets_or_error(text).contains(cause)) << offsets_or_error(text);
  }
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
    std::string text =
        round % 2 == 0 ? "\"t\",0,1\r\nu;22;333\n" : "a,offset,topic,partition\n\"x\",1.0e1,t,0\n";
    const std::size_t at = rng.below(text.size());
    text.replace(at, rng.below(4), rng.below(3), kFileLetters[rng.below(kFileLetters.size())]);
    const std::string result = offsets_or_error(text);
    EXPECT_FALSE(result.empty() || result.contains("=-")) << text;
  }
}

}  // namespace
}  // namespace moldau::cmd
