// ErrorCounts says how often each error code occurred, of those that did: a few at most, so a list
// without order. Takes no memory before the first, and never more than Kafka has codes. One owner.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "wire/error_code.h"

namespace moldau::wire {

class ErrorCounts {
 public:
  struct Count {
    ErrorCode code{};
    std::uint64_t times = 0;
    friend bool operator==(const Count&, const Count&) = default;
  };

  // NONE is no error; a number that is not listed counts as UNKNOWN_SERVER_ERROR, as in Kafka.
  void add(ErrorCode code, std::uint64_t times = 1);
  ErrorCounts& operator+=(const ErrorCounts& other);
  [[nodiscard]] bool empty() const { return counts_.empty(); }
  [[nodiscard]] std::span<const Count> all() const { return counts_; }

 private:
  std::vector<Count> counts_;
};

}  // namespace moldau::wire
