// Files with the records that a replica has cut off its log. They lie in the data directory itself,
// so they outlast a move of the log and the removal of the replica; Apache Kafka passes over them.
// Each holds whole batches, as a segment does. Pure; any loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::storage {

// What becomes of the records that a truncation cuts off.
enum class Keep : std::uint8_t {
  kNothing,
  // The replica has not heard that they were committed. That proves nothing, since its high
  // watermark lags. But nearly every failover leaves such records, so their files expire.
  kUnconfirmed,
  kCommitted,  // the files do not expire
};

inline constexpr base::Duration kUnconfirmedKeptFor = std::chrono::days(7);

// Frozen.
inline constexpr std::string_view kDroppedSuffix = ".dropped";
inline constexpr std::string_view kUnconfirmedSuffix = ".unconfirmed";

struct DroppedRecords {
  std::string partition;  // "orders-0"; a very long topic name lacks its end
  base::Offset first{0};
  base::Offset last{0};
  Keep keep = Keep::kCommitted;

  friend bool operator==(const DroppedRecords&, const DroppedRecords&) = default;
};

struct DroppedFile {
  std::string path;
  DroppedRecords records;
};

// Tells different records at the same offsets apart. `epoch`: of the last offset. Frozen.
[[nodiscard]] std::uint32_t dropped_history(const base::TopicId& topic, base::LeaderEpoch epoch,
                                            std::uint64_t bytes);
// Whether the file's name shows that its batches are of this topic. `epoch`: of the last batch.
[[nodiscard]] bool is_dropped_from(std::string_view name, const base::TopicId& topic,
                                   base::LeaderEpoch epoch, std::uint64_t bytes);

// "orders-0.50-99.<8 hex digits of the history>.dropped".
[[nodiscard]] std::string dropped_file_name(const DroppedRecords& records, std::uint32_t history);
[[nodiscard]] std::optional<DroppedRecords> parse_dropped_file_name(std::string_view name);

}  // namespace moldau::storage
