// The records of __share_group_state as values and as bytes, and what those of one key add up to.
// Pure; any loop. Source: ShareCoordinatorRecordHelpers.java, ShareCoordinatorShard.java (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "coord/coordinator_core.h"
#include "coord/share_state.h"

namespace moldau::coord {

struct ShareStateRecord {
  // A snapshot replaces the key's state. An update has no state epoch and no times, and is merged.
  enum class Kind : std::uint8_t { kSnapshot, kUpdate, kTombstone };
  Kind kind = Kind::kSnapshot;
  SharePartitionKey key;
  ShareState state;
  std::int32_t snapshot_epoch = 0;
  base::Timestamp created{0};
  base::Timestamp written{0};  // later than `created` in a snapshot that only repeats the state
};

struct StoredShareState {
  ShareState state;
  base::LeaderEpoch leader_fence{0};  // the highest: a reset stores 0, and lets no old leader back
  std::int32_t snapshot_epoch = 0;
  std::int32_t updates = 0;  // since the snapshot
  base::Timestamp created{0};
  base::Timestamp written{0};
  base::Offset needed_from{0};  // the snapshot is not below this offset of the log
  base::PoolOwner owner{};      // the first who changed it under this coordinator; in no record
};

// `before` may be null. The record is not below `at` in the log.
[[nodiscard]] std::optional<StoredShareState> state_after(const StoredShareState* before,
                                                          const ShareStateRecord& record,
                                                          base::Offset at);

[[nodiscard]] RecordBytes encode_share_state(const ShareStateRecord& record);
// Nothing for a type from the future. An error names the type, the version and the fault.
[[nodiscard]] std::expected<std::optional<ShareStateRecord>, std::string> decode_share_state(
    const RecordBytes& bytes);

}  // namespace moldau::coord
