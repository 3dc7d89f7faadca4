// Compares one partition of a copy with its source, by digests of their records. Pure; any loop.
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
  std::uint64_t content = 0;  // of key, value, headers and time
  bool is_tombstone = false;
  bool is_abort_marker = false;
  links::Version version;
};

// Of the records from offset `from` on. `holder`: the origin of those that the log's own cluster
// has written, if the topic is merged. The error is a sentence.
[[nodiscard]] std::expected<std::vector<Digest>, std::string> digests_of(
    const links::Batches& batches, base::Offset from, base::ProducerId holder,
    record::CodecContexts& contexts);

// An offset is -1 where that side has no such record.
struct Difference {
  base::Offset source_offset{-1};
  base::Offset offset{-1};
  std::string what;  // a sentence

  friend bool operator==(const Difference&, const Difference&) = default;
};

struct Outcome {
  std::int64_t compared = 0;  // records, or keys
  // Offsets of a log, or keys of a table, that the link has not copied yet.
  std::int64_t behind = 0;
  // Offsets, or keys, that one side has deleted by its retention or a trim.
  std::int64_t deleted = 0;
  // Keys of a merged table whose last write has not reached the source.
  std::int64_t newer_here = 0;
  std::optional<Difference> difference;  // the first one
};

// What was read of one side: all records from `start` up to `end`.
struct Extent {
  base::Offset start{0};
  base::Offset end{0};
};

// Two logs without compaction have the same record at each offset that both reach.
class LogComparison {
 public:
  // The side's next records. It has no others below `read.end`, and none below `read.start`.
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

// Two compacted logs have the same last record for each key. The source is read first.
class TableComparison {
 public:
  void add(Side side, const std::vector<Digest>& digests);
  [[nodiscard]] Outcome of_mirror(Extent source, Extent copy) const;
  // `copied`: how far the link had read the source before the copy was read.
  [[nodiscard]] Outcome of_merge(Extent source, Extent copy, base::Offset copied,
                                 base::ProducerId source_origin) const;

 private:
  struct Last {
    base::Offset offset{-1};
    std::uint64_t content = 0;
    links::Version version;
    bool is_live = false;  // there is a record, and it is no tombstone
  };
  struct Key {
    Last source;
    Last copy;

    [[nodiscard]] Difference difference() const;
  };
  struct LowBits {
    std::size_t operator()(const base::Hash128& hash) const { return hash.low; }
  };

  boost::unordered_flat_map<base::Hash128, Key, LowBits> keys_;
};

}  // namespace moldau::link_verify
