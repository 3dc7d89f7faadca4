// Names the files that keep the records which a replica has truncated from its log. The files lie
// in the data directory itself, so they survive a move of the log and the removal of the replica.
// Apache Kafka ignores them. Each holds complete batches, as a segment does. Pure; any loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::storage {

// Whether, and for how long, the records that a truncation removes are kept in a file.
enum class Keep : std::uint8_t {
  kNothing,
  // The records lie above the replica's high watermark. They may have been committed all the same,
  // since the high watermark lags. But nearly every failover leaves such records, so their files
  // expire.
  kUnconfirmed,
  kCommitted,  // the files do not expire
};

inline constexpr base::Duration kUnconfirmedKeptFor = std::chrono::days(7);

// The suffixes for Keep::kCommitted and Keep::kUnconfirmed. They are frozen.
inline constexpr std::string_view kDroppedSuffix = ".dropped";
inline constexpr std::string_view kUnconfirmedSuffix = ".unconfirmed";

struct DroppedRecords {
  std::string partition;  // such as "orders-0"; a very long topic name is shortened
  base::Offset first{0};
  base::Offset last{0};
  Keep keep = Keep::kCommitted;

  friend bool operator==(const DroppedRecords&, const DroppedRecords&) = default;
};

struct DroppedFile {
  std::string path;
  DroppedRecords records;
};

// Returns a hash for the file's name that distinguishes different records at the same offsets.
// `epoch` is the leader epoch of the last offset. The formula is frozen.
[[nodiscard]] std::uint32_t dropped_history(const base::TopicId& topic, base::LeaderEpoch epoch,
                                            std::uint64_t bytes);
// Reports whether the hash in the file's name shows that its batches belong to `topic`. `epoch` is
// the leader epoch of the last batch.
[[nodiscard]] bool is_dropped_from(std::string_view name, const base::TopicId& topic,
                                   base::LeaderEpoch epoch, std::uint64_t bytes);

// Returns a name such as "orders-0.50-99.<`history` as 8 hex digits>.dropped".
[[nodiscard]] std::string dropped_file_name(const DroppedRecords& records, std::uint32_t history);
[[nodiscard]] std::optional<DroppedRecords> parse_dropped_file_name(std::string_view name);

}  // namespace moldau::storage
