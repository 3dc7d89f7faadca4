// ReplicaLog is the content of a partition as one replica has it, or as a consumer gets it. Here is
// also the rule between a mirror and its source. A value; outside the seam.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"

namespace moldau::sim {

struct LoggedRecord {
  base::Offset offset;
  std::string key;
  std::optional<std::string> value;

  friend bool operator==(const LoggedRecord&, const LoggedRecord&) = default;
};

// What a replica has up to its high watermark.
struct ReplicaLog {
  std::vector<LoggedRecord> records;                // those of aborted and open transactions too
  std::map<base::Offset, std::uint32_t> checksums;  // of its batches
  base::Offset start{0};
  base::Offset end{0};
  std::set<base::Offset> uncommitted;  // records of transactions that are aborted, or open
  std::set<base::Offset> imported;     // records that a merge has brought
  base::Offset stable{0};
  bool has_open_transactions = false;
};

// Why the mirror is no prefix of its source; empty when it is. Only offsets that both logs reach
// count. Each side of a `compacted` topic may have removed other records.
[[nodiscard]] std::string not_a_prefix(const ReplicaLog& mirror, const ReplicaLog& source,
                                       bool compacted = false);

}  // namespace moldau::sim
