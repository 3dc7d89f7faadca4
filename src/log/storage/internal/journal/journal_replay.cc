#include "storage/internal/journal/journal_replay.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "record/placeholder.h"
#include "rt/scope.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"

namespace moldau::storage::internal {

namespace {

constexpr std::size_t kLogsAtOnceMax = 128;
// Of entries that are compared with their file and written anew as one.
constexpr std::size_t kRunBytesMax = std::size_t{1} << 20;

// The part of an entry's body below `upto`.
base::SharedBytes cut_body(const base::SharedBytes& body, base::Offset upto) {
  record::BatchIterator batches(body);
  std::size_t end = 0;
  for (;;) {
    const auto batch = batches.next();
    if (!batch || !batch->has_value()) break;
    if ((*batch)->header().last_offset() >= upto) break;
    end = batches.position();
  }
  return body.slice(0, end);
}

// Whether `there` begins with a whole batch that somebody else appended where `ours` belongs. A
// crash may have torn ours in the 21 bytes that its checksum does not cover: then the checksums are
// equal. What stands there because ours was damaged is no batch of somebody's.
bool is_foreign(const base::SharedBytes& there, const base::SharedBytes& ours) {
  const auto batch = record::BatchView::parse(there);
  const auto mine = record::BatchView::parse(ours);
  if (!batch || !mine || !batch->check_crc()) return false;
  if (record::is_placeholder(batch->header())) return false;
  return batch->header().crc != mine->header().crc &&
         batch->header().base_offset >= mine->header().base_offset;
}

// Where `there` stops being what `ours` says, on a batch border.
std::size_t same_batches(const base::SharedBytes& there, const base::SharedBytes& ours) {
  record::BatchIterator batches(ours);
  std::size_t same = 0;
  for (;;) {
    const auto batch = batches.next();
    if (!batch || !batch->has_value()) return same;
    const std::size_t end = batches.position();
    if (end > there.size() || there.slice(same, end - same) != ours.slice(same, end - same)) {
      return same;
    }
    same = end;
  }
}

}  // namespace

rt::Task<Result<ReplayOutcome>> JournalReplay::run() {
  CO_TRY(co_await find_regions());
  CO_TRY(co_await rewrite_newest());
  CO_TRY(co_await read_regions(0, &JournalReplay::plan_region));
  CO_TRY(co_await prepare_logs());
  CO_TRY(co_await read_regions(first_incomplete(), &JournalReplay::apply_region));
  CO_TRY(co_await publish());
  if (!touched_directories_.empty()) touched_directories_.push_back(directory_->path());
  std::ranges::sort(touched_files_);
  const auto twice = std::ranges::unique(touched_files_);
  touched_files_.erase(twice.begin(), twice.end());
  outcome_.adopted.touched = {.files = std::move(touched_files_),
                              .directories = std::move(touched_directories_),
                              .open = std::move(open_files_)};
  co_return std::move(outcome_);
}

rt::Task<Result<void>> JournalReplay::read_regions(std::size_t from, RegionStep step) {
  RegionReader reader(*journal_, std::span(regions_).subspan(from));
  Result<void> outcome;
  for (std::size_t index = from; index < regions_.size() && outcome; ++index) {
    const auto read = co_await reader.next();
    if (read) {
      outcome = co_await (this->*step)(regions_[index], *read);
    } else {
      outcome = std::unexpected(read.error());
    }
  }
  co_await reader.join();
  co_return outcome;
}

// By name, since an earlier topic may have had it.
rt::Task<Result<void>> JournalReplay::each_log(const ReadRegion& read, LogStep step) {
  std::map<std::pair<std::string_view, base::PartitionIndex>, std::vector<LogEntry>> logs;
  for (const ParsedEntry& entry : read.entries) {
    if (live_entry(entry.header) == nullptr) continue;
    logs[{entry.name, entry.header.log.partition}].push_back(
        {.header = entry.header, .body = read.bytes.slice(entry.body_at, entry.header.body_bytes)});
  }
  Result<void> outcome;
  rt::Semaphore turns(*loop_, std::min(kLogsAtOnceMax, logs_at_once_max_));
  rt::Scope running(*loop_);
  for (const auto& [name, entries] : logs) {
    running.spawn(in_turn((this->*step)(entries), turns, outcome));
  }
  co_await running.join();
  co_return outcome;
}

rt::Task<> JournalReplay::in_turn(rt::Task<Result<void>> step, rt::Semaphore& turns,
                                  Result<void>& outcome) {
  co_await turns.acquire(1);
  // The start fails with the first cause.
  if (outcome) {
    Result<void> done = co_await std::move(step);
    if (!done && outcome) outcome = std::move(done);
  }
  turns.release(1);
}

// What the journal says of a log's offsets counts for the topic whose directory is there; an
// earlier topic of the name may have entries, too.
rt::Task<Result<void>> JournalReplay::publish() {
  for (const auto& [key, plan] : plans_) {
    if (plan.ghost) continue;
    const base::TopicPartition name{base::TopicName(plan.topic), key.partition};
    if (plan.removed) outcome_.removed.push_back(name);
    if (plan.removed && !directory_->partitions().contains(name)) continue;
    if (plan.entries.empty()) {
      rt::FileRef file;
      const auto found = CO_TRY(co_await id_in_directory(name, file));
      if (plan.removed && !found.has_value()) outcome_.maybe_removed.push_back(name);
      if (plan.removed || !found.has_value() || !may_be_id(*found, key.topic_id)) continue;
    }
    ReplayedLog& log = outcome_.logs[name];
    log.key = key;
    log.has_id = !plan.entries.empty();
    log.log_start = plan.log_start;
    log.truncated_to = plan.truncated_to;
    for (const LiveEntry& entry : plan.entries) {
      ++outcome_.entries;
      outcome_.bytes += entry.bytes;
      log.journaled_upto = std::max(log.journaled_upto.value_or(entry.keep_upto), entry.keep_upto);
    }
  }
  co_return Result<void>();
}

rt::Task<Result<void>> JournalReplay::find_regions() {
  const JournalHeader& header = *journal_->found();
  for (std::size_t slot = 0; slot < journal_->slot_count(); ++slot) {
    const auto bytes = CO_TRY(co_await read_slot(*journal_, slot, kRegionHeaderBytes));
    const auto region = decode_region_header(bytes.span(), header.journal_id);
    if (!region.has_value() || region->region < header.first_live_region) continue;
    regions_.push_back({.header = *region, .slot = slot, .end_entry = {}});
  }
  std::ranges::sort(regions_, {}, [](const JournalRegion& region) { return region.header.region; });
  for (const JournalRegion& region : regions_) {
    outcome_.adopted.regions.emplace_back(region.header.region, region.slot);
  }
  outcome_.adopted.next_region =
      regions_.empty() ? header.first_live_region : regions_.back().header.region + 1;
  outcome_.adopted.next_entry = regions_.empty() ? 0 : regions_.front().header.first_entry;
  co_return Result<void>();
}

// A round whose sync failed may be in the page cache alone, and logs are served whose tail is
// nowhere else. It was the last one. Adopting the journal syncs it.
rt::Task<Result<void>> JournalReplay::rewrite_newest() {
  if (regions_.empty()) co_return Result<void>();
  const auto written = co_await loop_->disk().rewrite_cached(
      journal_->file(), journal_->slot_position(regions_.back().slot),
      journal_->found()->region_bytes);
  if (!written) co_return io_error("write", journal_->file()->path(), written.error());
  co_return Result<void>();
}

// --- What counts --------------------------------------------------------------------------------

void JournalReplay::report_missing(std::uint64_t first, std::uint64_t end) {
  if (first == end) return;
  LOG_ERROR(loop_->log(), "storage",
            "{journal} lacks entries {first_entry} to {last_entry}: it is damaged",
            journal_->file()->path(), first, end - 1);
  loop_->mark("journal damaged");
  outcome_.damaged = true;
}

// Nearly always the files have it all: then one reading of the journal does.
rt::Task<Result<void>> JournalReplay::plan_region(JournalRegion& region, const ReadRegion& read) {
  std::uint64_t number = region.header.first_entry;
  for (const ParsedEntry& entry : read.entries) {
    report_missing(number, entry.header.number);
    plan_entry(entry);
    number = entry.header.number + 1;
  }
  report_missing(number, read.end_entry);
  region.end_entry = read.end_entry;
  outcome_.adopted.next_entry = read.end_entry;
  co_return co_await each_log(read, &JournalReplay::rewrite_log);
}

void JournalReplay::plan_entry(const ParsedEntry& entry) {
  const EntryHeader& header = entry.header;
  Plan& plan = plans_[header.log];
  plan.topic = std::string(entry.name);
  plan.removed = header.kind == EntryKind::kRemove;
  const auto drop_from = [&](base::Offset offset) {
    std::erase_if(plan.entries, [&](const LiveEntry& live) { return live.base_offset >= offset; });
    for (LiveEntry& live : plan.entries) live.keep_upto = std::min(live.keep_upto, offset);
    plan.truncated_to = std::min(plan.truncated_to.value_or(offset), offset);
  };
  switch (header.kind) {
    case EntryKind::kAppend:
      plan.entries.push_back({.number = header.number,
                              .segment_base = header.segment_base,
                              .base_offset = header.base_offset,
                              .keep_upto = header.end_offset,
                              .bytes = header.body_bytes});
      break;
    case EntryKind::kTruncate:
      drop_from(header.end_offset);
      break;
    case EntryKind::kRestart:
      plan.entries.clear();
      plan.truncated_to = base::Offset(0);
      plan.log_start.reset();
      break;
    case EntryKind::kLogStart:
      plan.log_start = std::max(plan.log_start.value_or(header.end_offset), header.end_offset);
      if (plan.truncated_to < header.base_offset) plan.truncated_to.reset();
      // Older segments are deleted; what is left of the first kept one is needed as a whole.
      std::erase_if(plan.entries,
                    [&](const LiveEntry& live) { return live.segment_base < header.segment_base; });
      break;
    case EntryKind::kRemove:
      plan.entries.clear();
      plan.log_start.reset();
      plan.truncated_to.reset();
      break;
  }
}

JournalReplay::LiveEntry* JournalReplay::live_entry(const EntryHeader& header) {
  const auto plan = plans_.find(header.log);
  if (plan == plans_.end()) return nullptr;
  std::vector<LiveEntry>& entries = plan->second.entries;
  const auto live = std::ranges::lower_bound(entries, header.number, {}, &LiveEntry::number);
  return live != entries.end() && live->number == header.number ? &*live : nullptr;
}

// --- What the files have ------------------------------------------------------------------------

// It may be in the page cache alone. Whoever took an entry back later does not mind: the file says
// the same before and after.
rt::Task<Result<void>> JournalReplay::rewrite_log(std::span<const LogEntry> entries) {
  while (!entries.empty()) {
    const std::size_t count = run_of(entries);
    CO_TRY(co_await rewrite_run(entries.first(count)));
    entries = entries.subspan(count);
  }
  co_return Result<void>();
}

// How many of the first entries follow each other in one file.
std::size_t JournalReplay::run_of(std::span<const LogEntry> entries) {
  std::size_t count = 1;
  std::size_t bytes = entries.front().body.size();
  for (; count < entries.size(); ++count) {
    const EntryHeader& last = entries[count - 1].header;
    const EntryHeader& next = entries[count].header;
    bytes += next.body_bytes;
    const bool follows = next.log == last.log && next.segment_base == last.segment_base &&
                         next.position == last.position + last.body_bytes;
    if (!follows || bytes > kRunBytesMax) break;
  }
  return count;
}

rt::Task<Result<void>> JournalReplay::rewrite_run(std::span<const LogEntry> run) {
  const EntryHeader& first = run.front().header;
  const rt::FileRef file =
      CO_TRY(co_await open_file(segment_path(first), rt::OpenMode::kReadWrite));
  if (file == nullptr) co_return Result<void>();
  const std::size_t size = run.back().header.position + run.back().body.size() - first.position;
  base::ByteBuffer buffer(size);
  const auto count = co_await loop_->disk().read_at(file, first.position, buffer.extend(size));
  if (!count) co_return io_error("read", file->path(), count.error());
  buffer.shrink(*count);
  const base::SharedBytes there = buffer.freeze();
  std::vector<base::Bytes> same;
  std::uint64_t same_from = first.position;
  for (const LogEntry& entry : run) {
    const std::size_t at = entry.header.position - first.position;
    const std::size_t end = at + entry.body.size();
    if (end <= there.size() && there.slice(at, entry.body.size()) == entry.body) {
      same.push_back(entry.body.span());
      live_entry(entry.header)->in_place = true;
      continue;
    }
    CO_TRY(co_await write(file, same_from, same));
    same.clear();
    same_from = first.position + end;
  }
  if (base::planted(base::PlantedBug::kReplayedTwice)) same_from = first.position + size;
  CO_TRY(co_await write(file, same_from, same));
  co_return co_await sync_unless_kept(file);
}

rt::Task<Result<void>> JournalReplay::write(rt::FileRef file, std::uint64_t position,
                                            std::span<const base::Bytes> slices) {
  if (slices.empty()) co_return Result<void>();
  const auto written = co_await loop_->disk().write_at(file, position, slices);
  if (!written) co_return io_error("write", file->path(), written.error());
  co_return Result<void>();
}

// The first region with an entry that its file lacks; behind the last one when there is none.
std::size_t JournalReplay::first_incomplete() const {
  std::uint64_t number = outcome_.adopted.next_entry;
  for (const auto& [key, plan] : plans_) {
    if (plan.ghost) continue;
    const auto missing = std::ranges::find(plan.entries, false, &LiveEntry::in_place);
    if (missing != plan.entries.end()) number = std::min(number, missing->number);
  }
  const auto region = std::ranges::find_if(
      regions_, [&](const JournalRegion& one) { return number < one.end_entry; });
  return static_cast<std::size_t>(region - regions_.begin());
}

// --- Putting the rest in place ------------------------------------------------------------------

rt::Task<Result<void>> JournalReplay::apply_region(JournalRegion&, const ReadRegion& read) {
  co_return co_await each_log(read, &JournalReplay::apply_log);
}

// Where one entry was refused all behind it are kept aside, too.
rt::Task<Result<void>> JournalReplay::apply_log(std::span<const LogEntry> entries) {
  for (std::size_t index = 0; index < entries.size(); ++index) {
    const LogEntry& entry = entries[index];
    Plan& plan = plans_.at(entry.header.log);
    const LiveEntry& live = *live_entry(entry.header);
    if (plan.ghost || (live.in_place && !plan.refused_from.has_value())) continue;
    if (plan.differs && !plan.refused_from.has_value()) {
      const std::size_t count = CO_TRY(co_await append_run(entries.subspan(index)));
      if (count > 0) {
        index += count - 1;
        continue;
      }
    }
    base::SharedBytes body = entry.body;
    if (live.keep_upto < entry.header.end_offset) body = cut_body(body, live.keep_upto);
    if (!plan.refused_from.has_value()) CO_TRY(co_await put_in_place(entry.header, plan, body));
    if (plan.refused_from.has_value()) {
      CO_TRY(co_await keep_refused(entry.header, plan, std::move(body)));
    }
  }
  co_return Result<void>();
}

// Deferred batches come by the thousand, and their file has nothing to compare them with.
rt::Task<Result<std::size_t>> JournalReplay::append_run(std::span<const LogEntry> entries) {
  const EntryHeader& first = entries.front().header;
  const rt::FileRef file = CO_TRY(co_await open_file(segment_path(first), rt::OpenMode::kCreate));
  const auto size = co_await loop_->disk().size(file);
  if (!size) co_return io_error("look at", file->path(), size.error());
  if (*size != first.position) co_return std::size_t{0};
  std::vector<base::Bytes> bodies;
  for (const LogEntry& entry : entries.first(run_of(entries))) {
    if (live_entry(entry.header)->keep_upto < entry.header.end_offset) break;
    bodies.push_back(entry.body.span());
    outcome_.bytes_written += entry.body.size();
  }
  CO_TRY(co_await write(file, first.position, bodies));
  CO_TRY(co_await sync_unless_kept(file));
  co_return bodies.size();
}

base::TopicPartition JournalReplay::name_of(const EntryHeader& header, const Plan& plan) const {
  return {base::TopicName(plan.topic), header.log.partition};
}

void JournalReplay::refuse(Plan& plan, const EntryHeader& header, std::string_view reason) {
  plan.refused_from = header.base_offset;
  ++outcome_.refused;
  LOG_ERROR(loop_->log(), "storage",
            "entry {entry} of {journal} for {partition} at offset {offset} does not fit the log: "
            "{reason}; it is kept beside the segments, and the partition is not served",
            header.number, journal_->file()->path(), name_of(header, plan).to_string(),
            header.base_offset, reason);
  loop_->mark("journal entry refused");
}

// What the log has in the journal from the first refused entry on, in the format of a segment. It
// is synced before its regions are free, as the segments are, so that one log does not keep the
// journal full. A replay that is repeated writes the same again.
rt::Task<Result<void>> JournalReplay::keep_refused(const EntryHeader& header, Plan& plan,
                                                   base::SharedBytes body) {
  const std::string path = directory_->partition_path(name_of(header, plan)) + "/" +
                           file_name(*plan.refused_from, kRefusedSuffix);
  const rt::FileRef file = CO_TRY(co_await open_file(path, rt::OpenMode::kCreate));
  const auto written = co_await loop_->disk().write_at(file, plan.refused_bytes, body.span());
  if (!written) co_return io_error("write", path, written.error());
  plan.refused_bytes += body.size();
  co_return co_await sync_unless_kept(file);
}

rt::Task<Result<std::optional<base::TopicId>>> JournalReplay::id_in_directory(
    base::TopicPartition name, rt::FileRef& file) {
  constexpr std::size_t kBytesMax = 256;
  const std::string path =
      directory_->partition_path(name) + "/" + std::string(kPartitionMetadataName);
  auto opened = co_await loop_->disk().open(path, rt::OpenMode::kReadWrite);
  if (!opened && opened.error().code == rt::IoErrorCode::kNotFound) co_return std::nullopt;
  if (!opened) co_return io_error("open", path, opened.error());
  file = std::move(*opened);
  base::ByteBuffer buffer(kBytesMax);
  const auto count = co_await loop_->disk().read_at(file, 0, buffer.extend(kBytesMax));
  if (!count) co_return io_error("read", path, count.error());
  buffer.shrink(*count);
  co_return parse_partition_metadata(base::as_text(buffer.span()));
}

rt::Task<Result<void>> JournalReplay::prepare_logs() {
  Result<void> outcome;
  rt::Semaphore turns(*loop_, std::min(kLogsAtOnceMax, logs_at_once_max_));
  rt::Scope running(*loop_);
  for (auto& [key, plan] : plans_) {
    if (!plan.entries.empty()) running.spawn(in_turn(prepare_log(key, plan), turns, outcome));
  }
  co_await running.join();
  co_return outcome;
}

// Sees to it that the log's directory is there and is this topic's.
rt::Task<Result<void>> JournalReplay::prepare_log(base::TopicIdPartition key, Plan& plan) {
  const base::TopicPartition name{base::TopicName(plan.topic), key.partition};
  const std::string directory = directory_->partition_path(name);
  const std::string path = directory + "/" + std::string(kPartitionMetadataName);
  rt::FileRef file;
  const auto found = CO_TRY(co_await id_in_directory(name, file));
  touched_directories_.push_back(directory);
  touched_files_.push_back(path);
  if (found.has_value()) {
    if (!may_be_id(*found, key.topic_id)) {
      plan.ghost = true;  // Another topic of this name lives here now.
      loop_->mark("journal entry of an earlier topic");
      co_return Result<void>();
    }
    const std::string text = partition_metadata_text(key.topic_id);
    const auto written = co_await loop_->disk().write_at(file, 0, base::as_bytes(text));
    if (!written) co_return io_error("write", path, written.error());
    co_return Result<void>();
  }
  const auto made = co_await loop_->disk().make_directories(directory);
  if (!made) co_return io_error("create", directory, made.error());
  const auto written = co_await rt::write_file_atomically(
      loop_->disk(), path, base::SharedBytes::copy_of(partition_metadata_text(key.topic_id)));
  if (!written) co_return io_error("write", path, written.error());
  outcome_.logs[name].created = true;
  co_return Result<void>();
}

rt::Task<Result<bool>> JournalReplay::has_refused(std::string directory) {
  const auto entries = co_await loop_->disk().list(directory);
  if (!entries) co_return io_error("list", directory, entries.error());
  co_return std::ranges::any_of(*entries, [](const rt::DirectoryEntry& entry) {
    return entry.name.ends_with(kRefusedSuffix);
  });
}

std::string JournalReplay::segment_path(const EntryHeader& header) const {
  return directory_->partition_path(name_of(header, plans_.at(header.log))) + "/" +
         file_name(header.segment_base, kLogSuffix);
}

// Null when there is none and the mode makes none.
rt::Task<Result<rt::FileRef>> JournalReplay::open_file(std::string path, rt::OpenMode mode) {
  const auto at = open_files_.find(path);
  if (at != open_files_.end()) co_return at->second;
  auto file = co_await loop_->disk().open(path, mode);
  if (!file && mode == rt::OpenMode::kReadWrite && file.error().code == rt::IoErrorCode::kNotFound)
    co_return rt::FileRef();
  if (!file) co_return io_error("open", path, file.error());
  if (open_files_.size() < open_files_max_) open_files_[path] = *file;
  touched_files_.push_back(std::move(path));
  co_return std::move(*file);
}

// Once a file is closed the kernel may forget that it could not write it.
rt::Task<Result<void>> JournalReplay::sync_unless_kept(rt::FileRef file) {
  if (open_files_.contains(file->path())) co_return Result<void>();
  const auto synced = co_await loop_->disk().sync(file);
  if (!synced) co_return directory_->outage().sync_error(file->path(), synced.error());
  co_return Result<void>();
}

// The whole batch of which `begin` was read at `position` of a file: another's may be larger than
// ours. What it begins with, when the file does not have all of it.
rt::Task<Result<base::SharedBytes>> JournalReplay::read_batch(rt::FileRef file,
                                                              std::uint64_t position,
                                                              std::uint64_t file_bytes,
                                                              base::SharedBytes begin) {
  if (begin.size() < record::kBatchHeaderBytes) co_return std::move(begin);
  const auto header = record::parse_header(begin.span());
  if (!header || header->size() <= begin.size() || header->size() > file_bytes - position) {
    co_return std::move(begin);
  }
  base::ByteBuffer whole(header->size());
  const auto count = co_await loop_->disk().read_at(file, position, whole.extend(header->size()));
  if (!count) co_return io_error("read", file->path(), count.error());
  whole.shrink(*count);
  co_return whole.freeze();
}

// Also what the file has already: the page cache may show what a failed sync left out of the disk.
rt::Task<Result<void>> JournalReplay::put_in_place(const EntryHeader& header, Plan& plan,
                                                   base::SharedBytes body) {
  const rt::FileRef file = CO_TRY(co_await open_file(segment_path(header), rt::OpenMode::kCreate));
  const std::string& path = file->path();
  const auto size = co_await loop_->disk().size(file);
  if (!size) co_return io_error("look at", path, size.error());
  if (header.position > *size) loop_->mark("journal entry behind a gap");
  base::ByteBuffer buffer(body.size());
  const auto count =
      co_await loop_->disk().read_at(file, header.position, buffer.extend(body.size()));
  if (!count) co_return io_error("read", path, count.error());
  buffer.shrink(*count);
  const base::SharedBytes there = buffer.freeze();
  const std::size_t same = same_batches(there, body);
  if (same < body.size() && !std::exchange(plan.differs, true) &&
      CO_TRY(co_await has_refused(directory_->partition_path(name_of(header, plan))))) {
    // That start was ended before it had freed all of the log's entries: the rest goes beside them,
    // too, since what they are held against is not there.
    plan.refused_from = header.base_offset;
    co_return Result<void>();
  }
  if (same < body.size()) {
    const base::SharedBytes batch =
        CO_TRY(co_await read_batch(file, header.position + same, *size, there.slice(same)));
    if (is_foreign(batch, body.slice(same))) {
      refuse(plan, header, "the file has another batch there, which is whole");
      co_return Result<void>();
    }
  }
  const auto written = co_await loop_->disk().write_at(file, header.position, body.span());
  if (!written) co_return io_error("write", path, written.error());
  outcome_.bytes_written += body.size() - same;
  co_return co_await sync_unless_kept(file);
}

}  // namespace moldau::storage::internal
