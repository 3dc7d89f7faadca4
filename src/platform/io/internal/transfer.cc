#include "io/internal/transfer.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"
#include "io/internal/open_file.h"

namespace moldau::io::internal {

namespace {

void fail(rt::DiskOperation& operation) {
  operation.result = std::unexpected(rt::io_error_from_errno(errno));
}

void read_rest(rt::DiskOperation& operation) {
  for (;;) {
    const ssize_t count = ::pread(descriptor_for(operation), operation.into.data(),
                                  operation.into.size(), static_cast<off_t>(operation.position));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return fail(operation);
    if (advance_read(operation, static_cast<std::size_t>(count))) return;
  }
}

bool ends_before(const OpenFile& file, std::uint64_t position) {
  struct stat status{};
  return ::fstat(file.descriptor(), &status) == 0 &&
         static_cast<std::uint64_t>(status.st_size) <= position;
}

void sync_data(rt::DiskOperation& operation) {
  const auto& file = static_cast<const OpenFile&>(*operation.file);
  const int descriptor = file.descriptor();
  if ((file.is_directory() ? ::fsync(descriptor) : ::fdatasync(descriptor)) == 0) return;
  operation.sync_failed = true;
  fail(operation);
}

void write_all(rt::DiskOperation& operation) {
  static_cast<OpenFile&>(*operation.file).note_change();
  constexpr std::size_t kSlicesPerWrite = 256;
  std::array<iovec, kSlicesPerWrite> parts;
  std::size_t written = 0;
  std::size_t slice = 0;
  std::size_t offset = 0;
  for (;;) {
    std::size_t used = 0;
    std::size_t from = offset;
    for (std::size_t i = slice; i < operation.slices.size() && used < parts.size(); ++i) {
      const base::Bytes bytes = operation.slices[i].subspan(from);
      from = 0;
      if (bytes.empty()) continue;
      parts[used] = {.iov_base = const_cast<std::byte*>(bytes.data()), .iov_len = bytes.size()};
      ++used;
    }
    if (used == 0) break;
    const ssize_t result =
        ::pwritev(descriptor_for(operation), parts.data(), static_cast<int>(used),
                  static_cast<off_t>(operation.position + written));
    if (result < 0 && errno == EINTR) continue;
    if (result < 0) return fail(operation);
    auto count = static_cast<std::size_t>(result);
    written += count;
    while (slice < operation.slices.size()) {
      const std::size_t left = operation.slices[slice].size() - offset;
      if (count < left) break;
      count -= left;
      ++slice;
      offset = 0;
    }
    offset += count;
  }
  operation.result = written;
}

void write_and_sync(rt::DiskOperation& operation) {
  write_all(operation);
  if (operation.result) sync_data(operation);
}

void write_directly(rt::DiskOperation& operation) {
  auto& file = static_cast<OpenFile&>(*operation.file);
  if (DirectWriter* const direct = file.direct_writer(); direct != nullptr) {
    const DirectWriter::Outcome outcome = direct->write(operation, file.changes());
    if (outcome == DirectWriter::Outcome::kDone) return;
    if (outcome == DirectWriter::Outcome::kRefused) file.give_up_direct();
  }
  write_and_sync(operation);
}

}  // namespace

bool advance_read(rt::DiskOperation& operation, std::size_t count) {
  ASSERT(count <= operation.into.size());
  operation.result = *operation.result + count;
  operation.position += count;
  operation.into = operation.into.subspan(count);
  return count == 0 || operation.into.empty();
}

bool try_read(rt::DiskOperation& operation, ReadCall read) {
  auto& file = static_cast<OpenFile&>(*operation.file);
  if (!file.reads_cached()) return false;
  while (!operation.into.empty()) {
    const iovec part{.iov_base = operation.into.data(), .iov_len = operation.into.size()};
    const ssize_t count =
        read(file.descriptor(), &part, 1, static_cast<off_t>(operation.position), RWF_NOWAIT);
    // Linux 5.9 and 5.10 also say 0 where the read would have to start the read-ahead.
    if (count == 0 && !ends_before(file, operation.position)) return false;
    if (count >= 0) {
      if (advance_read(operation, static_cast<std::size_t>(count))) return true;
    } else if (errno == EAGAIN) {
      return false;
    } else if (errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM) {
      file.reads_cached(false);
      return false;
    } else if (errno != EINTR) {
      fail(operation);
      return true;
    }
  }
  return true;
}

std::size_t transfer_bytes(const rt::DiskOperation& operation) {
  std::size_t bytes = operation.into.size();
  for (const base::Bytes slice : operation.slices) bytes += slice.size();
  return bytes;
}

void transfer(rt::DiskOperation& operation) {
  switch (operation.kind) {
    case rt::DiskOperation::Kind::kRead:
      return read_rest(operation);
    case rt::DiskOperation::Kind::kWrite:
      return write_all(operation);
    case rt::DiskOperation::Kind::kSync:
      operation.result = 0;
      return sync_data(operation);
    case rt::DiskOperation::Kind::kWriteAndSync:
      return write_and_sync(operation);
    case rt::DiskOperation::Kind::kDirectWrite:
      return write_directly(operation);
  }
}

}  // namespace moldau::io::internal
