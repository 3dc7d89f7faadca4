// What a partition gives up in a failover at a cut: all from its first commit beyond the cut, and
// the earlier records of the transactions that are open there. Pure; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "record/batch.h"

namespace moldau::links {

// So many fit into a setting. With more, the side topic takes every transaction from `first` on.
inline constexpr std::size_t kTailTransactionsMax = 750;

struct Tail {
  base::Offset first{0};  // the side topic begins here
  base::Offset end{0};    // the partition is truncated here
  // The transactions that are open at `end`, with their first offsets; empty when too many are.
  std::map<base::ProducerId, base::Offset> open;

  [[nodiscard]] static Tail of(base::Offset end, std::map<base::ProducerId, base::Offset> open);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<Tail> parse(std::string_view text);
  // Without its records if the topic keeps them: they must not be written twice.
  [[nodiscard]] record::StoredBatch for_side_topic(record::StoredBatch batch) const;

  friend bool operator==(const Tail&, const Tail&) = default;
};

// Takes a log's batches in order, from its last stable offset on.
class TailSearch {
 public:
  explicit TailSearch(base::Offset cut_end) : cut_end_(cut_end) {}

  // The tail, if it begins with this batch.
  [[nodiscard]] std::optional<Tail> take(const record::StoredBatch& batch);

 private:
  base::Offset cut_end_;
  std::map<base::ProducerId, base::Offset> open_;
};

}  // namespace moldau::links
