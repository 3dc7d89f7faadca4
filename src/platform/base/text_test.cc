#include "base/text.h"

#include <map>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(Text, JoinKeepsTheSeparatorAfterAnEmptyItem) {
  EXPECT_EQ(join(std::vector<std::string>{}), "");
  EXPECT_EQ(join(std::vector<std::string>{"", "b", ""}, ","), ",b,");
}

TEST(Text, JoinPrintsNumbersAndMembers) {
  EXPECT_EQ(join(std::vector{1, 2, 3}), "1, 2, 3");
  const std::map<std::string, int> sizes{{"a", 1}, {"b", 2}};
  EXPECT_EQ(join(sizes, "+", &std::pair<const std::string, int>::first), "a+b");
  EXPECT_EQ(join(sizes, " ", [](const auto& size) { return size.first + "!"; }), "a! b!");
}

TEST(Text, JoinSomeCountsTheItemsThatItLeavesOut) {
  EXPECT_EQ(join_some(std::vector{1, 2}, 2), "1, 2");
  EXPECT_EQ(join_some(std::vector{1, 2, 3}, 2), "1, 2 and 1 more");
}

TEST(Text, AnEmptyListGetsNoSeparator) {
  std::string list;
  for (const char* item : {"", "a", "", "b"}) append_listed(list, item, ",");
  EXPECT_EQ(list, "a,,b");
}

TEST(Text, OnlyAsciiLettersChangeTheirCase) {
  EXPECT_EQ(lower("@AZ[\xc3\x84"), "@az[\xc3\x84");
  EXPECT_EQ(upper("`az{\xc3\xa4"), "`AZ{\xc3\xa4");
  EXPECT_TRUE(same_in_any_case("Basic", "bASIC"));
  EXPECT_FALSE(same_in_any_case("a@", "a`"));
  EXPECT_FALSE(same_in_any_case("a", "ab"));
}

TEST(Text, TrimRemovesControlCharactersUnlessTheBlanksAreNamed) {
  EXPECT_EQ(trim("\t\x01 a b\r\n"), "a b");
  EXPECT_EQ(trim("\xc2\xa0"), "\xc2\xa0");
  EXPECT_EQ(trim(" \ta\r ", " \t"), "a\r");
  EXPECT_EQ(trim("  ", " "), "");
}

TEST(Text, OnlyOneIsSingular) {
  EXPECT_EQ(counted(0, "topic"), "0 topics");
  EXPECT_EQ(counted(1, "topic"), "1 topic");
  EXPECT_EQ(counted(1U, "copy is", "copies are"), "1 copy is");
  EXPECT_EQ(counted(2U, "copy is", "copies are"), "2 copies are");
}

}  // namespace
}  // namespace moldau::base
