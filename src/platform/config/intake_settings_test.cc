// The settings of syslog and OTLP.
#include <gtest/gtest.h>

#include "config/broker_config.h"

namespace moldau::config {
namespace {

LoadedConfig with_intake(const std::string& key, const std::string& value) {
  Properties properties = default_properties("data");
  properties.set(key, value);
  return load(properties);
}

TEST(IntakeSettingsTest, TcpAndUdpMayShareAPort) {
  const LoadedConfig loaded =
      with_intake("moldau.syslog.listeners", "tcp://:514, udp://:514,tcp://[::1]:601");
  ASSERT_TRUE(loaded.ok());
  const auto& listeners = loaded.config.intake.syslog_listeners;
  ASSERT_EQ(listeners.size(), 3U);
  EXPECT_EQ(listeners[1].transport, SyslogListener::Transport::kUdp);
  EXPECT_EQ(listeners[2].host, "::1");
  EXPECT_EQ(loaded.config.intake.syslog_user, "ANONYMOUS");
}

TEST(IntakeSettingsTest, WhatCannotWorkStopsTheStart) {
  const std::vector<std::array<std::string, 3>> cases{
      {"moldau.syslog.listeners", "localhost:514", "tcp://HOST:PORT"},
      {"moldau.syslog.listeners", "tcp://host", "tcp://HOST:PORT"},
      {"moldau.syslog.listeners", "tcp://127.0.0.1:9092", "another listener"},
      {"moldau.syslog.listeners", "tls://:6514", "no certificate"},
      {"moldau.syslog.principal", "syslog", "User:syslog"},
      {"moldau.otlp.topic", "my logs", "ASCII letters"}};
  for (const auto& [key, value, word] : cases) {
    const LoadedConfig loaded = with_intake(key, value);
    ASSERT_FALSE(loaded.ok()) << value;
    EXPECT_TRUE(loaded.problems.front().message.contains(word)) << loaded.problems.front().message;
  }
}

}  // namespace
}  // namespace moldau::config
