// AuditTrail takes the entries that the loops of a node have noted, writes them to the node's audit
// file, and keeps them until they are in the audit topic. That topic takes no Produce: a
// collector fetches from each node (audit_collector.h). So a client has no way to write an entry,
// and a controller needs no way to reach a broker. Loop 0.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "server/audit_log.h"
#include "server/request.h"
#include "wire/special_values.h"

namespace moldau::broker {

class ApiContext;
class BrokerServices;

// Entries that wait for the topic, fewer in a container. All but changes stop at half of it.
inline constexpr std::size_t kAuditWaitingBytesMax = std::size_t{32} << 20;
// A larger audit file becomes FILE.1, in place of the one before.
inline constexpr std::uint64_t kAuditFileBytesMax = std::uint64_t{256} << 20;

struct AuditCounts {
  std::array<std::uint64_t, kAuditKindNames.size()> noted{};
  std::array<std::uint64_t, kAuditKindNames.size()> dropped{};  // they will not reach the topic
  std::uint64_t not_in_file = 0;
  std::size_t waiting = 0;
};

// The oldest entries that wait, as one batch; empty when there are none.
struct AuditBatch {
  base::SharedBytes records;
  base::Offset end{-1};  // what the collector says next, once it has stored them
};

class AuditTrail {
 public:
  explicit AuditTrail(BrokerServices& broker);

  // The error stops the start: the audit file cannot be written.
  rt::Task<std::expected<void, std::string>> start();
  // Gives the collector a moment to fetch what waits, while the node still serves.
  rt::Task<> flush();
  // When no request runs any more.
  rt::Task<> stop();

  // Forgets the entries before `stored`, if that is the end of a batch of this process.
  [[nodiscard]] AuditBatch next_batch(base::Offset stored);
  [[nodiscard]] AuditCounts counts() const;

 private:
  struct Waiting {
    AuditEntry entry;
    base::Instant since;
  };
  rt::Task<> run();
  rt::Task<> take_notes(std::string directory);
  rt::Task<> gather();
  using Drops = std::array<std::uint64_t, kAuditKindNames.size()>;
  // The entry about a gap, if there is one since `reported`, which it brings up to date.
  [[nodiscard]] std::optional<AuditEntry> report_gap(const Drops& dropped, Drops& reported) const;
  void wait_for_topic(AuditEntry entry);
  rt::Task<std::expected<void, std::string>> append_to_file(std::string text);

  BrokerServices* broker_;
  rt::Loop* loop_;
  std::size_t waiting_bytes_max_;
  std::vector<AuditEntry> own_entries_;  // for the next gather(), as those of the loops
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  base::Offset first_{0};  // the number of the first one that waits
  AuditCounts lost_;       // here, after a loop had noted them
  // The file also has the entries that found no room here, so its gaps are smaller.
  Drops reported_in_topic_{};
  Drops reported_in_file_{};
  Drops unwritten_{};  // the file could not be written
  base::Instant next_report_;
  base::Instant asked_;     // when a collector last asked
  base::Instant progress_;  // when nothing waited, or a collector last stored something
  bool started_ = false;
  PacedLog log_;
  rt::Mutex gathering_;
  rt::Scope scope_;  // last: its frames use the members above
};

// A Fetch with the audit topic's name as its client id is a collector's, on any listener.
// Its offset is AuditBatch::end of the batch before, and the response has that as high watermark.
inline constexpr std::int16_t kAuditFetchVersion = wire::kFetchByNameVersion;
rt::Task<Answer> serve_audit_fetch(AuditTrail* trail, ApiContext* shard, Request request);

}  // namespace moldau::broker
