// The manifest of a partition says which objects hold which offsets. It is the only object that is
// ever replaced, and replacing it is the commit. Older segments move into immutable pages, so the
// manifest stays small. docs/internals/tiered-storage.md has the bytes. Value types; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "logstate/aborted_txn.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::tier {

inline constexpr std::int16_t kFormatVersion = 1;
inline constexpr std::int16_t kInlineIndexesVersion = 2;  // only of a manifest that has some
inline constexpr std::size_t kPageSegments = 128;
// A segment ends with the batch that reaches this size, and a chunk with the one that reaches that.
inline constexpr std::size_t kSegmentBytes = std::size_t{16} << 20;
inline constexpr std::size_t kChunkBytes = std::size_t{1} << 20;
// Segment::merges of a segment in or behind which an operator has given up lost offsets (frozen).
inline constexpr std::int8_t kGivenUp = 100;

// Names a segment's two objects, or a page. See names.h.
struct ObjectId {
  // The prefix under which it lies. Empty: that of the manifest or page that has this id. A
  // manifest owns all that it names, wherever it lies.
  std::string home;
  base::Offset base{0};
  base::LeaderEpoch writer{0};
  std::uint64_t nonce = 0;

  friend bool operator==(const ObjectId&, const ObjectId&) = default;
};

// Whole batches that are downloaded and checked together.
struct Chunk {
  base::Offset end{0};
  std::uint32_t bytes = 0;
  std::uint32_t crc = 0;  // CRC-32C
  base::Timestamp max_timestamp{-1};

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

// Batches as they lie in a `.log` file, from id.base on. Offsets may have gaps.
struct Segment {
  ObjectId id;
  std::vector<Chunk> chunks;  // in the order of the object; at least one
  std::uint32_t index_bytes = 0;
  bool has_aborted = false;  // its index lists aborted transactions
  std::int8_t merges = 0;    // how often its records were merged into a larger segment
  base::Timestamp first_copied{0};
  base::Timestamp last_copied{0};
  base::SharedBytes inline_index;  // in place of the second object; never in a page

  [[nodiscard]] base::Offset end() const { return chunks.back().end; }
  // The first that ends above the offset.
  [[nodiscard]] std::size_t chunk_at(base::Offset offset) const;
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] base::Timestamp max_timestamp() const;
  friend bool operator==(const Segment&, const Segment&) = default;
};

struct Page {
  std::vector<Segment> segments;

  friend bool operator==(const Page&, const Page&) = default;
};

// What retention asks of a segment.
struct Extent {
  base::Offset end{0};
  std::uint64_t bytes = 0;
  base::Timestamp time{0};  // of its newest record; without one, of its copy

  friend bool operator==(const Extent&, const Extent&) = default;
};
[[nodiscard]] Extent extent_of(const Segment& segment);

struct PageRef {
  ObjectId id;
  base::Offset end{0};
  std::uint32_t segments = 0;  // with the dropped ones
  std::uint32_t dropped = 0;   // so many of its first segments have expired
  std::uint64_t bytes = 0;     // of the others
  base::Timestamp max_timestamp{-1};
  Extent oldest;

  friend bool operator==(const PageRef&, const PageRef&) = default;
};

// A segment's second object.
struct Index {
  std::vector<logstate::AbortedTxn> aborted;  // all that overlap it, wherever their markers lie
  base::SharedBytes producers;                // a producer snapshot at its end

  friend bool operator==(const Index&, const Index&) = default;
};

// A transaction whose marker lies behind the manifest's end.
struct OpenTxn {
  base::ProducerId producer_id{-1};
  base::Offset first_offset{0};
  bool aborted = false;  // and the indexes of its segments say so

  friend bool operator==(const OpenTxn&, const OpenTxn&) = default;
};

// What the manifest names no more, and its leader deletes when it is due.
struct Garbage {
  enum class Kind : std::int8_t { kSegment = 0, kPage = 1, kPageAndSegments = 2 };
  Kind kind = Kind::kSegment;
  ObjectId id;
  base::Timestamp due{0};

  friend bool operator==(const Garbage&, const Garbage&) = default;
};

// The numbers are frozen.
enum class State : std::int8_t {
  kLive = 0,
  kOff = 1,        // the topic is tiered no more; only garbage is left
  kDeleted = 2,    // the topic is deleted; what is still named is about to go
  kTakenOver = 3,  // `heir` owns the objects; this cluster may only read them
};

struct Manifest {
  // Each commit raises the one and draws the other, so that no two versions are equal.
  std::int64_t sequence = 0;
  std::uint64_t nonce = 0;
  State state = State::kLive;
  std::string heir;  // a cluster id; in the other states see tiering::switches_of()
  // Of the last leader that wrote it; -1 in one that a restore or a fork has prepared.
  base::LeaderEpoch leader_epoch{-1};
  base::Timestamp synced{0};  // when it last had all below the last stable offset

  // For a topic that is newer than the last backup of the metadata.
  base::TopicName topic;
  std::int32_t partitions = 0;
  std::vector<std::pair<std::string, std::string>> settings;

  base::Offset start{0};  // the log start; the first segments may begin or lie below it
  base::Offset end{0};
  bool was_cut = false;  // `end` is where a leader has cut it
  // Of a compacted log: storage::CompactionMarks when its batches were read.
  base::Offset compacted_upto{0};
  base::Offset purged_upto{0};
  base::ProducerId highest_producer_id{-1};
  std::vector<logstate::EpochEntry> epochs;  // of its batches
  std::vector<OpenTxn> open;
  // Transactions that were aborted after their records had been copied, as by a restore.
  std::vector<logstate::AbortedTxn> late_aborts;

  std::vector<PageRef> pages;     // oldest first
  std::vector<Segment> segments;  // behind the pages; the last segment is never in a page
  std::vector<Garbage> garbage;

  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] std::uint64_t segment_count() const;
  [[nodiscard]] std::size_t inline_bytes() const;
  // Whether that is one of `pages` or `segments`, wherever it lies. It does not see into pages.
  [[nodiscard]] bool names(const ObjectId& id) const;
  // A topic that begins from it needs a moldau.fork.epoch above this.
  [[nodiscard]] base::LeaderEpoch highest_epoch() const;
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// The object by which brokers know that they see the same store.
struct Marker {
  std::string store_id;

  friend bool operator==(const Marker&, const Marker&) = default;
};

// For Manifest, Page, Index and Marker.
template <class T>
[[nodiscard]] base::SharedBytes encode(const T& object);
// The error is a clause about "it". What is accepted has ascending offsets and valid homes.
template <class T>
[[nodiscard]] std::expected<T, std::string> decode(base::Bytes bytes);
// By its checksum. If decode() refuses such a manifest, a newer release has written it.
[[nodiscard]] bool is_intact_manifest(base::Bytes bytes);

// Fills in each empty `home`. For a manifest or page that is used away from where it lies.
void set_homes(Manifest& manifest, const std::string& prefix);
void set_homes(Page& page, const std::string& prefix);
// The entry of a page that has more segments than are dropped.
[[nodiscard]] PageRef page_ref(ObjectId id, const Page& page, std::uint32_t dropped = 0);

}  // namespace moldau::tier
