#include "record/internal/lz4_frame.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include <lz4.h>

#include "base/result.h"

namespace moldau::record::internal {
namespace {

constexpr std::uint32_t kLz4Magic = 0x184D2204;
constexpr unsigned kLz4ContentChecksumBit = 0x04;
constexpr unsigned kLz4ContentSizeBit = 0x08;
constexpr unsigned kLz4BlockChecksumBit = 0x10;
constexpr unsigned kLz4IndependentBit = 0x20;
constexpr std::uint32_t kLz4StoredBit = 0x8000'0000;
constexpr std::size_t kLz4SmallestBlockBytes = std::size_t{64} << 10;
constexpr std::size_t kLz4UsualRatio = 4;

std::uint32_t xxh32(base::Bytes bytes) { return XXH32(bytes.data(), bytes.size(), 0); }

}  // namespace

Lz4Frame::OrWhy<base::Bytes> Lz4Frame::take(std::size_t size) {
  if (size > rest_.size()) return std::unexpected("it ends too early");
  return std::exchange(rest_, rest_.subspan(size)).first(size);
}

template <class Number>
Lz4Frame::OrWhy<Number> Lz4Frame::take_number() {
  static_assert(std::endian::native == std::endian::little);
  const base::Bytes bytes = TRY(take(sizeof(Number)));
  Number number = 0;
  std::memcpy(&number, bytes.data(), sizeof number);
  return number;
}

Lz4Frame::OrWhy<void> Lz4Frame::start(base::Bytes input, bool ignore_header_checksum) {
  *this = {};
  rest_ = input;
  XXH32_reset(&checksum_, 0);
  if (take_number<std::uint32_t>() != kLz4Magic) return std::unexpected("it is not an LZ4 frame");
  const base::Bytes descriptor = rest_;
  flags_ = TRY(take_number<std::uint8_t>());
  const unsigned block = TRY(take_number<std::uint8_t>());
  if ((flags_ >> 6) != 1 || (flags_ & 0x03) != 0 || (block & 0x8F) != 0 || (block >> 4) < 4) {
    return std::unexpected("its frame has flags that Kafka does not know");
  }
  if ((flags_ & kLz4IndependentBit) == 0) return std::unexpected("its blocks depend on each other");
  block_bytes_max_ = kLz4SmallestBlockBytes << (2 * ((block >> 4) - 4));
  if ((flags_ & kLz4ContentSizeBit) != 0) stated_bytes_ = TRY(take_number<std::uint64_t>());
  const std::uint32_t hash = xxh32(descriptor.first(descriptor.size() - rest_.size()));
  const std::uint8_t stated = TRY(take_number<std::uint8_t>());
  if (ignore_header_checksum || stated == static_cast<std::uint8_t>(hash >> 8)) return {};
  return std::unexpected("its header has a wrong checksum");
}

Lz4Frame::OrWhy<std::size_t> Lz4Frame::next_block(std::vector<std::byte>& into) {
  const std::uint32_t word = TRY(take_number<std::uint32_t>());
  if (word == 0) {
    TRY(check_end());
    return 0;
  }
  std::size_t size = word & ~kLz4StoredBit;
  // liblz4 passes over a stored block without bytes; Java's reader takes it for the frame's end.
  if (size == 0) return std::unexpected("it has an empty block");
  if (size > block_bytes_max_) return std::unexpected("a block is larger than its header allows");
  const base::Bytes block = TRY(take(size));
  if ((flags_ & kLz4BlockChecksumBit) != 0 && take_number<std::uint32_t>() != xxh32(block)) {
    return std::unexpected("a block has a wrong checksum");
  }
  const std::size_t guess = std::min(std::bit_ceil(kLz4UsualRatio * size), block_bytes_max_);
  into.resize(std::max({into.size(), guess, kLz4SmallestBlockBytes}));
  if ((word & kLz4StoredBit) != 0) {
    std::ranges::copy(block, into.begin());
  } else {
    size = TRY(unpack(block, into));
  }
  if ((flags_ & kLz4ContentChecksumBit) != 0) XXH32_update(&checksum_, into.data(), size);
  unpacked_bytes_ += size;
  return size;
}

// A block does not say what it unpacks to, and liblz4 does not tell a lack of room from damage.
Lz4Frame::OrWhy<std::size_t> Lz4Frame::unpack(base::Bytes block,
                                              std::vector<std::byte>& into) const {
  for (;;) {
    const std::size_t room = std::min(into.size(), block_bytes_max_);
    const int size = LZ4_decompress_safe(reinterpret_cast<const char*>(block.data()),
                                         reinterpret_cast<char*>(into.data()),
                                         static_cast<int>(block.size()), static_cast<int>(room));
    if (size >= 0) return static_cast<std::size_t>(size);
    if (room == block_bytes_max_) return std::unexpected("a block is corrupt");
    into.assign(std::min(4 * room, block_bytes_max_), std::byte{0});
  }
}

Lz4Frame::OrWhy<void> Lz4Frame::check_end() {
  if (stated_bytes_ != 0 && stated_bytes_ != unpacked_bytes_) {
    return std::unexpected("it has another size than its header says");
  }
  if ((flags_ & kLz4ContentChecksumBit) != 0 &&
      take_number<std::uint32_t>() != XXH32_digest(&checksum_)) {
    return std::unexpected("its content has a wrong checksum");
  }
  ended_ = true;
  return {};
}

}  // namespace moldau::record::internal
