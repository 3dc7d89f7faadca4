#include "storage/aside_file.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/recovery/quarantine.h"

namespace moldau::storage {
namespace {

constexpr std::uint64_t kAsideReadBytes = std::uint64_t{1} << 20;
// More than an append writes behind itself.
constexpr std::uint64_t kAsideZerosMax = std::uint64_t{64} << 10;

class AsideSpan final : public internal::BatchVisitor {
 public:
  bool visit(const internal::ScannedBatch& batch) override {
    if (batch.position == 0) first = batch.header;
    last = batch.header;
    return true;
  }

  record::BatchHeader first;
  record::BatchHeader last;
};

rt::Task<Result<base::SharedBytes>> read_aside_bytes(rt::Disk* disk, rt::FileRef file,
                                                     std::uint64_t position, std::size_t size) {
  base::ByteBuffer buffer(size);
  const auto count = co_await disk->read_at(file, position, buffer.extend(size));
  if (!count) co_return io_error("read", file->path(), count.error());
  buffer.shrink(*count);
  co_return buffer.freeze();
}

rt::Task<Result<void>> remove_stray_indexes(rt::Disk* disk, std::string segment) {
  segment.resize(segment.size() - internal::kLogSuffix.size());
  for (const auto suffix : {internal::kOffsetIndexSuffix, internal::kTimeIndexSuffix}) {
    CO_TRY(co_await internal::remove_if_there(*disk, segment + std::string(suffix)));
  }
  co_return Result<void>();
}

bool may_hold_records(const rt::FileEntry& file) {
  return std::ranges::any_of(std::array{internal::kLogSuffix, internal::kDamagedSuffix,
                                        internal::kRefusedSuffix, internal::kSwapSuffix},
                             [&](std::string_view suffix) { return file.name.ends_with(suffix); });
}

}  // namespace

rt::Task<Result<AsideBatches>> read_aside(rt::Loop* loop, std::string path,
                                          std::uint64_t position) {
  const auto file = co_await loop->disk().open(path, rt::OpenMode::kRead);
  if (!file) co_return io_error("open", path, file.error());
  const auto size = co_await loop->disk().size(*file);
  if (!size) co_return io_error("look at", path, size.error());
  if (position >= *size) co_return AsideBatches{.end = position};
  const std::uint64_t rest = *size - position;
  base::SharedBytes bytes = CO_TRY(
      co_await read_aside_bytes(&loop->disk(), *file, position, std::min(rest, kAsideReadBytes)));
  const std::size_t first =
      record::peek_batch_size(bytes.span()).value_or(std::nullopt).value_or(0);
  if (first > bytes.size() && first <= rest) {
    bytes = CO_TRY(co_await read_aside_bytes(&loop->disk(), *file, position, first));
  }
  AsideBatches read{.end = position};
  record::BatchIterator batches(bytes);
  while (const auto batch = batches.next().value_or(std::nullopt)) read.batches.push_back(*batch);
  read.end += batches.position();
  if (!read.batches.empty() ||
      (rest <= kAsideZerosMax &&
       std::cmp_equal(std::ranges::count(bytes.span(), std::byte{0}), rest))) {
    co_return read;
  }
  co_return error(ErrorCode::kCorruptMessage,
                  path + " has no whole batch at byte " + std::to_string(position));
}

rt::Task<Result<std::string>> keep_stray_as(rt::Loop* loop, AsideFile file, Keep keep) {
  rt::Disk& disk = loop->disk();
  const auto opened = co_await disk.open(file.path, rt::OpenMode::kRead);
  if (!opened) co_return io_error("open", file.path, opened.error());
  AsideSpan span;
  const internal::ScanEnd end = CO_TRY(co_await internal::scan_segment(
      *loop, *opened, {.upto = file.bytes, .crc_from = internal::kNoCrc}, span));
  const DroppedRecords records{.partition = file.partition.to_string(),
                               .first = span.first.base_offset,
                               .last = span.last.last_offset(),
                               .keep = keep};
  const auto history =
      dropped_history(file.topic_id, span.last.partition_leader_epoch, end.position);
  const std::string directory = file.path.substr(0, file.path.rfind('/', file.path.rfind('/') - 1));
  const std::string path = directory + "/" + dropped_file_name(records, history);
  const auto linked = co_await disk.link(file.path, path);
  if (!linked && !co_await disk.info(path)) co_return io_error("link", path, linked.error());
  const auto synced = co_await disk.sync_directory(directory);
  if (!synced) co_return io_error("sync", directory, synced.error());
  co_return path;
}

// Nothing is synced: a file that a crash brings back is compared again.
rt::Task<Result<void>> remove_aside(rt::Disk* disk, AsideFile file) {
  const std::string folder = file.path.substr(0, file.path.rfind('/'));
  if (file.kind == AsideFile::Kind::kStray) {
    auto others = co_await disk->list_files(folder);
    if (!others) co_return io_error("list", folder, others.error());
    std::erase_if(*others, [&](const auto& one) { return folder + "/" + one.name == file.path; });
    if (std::ranges::none_of(*others, may_hold_records)) {
      const auto removed = co_await disk->remove_tree(folder);
      if (!removed) co_return io_error("remove", folder, removed.error());
      co_return Result<void>();
    }
    CO_TRY(co_await remove_stray_indexes(disk, file.path));
  }
  co_return co_await internal::remove_if_there(*disk, file.path);
}

rt::Task<Result<void>> trim_stray_before(rt::Disk* disk, AsideFile file, std::uint64_t position) {
  const auto opened = co_await disk->open(file.path, rt::OpenMode::kRead);
  if (!opened) co_return io_error("open", file.path, opened.error());
  const auto size = co_await disk->size(*opened);
  if (!size) co_return io_error("look at", file.path, size.error());
  CO_TRY(co_await remove_stray_indexes(disk, file.path));
  const std::string unfinished = file.path + ".tmp";
  const auto copied = co_await internal::copy_file_part(
      disk, *opened, {.from = position, .upto = *size}, unfinished, file.path);
  if (!copied) std::ignore = co_await disk->remove(unfinished);
  co_return copied;
}

}  // namespace moldau::storage
