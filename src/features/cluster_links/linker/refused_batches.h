// A topic may open between two batches that a producer has sent in a row. A log takes any sequence
// of a producer that is new or inherited, so the second batch would shut the first one out for
// ever. RefusedBatches remembers the first for a moment. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <tuple>

#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"

namespace moldau::linker {

inline constexpr std::size_t kRefusedBatchesMax = 10'000;
// Producers retry within a second by default.
inline constexpr base::Duration kRefusedBatchKept = std::chrono::seconds(3);

class RefusedBatches {
 public:
  void note(const base::TopicIdPartition& id, const record::BatchHeader& header,
            base::Instant now) {
    if (!header.has_producer_id() || overtakes(id, header, now)) return;
    if (first_.size() >= kRefusedBatchesMax) return;
    first_[{id, header.producer_id, header.producer_epoch}] = {header.base_sequence,
                                                               now + kRefusedBatchKept};
  }

  // Forgets the refused batch if this is its retry.
  [[nodiscard]] bool overtakes(const base::TopicIdPartition& id, const record::BatchHeader& header,
                               base::Instant now) {
    if (now >= sweep_at_) {
      std::erase_if(first_, [now](const auto& one) { return one.second.until <= now; });
      sweep_at_ = now + kRefusedBatchKept;
    }
    const auto found = first_.find({id, header.producer_id, header.producer_epoch});
    if (found == first_.end()) return false;
    if (now < found->second.until && header.base_sequence > found->second.sequence) return true;
    first_.erase(found);
    return false;
  }

  [[nodiscard]] bool empty() const { return first_.empty(); }

 private:
  struct First {
    base::Sequence sequence;
    base::Instant until;
  };

  std::map<std::tuple<base::TopicIdPartition, base::ProducerId, base::ProducerEpoch>, First> first_;
  base::Instant sweep_at_;
};

}  // namespace moldau::linker
