// ReadsAhead keeps a direct read in flight for each segment whose reader bypasses the page cache
// (direct_reads.h), so that the disk works while the consumer does. The bytes that it holds are not
// verified yet: the fetch that takes them verifies their checksums. It identifies a segment only by
// Segment::checked_as, so any change or replacement of the file makes the bytes unreachable. One
// loop.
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
  // The limit on reads at a time; each takes a thread. A fetch never waits for a read that has not
  // begun, because the reads before it may be on a disk that hangs.
  static constexpr std::size_t kRunningMax = 2;
  static constexpr base::Duration kKeptFor = std::chrono::seconds(10);

  // The place in the segment's file at which a reader will continue, and how much it will need.
  struct Next {
    std::uint64_t position = 0;
    std::size_t batch_bytes = 0;  // the size of the batch at `position`; 0 if unknown
    std::size_t fetch_bytes = 0;
  };

  ReadsAhead(StoreState& store, rt::Loop& loop)
      : store_(&store), turns_(loop, kRunningMax), arrived_(loop) {}

  // Begins to read ahead at `next`, unless the batch there has been read already or
  // LogStoreOptions::read_ahead_bytes_max leaves no room.
  void expect(Segment& segment, const Next& next);
  // Returns the bytes that were read ahead from `position` on, once they have arrived. The result
  // is empty if there are none.
  [[nodiscard]] rt::Task<base::SharedBytes> take(const Segment* segment, std::uint64_t position);
  void drop(const Segment& segment);

 private:
  struct Piece {
    std::uint64_t position = 0;
    std::size_t length = 0;
    bool under_way = false;  // a task is reading the piece, or is queued to
    bool begun = false;
    base::SharedBytes bytes;
    // The largest fetch size seen for this segment. The latest one may be too small, because a
    // fetch offers its last partition only the bytes that the other partitions have left.
    std::size_t fetch_bytes = 0;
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
  // The bytes read ahead for each segment, keyed by the segment's number Segment::checked_as. A
  // piece is not erased while it is under_way.
  std::map<std::uint64_t, Piece> pieces_;
  std::size_t bytes_ = 0;
  bool expiring_ = false;
  rt::Semaphore turns_;
  rt::Signal arrived_;
};

}  // namespace moldau::storage::internal
