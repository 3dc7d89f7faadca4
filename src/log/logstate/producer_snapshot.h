// The producer snapshot file (<20-digit offset>.snapshot): the producers of a log at that offset,
// so that recovery need not read the whole log. Version 1, byte for byte Kafka's: version, CRC-32C
// over what follows it, entries. Kafka reads no further. Behind the entries are rows of our own:
// since when each producer is idle, and its batches before the last one.
// Entries are written in order of producer id. A file is data from a disk: every length is checked,
// a wrong one is an error with its reason. Source: storage/.../log/ProducerStateManager.java,
// ProducerSnapshot.json. Pure functions; any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "logstate/producer_state.h"

namespace moldau::logstate {

// Frozen.
inline constexpr std::int16_t kProducerSnapshotVersion = 1;

// Producers that have written since the last check are stored as idle since `now`.
[[nodiscard]] base::SharedBytes encode_producer_snapshot(const ProducerState& state,
                                                         base::Timestamp now = base::kNoTimestamp);
// With the endings, by which a restored topic tells the outcome of a commit that is sent again.
[[nodiscard]] base::SharedBytes encode_producers_for_store(const ProducerState& state);

// The entries of a snapshot file, or what is wrong with it.
[[nodiscard]] std::expected<std::vector<ProducerEntry>, std::string> decode_producer_snapshot(
    base::Bytes file);

}  // namespace moldau::logstate
