// Admissions holds the connections of clients against the node's limits, as Kafka does. Over
// max.connections or max.connection.creation.rate nobody is accepted until there is room: whoever
// comes waits, and the system's queue behind it. Over a listener's own limits of these names that
// holds for this listener only. Over the limits of one address only that address
// is held up (connection_creation_rate) or closed at once (max.connections.per.ip). Unlike Kafka,
// which closes a connection that came too fast after a pause, it is served then, unless the pause
// is longer than one window of the quota. Loop 0.
// Source: SocketServer.scala, ConnectionQuotas (4.4); KIP-612.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limit_use.h"
#include "base/time.h"
#include "config/broker_config.h"
#include "metadata/image.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "security/quota_rate.h"
#include "security/quota_table.h"
#include "server/paced_log.h"
#include "server/seat.h"

namespace moldau::broker {

// The listener that a connection came to, and the address it came from.
struct Arrival {
  std::string listener;
  std::string address;
  std::int32_t extra_seats = 0;  // beyond a limit, for logins; the same for all arrivals
};

struct Admission {
  bool refused = false;  // to be closed after the pause, else served
  base::Duration pause{0};
  // The limits that principals share: max.connections, and that of the listener.
  std::array<std::pair<SeatPool*, std::int32_t>, 2> pools{};
  bool exempt = false;  // max.connections is set, and does not hold for nodes on this listener
};

class Admissions {
 public:
  Admissions(rt::Loop& loop, config::ConnectionLimits limits, security::QuotaWindows windows);

  void set_limits(config::ConnectionLimits limits);
  // Names the listener that the node-wide limits spare, so that clients cannot keep followers out;
  // an empty name for none.
  void set_exempt_listener(std::function<std::string_view()> name) { exempt_ = std::move(name); }
  // Quotas of addresses.
  void set_quotas(const metadata::Image& image);

  // Returns when the node takes one more, and counts it, refused or not, until leave().
  rt::Task<Admission> admit(Arrival arrival, rt::StopToken token);
  void leave(const Arrival& arrival);

  [[nodiscard]] std::int32_t count() const { return count_; }
  // Of listeners and of addresses that have a limit, it reports the one that is nearest to it.
  void add_limits(std::vector<base::LimitUse>& uses) const;
  // Any loop: connections beyond max.connections, which was lowered; those silent for longest go.
  [[nodiscard]] std::int32_t excess() const { return excess_.load(std::memory_order_relaxed); }
  // Any loop: max.connections is set.
  [[nodiscard]] bool has_count_max() const {
    return has_count_max_.load(std::memory_order_relaxed);
  }

 private:
  struct AtListener {
    std::int32_t count = 0;
    SeatPool seats;
    base::Instant next_turn;  // under its own max.connection.creation.rate
  };

  rt::Task<> resolve_overrides();
  rt::Task<bool> room(std::string listener, rt::StopToken token);
  [[nodiscard]] bool is_full(const std::string& listener);
  // What counts against a limit, of the `open` connections that share these seats.
  [[nodiscard]] std::int32_t counted(std::int32_t open, const SeatPool& seats) const;
  [[nodiscard]] base::Duration turn(const std::string& listener);
  [[nodiscard]] base::Duration take_turn(base::Instant& next, std::int32_t a_second_max) const;
  [[nodiscard]] config::ListenerLimits limits_of(const std::string& listener) const;
  [[nodiscard]] std::int32_t max_of_address(const std::string& address) const;
  [[nodiscard]] Admission turn_of(const std::string& address);
  [[nodiscard]] bool is_exempt(const std::string& listener) const {
    return exempt_ != nullptr && exempt_() == listener;
  }
  void follow_count();

  rt::Loop* loop_;
  config::ConnectionLimits limits_;
  std::uint64_t limits_version_ = 1;
  std::uint64_t resolved_version_ = 0;  // whose host names are resolved
  std::function<std::string_view()> exempt_;
  security::QuotaWindows windows_;
  std::int32_t count_ = 0;
  std::int32_t extra_seats_ = 0;
  SeatPool seats_;
  std::map<std::string, std::int32_t> by_address_;
  base::Refusals address_refusals_;
  std::map<std::string, AtListener> by_listener_;
  std::atomic<std::int32_t> excess_ = 0;
  std::atomic<bool> has_count_max_ = false;
  rt::Signal changed_;       // one has left, or the limits are others
  base::Instant next_turn_;  // under max.connection.creation.rate

  std::map<std::string, double> quotas_;  // connections a second
  std::optional<double> quota_of_others_;
  security::QuotaTable<security::QuotaRate> rates_;

  // Each limit has its own, so that none hides the other.
  PacedLog log_full_;
  PacedLog log_listener_full_;
  PacedLog log_address_full_;
  PacedLog log_address_fast_;
};

}  // namespace moldau::broker
