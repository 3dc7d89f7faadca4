#include "config/guards.h"

#include <set>
#include <string>

#include <gtest/gtest.h>

#include "config/internal/rows.h"
#include "config/table.h"

namespace moldau::config {
namespace {

// Nobody gets more without them. A new key that needs Java belongs here or among the guards.
const std::set<std::string_view> kJavaKeysThatGuardNothing = {
    "group.share.dlq.manager.class.name",
    "group.share.persister.class.name",
    "group.streams.topology.description.plugin.class",
    "kafka.metrics.reporters",
    "metric.reporters",
    "ssl.keymanager.algorithm",
    "ssl.secure.random.implementation"};

// The honoured keys of a class stop the start with a foreign one: tests/sasl/test_logins.py.
TEST(Guards, EveryKeyThatNeedsJavaIsJudged) {
  std::size_t guards = 0;
  for (const Key& key : keys(Scope::kBroker)) {
    const bool needs_java =
        key.no_effect == internal::kNoJava || (key.type == Type::kClass && !key.honoured());
    const bool is_guard = needs_java && !kJavaKeysThatGuardNothing.contains(key.name);
    for (const std::string prefix : {"", "listener.name.outer."}) {
      const std::string name = prefix + std::string(key.name);
      EXPECT_EQ(unenforced_guard(name, "com.example.Own").has_value(), is_guard) << name;
      EXPECT_FALSE(unenforced_guard(name, key.default_text().value_or(" "))) << name;
    }
    guards += is_guard ? 1 : 0;
  }
  EXPECT_GE(guards, 8U);
}

TEST(Guards, WhatJavaBringsAlongIsNone) {
  EXPECT_FALSE(unenforced_guard("ssl.trustmanager.algorithm", "SunX509 "));
  EXPECT_FALSE(unenforced_guard("ssl.provider", "SunJSSE"));
  EXPECT_FALSE(unenforced_guard("no.such.key", "com.example.Own"));
}

}  // namespace
}  // namespace moldau::config
