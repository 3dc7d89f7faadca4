// Compares one partition of a mirror or a merged topic (the copy) with its source, by digests of
// their records. The code does no I/O and runs on any loop.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/sip_hash.h"
#include "links/versions.h"

namespace moldau::link_verify {

enum class Side : std::uint8_t { kSource, kCopy };

struct Digest {
  base::Offset offset{-1};
  std::optional<base::Hash128> key;
  // A hash of the record's key, value, headers and timestamp.
  std::uint64_t content = 0;
  bool is_tombstone = false;
  bool is_marker = false;
  bool is_abort_marker = false;
  links::Version version;
  // In a merged topic, the record's offset in the region in which it was first written.
  base::Offset origin_offset{-1};
  base::Timestamp time{-1};
};

// Returns the digests of the records from offset `from` on. In a merged topic (one that clients
// write in several regions), `holder` is the origin id (links::origin_id()) of the records that the
// log's own cluster wrote. The error is a sentence for the operator.
[[nodiscard]] std::expected<std::vector<Digest>, std::string> digests_of(
    const links::Batches& batches, base::Offset from, base::ProducerId holder,
    record::CodecContexts& contexts);

// A record in which the two sides differ. An offset is -1 if that side has no such record.
struct Difference {
  base::Offset source_offset{-1};
  base::Offset offset{-1};
  // A sentence that describes the difference.
  std::string what;

  friend bool operator==(const Difference&, const Difference&) = default;
};

// The records of one origin that one side of a merged topic without compaction lacks.
struct Lack {
  base::ProducerId origin;
  Side side = Side::kCopy;
  std::int64_t records = 0;
  // The offsets of the first and the last of them, on the side that has them.
  base::Offset first{-1};
  base::Offset last{-1};

  friend bool operator==(const Lack&, const Lack&) = default;
};

// The records, or the keys of a compacted topic, that the source has and the copy has deleted.
struct Dropped {
  std::int64_t records = 0;
  // Offsets at the source.
  base::Offset first{INT64_MAX};
  base::Offset last{-1};
  // A record without a timestamp counts as the newest.
  base::Timestamp newest{-1};

  void add(base::Offset offset, base::Timestamp time);
  void add(const Dropped& other);
};

struct Outcome {
  // The number of records that were compared, or of keys in a compacted topic.
  std::int64_t compared = 0;
  // The number of offsets, or of keys in a compacted topic, that the link has not copied yet.
  std::int64_t behind = 0;
  // The number of offsets or keys that one side has deleted through retention or DeleteRecords.
  std::int64_t deleted = 0;
  // The copy's part of `deleted`. The caller finds out whether retention explains it.
  Dropped dropped;
  // In a merged topic (one that clients write in several regions), the number of records, or of
  // keys, whose last write in this cluster has not reached the source cluster yet.
  std::int64_t newer_here = 0;
  // The first difference, or std::nullopt if none was found.
  std::optional<Difference> difference;
  std::vector<Lack> lacks;
};

// The offset range in which all records of one side were read, from `start` up to but excluding
// `end`.
struct Extent {
  base::Offset start{0};
  base::Offset end{0};
};

// Checks that two logs without compaction have the same record at each offset that both cover.
class LogComparison {
 public:
  // Adds the next records of one side. The caller guarantees that this side has no further records
  // below `read.end`, and none at all below `read.start`.
  void add(Side side, const std::vector<Digest>& digests, Extent read);
  [[nodiscard]] const Outcome& outcome() const { return outcome_; }

 private:
  struct Unmatched {
    std::deque<Digest> digests;
    Extent read;
  };

  Unmatched source_;
  Unmatched copy_;
  Outcome outcome_;
};

// Checks that two compacted logs have the same last record for each key, and that the copy has the
// source's records without a key. The caller reads the source before the copy.
class TableComparison {
 public:
  void add(Side side, const std::vector<Digest>& digests);
  [[nodiscard]] Outcome of_mirror(Extent source, Extent copy) const;
  // Returns the result for a merged topic, one that clients write in several regions. `copied` is
  // the source offset that the link had reached before this cluster's log was read.
  [[nodiscard]] Outcome of_merge(Extent source, Extent copy, base::Offset copied,
                                 base::ProducerId source_origin) const;

 private:
  struct Last {
    base::Offset offset{-1};
    std::uint64_t content = 0;
    links::Version version;
    base::Timestamp time{-1};
    // True if the key has a record, and that record is not a tombstone.
    bool is_live = false;
  };
  struct Key {
    Last source;
    Last copy;
    // The entry is that of a record without a key.
    bool is_keyless = false;

    [[nodiscard]] Difference difference() const;
  };
  struct LowBits {
    std::size_t operator()(const base::Hash128& hash) const { return hash.low; }
  };

  boost::unordered_flat_map<base::Hash128, Key, LowBits> keys_;
};

}  // namespace moldau::link_verify
