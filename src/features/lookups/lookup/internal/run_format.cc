// Writes, reads and merges runs.
#include "lookup/internal/run_format.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <numeric>
#include <utility>

#include "base/assert.h"
#include "base/crc32c.h"

namespace moldau::lookup::internal {
namespace {

constexpr std::uint64_t kRunMagic = 0x315359454B444C4DULL;  // "MLDKEYS1"
// About 0.5 % of absent hashes pass.
constexpr std::uint64_t kFilterBitsAHash = 12;
constexpr int kFilterProbes = 7;
constexpr std::size_t kLineWords = 8;
constexpr std::uint64_t kLineBits = 64 * kLineWords;

struct RunFooter {
  std::uint64_t magic = kRunMagic;
  std::uint64_t topic_high = 0;
  std::uint64_t topic_low = 0;
  std::int64_t from = 0;
  std::int64_t upto = 0;
  std::int64_t cleaned_upto = 0;
  std::uint64_t entries = 0;
  std::uint64_t hashes = 0;
  std::uint64_t filter_lines = 0;
  std::int32_t partition = 0;
  std::int32_t last_epoch = 0;
  std::uint64_t doubtful = 0;
  std::uint32_t summary_check = 0;  // of fences and filter
  std::uint32_t check = 0;          // of all before it

