// The batches that are appended and not yet committed, with the answers and sequels that wait for
// them. Entries are in the order of their batches and of their deadlines. One owner; one loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/time.h"
#include "coord/group_coordinator.h"
#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

struct Appends {
  // A batch; or answers alone, which wait for the batch before them.
  struct Entry {
    std::uint64_t batch = 0;
    std::uint64_t first_change = 0;  // of the durable state
    std::uint64_t end_change = 0;
    bool of_producer = false;  // the log may refuse it for its producer's sake
    base::Instant deadline = base::kNever;
    std::vector<Answer> answers;
    std::vector<Sequel> sequels;
  };

  std::deque<Entry> entries;
  std::size_t expired = 0;  // entries at the front whose deadline has passed: nobody waits
  std::uint64_t next_batch = kLoadedBatch + 1;

  [[nodiscard]] bool full() const { return entries.size() >= kBatchesInFlightMax; }
  [[nodiscard]] base::Instant wake_at() const {
    return expired < entries.size() ? entries[expired].deadline : base::kNever;
  }
};

// Lets the durable state show the step's records before the step ends.
void replay_so_far(Shard& shard, Step& step);
// At once, unless it rests on records of the step or of the group that are not committed.
void respond_when_settled(const Shard& shard, Step& step, const base::GroupId& id, Answer answer);
// Ends each step: replays its records, notes who waits for them, and hands out the rest.
[[nodiscard]] Output finish(Shard& shard, Step step);

void settle_appends(Shard& shard, Step& step, std::uint64_t batch);
void refuse_appends(Shard& shard, Step& step, std::uint64_t batch, wire::ErrorCode error);
// Commits that take too long: who waits is told, the records stay and may still be committed.
void expire_appends(Shard& shard, Step& step);

}  // namespace moldau::coord
