// ReadsAhead keeps a direct read under way for each segment that a reader passes without the page
// cache (direct_reads.h), so that the disk works while the consumer does. It holds bytes that are
// not checked yet: the fetch that takes them does that. It knows a segment only by
// Segment::checked_as, so whatever changes a file or replaces it makes them unreachable. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/bytes.h"
#include "base/time.h"
#include "rt/disk.h"
#include "rt/sync.h"

namespace moldau::storage::internal {

struct Segment;
struct StoreState;

class ReadsAhead {
 public:
  static constexpr std::size_t kSegmentsMax = 64;
  // Each takes a thread. A fetch never waits for a read that has not begun: the disk of those
  // before it may hang.
  static constexpr std::size_t kRunningMax = 2;
  static constexpr base::Duration kKeptFor = std::chrono::seconds(10);

  // Where a reader will go on.
  struct Next {
    std::uint64_t position = 0;
    std::size_t batch_bytes = 0;  // 0: unknown
    std::size_t fetch_bytes = 0;
  };

  ReadsAhead(StoreState& store, rt::Loop& loop)
      : store_(&store), turns_(loop, kRunningMax), arrived_(loop) {}

  // Begins a read, unless that batch is here already or LogStoreOptions::read_ahead_bytes_max
  // leaves no room.
  void expect(Segment& segment, const Next& next);
  // What was read from there on, once it has arrived; empty when there is nothing.
  [[nodiscard]] rt::Task<base::SharedBytes> take(const Segment* segment, std::uint64_t position);
  void drop(const Segment& segment);

 private:
  struct Piece {
    std::uint64_t position = 0;
    std::size_t length = 0;
    bool under_way = false;  // a task reads it, or waits for its turn
    bool begun = false;
    base::SharedBytes bytes;
    std::size_t fetch_bytes = 0;  // the most: a fetch offers its last partition only a rest
    base::Instant used_at;

    [[nodiscard]] bool has(std::uint64_t from, std::size_t size) const {
      return from >= position && from + size <= position + length;
    }
  };

  [[nodiscard]] std::size_t length_for(const Piece& piece, std::size_t batch_bytes) const;
  void release(Piece& piece);
  rt::Task<> read(Piece* piece, rt::FileRef file);
  rt::Task<> expire();

  StoreState* store_;
  std::map<std::uint64_t, Piece> pieces_;  // one that is under way stays
  std::size_t bytes_ = 0;
  bool expiring_ = false;
  rt::Semaphore turns_;
  rt::Signal arrived_;
};

}  // namespace moldau::storage::internal
