// AuditLog is where one loop notes logins, denials and admin changes, each as a line of JSON, until
// the node's AuditTrail takes them. Each kind but changes has its own rate, so that a flood of one
// hides none of the others; what is over the rate or the memory is dropped and counted. Callers
// pass no secrets. One loop, but for has_news() and the counts.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "config/audit_topic.h"
#include "config/broker_config.h"
#include "rt/loop.h"
#include "server/paced_log.h"
#include "server/request_context.h"

namespace moldau::broker {

using config::kAuditTopic;
// The listener in entries about HTTP requests.
inline constexpr std::string_view kHttpListener = "HTTP";

// Streams delete records all the time, and consumers set offsets, so these are kinds of their own.
enum class AuditKind : std::uint8_t { kLogin, kFailedLogin, kDenial, kDeletion, kOffsets, kChange };
inline constexpr std::array<std::string_view, 6> kAuditKindNames = {
    "login", "failed-login", "denial", "records-deleted", "offsets-set", "change"};

// A kind may use its rate for so many seconds at once.
inline constexpr double kAuditBurstSeconds = 100;
// Entries that wait on one loop. In a container all loops together have a limit too. All but
// changes stop at half of each.
inline constexpr std::size_t kAuditLoopBytesMax = std::size_t{8} << 20;
// Of one text that any client can choose; the rest is cut.
inline constexpr std::size_t kAuditTextBytesMax = 2048;
// Of a change's detail, which holds the longest name. A longer one goes on in further entries.
inline constexpr std::size_t kAuditDetailBytesMax = std::size_t{64} << 10;

struct AuditEntry {
  AuditKind kind = AuditKind::kChange;
  base::Timestamp time{0};
  std::string json;
};

using AuditField = std::pair<std::string_view, std::string_view>;

// One object: time, node, and the fields that are not empty.
[[nodiscard]] std::string audit_json(base::Timestamp time, base::BrokerId node,
                                     const std::vector<AuditField>& fields);

class AuditLog {
 public:
  // `node_bytes` counts the entries that wait on all loops.
  AuditLog(rt::Loop& loop, const config::BrokerConfig& config,
           std::atomic<std::size_t>& node_bytes);

  // `failure` is empty when the login has succeeded; else the principal is the one it claimed.
  void login(const RequestContext& context, std::string_view mechanism, std::string_view failure);
  void denial(const RequestContext& context, std::string_view operation, std::string_view resource,
              std::string_view why);
  // A denial by another rule than an ACL. Consumers and links retry without end, so a connection
  // leaves the same one only every few minutes.
  void topic_refusal(const RequestContext& context, std::string_view operation,
                     std::string_view topic, std::string_view why);
  // What an operator has done on the node's machine, so that there is no request and no principal.
  void local_change(std::string_view what);
  void change(AuditKind kind, const RequestContext& context, std::string_view what);
  void offsets_set(const RequestContext& context, std::string_view group, std::string_view offsets);
  // Whether that connection has an entry of offsets_set(), and has not paused for long since.
  [[nodiscard]] bool keeps_committing(const RequestContext& context, std::string_view group);

  [[nodiscard]] bool enabled() const { return config_->access.audit; }
  [[nodiscard]] bool has_news() const { return has_news_.load(std::memory_order_acquire); }
  [[nodiscard]] std::vector<AuditEntry> take();
  [[nodiscard]] std::uint64_t noted(AuditKind kind) const { return of(kind).noted.load(); }
  [[nodiscard]] std::uint64_t dropped(AuditKind kind) const { return of(kind).dropped.load(); }

 private:
  struct Kind {
    double spent = 0;  // of the burst
    base::Instant at;
    std::atomic<std::uint64_t> noted{0};
    std::atomic<std::uint64_t> dropped{0};
  };

  [[nodiscard]] const Kind& of(AuditKind kind) const {
    return kinds_[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] bool has_room(AuditKind kind) const;
  void note(AuditKind kind, const RequestContext& context, std::initializer_list<AuditField> more);
  void append(AuditKind kind, const std::vector<AuditField>& fields);

  rt::Loop* loop_;
  const config::BrokerConfig* config_;
  std::array<Kind, kAuditKindNames.size()> kinds_;
  std::vector<AuditEntry> entries_;
  std::atomic<std::size_t>* node_bytes_;
  std::size_t node_bytes_max_;
  std::size_t bytes_ = 0;
  std::map<std::size_t, base::Instant> committers_;  // by a hash of connection and group
  std::map<std::size_t, base::Instant> refusals_;    // by a hash of connection and refusal
  std::atomic<bool> has_news_ = false;
};

// Where admin changes are told: the first ones in the node's log, and all in the audit trail.
struct AdminLog {
  PacedLog lines;
  AuditLog* audit;
  AuditKind kind;
};

}  // namespace moldau::broker
