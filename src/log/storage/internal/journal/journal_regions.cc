#include "storage/internal/journal/journal_regions.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "rt/work.h"

namespace moldau::storage::internal {

namespace {

// In memory at one time.
constexpr std::size_t kRegionsAtOnceMax = 3;

// A crash during a round leaves entries of which only a part arrived: nobody was told of them.
bool is_whole(const ParsedEntry& entry, const base::SharedBytes& bytes) {
  if (entry.header.kind != EntryKind::kAppend) return true;
  return batches_are_whole(entry.header, bytes.slice(entry.body_at, entry.header.body_bytes));
}

// Rounds are written one after the other, so that only the last one may have been cut short. What
// it has behind a gap does not count: nobody was told of it.
std::uint64_t end_of_last(const JournalRegion& region, const std::vector<ParsedEntry>& entries) {
  std::uint64_t number = region.header.first_entry;
  std::uint64_t round = 0;
  std::optional<std::uint64_t> gap;  // in that round
  for (const ParsedEntry& entry : entries) {
    const EntryHeader& header = entry.header;
    if (header.round != round) gap.reset();
    round = header.round;
    if (!gap.has_value() && std::max(number, round) < header.number) gap = std::max(number, round);
    number = header.number + 1;
  }
  return gap.value_or(number);
}

}  // namespace

ReadRegion parse_region(base::SharedBytes bytes, const JournalRegion& region,
                        std::optional<std::uint64_t> next) {
  ReadRegion read{.bytes = std::move(bytes), .entries = {}, .end_entry = 0};
  const auto end = region.end_entry.has_value() ? region.end_entry : next;
  const std::uint64_t end_or_all = end.value_or(std::numeric_limits<std::uint64_t>::max());
  std::uint64_t number = region.header.first_entry;
  std::size_t at = kRegionHeaderBytes;
  while (auto found =
             find_entry(read.bytes.span(), at, region.header.journal_id, number, end_or_all)) {
    at = found->at + found->entry.size;
    number = found->entry.header.number + 1;
    found->entry.body_at += found->at;
    if (region.end_entry.has_value() || is_whole(found->entry, read.bytes)) {
      read.entries.push_back(std::move(found->entry));
    }
  }
  read.end_entry = end.has_value() ? *end : end_of_last(region, read.entries);
  std::erase_if(read.entries,
                [&](const ParsedEntry& entry) { return entry.header.number >= read.end_entry; });
  return read;
}

// Without what cannot be read, acknowledged records might be missing for ever after an error that
// passes: the start ends here.
rt::Task<Result<base::SharedBytes>> read_slot(const Journal& journal, std::size_t slot,
                                              std::size_t size) {
  base::ByteBuffer buffer(size);
  const std::uint64_t position = journal.slot_position(slot);
  const auto count =
      co_await journal.loop().disk().read_at(journal.file(), position, buffer.extend(size));
  if (!count) {
    auto failed = io_error("read", journal.file()->path(), count.error());
    failed.error().message += ", at byte " + std::to_string(position) +
                              "; acknowledged records may be in this file alone. Start again when "
                              "the disk is well, or remove the file to give up what only it holds";
    co_return failed;
  }
  buffer.shrink(*count);
  co_return buffer.freeze();
}

RegionReader::RegionReader(const Journal& journal, std::span<const JournalRegion> regions)
    : journal_(&journal),
      regions_(regions),
      read_(regions.size()),
      changed_(journal.loop()),
      reading_(journal.loop()) {}

rt::Task<Result<ReadRegion>> RegionReader::next() {
  ASSERT(taken_ < regions_.size());
  const std::size_t ahead = std::min(regions_.size(), taken_ + kRegionsAtOnceMax);
  while (started_ < ahead) reading_.spawn(read(started_++));
  std::optional<Result<ReadRegion>>& read = read_[taken_++];
  while (!read.has_value()) co_await changed_.wait();
  Result<ReadRegion> region = *std::exchange(read, std::nullopt);
  co_return region;
}

rt::Task<> RegionReader::read(std::size_t index) {
  const JournalRegion& region = regions_[index];
  std::optional<std::uint64_t> next;
  if (index + 1 < regions_.size()) next = regions_[index + 1].header.first_entry;
  auto bytes = co_await read_slot(*journal_, region.slot, journal_->found()->region_bytes);
  if (bytes) {
    read_[index] = co_await rt::run_work(
        journal_->loop(),
        [bytes = std::move(*bytes), region, next] { return parse_region(bytes, region, next); });
  } else {
    read_[index] = std::unexpected(std::move(bytes).error());
  }
  changed_.notify_all();
}

}  // namespace moldau::storage::internal
