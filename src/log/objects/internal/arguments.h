// The checks of arguments that every kind of store makes.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "objects/internal/s3_text.h"
#include "objects/store.h"

namespace moldau::objects::internal {

[[nodiscard]] inline std::unexpected<Error> failure(Error::Kind kind, std::string message) {
  return std::unexpected(Error{.kind = kind, .message = std::move(message)});
}

[[nodiscard]] inline Result<void> check_key(std::string_view key) {
  if (is_key(key)) return {};
  return failure(Error::Kind::kRefused, "\"" + printable(key) + "\" cannot name an object");
}

[[nodiscard]] inline Result<void> check_prefix(std::string_view prefix) {
  if (prefix.empty()) return {};
  return check_key(prefix.ends_with('/') ? prefix.substr(0, prefix.size() - 1) : "/");
}

[[nodiscard]] inline Result<void> check_whole(std::string_view key, std::uint64_t bytes) {
  if (bytes <= kWholeBytesMax) return check_key(key);
  return failure(Error::Kind::kRefused, printable(key) + " has more than " +
                                            std::to_string(kWholeBytesMax >> 20) +
                                            " MiB, which is too much to handle at once");
}

// Reads up to `piece_bytes` of the source, starting at `position`.
[[nodiscard]] inline rt::Task<Result<base::SharedBytes>> read_piece(Source* source,
                                                                    std::uint64_t position,
                                                                    std::size_t piece_bytes) {
  const std::size_t length = std::min<std::uint64_t>(piece_bytes, source->size() - position);
  if (length == 0) co_return base::SharedBytes();
  auto bytes = co_await source->read(position, length);
  if (!bytes) co_return failure(Error::Kind::kSource, std::move(bytes.error()));
  if (bytes->size() != length) co_return failure(Error::Kind::kSource, "the source ends early");
  co_return std::move(*bytes);
}

}  // namespace moldau::objects::internal
