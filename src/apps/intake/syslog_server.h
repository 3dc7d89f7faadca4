// SyslogServer serves moldau.syslog.listeners: connections on all loops, datagrams on the last. It
// starts before the node, whose senders wait unread until it serves, and stops before the node.
// Called on loop 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "config/intake_settings.h"
#include "intake/counters.h"
#include "node/admin.h"
#include "rt/loop.h"
#include "rt/net.h"

namespace moldau::intake {

// All that it points to outlives the server.
struct SyslogOptions {
  broker::Admin* admin = nullptr;
  rt::Loops loops;
  const config::IntakeSettings* settings = nullptr;
  Counters* counters = nullptr;
  std::shared_ptr<broker::ListenerTls> tls = nullptr;
  // A container lowers these. Both are for all loops together.
  std::size_t idle_clients_max = SIZE_MAX;
  std::size_t unfinished_bytes_max = SIZE_MAX;  // of long messages whose end has not come
};

class SyslogLoop;

class SyslogServer {
 public:
  explicit SyslogServer(SyslogOptions options);
  SyslogServer(const SyslogServer&) = delete;
  SyslogServer& operator=(const SyslogServer&) = delete;
  ~SyslogServer();

  // Listens; the error is a sentence for the operator.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> start();
  // After start(), also one that failed. Writes what has been read, for a few seconds at most.
  [[nodiscard]] rt::Task<> stop();

 private:
  SyslogOptions options_;
  std::vector<std::unique_ptr<SyslogLoop>> loops_;
};

}  // namespace moldau::intake
