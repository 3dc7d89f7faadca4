// Tables and runs against a plain list of entries.
#include "lookup/internal/run_format.h"

#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "base/sip_hash.h"
#include "lookup/internal/key_table.h"

namespace moldau::lookup::internal {
namespace {

using base::Offset;
using base::Timestamp;

struct BuiltRun {
  base::SharedBytes file;
  RunSummary summary;
};

std::uint64_t hash_of_number(std::uint64_t number) { return base::Rng(number).next() >> 16; }

// A third belongs to one key, whose entries fill many blocks. Times go back and forth.
std::vector<KeyEntry> drawn_entries(base::Rng& rng, std::int64_t from, std::int64_t upto) {
  std::vector<KeyEntry> entries;
  for (std::int64_t offset = from; offset < upto; ++offset) {
    entries.emplace_back(hash_of_number(rng.chance(1, 3) ? 0 : rng.below(500)), Offset(offset),
                         Timestamp(offset + rng.between(-50, 50)), std::nullopt);
  }
  return entries;
}

KeyTable table_of(const std::vector<KeyEntry>& entries) {
  KeyTable table;
  table.add({.from = entries.front().offset(), .upto = entries.back().offset() + 1}, entries, 1);
  return table;
}

BuiltRun run_of(const KeyTable& table) {
  RunBuilder builder({}, table.coverage(), table.size());
  for (const KeyEntry& entry : table.sorted()) builder.add(entry);
  builder.finish();
  return {.file = builder.take_bytes(), .summary = builder.take_summary()};
}

base::SharedBytes blocks_of(const BuiltRun& run, std::size_t first, std::size_t count) {
  const std::size_t size = run.summary.bytes_of_blocks(first, count);
  return size == 0 ? base::SharedBytes() : run.file.slice(first * kBlockBytes, size);
}

std::optional<KeyEntry> newest_in(const BuiltRun& run, const Probe& probe) {
  if (!run.summary.may_have(probe.hash)) return std::nullopt;
  for (auto block = run.summary.next_block(probe, 0); block;
       block = run.summary.next_block(probe, *block + 1)) {
    std::vector<KeyEntry> entries;
    EXPECT_TRUE(decode_blocks(blocks_of(run, *block, 1).span(), *block, entries));
    for (const KeyEntry& entry : entries) {
      if (probe.matches(entry)) return entry;
    }
  }
  return std::nullopt;
}

std::optional<RunSummary> summary_in(base::Bytes file) {
  const auto size = summary_bytes(file, file.size());
  return size ? decode_summary(file.last(*size)) : std::nullopt;
}

TEST(KeyEntry, KeepsItsFieldsApart) {
  const RecordPlace place{.position = RecordPlace::kMask - 1, .check = 0xABCDEF};
  const KeyEntry entry(kEntryFieldMax, Offset(kEntryFieldMax - 1), Timestamp(7), place);
  EXPECT_EQ(entry.hash(), std::uint64_t{kEntryFieldMax});
  EXPECT_EQ(entry.offset(), Offset(kEntryFieldMax - 1));
  EXPECT_EQ(entry.time(), KeyEntry::stored_time(Timestamp(7)));
  ASSERT_TRUE(entry.place().has_value());
  EXPECT_EQ(entry.place()->position, place.position);
  EXPECT_EQ(entry.place()->check, place.check);
  EXPECT_TRUE(KeyEntry(1, Offset(0), Timestamp(0), RecordPlace()).place().has_value());
  EXPECT_FALSE(KeyEntry(1, Offset(0), Timestamp(INT64_MAX), std::nullopt).place().has_value());
  EXPECT_LT(KeyEntry::stored_time(Timestamp(-5)), KeyEntry::stored_time(Timestamp(0)));
}

TEST(RunFormat, TableAndRunFindWhatAScanFinds) {
  base::Rng rng(1);
  const std::vector<KeyEntry> entries = drawn_entries(rng, 0, 3000);
  KeyTable table = table_of(entries);
  BuiltRun run = run_of(table);
  const auto read = summary_in(run.file.span());
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->coverage, table.coverage());
  run.summary = *read;
  for (int i = 0; i < 2000; ++i) {
    Probe probe{.hash = hash_of_number(rng.chance(1, 3) ? 0 : rng.below(600)),
                .below = Offset(rng.between(0, 3500))};
    if (rng.chance(1, 2)) probe.time_max = rng.below(3000);
    const auto found = std::find_if(entries.rbegin(), entries.rend(),
                                    [&](const KeyEntry& entry) { return probe.matches(entry); });
    const auto wanted = found == entries.rend() ? std::nullopt : std::optional(*found);
    ASSERT_EQ(table.newest(probe), wanted) << i;
    ASSERT_EQ(newest_in(run, probe), wanted) << i;
  }
}

TEST(RunFormat, ATableSortsAlsoHashesThatBeginAlike) {
  base::Rng rng(4);
  for (const std::int64_t size : {1, 2, 3, 200, 5000}) {
    std::vector<KeyEntry> entries;
    for (std::int64_t offset = 0; offset < size; ++offset) {
      const std::uint64_t hash = hash_of_number(rng.below(rng.chance(1, 2) ? 3 : 10'000));
      entries.emplace_back(hash ^ rng.below(4), Offset(offset), Timestamp(0), std::nullopt);
    }
    const std::vector<KeyEntry> sorted = table_of(entries).sorted();
    std::ranges::sort(entries, &KeyEntry::comes_before);
    EXPECT_TRUE(sorted == entries) << size;
  }
  EXPECT_TRUE(KeyTable().sorted().empty());
}

// Stored runs must stay readable. The hash is of the file that 0.4.0 makes of them.
TEST(RunFormat, TheBytesOfARunStay) {
  base::Rng rng(5);
  const BuiltRun run = run_of(table_of(drawn_entries(rng, 0, 3000)));
  EXPECT_EQ(base::sip_hash_low({}, run.file.span()), 6658662327752713448U);
}

TEST(RunFormat, TheFilterTurnsMostAbsentHashesAway) {
  std::vector<KeyEntry> entries;
  for (std::uint64_t i = 0; i < 20'000; ++i) {
    entries.emplace_back(hash_of_number(i), Offset(static_cast<std::int64_t>(i)), Timestamp(0),
                         std::nullopt);
  }
  const BuiltRun run = run_of(table_of(entries));
  int passed = 0;
  for (std::uint64_t i = 20'000; i < 40'000; ++i) passed += run.summary.may_have(hash_of_number(i));
  EXPECT_LT(passed, 200);
}

TEST(RunFormat, EveryChangedByteIsNoticed) {
  base::Rng rng(2);
  const BuiltRun run = run_of(table_of(drawn_entries(rng, 0, 140)));
  const std::size_t blocks = run.summary.bytes_of_blocks(0, 2);
  for (std::size_t at = 0; at < run.file.size(); ++at) {
    std::vector<std::byte> file(run.file.span().begin(), run.file.span().end());
    file[at] ^= std::byte{4};
    std::vector<KeyEntry> entries;
    EXPECT_FALSE(summary_in(file) && decode_blocks(base::Bytes(file).first(blocks), 0, entries))
        << at;
  }
  EXPECT_FALSE(summary_in(run.file.span().subspan(1)).has_value());
}

TEST(RunFormat, AMergeEqualsOneRunOfAll) {
  base::Rng rng(3);
  std::vector<KeyEntry> all;
  std::vector<BuiltRun> runs;
  for (const std::int64_t size : {900, 1, 128, 2000, 300}) {
    const auto part = drawn_entries(rng, std::ssize(all), std::ssize(all) + size);
    all.insert(all.end(), part.begin(), part.end());
    runs.push_back(run_of(table_of(part)));
  }
  all.erase(all.begin(), all.begin() + 100);
  const KeyTable whole = table_of(all);
  RunMerger merger(RunBuilder({}, whole.coverage(), whole.size()), Offset(100), runs.size());
  std::vector<std::size_t> next(runs.size(), 0);
  base::ByteChain file;
  while (!merger.done()) {
    for (std::size_t i = 0; i < runs.size(); ++i) {
      if (!merger.wants(i)) continue;
      merger.feed(i, blocks_of(runs[i], next[i], 2), next[i]);
      next[i] += 2;
    }
    ASSERT_EQ(merger.merge(), std::nullopt);
    file.append(merger.builder().take_bytes());
  }
  EXPECT_TRUE(file.flatten() == run_of(whole).file);
}

TEST(RunFormat, MergesKeepRunsFewAndRewriteLittle) {
  std::vector<std::uint64_t> runs;
  std::uint64_t written = 0;
  std::size_t most = 0;
  constexpr std::uint64_t kTables = 4000;
  for (std::uint64_t i = 0; i < kTables; ++i) {
    runs.push_back(1000);
    while (const auto first = pick_merge(runs)) {
      for (std::size_t k = 1; k < kMergedRuns; ++k) {
        runs[*first] += runs[*first + 1];
        runs.erase(runs.begin() + static_cast<std::ptrdiff_t>(*first) + 1);
      }
      written += runs[*first];
    }
    most = std::max(most, runs.size());
  }
  EXPECT_LE(most, 24U);
  EXPECT_LE(written, 7 * kTables * 1000);
}

}  // namespace
}  // namespace moldau::lookup::internal
