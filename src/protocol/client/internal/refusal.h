// A broker's error code as a sentence about the thing that it refused.
#pragma once

#include <optional>
#include <string>

#include "client/client_error.h"

namespace moldau::client::internal {

[[nodiscard]] inline ClientError refusal(const std::string& what, wire::ErrorCode code,
                                         const std::optional<std::string>& message = {}) {
  const bool told = message && !message->empty() && *message != wire::to_string(code);
  return {
      .kind = ClientErrorKind::kBroker,
      .code = code,
      .message = what + ": " +
                 (told ? *message + " (" + wire::to_string(code) + ")" : wire::to_string(code))};
}

}  // namespace moldau::client::internal
