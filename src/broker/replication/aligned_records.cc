#include "replication/aligned_records.h"

#include <array>

#include "wire/frame.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

// Of all that precedes a partition's records, only an aborted transaction has tagged fields.
// Followers get no others, and ignore the list. Returns how much longer the response is.
std::size_t pad_before_records(wire::FetchResponse::PartitionData& data, std::size_t shift) {
  // Two int64, the number of tags, the tag, and a length that takes two bytes from 128 on.
  constexpr std::size_t kEntryBytes = 8 + 8 + 1 + 3 + 2;
  constexpr std::size_t kZerosMin = 128;
  static constexpr std::array<std::byte, kPlacedBlockBytes + kZerosMin> kZeros{};
  if (shift < kEntryBytes + kZerosMin) shift += kPlacedBlockBytes;
  auto& entry = data.aborted_transactions.emplace().emplace_back();
  entry.producer_id = base::ProducerId(-1);
  entry.first_offset = base::kNoOffset;
  entry.unknown_tags.push_back(
      {.tag = wire::kBlockPlaceTag,
       .bytes = base::SharedBytes::copy_of(base::Bytes(kZeros).first(shift - kEntryBytes))});
  return shift;
}

}  // namespace

wire::UnknownTag block_place_tag(std::uint64_t end_position) {
  return wire::block_place_body_tag(
      {.place = static_cast<std::uint16_t>(end_position % kPlacedBlockBytes)});
}

std::optional<std::uint16_t> block_place_in(const wire::UnknownTags& tags) {
  const auto body = wire::block_place_body_in(tags);
  return body ? std::optional(body->place) : std::nullopt;
}

// A frame shares the large slices of its records, so a trial shows where these will lie.
void align_records(wire::FetchResponse& response, std::int16_t version,
                   std::span<const PlacedRecords> placed) {
  if (placed.empty() || version < wire::FetchResponse::kFirstFlexibleVersion) return;
  const auto frame = wire::response_frame(response, version, base::CorrelationId(0));
  if (!frame) return;
  std::span<const base::SharedBytes> rest = frame->parts();
  std::size_t at = 0;  // of `rest` in the padded frame
  for (const PlacedRecords& one : placed) {
    auto& data = response.responses[one.topic].partitions[one.partition];
    if (!data.records) continue;
    std::size_t wanted = sizeof(std::int32_t) + one.place;
    std::span<const base::SharedBytes> own = data.records->parts();
    for (; !own.empty() && own.front().size() < kPlacedBatchBytesMin; own = own.subspan(1)) {
      wanted += own.front().size();
    }
    if (own.empty()) continue;
    for (; !rest.empty() && rest.front().data() != own.front().data(); rest = rest.subspan(1)) {
      at += rest.front().size();
    }
    ASSERT(!rest.empty());
    at += pad_before_records(data, (wanted - at) % kPlacedBlockBytes);
  }
}

}  // namespace moldau::broker
