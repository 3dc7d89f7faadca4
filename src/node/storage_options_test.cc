// When the tail caches of a node follow its load.
#include "node/storage_options.h"

#include <gtest/gtest.h>

#include "config/memory_budget.h"
#include "node/server_properties_test.h"

namespace moldau::broker {
namespace {

std::size_t light_tail_cache_with(std::size_t loops, const config::Values& settings = {}) {
  config::Properties properties = server_properties();
  for (const auto& [key, value] : settings) properties.set(key, value);
  config::BrokerConfig config = config::load(properties).config;
  config::apply_memory_budget(config, {.cores = loops, .memory_limit = {}});
  return storage_options(config, {}, loops).light_tail_cache_bytes;
}

TEST(StorageOptionsOfNode, TailCachesFollowTheLoadOnManyLoopsUnlessTheirSizeIsSet) {
  EXPECT_EQ(light_tail_cache_with(32), std::size_t{20} << 20);
  EXPECT_EQ(light_tail_cache_with(2), 0U);
  EXPECT_EQ(light_tail_cache_with(32, {{"moldau.tail.cache.bytes", "10000000"}}), 0U);
  EXPECT_EQ(light_tail_cache_with(32, {{"moldau.memory.bytes", "4000000000"}}), 0U);
}

}  // namespace
}  // namespace moldau::broker
