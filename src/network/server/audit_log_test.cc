// The memory of audit entries that wait belongs to the node, however many loops it has.
#include "server/audit_log.h"

#include <atomic>
#include <string>

#include <gtest/gtest.h>

#include "config/memory_budget.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

TEST(AuditLogMemory, OneLoopMayTakeWhatTheNodeHas) {
  sim::Simulation world({.seed = 1});
  sim::Node& node = world.add_node({.name = "n", .loops = 32});
  config::BrokerConfig config = config::load(config::default_properties("/data")).config;
  config::apply_memory_budget(config, {.cores = 32, .memory_limit = 256 << 20});
  config.access.audit = true;
  std::atomic<std::size_t> bytes = 0;
  AuditLog first(node.loop(0), config, bytes);
  AuditLog second(node.loop(1), config, bytes);
  const std::string change(kAuditTextBytesMax, 'c');
  for (int i = 0; i < 3'000; ++i) first.local_change(change);
  EXPECT_NEAR(static_cast<double>(bytes), 4 << 20, 2 * kAuditTextBytesMax);
  second.local_change(change);
  EXPECT_EQ(second.dropped(AuditKind::kChange), 1U);
  EXPECT_EQ(first.take().size(), first.noted(AuditKind::kChange));
  second.local_change(change);
  EXPECT_EQ(second.noted(AuditKind::kChange), 1U);
}

}  // namespace
}  // namespace moldau::broker
