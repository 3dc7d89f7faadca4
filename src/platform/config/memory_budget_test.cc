#include "config/memory_budget.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

constexpr std::int64_t mebibytes(std::int64_t count) { return count << 20; }

BrokerConfig budgeted(const Values& settings, const Machine& machine) {
  Properties properties = default_properties("data");
  for (const auto& [key, value] : settings) properties.set(key, value);
  BrokerConfig config = load(properties).config;
  apply_memory_budget(config, machine);
  return config;
}

TEST(MemoryBudget, FollowsTheCoresWithinTheCgroupsLimit) {
  const BrokerConfig free = budgeted({}, {.cores = 2, .memory_limit = {}});
  EXPECT_EQ(free.layers.get("moldau.memory.bytes"), std::to_string(mebibytes(160)));
  EXPECT_EQ(free.network.answer_bytes_max, mebibytes(20));
  EXPECT_EQ(free.groups.bytes_max, kGroupBytesDefault);
  const BrokerConfig small = budgeted({}, {.cores = 8, .memory_limit = mebibytes(320)});
  EXPECT_EQ(small.layers.get("moldau.memory.bytes"), std::to_string(mebibytes(192)));
  EXPECT_EQ(small.network.queued_request_bytes_default, mebibytes(20));
  EXPECT_EQ(small.network.answer_bytes_max, mebibytes(20) / 8);
  EXPECT_EQ(small.log.tail_cache_bytes, mebibytes(10) / 8);
  EXPECT_EQ(resolve_cleaner(small.layers).dedupe_bytes, mebibytes(10));
  EXPECT_EQ(small.groups.bytes_max, mebibytes(50));
  EXPECT_EQ(small.controller.metadata_bytes_max, mebibytes(40));
  EXPECT_EQ(small.log.producer_bytes, mebibytes(10));
  EXPECT_EQ(small.transactions.bytes_max, mebibytes(5));
  EXPECT_EQ(free.controller.metadata_bytes_max, mebibytes(8192));
}

TEST(MemoryBudget, TheSharesLeaveAnEighthOfAContainer) {
  const BrokerConfig config = budgeted({}, {.cores = 2, .memory_limit = mebibytes(256)});
  std::int64_t sum = 0;
  for (const MemoryShare& share : memory_shares()) {
    EXPECT_EQ(std::ranges::count(memory_shares(), share.use, &MemoryShare::use), 1);
    sum += limit_for(config.layers, share.use, mebibytes(256));
  }
  EXPECT_LE(sum, mebibytes(256) / 8 * 7);
}

TEST(MemoryBudget, AKeyThatIsSetWins) {
  BrokerConfig config = budgeted(
      {{"moldau.memory.bytes", std::to_string(mebibytes(1024))}, {"moldau.tail.cache.bytes", "0"}},
      {.cores = 2, .memory_limit = mebibytes(256)});
  EXPECT_EQ(config.network.answer_bytes_max, mebibytes(128));
  EXPECT_EQ(config.log.tail_cache_bytes, 0);
  config.layers.set_dynamic({}, {{"log.cleaner.dedupe.buffer.size", "5000000"}});
  EXPECT_EQ(resolve_cleaner(config.layers).dedupe_bytes, 5'000'000);
}

}  // namespace
}  // namespace moldau::config
