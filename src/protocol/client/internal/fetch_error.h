// Returns a message for a partition's error in a Fetch response, which itself has only a code.
#pragma once

#include <string>

#include "wire/error_code.h"

namespace moldau::client::internal {

[[nodiscard]] inline std::string fetch_error_text(wire::ErrorCode code) {
  if (code != wire::ErrorCode::kUnknownServerError) return wire::to_string(code);
  return wire::to_string(code) +
         ". The leader cannot read these records, and its log says why. If the topic is tiered, "
         "the store may lack them: see `moldau tier check`";
}

}  // namespace moldau::client::internal
