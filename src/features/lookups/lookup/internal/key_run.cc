// The files of runs.
#include "lookup/internal/key_run.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "rt/work.h"
#include "storage/key_files.h"

namespace moldau::lookup::internal {
namespace {

using storage::io_error;

constexpr std::size_t kMergedBlocksAtOnce = 64;

// Nothing when the file ends before.
rt::Task<Result<std::optional<base::SharedBytes>>> read_exactly(rt::Disk* disk, rt::FileRef file,
                                                                std::uint64_t position,
                                                                std::size_t size) {
  base::ByteBuffer buffer(size);
  const auto count = co_await disk->read_at(file, position, buffer.extend(size));
  if (!count) co_return io_error("read", file->path(), count.error());
  if (*count < size) co_return std::nullopt;
  co_return buffer.freeze();
}

class RunOutput {
 public:
  // The number by chance keeps apart two runs of the same offsets, from before and after
  // compaction.
  RunOutput(RunSite site, const Coverage& coverage)
      : site_(std::move(site)),
        path_(fmt::format("{}/{:020}-{:020}-{:08x}{}", site_.log->path(), coverage.from.value(),
                          coverage.upto.value(), site_.share->loop->rng().next() >> 32,
                          storage::kKeyRunSuffix)) {}

  rt::Task<Result<void>> append(base::SharedBytes bytes) {
    if (site_.outdated()) {
      co_return storage::error(storage::ErrorCode::kKafkaStorageError, path_ + " is outdated");
    }
    if (bytes.empty()) co_return Result<void>();
    CO_TRY(site_.log->check_spare_space(bytes.size()));
    rt::Disk& disk = site_.share->loop->disk();
    if (file_ == nullptr) {
      const auto made = co_await disk.open(path_, rt::OpenMode::kCreateNew);
      if (!made) co_return io_error("create", path_, made.error());
      file_ = *made;
    }
    const auto written = co_await disk.write_at(file_, size_, bytes.span());
    if (!written) co_return io_error("write", path_, written.error());
    size_ += bytes.size();
    co_return Result<void>();
  }

  rt::Task<Result<RunRef>> finish(Result<void> written, RunBuilder* builder) {
    if (written) co_return std::make_shared<KeyRun>(*site_.share, path_, builder->take_summary());
    if (file_ != nullptr) std::ignore = co_await site_.share->loop->disk().remove(path_);
    co_return std::unexpected(std::move(written).error());
  }

