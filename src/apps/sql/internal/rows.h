// One pass over a table: what narrows it, and the rows that it gives.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "sql/error.h"
#include "sql/row.h"

namespace moldau::sql::internal {

enum Column : std::uint8_t { kPartition, kOffset, kTimestamp, kKey, kValue, kHeaders };

// Of one of the first three.
[[nodiscard]] inline std::int64_t integer_in(const Row& row, Column column) {
  if (column == kPartition) return row.partition.value();
  return column == kOffset ? row.record.offset.value() : row.record.timestamp.value();
}

// What a join compares, and the hash of its values: see probes.h.
struct ProbePart {
  std::size_t expression = 0;
  Column column = kValue;

  bool operator==(const ProbePart&) const = default;
};
using Probe = std::vector<ProbePart>;
using ProbeHash = std::int64_t;
// Of a row for which the probe cannot be computed.
inline constexpr ProbeHash kAlwaysGiven = 0;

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
  std::optional<std::size_t> probe;  // its number in the table
  ProbeHash hash = 0;
};

class Rows {
 public:
  virtual ~Rows() = default;
  // Null at the end. Valid until the next call.
  [[nodiscard]] virtual Result<const Row*> next() = 0;
};

}  // namespace moldau::sql::internal
