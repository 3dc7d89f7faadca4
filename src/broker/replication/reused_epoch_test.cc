#include "replication/reused_epoch.h"

#include <string_view>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/placeholder.h"

namespace moldau::broker {
namespace {

// One character for each offset: a placeholder, a gap, or a record's value.
base::SharedBytes log_of_values(std::string_view log) {
  base::ByteChain chain;
  record::CodecContexts contexts;
  for (base::Offset offset(0); !log.empty(); log.remove_prefix(1), offset += 1) {
    if (log.front() == '?') {
      chain.append(record::placeholder_batch({offset, offset + 1}, record::kPlaceholderBytes));
    } else if (log.front() != '.') {
      record::BatchBuilder builder({.base_offset = offset});
      EXPECT_TRUE(builder.add(
          {.timestamp = base::Timestamp(1), .value = base::as_bytes(log.substr(0, 1))}));
      builder.finish(contexts)->append_to(chain);
    }
  }
  return chain.flatten();
}

TEST(ReusedEpoch, AnyBatchThatCompactionLeftInBothLogsDecides) {
  const auto compare = [](std::string_view own, std::string_view theirs) {
    return compare_batches(log_of_values(own), log_of_values(theirs));
  };
  EXPECT_EQ(compare(".bcd", "a.c.e").different, false);
  EXPECT_EQ(compare(".bcd", "a.X.e").different, true);
  EXPECT_EQ(compare("abcd", "??X?").different, true);
  const BatchComparison apart = compare(".b.d", "a.c");
  EXPECT_EQ(apart.different, std::nullopt);
  EXPECT_EQ(apart.next, base::Offset(3));
  EXPECT_FALSE(apart.damaged);
  EXPECT_TRUE(compare("ab", ".?c").damaged);
  EXPECT_EQ(compare("ab", "").next, std::nullopt);
}

TEST(ReusedEpoch, AfterOneLeapEveryFollowerOutsideTheIsrCompares) {
  using base::LeaderEpoch;
  EXPECT_FALSE(may_be_reused(LeaderEpoch(3), LeaderEpoch(9), false));
  EXPECT_TRUE(may_be_reused(LeaderEpoch(3), LeaderEpoch(100'003), true));
  EXPECT_TRUE(may_be_reused(LeaderEpoch(100'003), LeaderEpoch(100'003), false));
  EXPECT_FALSE(may_be_reused(LeaderEpoch(100'003), LeaderEpoch(100'004), true));
}

}  // namespace
}  // namespace moldau::broker
