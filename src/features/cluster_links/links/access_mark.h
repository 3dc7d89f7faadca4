// Detects whether a source cluster's metadata was rolled back, as by a restore, since a link copied
// its ACLs, quotas or users. With these the source sends a mark, which is a position in its
// metadata log. The link stores the mark and includes it in each request. A cluster that restarts
// on older disks begins a new leader epoch of its metadata log below that position, which reveals
// the rollback. The code does no I/O and runs on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "raft/epoch_history.h"

namespace moldau::links {

// The result of checking a stored position against the source's metadata log. The numbers are sent
// between clusters, and must not change.
enum class SourcePast : std::int8_t {
  // The log still has the position, or there is no evidence against that.
  kKept = 0,
  // The log was rolled back to before the position.
  kGoneBack = 1,
  // The position belongs to a metadata log that was created at another time.
  kAnotherLog = 2,
  // The broker lacks the position, but may merely lag. This occurs only in a VisitSource response.
  kUnsure = 3,
};

// Describes the committed part of a metadata log: when the log was created, and its leader epochs.
struct MetadataPast {
  std::optional<base::Timestamp> founded;
  raft::EpochHistory epochs;

  // Returns the log's current position as "FOUNDED:EPOCH:START:END:BEGAN" of its last epoch, or an
  // empty string if it has no epoch. The format must not change.
  [[nodiscard]] std::string mark() const;
  // Checks an earlier result of mark() against this log. On a replica that lags, the result can be
  // kGoneBack although nothing was rolled back.
  [[nodiscard]] SourcePast judge(std::string_view mark) const;
};

// The end of a source's metadata log according to DescribeQuorum. Links use it for Apache Kafka,
// which sends no position of its own. It reveals a rollback only until the log has grown back to
// the stored end.
struct QuorumReach {
  std::string cluster_id;
  base::LeaderEpoch epoch{0};
  base::Offset end{0};

  // Returns the position as "EPOCH:END;CLUSTER-ID". The format must not change.
  [[nodiscard]] std::string mark() const;
  // Returns a position that the metadata log never reaches, so that later checks still find a
  // rollback. A link stores it if it has detected a rollback while it may not change local ACLs,
  // quotas or users.
  [[nodiscard]] std::string mark_of_loss() const;
  [[nodiscard]] SourcePast judge(std::string_view mark) const;
};

}  // namespace moldau::links
