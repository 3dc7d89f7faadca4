// A follower tells its leader where in a disk block its log ends. The leader pads the response so
// that large records begin at the same place of a block of the frame, and the follower's disk then
// takes them from that frame without a copy (docs/internals/decisions/0006-past-the-page-cache.md).
// A place that is wrong or ignored costs only that copy. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "wire/fetch_response.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

inline constexpr std::size_t kPlacedBlockBytes = 4096;
// Smaller batches are copied anyway, and so are fewer records, which go through the journal.
inline constexpr std::size_t kPlacedBatchBytesMin = std::size_t{64} << 10;
inline constexpr std::size_t kPlacedRecordBytesMin = std::size_t{96} << 10;

[[nodiscard]] wire::UnknownTag block_place_tag(std::uint64_t end_position);
[[nodiscard]] std::optional<std::uint16_t> block_place_in(const wire::UnknownTags& tags);

struct PlacedRecords {
  std::size_t topic = 0;  // indexes in the response
  std::size_t partition = 0;
  std::uint16_t place = 0;
};

// `placed` is in the order of the response. The frame counts from behind its size.
void align_records(wire::FetchResponse& response, std::int16_t version,
                   std::span<const PlacedRecords> placed);

}  // namespace moldau::broker
