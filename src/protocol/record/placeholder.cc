#include "record/placeholder.h"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/varint.h"
#include "record/control.h"

namespace moldau::record {
namespace {

// Of a record: attributes, the two deltas, the key and its length before the value; the number of
// headers behind it. All of them are zeros but the key.
constexpr std::size_t kPlaceholderKeyBytes = 4;
constexpr std::size_t kBytesBeforeKey = 3;
constexpr std::size_t kBytesBesideValue = kBytesBeforeKey + 1 + kPlaceholderKeyBytes + 1;

// A length and what it counts, which are `bytes` together. Where no shortest form of a length comes
// out exactly it takes a byte more than it needs, as decoders allow.
struct Sized {
  explicit Sized(std::size_t bytes) : counted(bytes - 1) {
    while (base::varint_size(static_cast<std::int32_t>(counted)) > length_bytes) {
      ++length_bytes;
      --counted;
    }
  }

  std::byte* write_length(std::byte* to) const {
    std::uint32_t rest = base::zigzag(static_cast<std::int32_t>(counted));
    for (std::size_t i = 1; i < length_bytes; ++i, rest >>= 7) {
      *to++ = static_cast<std::byte>((rest & 0x7F) | 0x80);
    }
    *to++ = static_cast<std::byte>(rest);
    return to;
  }

  std::size_t length_bytes = 1;
  std::size_t counted;
};

// Into zeros. The value begins as that of an end-of-transaction marker does: version 0, epoch 0.
void write_marker(base::MutableBytes body, ControlType type) {
  const Sized record(body.size());
  std::byte* at = record.write_length(body.data()) + kBytesBeforeKey;
  at += base::write_varint(at, static_cast<std::int32_t>(kPlaceholderKeyBytes));
  at = std::ranges::copy(control_key(type), at).out;
  Sized(record.counted - kBytesBesideValue).write_length(at);
}

}  // namespace

base::SharedBytes placeholder_batch(const LostOffsets& lost, std::size_t size) {
  ASSERT(lost.from < lost.upto);
  ASSERT(size >= kBatchHeaderBytes);
  const std::int64_t count =
      std::min<std::int64_t>(lost.upto - lost.from, std::numeric_limits<std::int32_t>::max());
  BatchHeader header{.base_offset = lost.upto - count,
                     .partition_leader_epoch = lost.leader_epoch,
                     .attributes = {BatchAttributes::kControlBit},
                     .last_offset_delta = static_cast<std::int32_t>(count - 1)};
  base::ByteBuffer batch(size);
  const base::MutableBytes bytes = batch.extend(size);
  std::ranges::fill(bytes, std::byte{0});
  const base::MutableBytes body = bytes.subspan(kBatchHeaderBytes);
  const bool committed = !lost.ended || lost.ended->committed;
  if (size >= kPlaceholderBytes) {
    write_marker(body, committed ? ControlType::kCommit : ControlType::kAbort);
    header.record_count = 1;
  }
  if (lost.ended) {
    ASSERT(size >= kPlaceholderBytes);
    header.attributes.bits |= BatchAttributes::kTransactionalBit;
    header.producer_id = lost.ended->producer_id;
  }
  header.set_body_size(body.size());
  header.crc = checksum(header, body);
  write_header(header, bytes.data());
  return batch.freeze();
}

}  // namespace moldau::record
