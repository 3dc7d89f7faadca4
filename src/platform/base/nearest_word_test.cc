#include "base/nearest_word.h"

#include <array>

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(NearestWord, IsWhatSomebodyMistypedAndNoGuess) {
  constexpr std::array<std::string_view, 4> kKnown{"create", "delete", "log", "partitions"};
  EXPECT_EQ(nearest_word("crate", kKnown), "create");
  EXPECT_EQ(nearest_word("delte", kKnown), "delete");
  EXPECT_EQ(nearest_word("partition", kKnown), "partitions");
  EXPECT_EQ(nearest_word("log", kKnown), "log");
  EXPECT_EQ(nearest_word("lgo", kKnown), std::nullopt);  // two letters of three are wrong
  EXPECT_EQ(nearest_word("ls", kKnown), std::nullopt);
  EXPECT_EQ(nearest_word("rename", kKnown), std::nullopt);
  EXPECT_EQ(nearest_word("", kKnown), std::nullopt);
}

}  // namespace
}  // namespace moldau::base
