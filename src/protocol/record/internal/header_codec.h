// The 61 header bytes of format 2, field by field, without any judgement: validate() must report a
// wrong checksum before it looks at what the fields say.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "record/batch.h"

namespace moldau::record::internal {

// `bytes` holds at least kBatchHeaderBytes.
[[nodiscard]] BatchHeader read_header(base::Bytes bytes);

// That the fields make sense together: offset range, record count.
[[nodiscard]] Result<void> check_fields(const BatchHeader& header);

// Sums of untrusted numbers wrap, as in Java.
[[nodiscard]] inline std::int64_t wrapping_sum(std::int64_t a, std::int64_t b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) + static_cast<std::uint64_t>(b));
}

}  // namespace moldau::record::internal
