// One pass over a table: what narrows it, and the rows that it gives.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "sql/error.h"
#include "sql/row.h"

namespace moldau::sql::internal {

// Both ends belong to it.
struct Interval {
  std::int64_t low = std::numeric_limits<std::int64_t>::min();
  std::int64_t high = std::numeric_limits<std::int64_t>::max();

  [[nodiscard]] bool empty() const { return low > high; }
  [[nodiscard]] bool contains(std::int64_t value) const { return low <= value && value <= high; }
};

// A pass may give rows that do not match: SQLite tests each condition again.
struct Filter {
  Interval partition;
  Interval offset;
  Interval timestamp;
  std::optional<std::string> key;
};

class Rows {
 public:
  virtual ~Rows() = default;
  // Null at the end. Valid until the next call.
  [[nodiscard]] virtual Result<const Row*> next() = 0;
};

}  // namespace moldau::sql::internal
