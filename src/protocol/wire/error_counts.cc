#include "wire/error_counts.h"

#include <algorithm>

namespace moldau::wire {

void ErrorCounts::add(ErrorCode code, std::uint64_t times) {
  if (code == ErrorCode::kNone) return;
  if (!is_listed(code)) code = ErrorCode::kUnknownServerError;
  const auto found = std::ranges::find(counts_, code, &Count::code);
  if (found == counts_.end()) {
    counts_.push_back({.code = code, .times = times});
  } else {
    found->times += times;
  }
}

ErrorCounts& ErrorCounts::operator+=(const ErrorCounts& other) {
  for (const Count& count : other.counts_) add(count.code, count.times);
  return *this;
}

}  // namespace moldau::wire
