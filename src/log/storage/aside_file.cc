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

constexpr std::size_t kAsideHeadersMax = 8192;
// More than an append writes behind itself.
constexpr std::uint64_t kAsideZerosMax = std::uint64_t{64} << 10;

class CollectAsideHeaders final : public internal::BatchVisitor {
 public:
  bool visit(const internal::ScannedBatch& batch) override {
    if (headers.size() == kAsideHeadersMax) return false;
    headers.push_back(batch.header);
    return true;
  }

  std::vector<record::BatchHeader> headers;
};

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
  CollectAsideHeaders collect;
  const internal::ScanEnd end = CO_TRY(co_await internal::scan_segment(
      *loop, *file, {.from = position, .upto = *size, .crc_from = internal::kNoCrc}, collect));
  if (collect.headers.empty()) {
    std::vector<std::byte> rest(std::min(*size - position, kAsideZerosMax));
    const auto count = co_await loop->disk().read_at(*file, position, rest);
    if (!count) co_return io_error("read", path, count.error());
    if (std::cmp_not_equal(std::ranges::count(rest, std::byte{0}), *size - position)) {
      co_return error(ErrorCode::kCorruptMessage, path + ": " + end.fault);
    }
  }
  co_return AsideBatches{.headers = std::move(collect.headers), .end = end.position};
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

rt::Task<Result<void>> cut_stray_before(rt::Disk* disk, AsideFile file, std::uint64_t position) {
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
