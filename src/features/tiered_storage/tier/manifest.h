// The manifest of a partition says which objects in the store hold which offsets. It is the only
// object of a partition that is ever replaced, and replacing it commits a change. The entries of
// older segments move into immutable objects called pages, so the manifest stays small.
// docs/internals/tiered-storage.md describes the bytes. Value types; any loop.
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
// The format version of a manifest that has at least one Segment::inline_index.
inline constexpr std::int16_t kInlineIndexesVersion = 2;
inline constexpr std::size_t kPageSegments = 128;
// A segment ends with the batch that reaches kSegmentBytes, and a chunk with the batch that reaches
// kChunkBytes.
inline constexpr std::size_t kSegmentBytes = std::size_t{16} << 20;
inline constexpr std::size_t kChunkBytes = std::size_t{1} << 20;
// This value of Segment::merges says that an operator has accepted the loss of offsets in or right
// after the segment, with `moldau tier give-up`. The number is stored, and must not change.
inline constexpr std::int8_t kGivenUp = 100;

// Identifies a segment's two objects (batches and index), or a Page of the manifest. names.h makes
// the keys.
struct ObjectId {
  // The key prefix under which the object lies. Empty means the prefix of the manifest or page that
  // holds this id. A manifest owns all objects that it names, under any prefix.
  std::string home;
  base::Offset base{0};
  base::LeaderEpoch writer{0};
  std::uint64_t nonce = 0;

  friend bool operator==(const ObjectId&, const ObjectId&) = default;
};

// A run of complete batches in a segment, which is downloaded and checksummed as a unit.
struct Chunk {
  base::Offset end{0};
  std::uint32_t bytes = 0;
  std::uint32_t crc = 0;  // CRC-32C
  base::Timestamp max_timestamp{-1};

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

// Describes a segment in the store: batches as they lie in a `.log` file, from id.base on. Its
// offsets may have gaps.
struct Segment {
  ObjectId id;
  // The chunks in the order of the object. There is at least one.
  std::vector<Chunk> chunks;
  std::uint32_t index_bytes = 0;
  // True if the segment's index lists aborted transactions.
  bool has_aborted = false;
  // How often the records were merged into a larger segment, or kGivenUp.
  std::int8_t merges = 0;
  base::Timestamp first_copied{0};
  base::Timestamp last_copied{0};
  // The segment's encoded Index, if the manifest holds it in place of an index object. Always empty
  // for a segment that is listed in a Page.
  base::SharedBytes inline_index;

  [[nodiscard]] base::Offset end() const { return chunks.back().end; }
  // Returns the position of the first chunk that ends above the offset, or chunks.size().
  [[nodiscard]] std::size_t chunk_at(base::Offset offset) const;
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] base::Timestamp max_timestamp() const;
  friend bool operator==(const Segment&, const Segment&) = default;
};

struct Page {
  std::vector<Segment> segments;

  friend bool operator==(const Page&, const Page&) = default;
};

// The facts about a segment that retention needs.
struct Extent {
  base::Offset end{0};
  std::uint64_t bytes = 0;
  // The segment's largest record timestamp. If it has none, the time of its last upload.
  base::Timestamp time{0};

  friend bool operator==(const Extent&, const Extent&) = default;
};
[[nodiscard]] Extent extent_of(const Segment& segment);

struct PageRef {
  ObjectId id;
  base::Offset end{0};
  // The number of segments in the page, including the dropped ones.
  std::uint32_t segments = 0;
  // The number of segments at the start of the page that have expired.
  std::uint32_t dropped = 0;
  // The total size of the segments that have not expired.
  std::uint64_t bytes = 0;
  base::Timestamp max_timestamp{-1};
  Extent oldest;

  friend bool operator==(const PageRef&, const PageRef&) = default;
};

// The content of a segment's index object (`.idx`).
struct Index {
  // All aborted transactions that overlap the segment, wherever their abort markers lie.
  std::vector<logstate::AbortedTxn> aborted;
  // A snapshot of the producer state at the segment's end.
  base::SharedBytes producers;

  friend bool operator==(const Index&, const Index&) = default;
};

// A transaction that is open at the manifest's end: its marker lies at a later offset.
struct OpenTxn {
  base::ProducerId producer_id{-1};
  base::Offset first_offset{0};
  // True if the transaction is aborted, and the indexes of its segments say so.
  bool aborted = false;

  friend bool operator==(const OpenTxn&, const OpenTxn&) = default;
};

