// What a simulated call answers when it fails: the code, and no text of a kernel.
#pragma once

#include <expected>

#include "rt/io_error.h"

namespace moldau::sim {

inline std::unexpected<rt::IoError> failure(rt::IoErrorCode code) {
  return std::unexpected(rt::IoError{.code = code});
}

}  // namespace moldau::sim
