#include "config/era.h"

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

Era era_at(std::uint64_t id, std::int32_t first_epoch, std::int64_t step, std::uint64_t stamp) {
  return {.chain = {.lsb = 1},
          .id = {.lsb = id},
          .first_epoch = base::LeaderEpoch(first_epoch),
          .step = step,
          .stamp = {.lsb = stamp}};
}

TEST(Era, KeepsItsText) {
  const std::string ids = "1;AAAAAAAAAAAAAAAAAAAAAQ;AAAAAAAAAAAAAAAAAAAAAg;";
  const std::string text = ids + "1000007;42;AAAAAAAAAAAAAAAAAAAAAw;owner";
  EXPECT_EQ(Era::parse(text), era_at(2, 1'000'007, 42, 3));
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(Era::parse(text.substr(0, size))) << size;
  }
  EXPECT_FALSE(Era::parse("2" + text.substr(1)));
  EXPECT_FALSE(Era::parse(ids + "2147483648;42;AAAAAAAAAAAAAAAAAAAAAw;owner"));
}

// Guards: tier
TEST(Era, TellsAStoreThatIsBehindFromOneThatAnotherHasWritten) {
  const Era own = era_at(2, 100, 42, 3);
  EXPECT_EQ(compare_eras(own, own), EraOrder::kSame);
  EXPECT_EQ(compare_eras(era_at(2, 100, 41, 9), own), EraOrder::kBehind);
  EXPECT_EQ(compare_eras(era_at(1, 0, 500, 9), own), EraOrder::kBehind);
  EXPECT_EQ(compare_eras(era_at(2, 100, 42, 9), own), EraOrder::kParted);
  EXPECT_EQ(compare_eras(era_at(2, 100, 43, 9), own), EraOrder::kParted);
  EXPECT_EQ(compare_eras(era_at(7, 100, 1, 9), own), EraOrder::kParted);
  EXPECT_EQ(compare_eras(era_at(7, 200, 1, 9), own), EraOrder::kParted);
}

}  // namespace
}  // namespace moldau::config
