#include "config/term_epochs.h"

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

std::vector<TermStart> starts_in_text(const std::string& text, int partition) {
  return term_starts_of({{std::string(kTermEpochsKey), text}}, base::PartitionIndex(partition));
}

TEST(TermEpochs, LastFor23000Promotions) {
  int promotions = 0;
  base::LeaderEpoch epoch(0);
  while (const auto next = promoted_epoch_after(epoch, "eu")) {
    ASSERT_TRUE(is_of_later_term(*next, epoch + 100));
    ASSERT_FALSE(is_of_later_term(epoch + 100, epoch));
    ASSERT_FALSE(is_of_later_term(epoch_above_rivals(*next), *next));
    ASSERT_LE(*next, epoch_above_rivals(first_epoch_after(epoch).value_or(epoch)));
    epoch = *next;
    ++promotions;
  }
  EXPECT_GT(promotions, 23'000);
  EXPECT_LE(epoch, kLinkedEpochMax);
  EXPECT_FALSE(first_epoch_after(base::LeaderEpoch(INT32_MAX)));
}

TEST(TermEpochs, ALaterPartitionHasNothingOfEarlierTerms) {
  const std::string text =
      with_term("1000;7|2000;", base::LeaderEpoch(3000), {base::Offset(8), base::Offset(9)});
  EXPECT_EQ(text, "1000;7|2000;|3000;8,9");
  const std::vector<TermStart> expected = {{base::LeaderEpoch(1000), base::Offset(0)},
                                           {base::LeaderEpoch(2000), base::kNoOffset},
                                           {base::LeaderEpoch(3000), base::Offset(9)}};
  EXPECT_EQ(starts_in_text(text, 1), expected);
}

TEST(TermEpochs, TheOldestOffsetsGoFirst) {
  std::string text;
  for (int i = 1; i <= 110; ++i) {
    text = with_term(text, base::LeaderEpoch(i), std::vector(200, base::Offset(12'345)));
  }
  EXPECT_LE(text.size(), kTermEpochsBytesMax);
  const std::vector<TermStart> starts = starts_in_text(text, 199);
  ASSERT_EQ(starts.size(), kTermEpochsMax);
  EXPECT_EQ(starts.front().offset, base::kNoOffset);
  EXPECT_EQ(starts.back().offset, base::Offset(12'345));
}

TEST(TermEpochs, ADamagedTextHasNoTerms) {
  for (const char* text : {"x", "5", "-1;0", "7;1|7;2", "4294967297;1", "|"}) {
    EXPECT_TRUE(starts_in_text(text, 0).empty()) << text;
  }
}

}  // namespace
}  // namespace moldau::config
