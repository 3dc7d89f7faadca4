// A run is a file with the entries of a range of offsets, sorted by hash, and never changed:
//   blocks   of kBlockEntries entries and a checksum; the last one may be shorter
//   fences   one for each block
//   filter   a Bloom filter of the hashes, whose bits for one hash lie in one cache line
//   footer   what it covers, the sizes, checksums
// Fences and filter stay in memory, if there is room. Numbers are in the machine's byte order:
// another machine takes the file for damaged, and builds its own. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "lookup/internal/key_entry.h"

namespace moldau::lookup::internal {

inline constexpr std::size_t kBlockEntries = 128;
inline constexpr std::size_t kBlockBytes = kBlockEntries * sizeof(KeyEntry) + sizeof(std::uint32_t);
inline constexpr std::size_t kRunFooterBytes = 96;
// So many runs become one at a time, unless it would have more than kRunEntriesMax.
inline constexpr std::size_t kMergedRuns = 8;
inline constexpr std::uint64_t kRunEntriesMax = std::uint64_t{16} << 20;

struct Fence {
  std::uint64_t hash = 0;  // this and the offset: of the block's first entry
  std::int64_t offset = 0;
  std::uint64_t time_min = 0;
};

struct RunSummary {
  base::TopicIdPartition log;
  Coverage coverage;
  std::uint64_t entries = 0;
  std::uint64_t hashes = 0;  // different ones
  // Both are empty when there is no room for them.
  std::vector<Fence> fences;
  std::vector<std::uint64_t> filter;

  [[nodiscard]] std::size_t blocks() const { return (entries + kBlockEntries - 1) / kBlockEntries; }
  [[nodiscard]] std::size_t memory_bytes() const {
    return (fences.capacity() * sizeof(Fence)) + (filter.capacity() * sizeof(std::uint64_t));
  }
  [[nodiscard]] bool may_have(std::uint64_t hash) const;
  // The first block from `block` on that may hold a match, by the fences.
  [[nodiscard]] std::optional<std::size_t> next_block(const Probe& probe, std::size_t block) const;
  // Of `count` blocks from `first` on, as far as the run has them.
  [[nodiscard]] std::size_t bytes_of_blocks(std::size_t first, std::size_t count) const;
};

// Appends the entries of whole blocks, the first of which has that number. False: damaged.
[[nodiscard]] bool decode_blocks(base::Bytes bytes, std::size_t first, std::vector<KeyEntry>& into);

// From the last kRunFooterBytes of a file of that size: how many of its last bytes are the summary.
[[nodiscard]] std::optional<std::size_t> summary_bytes(base::Bytes footer, std::uint64_t file_size);
[[nodiscard]] std::optional<RunSummary> decode_summary(base::Bytes bytes);
// The same without fences and filter, from the last kRunFooterBytes.
[[nodiscard]] std::optional<RunSummary> decode_bare_summary(base::Bytes bytes);

// What the filter of so many hashes takes.
[[nodiscard]] std::size_t filter_bytes(std::uint64_t hashes);

// Finds the block in which the matches of a probe begin, without fences. Hashes are evenly spread,
// so it goes by proportion and needs few blocks.
class BlockSearch {
 public:
  BlockSearch(const Probe& probe, std::size_t blocks) : probe_(probe), high_(blocks) {}

  // The block to show to see(); nothing when the search has ended.
  [[nodiscard]] std::optional<std::size_t> next() const;
  void see(std::size_t block, std::span<const KeyEntry> entries);
  // No match lies in an earlier block.
  [[nodiscard]] std::size_t first() const { return low_; }

 private:
  Probe probe_;
  // The first entry that does not come before the matches is in a block from low_ to high_.
  std::size_t low_ = 0;
  std::size_t high_;
  std::uint64_t low_hash_ = 0;
  std::uint64_t high_hash_ = kEntryFieldMax;
  int seen_ = 0;
};

class RunBuilder {
 public:
  // With more hashes than `hashes_max` the filter lets more absent ones pass.
  RunBuilder(base::TopicIdPartition log, const Coverage& coverage, std::uint64_t hashes_max);

  // In the order of a run.
  void add(const KeyEntry& entry) {
    block_[filled_++] = entry;
    if (filled_ == kBlockEntries) end_block();
  }
  void finish();
  // The next bytes of the file.
  [[nodiscard]] base::SharedBytes take_bytes() { return bytes_.freeze(); }
  void reserve(std::size_t entries);
  // After finish().
  [[nodiscard]] RunSummary take_summary() { return std::move(summary_); }

 private:
  void end_block();
  void add_to_filter(std::span<const KeyEntry> block);

  RunSummary summary_;
  std::vector<KeyEntry> block_;
  std::size_t filled_ = 0;  // of block_
  std::uint64_t last_hash_ = ~std::uint64_t{0};
  base::ByteBuffer bytes_;
};

// Makes one run of several, piece by piece.
class RunMerger {
 public:
  // Of kMergedRuns inputs at most. Entries below the builder's coverage are left out.
  RunMerger(RunBuilder builder, base::Offset from, std::size_t inputs)
      : builder_(std::move(builder)), from_(from), inputs_(inputs) {}

  // Whether the input is to be fed before the next merge().
  [[nodiscard]] bool wants(std::size_t input) const;
  // The input's next blocks; none at its end.
  void feed(std::size_t input, base::SharedBytes blocks, std::size_t first);
  // Goes on until an input is wanted or all is done. Yields the input that is damaged, if one is.
  [[nodiscard]] std::optional<std::size_t> merge();
  [[nodiscard]] bool done() const { return done_; }
  [[nodiscard]] RunBuilder& builder() { return builder_; }

 private:
  struct Input {
    base::SharedBytes blocks;
    std::size_t first = 0;
    std::vector<KeyEntry> entries;
    std::size_t next = 0;
    bool ended = false;
  };

  [[nodiscard]] bool merge_decoded();

  RunBuilder builder_;
  base::Offset from_;
  std::vector<Input> inputs_;
  bool done_ = false;
};

// Of runs with so many entries, the oldest first: the first of kMergedRuns that should become one.
[[nodiscard]] std::optional<std::size_t> pick_merge(std::span<const std::uint64_t> entries);

}  // namespace moldau::lookup::internal
