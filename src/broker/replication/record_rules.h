// RecordRules are what a feature demands of the content of the records that clients produce to one
// partition. A check may need facts from another node. The batch then keeps its place in the order
// of appends while they are fetched, and is refused with a retriable error if they do not come.
// Calls come on the partition's loop, except for BatchCheck::objection().
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "record/record_check.h"
#include "rt/task.h"

namespace moldau::broker {

// The check of one batch. It owns all that objection() reads, since that may run on a worker.
class BatchCheck : public record::RecordCheck {
 public:
  // Is called before each validation. With `on_loop`, the check stops early if it is costly.
  virtual void begin(bool on_loop) = 0;
  // Reports whether the check has stopped early. That validation does not count, and a worker has
  // to repeat it.
  [[nodiscard]] virtual bool needs_worker() const = 0;
  // Reports whether objection() has met a record that it could not judge. The outcome of that
  // validation does not count.
  [[nodiscard]] virtual bool undecided() const = 0;
  // Fetches what was missing, so that the next validation gets further. The error says why not.
  virtual rt::Task<std::expected<void, std::string>> fetch_missing(base::Instant deadline) = 0;
};

// Remembers the idempotent producers whose batch got a retriable error because it could not be
// checked. A log takes any sequence number from a producer that it does not know, so the producer's
// next batch would overtake the refused one.
class PostponedBatches {
 public:
  static constexpr std::size_t kProducersMax = 1000;
  // An entry is kept for the default of delivery.timeout.ms. A producer that gives up earlier takes
  // a new epoch.
  static constexpr std::chrono::seconds kKeptFor{120};

  void postpone(const record::BatchHeader& header, base::Instant now);
  // To be called when the batch has been accepted or rejected for good.
  void settle(const record::BatchHeader& header);
  // Reports whether an earlier batch of the same producer is still postponed.
  [[nodiscard]] bool overtakes(const record::BatchHeader& header, base::Instant now) const;
  [[nodiscard]] bool empty() const { return first_.empty(); }

 private:
  struct First {
    base::ProducerEpoch epoch;
    base::Sequence sequence;
    base::Instant until;
  };
  std::map<base::ProducerId, First> first_;
};

class RecordRules {
 public:
  virtual ~RecordRules() = default;

  // Returns null when the topic's settings demand nothing.
  [[nodiscard]] virtual std::unique_ptr<BatchCheck> new_check() = 0;
  // Reports whether a check reads all bytes of a record, which takes as long as decompressing them.
  [[nodiscard]] virtual bool reads_all_bytes() const = 0;

  [[nodiscard]] PostponedBatches& postponed() { return postponed_; }

 private:
  PostponedBatches postponed_;
};

}  // namespace moldau::broker
