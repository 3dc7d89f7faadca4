// A long poll as seen by the loops that hold its partitions: each reads what is there and, while
// all loops together have less than min_bytes, parks and reads on when one of its partitions has
// more. What was read stays in the answer, so nothing is read twice, and the data comes back with
// the call that parked. The loop that completes the answer, or sees something the client must hear
// of now, returns; the caller then ends the loops that still wait. For a consumer with a bell, a
// loop leaves watches on the partitions that it has read to their end, and does not park if it has
// found nothing. fetch_here() runs on the loop of its items; FetchPoll is shared by all of them.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/reused_memory.h"
#include "base/time.h"
#include "replication/fetch_session.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "rt/timed_event.h"
#include "server/answer_budget.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class ApiContext;

// One partition of a fetch.
struct FetchItem {
  std::size_t position = 0;  // in the request or session
  base::TopicIdPartition id;
  base::LeaderEpoch current_leader_epoch{-1};
  base::LeaderEpoch last_fetched_epoch{-1};
  base::Offset next_offset;
  std::size_t bytes_left = 0;      // of what the client wants of this partition at most
  base::Offset seen_end{-1};       // up to here there was something to read, when last looked at
  bool full = false;               // there is more, but a limit holds it back
  std::size_t withheld_bytes = 0;  // of its next batch, for which there was no memory
  // Where it was read to its end, if its next change rings the consumer's bell.
  std::optional<ConsumerPosition> watched_at;
  // While it waits for a download: Partition::downloads_ended() before it was read.
  std::optional<std::uint32_t> awaits_tier;
  wire::FetchResponse::PartitionData data;
};

struct FetchTerms {
  base::Instant deadline;
  bool may_wait = false;  // beyond that for tiered storage, up to remote.fetch.max.wait.ms
  // Of this loop's items together. One batch may go over it, and over the partition's own limit,
  // when it would be the only one (KIP-74).
  std::size_t bytes_max = 0;
  // Of the connection's loop, which keeps it until the records are part of the answer.
  AnswerBudget::Hold* hold = nullptr;
  // The fetch has waited in line for a first batch of this size on this loop. A small size is from
  // the reserve, and all that it may read.
  std::size_t granted_bytes = 0;
  const ConsumerKind* consumer = nullptr;
  bool sends_files = false;  // see ResponseWeight
  const std::shared_ptr<PartitionBell>* bell = nullptr;
};

class FetchPoll {
 public:
  explicit FetchPoll(std::size_t bytes_min) : bytes_min_(bytes_min) {}

  // Any loop: so much more is to be had. True when that completes the answer.
  [[nodiscard]] bool add(std::size_t bytes) {
    return bytes_.fetch_add(bytes, std::memory_order_relaxed) + bytes >= bytes_min_;
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  // One call of fetch_here(). But for the atomics, only its loop touches it until it has returned.
  struct Visit {
    // The caller sets `ended` and then reads `parks`; the loop does it the other way round. So
    // either the loop does not park, or the caller knows that it has to set `parked` there.
    std::atomic<bool> ended = false;
    std::atomic<bool> parks = false;
    rt::TimedEvent* parked = nullptr;
    bool complete = false;     // the answer could not wait for more
    bool rests = false;        // it has found nothing, and all its partitions are watched
    bool starved = false;      // there were records, and no memory for them
    base::Duration waited{0};  // for more
  };

 private:
  std::size_t bytes_min_;
  std::atomic<std::size_t> bytes_ = 0;
};

// The items with their data. `token` must belong to this loop; it ends the wait.
[[nodiscard]] rt::Task<base::ReusedVector<FetchItem>> fetch_here(
    ApiContext& shard, base::ReusedVector<FetchItem> items, FetchTerms terms, FetchPoll* poll,
    FetchPoll::Visit* visit, rt::StopToken token);

}  // namespace moldau::broker