 private:
  RunSite site_;
  std::string path_;
  rt::FileRef file_;
  std::uint64_t size_ = 0;
};

base::TopicIdPartition id_of(const storage::Log& log) {
  return {.topic_id = log.topic_id(), .partition = log.partition().partition};
}

rt::Task<Result<void>> merge_into(rt::Loop* loop, std::vector<RunRef> runs,
                                  std::shared_ptr<RunMerger> merger, RunOutput* output) {
  std::vector<std::size_t> next_block(runs.size(), 0);
  while (!merger->done()) {
    for (std::size_t i = 0; i < runs.size(); ++i) {
      if (!merger->wants(i)) continue;
      auto blocks = CO_TRY(co_await runs[i]->read_blocks(next_block[i], kMergedBlocksAtOnce));
      merger->feed(i, std::move(blocks), next_block[i]);
      next_block[i] += kMergedBlocksAtOnce;
    }
    const auto damaged = co_await rt::run_work(*loop, [merger] { return merger->merge(); });
    if (damaged) co_return runs[*damaged]->note_damage();
    CO_TRY(co_await output->append(merger->builder().take_bytes()));
  }
  co_return Result<void>();
}

}  // namespace

KeyRun::KeyRun(IndexShare& share, std::string path, RunSummary summary)
    : share_(&share), charge_(share), path_(std::move(path)), summary_(std::move(summary)) {
  if (charge_.take(summary_.memory_bytes())) return;
  share.loop->mark("key run without filter");
  summary_.filter = std::vector<std::uint64_t>();
  summary_.fences = std::vector<Fence>();
}

KeyRun::~KeyRun() {
  if (file_ != nullptr) --share_->open_files;
}

std::unexpected<storage::Error> KeyRun::note_damage() {
  damaged_ = true;
  return storage::error(storage::ErrorCode::kKafkaStorageError, path_ + " is damaged or missing");
}

rt::Task<Result<base::SharedBytes>> KeyRun::read_blocks(std::size_t first, std::size_t count) {
  const std::size_t size = summary_.bytes_of_blocks(first, count);
  if (size == 0) co_return base::SharedBytes();
  rt::Disk& disk = share_->loop->disk();
  rt::FileRef file = file_;
  if (file == nullptr) {
    const auto opened = co_await disk.open(path_, rt::OpenMode::kRead);
    if (!opened && opened.error().code == rt::IoErrorCode::kNotFound) co_return note_damage();
    if (!opened) co_return io_error("open", path_, opened.error());
    file = *opened;
    if (file_ == nullptr && share_->open_files < kOpenRunsMax) {
      ++share_->open_files;
      file_ = file;
    }
  }
  // What the disk cannot read is as good as damaged: the log has it all.
  auto bytes =
      (co_await read_exactly(&disk, file, first * kBlockBytes, size)).value_or(std::nullopt);
  if (!bytes) co_return note_damage();
  co_return std::move(*bytes);
}

rt::Task<Result<void>> KeyRun::read_entries(std::size_t block, std::vector<KeyEntry>* entries) {
  const base::SharedBytes bytes = CO_TRY(co_await read_blocks(block, 1));
  entries->clear();
  if (!decode_blocks(bytes.span(), block, *entries) || entries->empty()) co_return note_damage();
  co_return Result<void>();
}

rt::Task<Result<std::optional<KeyEntry>>> KeyRun::newest_without_fences(Probe probe) {
  std::vector<KeyEntry> entries;
  std::optional<std::size_t> read;
  BlockSearch search(probe, summary_.blocks());
  while (const auto block = search.next()) {
    read = block;
    CO_TRY(co_await read_entries(*block, &entries));
    search.see(*block, entries);
  }
  for (std::size_t block = search.first(); block < summary_.blocks(); ++block) {
    if (std::exchange(read, block) != block) CO_TRY(co_await read_entries(block, &entries));
    for (const KeyEntry& entry : entries) {
      if (probe.matches(entry)) co_return entry;
    }
    if (entries.back().hash() > probe.hash) break;
  }
  co_return std::nullopt;
}

rt::Task<Result<std::optional<KeyEntry>>> KeyRun::newest(Probe probe) {
  if (summary_.fences.empty()) co_return co_await newest_without_fences(probe);
  std::vector<KeyEntry> entries;
  for (auto block = summary_.next_block(probe, 0); block;
       block = summary_.next_block(probe, *block + 1)) {
    const std::size_t number = *block;
    CO_TRY(co_await read_entries(number, &entries));
    for (const KeyEntry& entry : entries) {
      if (probe.matches(entry)) co_return entry;
    }
  }
  co_return std::nullopt;
}

rt::Task<Result<RunRef>> open_run(IndexShare* share, std::string path) {
  rt::Disk& disk = share->loop->disk();
  const auto file = co_await disk.open(path, rt::OpenMode::kRead);
  if (!file && file.error().code == rt::IoErrorCode::kNotFound) co_return RunRef();
  if (!file) co_return io_error("open", path, file.error());
  const auto size = co_await disk.size(*file);
  if (!size) co_return io_error("look at", path, size.error());
  if (*size < kRunFooterBytes) co_return RunRef();
  const auto footer =
      (co_await read_exactly(&disk, *file, *size - kRunFooterBytes, kRunFooterBytes))
          .value_or(std::nullopt);
  const auto wanted = footer ? summary_bytes(footer->span(), *size) : std::nullopt;
  if (!footer || !wanted) co_return RunRef();
  std::optional<RunSummary> summary = decode_bare_summary(footer->span());
  if (FilterCharge reading(*share); reading.take(*wanted)) {
    const auto bytes =
        (co_await read_exactly(&disk, *file, *size - *wanted, *wanted)).value_or(std::nullopt);
    if (!bytes) co_return RunRef();
    summary =
        co_await rt::run_work(*share->loop, [all = *bytes] { return decode_summary(all.span()); });
  }
  if (!summary) co_return RunRef();
  co_return std::make_shared<KeyRun>(*share, std::move(path), std::move(*summary));
}

rt::Task<Result<RunRef>> write_run(RunSite site, std::shared_ptr<KeyTable> table) {
  RunOutput output(site, table->coverage());
  // The table stays with this frame, so that it never ends on another thread.
  RunBuilder builder =
      co_await rt::run_work(*site.share->loop, [sealed = table.get(), id = id_of(*site.log)] {
        const std::vector<KeyEntry> entries = sealed->sorted();
        std::uint64_t hashes = 0;
        for (std::size_t i = 0; i < entries.size(); ++i) {
          hashes += i == 0 || entries[i].hash() != entries[i - 1].hash() ? 1U : 0U;
        }
        RunBuilder made(id, sealed->coverage(), hashes);
        made.reserve(entries.size() + entries.size() / 8);
        for (const KeyEntry& entry : entries) made.add(entry);
        made.finish();
        return made;
      });
  Result<void> written = co_await output.append(builder.take_bytes());
  co_return co_await output.finish(std::move(written), &builder);
}

rt::Task<Result<RunRef>> merge_runs(RunSite site, std::vector<RunRef> runs) {
  Coverage coverage = runs.front()->coverage();
  std::uint64_t hashes = 0;
  for (const RunRef& run : runs) {
    coverage.extend(run->coverage());
    hashes += run->summary().hashes;
  }
  // The largest runs do without: each byte of a small run's filter saves more reads.
  FilterCharge building(*site.share);
  if (!building.take(filter_bytes(hashes))) hashes = 0;
  coverage.from =
      std::clamp(site.log->log_start_offset(), coverage.from, runs.front()->coverage().upto - 1);
  const auto merger = std::make_shared<RunMerger>(RunBuilder(id_of(*site.log), coverage, hashes),
                                                  coverage.from, runs.size());
  RunOutput output(site, coverage);
  Result<void> written = co_await merge_into(site.share->loop, std::move(runs), merger, &output);
  building.release();
  co_return co_await output.finish(std::move(written), &merger->builder());
}

rt::Task<> remove_runs(IndexShare* share, std::vector<RunRef> runs) {
  for (const RunRef& run : runs) std::ignore = co_await share->loop->disk().remove(run->path());
}

rt::Task<Result<std::vector<std::string>>> list_runs(IndexShare* share, std::string directory) {
  std::vector<std::string> paths;
  const auto entries = co_await share->loop->disk().list(directory);
  if (!entries && entries.error().code == rt::IoErrorCode::kNotFound) co_return paths;
  if (!entries) co_return io_error("list", directory, entries.error());
  for (const rt::DirectoryEntry& entry : *entries) {
    if (entry.name.ends_with(storage::kKeyRunSuffix)) paths.push_back(directory + "/" + entry.name);
  }
  co_return paths;
}

}  // namespace moldau::lookup::internal
