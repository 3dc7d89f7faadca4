// The newest batches of each log, kept as they came, so that readers who keep up never touch the
// disk. LogTail is one log's part: a queue of batches whose tail end may not be written yet.
// TailCache is the loop's budget: batches go in order of arrival over all logs; what is not durable
// stays (it is bounded by the store's pending bytes) and keeps nothing else. A slice keeps its
// whole frame alive: the frames' sizes are counted, and when they come to more than four times what
// is cached, new slices are copied (design.md rule 7). Headers, which the log has changed, are kept
// apart, a few in one block. While nobody reads or waits for records (for kUnreadAfter, and a whole
// budget has passed) nothing durable is kept:
// docs/internals/decisions/0023-whole-frames-and-no-readers.md. What followers have still to fetch
// may fill the cache as far as what is not durable may; then, and for kUnreadAfter, logs that
// follow keep nothing durable, unless one of them is read. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "storage/internal/log/recent_bytes.h"
#include "storage/internal/ring.h"

namespace moldau::storage::internal {

struct TailBatch {
  base::Offset base_offset{0};
  base::Offset last_offset{0};
  std::uint32_t position = 0;  // in its segment's file
  std::uint32_t pinned = 0;    // bytes of the frame, when this batch is the one that counts them
  std::uint64_t staged = 0;    // its number in the JournalStage, if it was there
  base::SharedBytes header;
  base::SharedBytes body;

  [[nodiscard]] std::size_t size() const { return header.size() + body.size(); }
};

using LogTail = Ring<TailBatch>;

class TailCache;

// What the cache needs of a log when it makes room.
class TailOwner {
 public:
  [[nodiscard]] LogTail& tail() { return tail_; }
  [[nodiscard]] const LogTail& tail() const { return tail_; }

  // Followers will ask for the batches from here on. Nothing: the log has no followers.
  std::optional<base::Offset> awaited_from;
  // Its last batches were fetched from another log.
  bool follows = false;

 protected:
  ~TailOwner() = default;
  // Offsets below may be dropped from the tail.
  base::Offset evictable_below_{0};

 private:
  friend class TailCache;
  static constexpr std::uint32_t kNoPlace = UINT32_MAX;

  LogTail tail_;
  std::uint32_t place_ = kNoPlace;  // in the cache's list of owners
};

class TailCache {
 public:
  static constexpr base::Duration kUnreadAfter = std::chrono::seconds(60);

  TailCache(std::size_t bytes_max, std::size_t pending_bytes_max)
      : bytes_max_(bytes_max), pending_bytes_max_(pending_bytes_max) {}

  // From now on its budget follows the node's load, up to `bytes_max`.
  void share(RecentBytes::OfNode& node) { recent_.emplace(node, bytes_max_); }

  void add(TailOwner& owner, record::StoredBatch batch, std::uint32_t position);
  // A deferred batch stays for seconds, beside the budget. It gets a block of its own, so that it
  // keeps no frame alive. Both yield the memory that it takes.
  [[nodiscard]] std::size_t hold(TailBatch& batch);
  [[nodiscard]] std::size_t release(const TailBatch& batch);
  [[nodiscard]] static base::Bytes bytes_of_held(const TailBatch& batch) {
    ASSERT(batch.header.block() == batch.body.block());
    return {batch.header.data(), batch.size()};
  }
  // A frame is counted with its first batch, which may be held. So while any is, other small
  // batches get blocks of their own too: those from `offset` on, below that number.
  void detach_beside_held(TailOwner& owner, base::Offset offset, std::uint64_t end_number);
  // Drops from the newest end: batches at and above `offset`.
  void drop_from(TailOwner& owner, base::Offset offset);
  // Drops from the oldest end: durable batches that end below `offset`.
  void drop_below(TailOwner& owner, base::Offset offset);
  // The log goes away, or everything in it.
  void drop_all(TailOwner& owner);
  // What trim() passed over may have become durable.
  void reconsider(TailOwner& owner);
  // Somebody looks for batches, also in vain.
  void note_read(const TailOwner& owner, base::Instant now);
  // Somebody waits for batches in between.
  void reader_came() { ++readers_; }
  void reader_left(base::Instant now);
  // Makes room; called when batches became durable.
  void trim(base::Instant now);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Arrival {
    std::uint32_t place;
    std::uint32_t count;
  };
  // A log may go while arrivals of it are still queued: its place stays until they have passed.
  struct Place {
    TailOwner* owner = nullptr;
    std::uint32_t arrivals = 0;
    std::uint32_t passed = 0;  // batches that were due and not durable: in no arrival
  };

  static constexpr std::size_t kHeadersPerBlock = 16;

  [[nodiscard]] bool has_readers() const { return readers_ > 0 || last_read_.has_value(); }
  [[nodiscard]] bool keeps_for_followers(const TailOwner& owner) const;
  [[nodiscard]] bool gives_way(const TailOwner& owner) const;
  void note_reader(base::Instant now);
  void detach(TailBatch& batch);
  void forget(const TailBatch& batch);
  void note_arrival(TailOwner& owner);
  void end_arrival();
  void free_place_if_unused(std::uint32_t place);

  std::size_t bytes_max_;
  std::size_t pending_bytes_max_;
  std::optional<RecentBytes> recent_;
  std::size_t bytes_ = 0;
  std::size_t held_bytes_ = 0;  // of those
  std::size_t pinned_bytes_ = 0;
  std::size_t readers_ = 0;
  std::uint64_t added_since_read_ = 0;
  // trim() forgets these three after kUnreadAfter.
  std::optional<base::Instant> last_read_;
  std::optional<base::Instant> last_read_of_following_;
  std::optional<base::Instant> last_kept_for_followers_;  // beyond the budget
  const void* last_block_ = nullptr;
  base::ByteArena headers_{kHeadersPerBlock * record::kBatchHeaderBytes};
  std::deque<Arrival> arrivals_;
  std::vector<Place> places_;
  std::vector<std::uint32_t> free_places_;
};

}  // namespace moldau::storage::internal
