// Kafka's offset checkpoint files: a version line "0", a count, then "topic partition offset"
// lines. One per data directory and kind. An empty file has no entries; anything else that does not
// fit is an error with its reason. The last line of ours has the form of an entry, and the checksum
// of all before it: a digit that turned would be another offset, and a wrong log start takes
// records along. Apache Kafka takes it for a partition that is not there. Source:
// server-common/.../CheckpointFile.java, storage/.../checkpoint/OffsetCheckpointFile.java. Pure;
// any loop.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace moldau::storage::internal {

inline constexpr std::string_view kRecoveryPointName = "recovery-point-offset-checkpoint";
inline constexpr std::string_view kHighWatermarkName = "replication-offset-checkpoint";
inline constexpr std::string_view kLogStartName = "log-start-offset-checkpoint";
inline constexpr std::string_view kCleanedName = "cleaner-offset-checkpoint";
inline constexpr std::string_view kCleanShutdownName = ".kafka_cleanshutdown";

using OffsetCheckpoint = std::map<base::TopicPartition, base::Offset>;

[[nodiscard]] std::string encode_checkpoint(const OffsetCheckpoint& entries);
[[nodiscard]] std::expected<OffsetCheckpoint, std::string> decode_checkpoint(std::string_view text);
// Whether encode_checkpoint() gave it: nobody else has written the file since.
[[nodiscard]] bool is_own_checkpoint(std::string_view text);
// One partition's offset in what encode_checkpoint() gave.
[[nodiscard]] std::optional<base::Offset> find_offset_in(std::string_view text,
                                                         const base::TopicPartition& partition);

}  // namespace moldau::storage::internal
