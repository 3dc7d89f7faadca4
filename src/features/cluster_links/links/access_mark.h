// Whether a link's source has gone back since the link took its ACLs, quotas or users. With them
// the source gives a mark: a place in its metadata log. The link stores that, and shows it with
// each request. Disks that have gone back begin a new epoch below that place. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "raft/epoch_history.h"

namespace moldau::links {

// The numbers are sent (frozen).
enum class SourcePast : std::int8_t {
  kKept = 0,  // or nothing tells
  kGoneBack = 1,
  kAnotherLog = 2,
  kUnsure = 3,  // only in a visit: the broker lacks the place, and cannot tell whether it lags
};

// What is committed of a metadata log.
struct MetadataPast {
  std::optional<base::Timestamp> founded;
  raft::EpochHistory epochs;

  // "FOUNDED:EPOCH:START:END:BEGAN" of the last epoch (frozen); empty when there is none.
  [[nodiscard]] std::string mark() const;
  // A replica that lags looks as if it had gone back.
  [[nodiscard]] SourcePast judge(std::string_view mark) const;
};

// Apache Kafka and releases before 0.9.0 give no mark. DescribeQuorum tells how far their metadata
// log reaches, which shows that it has gone back until it has grown as far again.
struct QuorumReach {
  std::string cluster_id;
  base::LeaderEpoch epoch{0};
  base::Offset end{0};

  // "EPOCH:END;CLUSTER-ID" (frozen).
  [[nodiscard]] std::string mark() const;
  // One that the log never reaches, for a link that cannot act on its finding yet.
  [[nodiscard]] std::string mark_of_loss() const;
  [[nodiscard]] SourcePast judge(std::string_view mark) const;
};

}  // namespace moldau::links
