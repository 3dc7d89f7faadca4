// Why a query ended early. The kind says whose fault it is, and so what may be done about it.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace moldau::sql {

enum class ErrorKind : std::uint8_t {
  kQuery,      // its text or its options are wrong
  kRecord,     // it cannot be computed for some record; for others it may
  kTransient,  // the cluster's, and another attempt may succeed
  kMistake,    // its result would be wrong for these records
  kFailed,
  kCancelled,
};

struct Error {
  ErrorKind kind = ErrorKind::kFailed;
  std::string message;
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorKind kind, std::string message) {
  return std::unexpected(Error{.kind = kind, .message = std::move(message)});
}

[[nodiscard]] inline std::unexpected<Error> cancelled() {
  return fail(ErrorKind::kCancelled, "the query was cancelled");
}

}  // namespace moldau::sql
