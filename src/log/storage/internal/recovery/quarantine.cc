#include "storage/internal/recovery/quarantine.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "record/placeholder.h"
#include "storage/internal/file_names.h"
#include "storage/internal/recovery/lost_markers.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {

namespace {

constexpr std::uint64_t kCopiedBytes = std::uint64_t{1} << 20;
// A client must take a batch whole, however little it asks for.
constexpr std::uint64_t kPlaceholderBytesMax = std::uint64_t{512} << 10;

rt::Task<Result<void>> copy_part(rt::Disk& disk, rt::FileRef from, FilePart part, rt::FileRef to) {
  for (std::uint64_t at = part.from; at < part.upto;) {
    const auto size = static_cast<std::size_t>(std::min(kCopiedBytes, part.upto - at));
    base::ByteBuffer buffer(size);
    const auto count = co_await disk.read_at(from, at, buffer.extend(size));
    if (!count) co_return io_error("read", from->path(), count.error());
    buffer.shrink(*count);
    if (*count == 0) break;  // The file ends here.
    // Where a file system lost what it had there are often only zeros, which need no blocks.
    const bool empty = std::ranges::count(buffer.span(), std::byte{0}) == std::ssize(buffer.span());
    rt::IoResult<std::size_t> written = *count;
    if (!empty) written = co_await disk.write_at(to, at - part.from, buffer.span());
    if (!written) co_return io_error("write", to->path(), written.error());
    at += *count;
  }
  const auto sized = co_await disk.truncate(to, part.upto - part.from);
  if (!sized) co_return io_error("truncate", to->path(), sized.error());
  const auto synced = co_await disk.sync(to);
  if (!synced) co_return io_error("sync", to->path(), synced.error());
  co_return Result<void>();
}

// What is between other batches must have room for a placeholder, and an offset: the smallest
// batches of formats 0 and 1 have not.
Result<void> check_room(const rt::FileRef& file, const DamagedRange& range) {
  if (range.from < range.upto && range.bytes() >= record::kBatchHeaderBytes) return {};
  return error(
      ErrorCode::kKafkaStorageError,
      "log file " + file->path() + " is damaged at byte " + std::to_string(range.position) + " (" +
          range.fault + "), and " + std::to_string(range.bytes()) +
          " bytes leave no room for what would stand in their place: restore the file from "
          "a backup");
}

// A batch that is to be written, and its size.
struct StandIn {
  record::LostOffsets lost;
  std::uint64_t bytes = 0;
};

// No more of them than offsets, and none much larger than a batch that was there.
void add_placeholders(record::LostOffsets lost, std::uint64_t bytes, std::vector<StandIn>& all) {
  const auto offsets = static_cast<std::uint64_t>(lost.upto - lost.from);
  const std::uint64_t wanted = (bytes + kPlaceholderBytesMax - 1) / kPlaceholderBytesMax;
  const std::uint64_t count = std::min(wanted, offsets);
  for (std::uint64_t i = 0; i < count; ++i) {
    record::LostOffsets part = lost;
    part.from = lost.from + static_cast<std::int64_t>(i);
    if (i + 1 < count) part.upto = part.from + 1;
    all.push_back({.lost = part, .bytes = bytes * (i + 1) / count - bytes * i / count});
  }
}

// What takes the place of the range, in order. At the end of the file nothing keeps its place, so
// that the least will do; elsewhere they have the range's size.
std::vector<StandIn> stand_ins(const DamagedRange& range, std::vector<LostMarker> markers,
                               bool at_end) {
  std::vector<StandIn> all;
  if (range.from == range.upto) return all;
  const auto has_others = [&] { return markers.empty() || markers.front().offset > range.from; };
  const std::uint64_t least =
      markers.size() * record::kPlaceholderBytes + (has_others() ? record::kBatchHeaderBytes : 0);
  if (!at_end && range.bytes() < least) markers.clear();
  // For the others; when there are none the first marker has it.
  std::uint64_t rest = has_others() ? record::kPlaceholderBytes : 0;
  if (!at_end) rest = range.bytes() - markers.size() * record::kPlaceholderBytes;
  if (has_others()) {
    add_placeholders({.from = range.from,
                      .upto = markers.empty() ? range.upto : markers.front().offset,
                      .leader_epoch = range.leader_epoch},
                     std::exchange(rest, 0), all);
  }
  for (std::size_t i = 0; i < markers.size(); ++i) {
    const bool last = i + 1 == markers.size();
    all.push_back({.lost = {.from = markers[i].offset,
                            .upto = last ? range.upto : markers[i + 1].offset,
                            .leader_epoch = range.leader_epoch,
                            .ended = markers[i].txn},
                   .bytes = record::kPlaceholderBytes + std::exchange(rest, 0)});
  }
  return all;
}

rt::Task<Result<void>> replace(rt::Disk& disk, rt::FileRef file, DamagedRange range,
                               std::vector<LostMarker> markers, bool at_end) {
  std::uint64_t position = range.position;
  for (const StandIn& one : stand_ins(range, std::move(markers), at_end)) {
    const base::SharedBytes batch = record::placeholder_batch(one.lost, one.bytes);
    const auto written = co_await disk.write_at(file, position, batch.span());
    if (!written) co_return io_error("write", file->path(), written.error());
    position += one.bytes;
  }
  if (!at_end) co_return Result<void>();
  const auto cut = co_await disk.truncate(file, position);
  if (!cut) co_return io_error("truncate", file->path(), cut.error());
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<std::string>> free_damaged_path(rt::Disk& disk, std::string directory,
                                                base::Offset offset) {
  const std::string stem = directory + "/" + file_name(offset, "");
  for (int number = 1;; ++number) {
    std::string path = stem;
    if (number > 1) path.append(".").append(std::to_string(number));
    path.append(kDamagedSuffix);
    const auto info = co_await disk.info(path);
    if (info) continue;
    if (info.error().code == rt::IoErrorCode::kNotFound) co_return std::move(path);
    co_return io_error("look at", path, info.error());
  }
}

rt::Task<Result<void>> copy_file_part(rt::Disk* disk, rt::FileRef file, FilePart part,
                                      std::string unfinished, std::string path) {
  const auto copy = co_await disk->open(unfinished, rt::OpenMode::kCreateTruncate);
  if (!copy) co_return io_error("create", unfinished, copy.error());
  CO_TRY(co_await copy_part(*disk, file, part, *copy));
  const auto renamed = co_await disk->rename(unfinished, path);
  if (!renamed) co_return io_error("rename", unfinished, renamed.error());
  co_return Result<void>();
}

rt::Task<Result<std::string>> keep_damaged(rt::Disk& disk, rt::FileRef file, std::string directory,
                                           FilePart part, base::Offset offset) {
  std::string path = CO_TRY(co_await free_damaged_path(disk, directory, offset));
  CO_TRY(co_await copy_file_part(&disk, file, part, path + ".tmp", path));
  const auto synced = co_await disk.sync_directory(directory);
  if (!synced) co_return io_error("sync", directory, synced.error());
  co_return std::move(path);
}

rt::Task<Result<std::string>> quarantine(rt::Disk& disk, rt::FileRef file, std::string directory,
                                         DamagedRange range) {
  const auto size = co_await disk.size(file);
  if (!size) co_return io_error("look at", file->path(), size.error());
  const bool at_end = range.end >= *size;
  if (!at_end) CO_TRY(check_room(file, range));
  auto markers = CO_TRY(co_await find_lost_markers(disk, file, range));
  std::string kept;
  if (range.bytes() > 0) {
    kept = CO_TRY(co_await keep_damaged(disk, file, std::move(directory),
                                        {.from = range.position, .upto = range.end}, range.from));
  }
  CO_TRY(co_await replace(disk, file, std::move(range), std::move(markers), at_end));
  co_return std::move(kept);
}

}  // namespace moldau::storage::internal
