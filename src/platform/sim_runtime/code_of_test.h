// The code of a call that was to fail.
#pragma once

#include <gtest/gtest.h>

#include "rt/io_error.h"

namespace moldau::sim {

rt::IoErrorCode code_of(const auto& result) {
  EXPECT_FALSE(result.has_value());
  return result.has_value() ? rt::IoErrorCode::kInvalid : result.error().code;
}

}  // namespace moldau::sim
