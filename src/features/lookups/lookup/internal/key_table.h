// KeyTable holds the entries of the newest records in memory, in the order of their offsets. The
// chains that find them by hash are linked when somebody asks, so a topic that is only written
// does not pay for them. One loop; sorted() also off the loop once nothing is added any more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "lookup/internal/key_entry.h"

namespace moldau::lookup::internal {

class KeyTable {
 public:
  // `coverage` follows the table's, and `log_bytes` is the size of its batches.
  void add(const Coverage& coverage, const std::vector<KeyEntry>& entries, std::size_t log_bytes);
  void reserve(std::size_t entries) { entries_.reserve(entries); }

  [[nodiscard]] std::optional<KeyEntry> newest(const Probe& probe);
  // In the order of a run.
  [[nodiscard]] std::vector<KeyEntry> sorted() const;

  [[nodiscard]] const Coverage& coverage() const { return coverage_; }
  [[nodiscard]] bool covers_nothing() const { return coverage_.from == coverage_.upto; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] std::size_t log_bytes() const { return log_bytes_; }

 private:
  void link();

  Coverage coverage_;
  std::size_t log_bytes_ = 0;
  std::vector<KeyEntry> entries_;
  // Both hold 1 + the index of an entry, or 0: the newest of a bucket, and the next older one.
  std::vector<std::uint32_t> buckets_;
  std::vector<std::uint32_t> older_;
};

}  // namespace moldau::lookup::internal
