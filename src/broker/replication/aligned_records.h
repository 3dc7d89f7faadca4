// Aligns the records in a Fetch response so that a follower can write them to disk without copying
// them (docs/internals/decisions/0006-past-the-page-cache.md). The follower sends its "place": the
// byte position of its log's end within a disk block. The leader pads the response so that large
// records begin at the same position within a block of the response frame. If the place is wrong or
// ignored, the only cost is a copy in memory. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "wire/fetch_response.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

inline constexpr std::size_t kPlacedBlockBytes = 4096;
// The smallest batch that is aligned, and the smallest size of a partition's records in a response
// for which that is done. Smaller batches are copied in memory anyway. So are smaller amounts of
// records, which are written through the journal that the partitions share for small appends.
inline constexpr std::size_t kPlacedBatchBytesMin = std::size_t{64} << 10;
inline constexpr std::size_t kPlacedRecordBytesMin = std::size_t{96} << 10;

[[nodiscard]] wire::UnknownTag block_place_tag(std::uint64_t end_position);
[[nodiscard]] std::optional<std::uint16_t> block_place_in(const wire::UnknownTags& tags);

struct PlacedRecords {
  std::size_t topic = 0;  // indexes in the response
  std::size_t partition = 0;
  std::uint16_t place = 0;
};

// Pads `response` so that the records of each partition in `placed` begin at their `place` within a
// block. `placed` must be in the order of the response. Positions in the frame are counted from the
// byte after its size field.
void align_records(wire::FetchResponse& response, std::int16_t version,
                   std::span<const PlacedRecords> placed);

}  // namespace moldau::broker
