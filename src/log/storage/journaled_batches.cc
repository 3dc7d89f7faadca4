#include "storage/journaled_batches.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/journal/journal_regions.h"
#include "storage/internal/log/log_files.h"

namespace moldau::storage {

namespace {

class JournalComparison {
 public:
  JournalComparison(rt::Disk& disk, std::string directory, std::string only_log)
      : disk_(&disk), directory_(std::move(directory)), only_log_(std::move(only_log)) {}

  [[nodiscard]] rt::Task<Result<JournaledBatches>> run() {
    journal_ = CO_TRY(co_await open(std::string(internal::kJournalName)));
    if (journal_ != nullptr) CO_TRY(co_await find_regions());
    for (std::size_t i = 0; i < regions_.size(); ++i) CO_TRY(co_await take_region(i));
    JournaledBatches all;
    for (auto& [key, log] : logs_) {
      std::erase_if(log.segments, [](const auto& segment) { return segment.second.empty(); });
      if (log.segments.empty()) continue;
      const auto id = CO_TRY(co_await internal::read_topic_id(*disk_, directory_ + "/" + log.name));
      if (!internal::may_be_id(id, key.topic_id)) continue;
      for (auto& [base, batches] : log.segments) all[name_of(log, base)] = std::move(batches);
    }
    co_return std::move(all);
  }

 private:
  struct ComparedLog {
    std::string name;
    std::map<base::Offset, MissingBatches> segments;
  };

  static std::string name_of(const ComparedLog& log, base::Offset base) {
    return log.name + "/" + internal::file_name(base, internal::kLogSuffix);
  }
  [[nodiscard]] std::uint64_t position_of(std::size_t slot) const {
    return internal::kJournalSlotsStart + (std::uint64_t{slot} * region_bytes_);
  }

  // Null when there is no such file.
  [[nodiscard]] rt::Task<Result<rt::FileRef>> open(std::string name) {
    const std::string path = directory_ + "/" + name;
    auto file = co_await disk_->open(path, rt::OpenMode::kRead);
    if (!file && file.error().code == rt::IoErrorCode::kNotFound) co_return rt::FileRef();
    if (!file) co_return io_error("open", path, file.error());
    co_return std::move(*file);
  }

  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read(rt::FileRef file, std::uint64_t position,
                                                         std::size_t size) {
    base::ByteBuffer buffer(size);
    const auto count = co_await disk_->read_at(file, position, buffer.extend(size));
    if (!count) co_return io_error("read", file->path(), count.error());
    buffer.shrink(*count);
    co_return buffer.freeze();
  }

  [[nodiscard]] rt::Task<Result<void>> find_regions() {
    std::optional<internal::JournalHeader> header;
    for (const std::uint64_t position : {std::uint64_t{0}, internal::kJournalHeaderSpacing}) {
      const auto bytes = CO_TRY(co_await read(journal_, position, internal::kJournalHeaderBytes));
      const auto copy = internal::decode_journal_header(bytes.span());
      if (copy && (!header || copy->counter > header->counter)) header = *copy;
    }
    if (!header || header->sealed || header->version != internal::kJournalVersion ||
        header->region_bytes < rt::kDirectBlockBytes) {
      co_return Result<void>();
    }
    region_bytes_ = header->region_bytes;
    const auto size = co_await disk_->size(journal_);
    if (!size) co_return io_error("look at", journal_->path(), size.error());
    for (std::size_t slot = 0; position_of(slot + 1) <= *size; ++slot) {
      const auto bytes =
          CO_TRY(co_await read(journal_, position_of(slot), internal::kRegionHeaderBytes));
      const auto region = internal::decode_region_header(bytes.span(), header->journal_id);
      if (!region || region->region < header->first_live_region) continue;
      regions_.push_back({.header = *region, .slot = slot, .end_entry = {}});
    }
    std::ranges::sort(regions_, {}, [](const auto& region) { return region.header.region; });
    co_return Result<void>();
  }

  [[nodiscard]] rt::Task<Result<void>> take_region(std::size_t index) {
    std::optional<std::uint64_t> next;
    if (index + 1 < regions_.size()) next = regions_[index + 1].header.first_entry;
    auto bytes = CO_TRY(co_await read(journal_, position_of(regions_[index].slot), region_bytes_));
    internal::ReadRegion region = internal::parse_region(std::move(bytes), regions_[index], next);
    // Log by log, so that one segment is open at a time.
    std::ranges::sort(region.entries, {},
                      [](const auto& one) { return std::pair(one.header.log, one.header.number); });
    for (const internal::ParsedEntry& entry : region.entries) {
      const internal::EntryHeader& header = entry.header;
      ComparedLog& log = logs_[header.log];
      if (log.name.empty()) {
        log.name = std::string(entry.name) + "-" + std::to_string(header.log.partition.value());
      }
      if (!only_log_.empty() && log.name != only_log_) continue;
      take_note(log, header);
      if (header.kind != internal::EntryKind::kAppend) continue;
      CO_TRY(co_await compare(&log, header, region.bytes.slice(entry.body_at, header.body_bytes)));
    }
    co_return Result<void>();
  }

  static void take_note(ComparedLog& log, const internal::EntryHeader& header) {
    switch (header.kind) {
      case internal::EntryKind::kAppend:
        break;
      case internal::EntryKind::kTruncate:
        for (auto& [base, batches] : log.segments) {
          std::erase_if(batches, [&](const auto& placed) {
            return placed.second.header().last_offset() >= header.end_offset;
          });
        }
        break;
      case internal::EntryKind::kLogStart:
        log.segments.erase(log.segments.begin(), log.segments.lower_bound(header.segment_base));
        break;
      case internal::EntryKind::kRestart:
      case internal::EntryKind::kRemove:
        log.segments.clear();
        break;
    }
  }

  [[nodiscard]] rt::Task<Result<void>> compare(ComparedLog* log, internal::EntryHeader header,
                                               base::SharedBytes body) {
    if (std::string name = name_of(*log, header.segment_base); name != segment_name_) {
      segment_ = CO_TRY(co_await open(name));
      segment_name_ = std::move(name);
    }
    if (segment_ == nullptr) co_return Result<void>();
    const auto there = CO_TRY(co_await read(segment_, header.position, body.size()));
    if (there == body) co_return Result<void>();
    record::BatchIterator batches(base::SharedBytes::copy_of(body.span()));
    for (;;) {
      const std::uint64_t position = header.position + batches.position();
      const auto batch = batches.next().value_or(std::nullopt);
      if (!batch) co_return Result<void>();
      log->segments[header.segment_base].insert_or_assign(position, *batch);
    }
  }

  rt::Disk* disk_;
  std::string directory_;
  std::string only_log_;
  rt::FileRef journal_;
  std::size_t region_bytes_ = 0;
  std::vector<internal::JournalRegion> regions_;  // ascending
  std::map<base::TopicIdPartition, ComparedLog> logs_;
  std::string segment_name_;
  rt::FileRef segment_;
};

}  // namespace

rt::Task<Result<JournaledBatches>> read_journaled_batches(rt::Disk* disk, std::string directory,
                                                          std::string only_log) {
  JournalComparison comparison(*disk, std::move(directory), std::move(only_log));
  co_return co_await comparison.run();
}

}  // namespace moldau::storage
