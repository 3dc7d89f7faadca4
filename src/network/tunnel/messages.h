// The messages of a tunnel, and MessageReader, which cuts received bytes into them. A message is
// one byte of kind, three of length, four of stream id, and its payload; numbers are big-endian.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace moldau::tunnel {

inline constexpr std::size_t kMessageHeaderBytes = 8;
// Of a payload, and of what one stream sends before the next has its turn.
inline constexpr std::size_t kPieceBytesMax = std::size_t{64} << 10;

enum class MessageKind : std::uint8_t {
  kOpen = 1,    // an Opening; only from the end that dialled
  kData = 2,    // the next bytes of the stream
  kCredit = 3,  // u32: the other end may send so many more
  kWake = 4,    // u64: requests up to this number shall not wait
  kClose = 5,   // why, as text; may be empty
  kPing = 6,    // nothing, on stream 0
  kKeep = 7,    // as kData, and the receiver adds the piece to its ring
  kRepeat = 8,  // u64 and u32: the next bytes are so many pieces of the ring, from that one on
};

struct Message {
  MessageKind kind = MessageKind::kPing;
  std::uint32_t stream = 0;
  base::SharedBytes payload;
};

void append_header(base::ByteBuffer& out, MessageKind kind, std::uint32_t stream,
                   std::size_t payload_bytes);

class MessageReader {
 public:
  // Only after next() has yielded nothing.
  void feed(base::SharedBytes bytes) { fed_ = std::move(bytes); }
  // Nothing when more bytes are needed. A kData message comes in as many parts as it arrived in,
  // and no part is copied. The error is a clause; nothing can be read after it.
  [[nodiscard]] std::expected<std::optional<Message>, std::string_view> next();

 private:
  // So many bytes, once they have come.
  [[nodiscard]] std::optional<base::SharedBytes> take(std::size_t size);

  base::SharedBytes fed_;
  base::ByteBuffer gathered_;
  bool in_payload_ = false;
  MessageKind kind_ = MessageKind::kPing;
  std::uint32_t stream_ = 0;
  std::size_t left_ = 0;  // of the payload
};

}  // namespace moldau::tunnel