// A segment or page that the manifest has stopped using. The leader deletes it at the time `due`.
struct Garbage {
  enum class Kind : std::int8_t { kSegment = 0, kPage = 1, kPageAndSegments = 2 };
  Kind kind = Kind::kSegment;
  ObjectId id;
  base::Timestamp due{0};

  friend bool operator==(const Garbage&, const Garbage&) = default;
};

// The state of a manifest. The numbers are stored, and must not change.
enum class State : std::int8_t {
  kLive = 0,
  // Tiered storage was turned off for the topic. Only garbage is left.
  kOff = 1,
  // The topic is deleted. Objects that the manifest still names are about to be deleted.
  kDeleted = 2,
  // The cluster in Manifest::heir owns the objects. This cluster may only read them.
  kTakenOver = 3,
};

struct Manifest {
  // Each commit raises `sequence` and draws a random `nonce`, so that no two versions are equal.
  std::int64_t sequence = 0;
  std::uint64_t nonce = 0;
  State state = State::kLive;
  // In State::kTakenOver, the id of the cluster that has become the owner of the objects. In the
  // other states it holds a counter that rises when the topic's tiered storage is turned off: see
  // tiering::switches_of().
  std::string heir;
  // The epoch of the last leader that wrote the manifest. It is -1 in a manifest that was prepared
  // for a restored or forked topic, until a leader writes it.
  base::LeaderEpoch leader_epoch{-1};
  // When the store last had all records below the last stable offset.
  base::Timestamp synced{0};

  // The topic's name, partition count and settings. A restore needs them for a topic that is newer
  // than the last backup of the metadata.
  base::TopicName topic;
  std::int32_t partitions = 0;
  std::vector<std::pair<std::string, std::string>> settings;

  // The log start offset. The first segments may begin, or lie entirely, below it.
  base::Offset start{0};
  base::Offset end{0};
  // True if `end` is the offset to which a leader has truncated the manifest.
  bool was_cut = false;
  // For a compacted log, how far compaction had got when the stored batches were read from it
  // (storage::CompactionMarks). No record from `compacted_upto` on had caused the removal of an
  // older one, and no tombstone or marker from `purged_upto` on had been removed for its age.
  base::Offset compacted_upto{0};
  base::Offset purged_upto{0};
  base::ProducerId highest_producer_id{-1};
  // The leader epochs of the stored batches.
  std::vector<logstate::EpochEntry> epochs;
  std::vector<OpenTxn> open;
  // Transactions that were aborted after their records had been copied, as by a restore.
  std::vector<logstate::AbortedTxn> late_aborts;

  // The pages, oldest first. A page is an immutable object that lists older segments.
  std::vector<PageRef> pages;
  // The segments that follow those in the pages. The last segment is never in a page.
  std::vector<Segment> segments;
  std::vector<Garbage> garbage;

  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] std::uint64_t segment_count() const;
  [[nodiscard]] std::size_t inline_bytes() const;
  // Returns whether `pages` or `segments` has this id, ignoring its prefix. The segments inside
  // pages are not searched.
  [[nodiscard]] bool names(const ObjectId& id) const;
  // Returns the higher of `leader_epoch` and the last batch's epoch. A restored or forked topic
  // that starts from this manifest needs a higher moldau.fork.epoch, the first leader epoch of its
  // own batches.
  [[nodiscard]] base::LeaderEpoch highest_epoch() const;
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// The object that holds the store's random id, by which brokers know that they see the same store.
struct Marker {
  std::string store_id;

  friend bool operator==(const Marker&, const Marker&) = default;
};

// Encodes a Manifest, Page, Index, Marker or OwnerRecord.
template <class T>
[[nodiscard]] base::SharedBytes encode(const T& object);
// Decodes what encode() wrote. The error is a clause for a longer message, and refers to the object
// as "it". An accepted object has ascending offsets and valid prefixes in ObjectId::home.
template <class T>
[[nodiscard]] std::expected<T, std::string> decode(base::Bytes bytes);
// Returns whether the bytes are a manifest with a correct checksum. If decode() rejects such a
// manifest, a newer release has written it.
[[nodiscard]] bool is_intact_manifest(base::Bytes bytes);

// Sets each empty ObjectId::home to the prefix. A manifest or page needs this before it is used
// under another prefix than its own.
void set_homes(Manifest& manifest, const std::string& prefix);
void set_homes(Page& page, const std::string& prefix);
// Returns the manifest's entry for a page. The page must have more than `dropped` segments.
[[nodiscard]] PageRef page_ref(ObjectId id, const Page& page, std::uint32_t dropped = 0);

}  // namespace moldau::tier