  [[nodiscard]] std::uint32_t own_check() const {
    return base::crc32c(std::as_bytes(std::span(this, 1)).first(offsetof(RunFooter, check)));
  }
  [[nodiscard]] std::uint64_t blocks() const {
    return (entries + kBlockEntries - 1) / kBlockEntries;
  }
  [[nodiscard]] std::uint64_t summary_size() const {
    return blocks() * sizeof(Fence) + filter_lines * kLineBits / 8 + kRunFooterBytes;
  }
};
static_assert(sizeof(RunFooter) == kRunFooterBytes && sizeof(KeyEntry) == 24);

std::optional<RunFooter> decode_footer(base::Bytes bytes) {
  if (bytes.size() < kRunFooterBytes) return std::nullopt;
  RunFooter footer;
  std::memcpy(&footer, bytes.last(kRunFooterBytes).data(), kRunFooterBytes);
  constexpr std::uint64_t kCountMax = std::uint64_t{1} << 32;
  const bool sane = footer.entries < kCountMax && footer.hashes <= footer.entries &&
                    footer.filter_lines > 0 && footer.filter_lines < kCountMax &&
                    footer.from >= 0 && footer.from < footer.upto;
  if (footer.magic != kRunMagic || footer.check != footer.own_check() || !sane) return std::nullopt;
  return footer;
}

// By the first bits, so that a builder fills the filter from front to back.
std::size_t filter_line(std::uint64_t hash, std::size_t words) {
  return static_cast<std::size_t>((hash >> (kHashBits - 32)) * (words / kLineWords) >> 32) *
         kLineWords;
}

// Nine of its bits for each probe, from the highest on.
std::uint64_t filter_bits(std::uint64_t hash) {
  hash *= 0x9E3779B97F4A7C15ULL;
  return (hash ^ hash >> 32) * 0xD6E8FEB86659FD93ULL;
}

// 0 or 1 for each bit of a line.
using LineFlags = std::array<std::uint8_t, kLineBits>;

void set_flagged_bits(const LineFlags& flags, std::span<std::uint64_t, kLineWords> line) {
  static_assert(std::endian::native == std::endian::little);
  // The product's highest byte has the lowest bit of each of eight bytes.
  constexpr std::uint64_t kGather = 0x0102040810204080ULL;
  for (std::size_t word = 0; word < kLineWords; ++word) {
    std::uint64_t bits = 0;
#pragma clang loop unroll(full)
    for (std::size_t bit = 0; bit < 64; bit += 8) {
      std::uint64_t eight = 0;
      std::memcpy(&eight, &flags[(64 * word) + bit], sizeof eight);
      bits |= (eight * kGather >> 56) << bit;
    }
    line[word] |= bits;
  }
}

// In pairs, so that few comparisons wait for each other.
std::uint64_t least_of(const std::array<std::uint64_t, kMergedRuns>& all) {
  static_assert(kMergedRuns == 8);
  const auto less = [](std::uint64_t a, std::uint64_t b) { return b < a ? b : a; };
  return less(less(less(all[0], all[1]), less(all[2], all[3])),
              less(less(all[4], all[5]), less(all[6], all[7])));
}

template <class T>
void copy_items(base::Bytes from, std::vector<T>& into) {
  const std::size_t had = into.size();
  into.resize(had + from.size() / sizeof(T));
  std::ranges::copy(from, std::as_writable_bytes(std::span(into).subspan(had)).begin());
}

}  // namespace

bool RunSummary::may_have(std::uint64_t hash) const {
  if (filter.empty()) return true;
  const std::size_t line = filter_line(hash, filter.size());
  std::uint64_t bits = filter_bits(hash);
  for (int i = 0; i < kFilterProbes; ++i, bits <<= 9) {
    if ((filter[line + (bits >> 61)] >> (bits >> 55 & 63) & 1) == 0) return false;
  }
  return true;
}

std::optional<std::size_t> RunSummary::next_block(const Probe& probe, std::size_t block) const {
  // Matches begin in the last block that begins before them.
  const auto behind = std::ranges::partition_point(fences, [&](const Fence& fence) {
    return fence.hash != probe.hash ? fence.hash < probe.hash : fence.offset >= probe.below.value();
  });
  const auto before = static_cast<std::size_t>(behind - fences.begin());
  if (before > block) block = before - 1;
  for (; block < fences.size() && fences[block].hash <= probe.hash; ++block) {
    if (fences[block].time_min <= probe.time_max) return block;
  }
  return std::nullopt;
}

std::size_t RunSummary::bytes_of_blocks(std::size_t first, std::size_t count) const {
  if (first >= blocks()) return 0;
  count = std::min(count, blocks() - first);
  const std::size_t held = std::min(count * kBlockEntries, entries - first * kBlockEntries);
  return held * sizeof(KeyEntry) + count * sizeof(std::uint32_t);
}

bool decode_blocks(base::Bytes bytes, std::size_t first, std::vector<KeyEntry>& into) {
  for (auto number = static_cast<std::uint32_t>(first); !bytes.empty(); ++number) {
    const base::Bytes block = bytes.first(std::min(bytes.size(), kBlockBytes));
    std::uint32_t check = 0;
    if (block.size() % sizeof(KeyEntry) != sizeof check) return false;
    std::memcpy(&check, block.last(sizeof check).data(), sizeof check);
    const base::Bytes content = block.first(block.size() - sizeof check);
    if (check != base::crc32c(content, number)) return false;
    copy_items(content, into);
    bytes = bytes.subspan(block.size());
  }
  return true;
}

std::optional<std::size_t> summary_bytes(base::Bytes footer, std::uint64_t file_size) {
  const std::optional<RunFooter> read = decode_footer(footer);
  if (!read) return std::nullopt;
  const std::uint64_t blocks =
      read->entries * sizeof(KeyEntry) + read->blocks() * sizeof(std::uint32_t);
  if (blocks + read->summary_size() != file_size) return std::nullopt;
  return read->summary_size();
}

std::optional<RunSummary> decode_bare_summary(base::Bytes bytes) {
  const std::optional<RunFooter> footer = decode_footer(bytes);
  if (!footer) return std::nullopt;
  RunSummary summary;
  summary.log = {.topic_id = base::TopicId({.msb = footer->topic_high, .lsb = footer->topic_low}),
                 .partition = base::PartitionIndex(footer->partition)};
  summary.coverage = {.from = base::Offset(footer->from),
                      .upto = base::Offset(footer->upto),
                      .last_epoch = base::LeaderEpoch(footer->last_epoch),
                      .cleaned_upto = base::Offset(footer->cleaned_upto),
                      .doubtful = footer->doubtful != 0};
  summary.entries = footer->entries;
  summary.hashes = footer->hashes;
  return summary;
}

std::optional<RunSummary> decode_summary(base::Bytes bytes) {
  const std::optional<RunFooter> footer = decode_footer(bytes);
  std::optional<RunSummary> summary = decode_bare_summary(bytes);
  if (!footer || !summary || footer->summary_size() != bytes.size()) return std::nullopt;
  bytes = bytes.first(bytes.size() - kRunFooterBytes);
  if (base::crc32c(bytes) != footer->summary_check) return std::nullopt;
  copy_items(bytes.first(footer->blocks() * sizeof(Fence)), summary->fences);
  copy_items(bytes.subspan(footer->blocks() * sizeof(Fence)), summary->filter);
  return summary;
}

std::size_t filter_bytes(std::uint64_t hashes) {
  return ((hashes * kFilterBitsAHash / kLineBits) + 1) * kLineWords * sizeof(std::uint64_t);
}

std::optional<std::size_t> BlockSearch::next() const {
  // The many versions of one key upset the proportion.
  constexpr int kGuessesMax = 4;
  if (low_ >= high_) return std::nullopt;
  if (seen_ >= kGuessesMax) return std::midpoint(low_, high_ - 1);
  const double part = static_cast<double>(probe_.hash - low_hash_) /
                      static_cast<double>(high_hash_ - low_hash_ + 1);
  return low_ + static_cast<std::size_t>(part * static_cast<double>(high_ - low_));
}

void BlockSearch::see(std::size_t block, std::span<const KeyEntry> entries) {
  const auto is_before = [this](const KeyEntry& entry) {
    return entry.hash() != probe_.hash ? entry.hash() < probe_.hash
                                       : entry.offset() >= probe_.below;
  };
  ++seen_;
  if (is_before(entries.back())) {
    low_ = block + 1;
    low_hash_ = entries.back().hash();
    return;
  }
  high_ = block;
  high_hash_ = entries.front().hash();
  if (is_before(entries.front())) low_ = block;
}

RunBuilder::RunBuilder(base::TopicIdPartition log, const Coverage& coverage,
                       std::uint64_t hashes_max) {
  summary_.log = log;
  summary_.coverage = coverage;
  summary_.filter.assign(filter_bytes(hashes_max) / sizeof(std::uint64_t), 0);
  block_.resize(kBlockEntries);
}

void RunBuilder::reserve(std::size_t entries) {
  bytes_.reserve(bytes_.size() + (entries / kBlockEntries + 2) * kBlockBytes);
}

// Neighbours have their bits in one line. Set one by one, each would wait for the one before it; so
// they are gathered as bytes, which needs no read.
void RunBuilder::add_to_filter(std::span<const KeyEntry> block) {
  const std::span<std::uint64_t> filter(summary_.filter);
  std::uint64_t last = last_hash_;
  std::uint64_t hashes = 0;
  for (auto entry = block.begin(), end = block.end(); entry != end;) {
    const std::size_t line = filter_line(entry->hash(), filter.size());
    LineFlags flags{};
    for (; entry != end && filter_line(entry->hash(), filter.size()) == line; ++entry) {
      hashes += std::exchange(last, entry->hash()) != entry->hash() ? 1U : 0U;
      std::uint64_t bits = filter_bits(last);
#pragma clang loop unroll(full)
      for (int i = 0; i < kFilterProbes; ++i, bits <<= 9) flags[bits >> 55] = 1;
    }
    set_flagged_bits(flags, filter.subspan(line).first<kLineWords>());
  }
  last_hash_ = last;
  summary_.hashes += hashes;
}

void RunBuilder::end_block() {
  const auto block = std::span<const KeyEntry>(block_).first(std::exchange(filled_, 0));
  add_to_filter(block);
  const base::Bytes content = std::as_bytes(block);
  const std::uint32_t check =
      base::crc32c(content, static_cast<std::uint32_t>(summary_.fences.size()));
  bytes_.append(content);
  bytes_.append(std::as_bytes(std::span(&check, 1)));
  std::uint64_t time_min = block.front().time();
  for (const KeyEntry& entry : block) time_min = std::min(time_min, entry.time());
  summary_.fences.push_back({.hash = block.front().hash(),
                             .offset = block.front().offset().value(),
                             .time_min = time_min});
  summary_.entries += block.size();
}

void RunBuilder::finish() {
  if (filled_ > 0) end_block();
  summary_.fences.shrink_to_fit();
  const base::Bytes fences = std::as_bytes(std::span(summary_.fences));
  const base::Bytes filter = std::as_bytes(std::span(summary_.filter));
  const Coverage& coverage = summary_.coverage;
  RunFooter footer{.topic_high = summary_.log.topic_id.uuid.msb,
                   .topic_low = summary_.log.topic_id.uuid.lsb,
                   .from = coverage.from.value(),
                   .upto = coverage.upto.value(),
                   .cleaned_upto = coverage.cleaned_upto.value(),
                   .entries = summary_.entries,
                   .hashes = summary_.hashes,
                   .filter_lines = summary_.filter.size() / kLineWords,
                   .partition = summary_.log.partition.value(),
                   .last_epoch = coverage.last_epoch.value(),
                   .doubtful = coverage.doubtful ? 1U : 0U,
                   .summary_check = base::crc32c(filter, base::crc32c(fences))};
  footer.check = footer.own_check();
  bytes_.reserve(bytes_.size() + footer.summary_size());
  bytes_.append(fences);
  bytes_.append(filter);
  bytes_.append(std::as_bytes(std::span(&footer, 1)));
}

// Also before it runs dry, so that one merge() gets far.
bool RunMerger::wants(std::size_t input) const {
  const Input& one = inputs_[input];
  return !one.ended && (one.entries.size() - one.next) * 2 <= one.entries.size();
}

void RunMerger::feed(std::size_t input, base::SharedBytes blocks, std::size_t first) {
  Input& one = inputs_[input];
  one.ended = blocks.empty();
  one.blocks = std::move(blocks);
  one.first = first;
}

std::optional<std::size_t> RunMerger::merge() {
  ASSERT(inputs_.size() <= kMergedRuns);
  std::size_t waiting = 0;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    Input& one = inputs_[i];
    if (!one.blocks.empty()) {
      const auto used = static_cast<std::ptrdiff_t>(std::exchange(one.next, 0));
      one.entries.erase(one.entries.begin(), one.entries.begin() + used);
      const base::SharedBytes blocks = std::exchange(one.blocks, {});
      if (!decode_blocks(blocks.span(), one.first, one.entries)) return i;
    }
    waiting += one.entries.size() - one.next;
  }
  builder_.reserve(waiting);
  if (!merge_decoded()) return std::nullopt;
  builder_.finish();
  done_ = true;
  return std::nullopt;
}

