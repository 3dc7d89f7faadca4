// Finds batches in responses, and keeps the rings of both ends.
#include "tunnel/repeats.h"

#include <algorithm>

#include "base/endian.h"
#include "tunnel/messages.h"

namespace moldau::tunnel {
namespace {

// Places in the header of a record batch v2.
constexpr std::size_t kLengthAt = 8;
constexpr std::size_t kCountedFrom = 12;
constexpr std::size_t kMagicAt = 16;
constexpr std::size_t kAttributesAt = 21;
constexpr std::size_t kLastDeltaAt = 23;
constexpr std::size_t kRecordCountAt = 57;
constexpr std::size_t kBatchHeaderBytes = 61;
constexpr std::uint16_t kAttributesMax = 0x7f;

// 0 when the bytes do not begin with a whole batch that has records.
std::size_t batch_bytes_at(base::Bytes rest) {
  if (rest.size() < kBatchHeaderBytes || rest[kMagicAt] != std::byte{2}) return 0;
  const std::size_t size = kCountedFrom + base::load_be<std::uint32_t>(&rest[kLengthAt]);
  const std::int64_t records = base::load_be<std::int32_t>(&rest[kRecordCountAt]);
  const std::int64_t last_delta = base::load_be<std::int32_t>(&rest[kLastDeltaAt]);
  const bool plausible = size > kBatchHeaderBytes && size <= rest.size() &&
                         rest[0] == std::byte{0} && records > 0 && records <= last_delta + 1 &&
                         base::load_be<std::uint16_t>(&rest[kAttributesAt]) <= kAttributesMax;
  return plausible ? size : 0;
}

}  // namespace

std::vector<Piece> cut_at_batches(const base::SharedBytes& frame) {
  std::vector<Piece> pieces;
  std::size_t cut = 0;
  for (std::size_t at = 0; at < frame.size();) {
    const std::size_t end = at + batch_bytes_at(frame.span().subspan(at));
    if (end == at) {
      ++at;
      continue;
    }
    if (at > cut) pieces.push_back({.bytes = frame.slice(cut, at - cut)});
    for (; at < end; at += pieces.back().bytes.size()) {
      pieces.push_back(
          {.bytes = frame.slice(at, std::min(end - at, kPieceBytesMax)), .repeatable = true});
    }
    cut = end;
  }
  if (cut < frame.size()) pieces.push_back({.bytes = frame.slice(cut)});
  return pieces;
}

std::optional<std::uint64_t> SentRing::find_or_add(base::Bytes piece) {
  const base::Hash128 hash = base::sip_hash(key_, piece);
  const auto [place, added] = numbers_.try_emplace({hash.low, hash.high}, next_);
  if (!added) return place->second;
  ++next_;
  entries_.push_back({.place = place, .bytes = piece.size() + kRingEntryBytes});
  bytes_ += entries_.back().bytes;
  for (; bytes_ > bytes_max_; entries_.pop_front()) {
    bytes_ -= entries_.front().bytes;
    numbers_.erase(entries_.front().place);
  }
  return std::nullopt;
}

void KeptRing::add(const base::SharedBytes& piece) {
  // A slice would keep the whole block that it was received in.
  const bool alone = piece.pinned() <= piece.size() + kRingEntryBytes / 2;
  pieces_.push_back(alone ? piece : base::SharedBytes::copy_of(piece.span()));
  bytes_ += piece.size() + kRingEntryBytes;
  for (; bytes_ > bytes_max_; pieces_.pop_front()) {
    bytes_ -= pieces_.front().size() + kRingEntryBytes;
    ++first_;
  }
}

const base::SharedBytes* KeptRing::find(std::uint64_t number) const {
  if (number < first_ || number - first_ >= pieces_.size()) return nullptr;
  return &pieces_[number - first_];
}

}  // namespace moldau::tunnel
