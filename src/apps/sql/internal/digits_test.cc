#include "sql/internal/digits.h"

#include <gtest/gtest.h>

namespace moldau::sql::internal {
namespace {

TEST(SortKeyOfDigits, RisesWithTheNumberAlsoAtFarExponents) {
  std::string before;
  for (const char* text : {"-1e999999999999", "-2e1000000000", "-1.5", "-1", "0", "2e-999999999999",
                           "1e-1000000000", "1", "1e40", "2e1000000000", "1e999999999999"}) {
    std::string key;
    append_sort_key(key, Digits::of(text));
    EXPECT_LT(before, key) << text;
    before = key;
  }
}

}  // namespace
}  // namespace moldau::sql::internal
