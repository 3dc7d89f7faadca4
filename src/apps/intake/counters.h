// What the intake of a node has done since its start. Any loop.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/pool_reserve.h"
#include "metrics/metrics_text.h"

namespace moldau::intake {

struct Counters {
  using Count = std::atomic<std::uint64_t>;

  Count http_written = 0;
  Count http_odd = 0;  // lines that were written wrapped
  Count otlp_written = 0;
  Count syslog_written = 0;
  Count syslog_unparsed = 0;
  // Messages that are lost, by the reason.
  Count syslog_refused = 0;    // the cluster did not take them
  Count syslog_overflown = 0;  // the kernel had no room for the datagram
  Count syslog_connections = 0;
  base::PoolReserve syslog_reserve;  // of those, by address: most senders have no login

  void write(console::MetricsText& text) const;
};

}  // namespace moldau::intake