// False when an input is wanted.
bool RunMerger::merge_decoded() {
  // A head is an input's next hash and then its rank: of equal hashes the newer run's come first.
  constexpr std::uint64_t kEnded = ~std::uint64_t{0};
  std::array<std::uint64_t, kMergedRuns> heads{};
  std::array<std::span<const KeyEntry>, kMergedRuns> left;
  const auto head_of = [&left](std::size_t rank) {
    return left[rank].empty() ? kEnded : (left[rank].front().hash() * kMergedRuns) + rank;
  };
  const auto input = [this](std::size_t rank) -> Input& {
    return inputs_[inputs_.size() - 1 - rank];
  };
  for (std::size_t rank = 0; rank < kMergedRuns; ++rank) {
    if (rank < inputs_.size()) {
      left[rank] = std::span(input(rank).entries).subspan(input(rank).next);
    }
    heads[rank] = head_of(rank);
  }
  std::uint64_t least = least_of(heads);
  for (; least != kEnded; least = least_of(heads)) {
    const std::size_t rank = least % kMergedRuns;
    const KeyEntry& entry = left[rank].front();
    left[rank] = left[rank].subspan(1);
    heads[rank] = head_of(rank);
    if (entry.offset() >= from_) builder_.add(entry);
    if (left[rank].empty() && !input(rank).ended) break;
  }
  for (std::size_t rank = 0; rank < inputs_.size(); ++rank) {
    input(rank).next = input(rank).entries.size() - left[rank].size();
  }
  return least == kEnded;
}

// An entry is written again only when its run at least triples.
std::optional<std::size_t> pick_merge(std::span<const std::uint64_t> entries) {
  for (std::size_t first = 0; first + kMergedRuns <= entries.size(); ++first) {
    const auto window = entries.subspan(first, kMergedRuns);
    const std::uint64_t all = std::accumulate(window.begin(), window.end(), std::uint64_t{0});
    if (all <= kRunEntriesMax && 3 * window.front() <= all) return first;
  }
  return std::nullopt;
}

}  // namespace moldau::lookup::internal
