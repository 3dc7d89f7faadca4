#include "replication/joining_replicas.h"

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

// The looks that 1,000 fetches in ten seconds take at replicas that stay outside the ISR.
std::size_t looks_at_joining(int count) {
  JoiningReplicas joining;
  for (int i = 0; i < count; ++i) joining.add({.partition = base::PartitionIndex(i)});
  std::size_t looks = 0;
  for (int fetch = 1; fetch <= 1000; ++fetch) {
    for (const auto& id : joining.take_due(base::Instant{std::chrono::milliseconds(10 * fetch)})) {
      joining.add(id);
      ++looks;
    }
  }
  return looks;
}

TEST(JoiningReplicas, FewAreDueWithEachFetch) { EXPECT_EQ(looks_at_joining(1000), 1'000'000U); }

TEST(JoiningReplicas, TenTimesAsManyTakeNoMoreLooks) {
  EXPECT_EQ(looks_at_joining(5'000), 200'000U);
  EXPECT_EQ(looks_at_joining(50'000), 200'000U);
}

}  // namespace
}  // namespace moldau::broker
