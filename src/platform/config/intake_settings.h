// The settings for records that arrive without a Kafka producer: through the HTTP listener, OTLP,
// syslog and client metrics. Values; any loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace moldau::config {

struct SyslogListener {
  enum class Transport : std::uint8_t { kTcp, kUdp, kTls };

  Transport transport = Transport::kTcp;
  std::string host;  // empty: all addresses
  std::uint16_t port = 0;
  std::string url;  // the listener's URL as the setting spells it

  friend bool operator==(const SyslogListener&, const SyslogListener&) = default;
};

struct IntakeSettings {
  std::int32_t http_connections_max = 0;
  std::int64_t http_body_bytes_max = 0;
  std::int64_t http_queued_bytes_max = 0;
  std::string otlp_topic;

  std::string client_metrics_topic;  // empty if client metrics are not collected
  std::int32_t telemetry_bytes_max = 0;

  std::vector<SyslogListener> syslog_listeners;
  std::string syslog_topic;
  std::string syslog_user;  // the name in moldau.syslog.principal
  std::int32_t syslog_message_bytes_max = 0;
  std::int32_t syslog_connections_max = 0;
  std::int64_t syslog_queued_bytes_max = 0;

  [[nodiscard]] bool syslog_tls() const {
    return std::ranges::count(syslog_listeners, SyslogListener::Transport::kTls,
                              &SyslogListener::transport) > 0;
  }
};

}  // namespace moldau::config
