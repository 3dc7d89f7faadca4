// A failover ends each partition at a cut, a set of end offsets that splits no transaction. The
// tail is what the partition loses by that: everything from its first commit marker beyond the cut,
// and the earlier records of the transactions that are open there. A side topic, TOPIC.diverged-N,
// keeps those records. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "record/batch.h"

namespace moldau::links {

// The most open transactions that a Tail lists, so that it fits into a topic setting. If more are
// open, the topic TOPIC.diverged-N keeps the records of every transaction from Tail::first on.
inline constexpr std::size_t kTailTransactionsMax = 750;

struct Tail {
  // The first offset that is copied to TOPIC.diverged-N, the topic that keeps the removed records.
  base::Offset first{0};
  // The offset to which the partition is truncated.
  base::Offset end{0};
  // The first offset of each transaction that is open at `end`. The map is empty if more than
  // kTailTransactionsMax are open.
  std::map<base::ProducerId, base::Offset> open;

  [[nodiscard]] static Tail of(base::Offset end, std::map<base::ProducerId, base::Offset> open);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<Tail> parse(std::string_view text);
  // Returns the batch as TOPIC.diverged-N, the topic that keeps the removed records, stores it. A
  // batch that stays valid in the original topic is emptied, so that nobody writes its records a
  // second time from TOPIC.diverged-N.
  [[nodiscard]] record::StoredBatch for_side_topic(record::StoredBatch batch) const;

  friend bool operator==(const Tail&, const Tail&) = default;
};

// Finds a partition's Tail, the records that a failover removes so as to split no transaction. The
// caller passes the log's batches to take() in order, starting at the last stable offset.
class TailSearch {
 public:
  explicit TailSearch(base::Offset cut_end) : cut_end_(cut_end) {}

  // Returns the Tail if `batch` is the first commit marker at or beyond `cut_end`, and otherwise
  // std::nullopt.
  [[nodiscard]] std::optional<Tail> take(const record::StoredBatch& batch);

 private:
  base::Offset cut_end_;
  std::map<base::ProducerId, base::Offset> open_;
};

}  // namespace moldau::links
