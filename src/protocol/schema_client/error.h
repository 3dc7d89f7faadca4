// Why a registry gave no schema, or a record no JSON. `message` is a sentence without a secret, and
// may quote what a registry or a producer wrote. Any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace moldau::schema_client {

enum class ErrorKind : std::uint8_t {
  kNotFramed,   // the bytes name no schema: they are what they are
  kNotFetched,  // only of Decoder::decode_known(): fetch() the schema first
  kUnknown,     // the registry has no such id, subject or version
  kOff,         // the cluster has no registry
  kAway,        // no response, or one that says to try again
  kRefused,     // the login, the ACLs or the request are at fault
  kBadSchema,   // the registry has the schema, and we cannot parse it
  kDoesNotFit,  // the bytes are not what their schema says
  kStopped,
};

struct Error {
  ErrorKind kind = ErrorKind::kAway;
  std::string message;
  std::int64_t code = 0;  // the registry's error_code, if it sent one
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorKind kind, std::string message) {
  return std::unexpected(Error{.kind = kind, .message = std::move(message)});
}

}  // namespace moldau::schema_client
