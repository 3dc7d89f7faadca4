// Writes message headers, and reads messages.
#include "tunnel/messages.h"

#include <algorithm>
#include <utility>

#include "base/endian.h"

namespace moldau::tunnel {
namespace {

constexpr unsigned kLengthBits = 24;

bool may_have(MessageKind kind, std::size_t payload_bytes) {
  switch (kind) {
    case MessageKind::kOpen:
    case MessageKind::kData:
    case MessageKind::kKeep:
      return payload_bytes > 0 && payload_bytes <= kPieceBytesMax;
    case MessageKind::kClose:
      return payload_bytes <= kPieceBytesMax;
    case MessageKind::kCredit:
      return payload_bytes == sizeof(std::uint32_t);
    case MessageKind::kWake:
      return payload_bytes == sizeof(std::uint64_t);
    case MessageKind::kRepeat:
      return payload_bytes == sizeof(std::uint64_t) + sizeof(std::uint32_t);
    case MessageKind::kPing:
      return payload_bytes == 0;
  }
  return false;
}

}  // namespace

void append_header(base::ByteBuffer& out, MessageKind kind, std::uint32_t stream,
                   std::size_t payload_bytes) {
  ASSERT(may_have(kind, payload_bytes));
  const base::MutableBytes header = out.extend(kMessageHeaderBytes);
  base::store_be(header.data(), std::uint32_t{std::to_underlying(kind)} << kLengthBits |
                                    static_cast<std::uint32_t>(payload_bytes));
  base::store_be(header.data() + sizeof(std::uint32_t), stream);
}

std::optional<base::SharedBytes> MessageReader::take(std::size_t size) {
  const std::size_t count = std::min(size - gathered_.size(), fed_.size());
  base::SharedBytes part = fed_.slice(0, count);
  fed_ = count == fed_.size() ? base::SharedBytes() : fed_.slice(count);
  if (count == size) return part;
  if (count > 0) {
    gathered_.reserve(size);
    gathered_.append(part.span());
  }
  if (gathered_.size() < size) return std::nullopt;
  return gathered_.freeze();
}

std::expected<std::optional<Message>, std::string_view> MessageReader::next() {
  if (!in_payload_) {
    const auto header = take(kMessageHeaderBytes);
    if (!header) return std::nullopt;
    const auto first = base::load_be<std::uint32_t>(header->data());
    kind_ = static_cast<MessageKind>(first >> kLengthBits);
    left_ = first & ((std::uint32_t{1} << kLengthBits) - 1);
    stream_ = base::load_be<std::uint32_t>(header->data() + sizeof(std::uint32_t));
    if (!may_have(kind_, left_)) {
      return std::unexpected("the other end sent a message of an unknown kind or a wrong length");
    }
    in_payload_ = true;
  }
  const std::size_t size = kind_ == MessageKind::kData ? std::min(left_, fed_.size()) : left_;
  if (size == 0 && left_ > 0) return std::nullopt;
  auto payload = take(size);
  if (!payload) return std::nullopt;
  left_ -= size;
  in_payload_ = left_ > 0;
  return Message{.kind = kind_, .stream = stream_, .payload = std::move(*payload)};
}

}  // namespace moldau::tunnel
