#include "io/internal/direct_writer.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <span>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <unistd.h>
#include <utility>

#include "io/internal/kernel.h"
#include "io/internal/transfer.h"

namespace moldau::io::internal {

namespace {

std::size_t round_up(std::size_t bytes, std::size_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

// What is left to copy of an operation's slices.
class Rest {
 public:
  explicit Rest(std::span<const base::Bytes> slices) : slices_(slices) {}

  // Copies until `into` is full or nothing is left; yields how much.
  std::size_t take(base::MutableBytes into) {
    std::size_t done = 0;
    while (done < into.size() && !slices_.empty()) {
      const base::Bytes left = slices_.front().subspan(offset_);
      const std::size_t count = std::min(left.size(), into.size() - done);
      if (count > 0) std::memcpy(into.data() + done, left.data(), count);
      done += count;
      offset_ += count;
      if (count < left.size()) break;
      slices_ = slices_.subspan(1);
      offset_ = 0;
    }
    return done;
  }
  [[nodiscard]] bool empty() const { return slices_.empty(); }

 private:
  std::span<const base::Bytes> slices_;
  std::size_t offset_ = 0;
};

bool refuses_direct_writes(int code) {
  return code == EINVAL || code == EOPNOTSUPP || code == ENOSYS;
}

bool is_without_room(int code) { return code == ENOSPC || code == EDQUOT || code == EFBIG; }

// Before, large appends go through the page cache.
bool syncs_sizes_here() {
  static const bool syncs = [] {
    utsname name{};
    return ::uname(&name) == 0 && kernel_syncs_sizes(name.release, name.version);
  }();
  return syncs;
}

}  // namespace

std::unique_ptr<DirectWriter> DirectWriter::open(const std::string& path, int cached,
                                                 DirectBuffers& buffers) {
  errno = EINVAL;
  // In larger pages, or blocks, our blocks would have neighbours that are written through the page
  // cache.
  struct statvfs volume{};
  if (static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)) > kBlock) return nullptr;
  if (::fstatvfs(cached, &volume) != 0 || volume.f_frsize > kBlock) return nullptr;
  Descriptor direct(::open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC));
  struct stat mine{};
  struct stat theirs{};
  if (!direct.valid() || ::fstat(direct.get(), &mine) != 0 || ::fstat(cached, &theirs) != 0) {
    return nullptr;
  }
  // The path may be another file's by now.
  if (mine.st_dev != theirs.st_dev || mine.st_ino != theirs.st_ino) return nullptr;
  return std::unique_ptr<DirectWriter>(new DirectWriter(std::move(direct), cached, buffers));
}

// The first `wanted` bytes of the block at `position`.
bool DirectWriter::load_block(std::byte* into, std::uint64_t position, std::size_t wanted,
                              std::uint64_t changes) const {
  if (wanted == 0) return true;
  if (end_ == position + wanted && changes_ == changes) {
    std::memcpy(into, last_block_.data(), wanted);
    return true;
  }
  std::size_t done = 0;
  while (done < wanted) {
    const ssize_t count =
        ::pread(cached_, into + done, wanted - done, static_cast<off_t>(position + done));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return false;
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  std::memset(into + done, 0, wanted - done);  // The file ends before.
  return true;
}

// Whole blocks.
bool DirectWriter::put(const std::byte* from, std::uint64_t position, std::size_t bytes,
                       int flags) const {
  std::size_t done = 0;
  while (done < bytes) {
    const iovec part{.iov_base = const_cast<std::byte*>(from + done), .iov_len = bytes - done};
    const ssize_t count =
        ::pwritev2(direct_.get(), &part, 1, static_cast<off_t>(position + done), flags);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return false;
    const std::size_t whole = static_cast<std::size_t>(count) / kBlock * kBlock;
    if (whole == 0) {
      errno = EIO;
      return false;
    }
    done += whole;
  }
  return true;
}

bool DirectWriter::may_lose_size(const rt::DiskOperation& operation) const {
  if (syncs_sizes_here()) return false;
  struct stat info{};
  if (::fstat(cached_, &info) != 0) return true;
  return operation.position + transfer_bytes(operation) > static_cast<std::uint64_t>(info.st_size);
}

DirectWriter::Outcome DirectWriter::write(rt::DiskOperation& operation, std::uint64_t changes) {
  const std::lock_guard guard(mutex_);
  if (may_lose_size(operation)) return Outcome::kNotThis;
  DirectBuffer buffer = buffers_->take();
  if (buffer.bytes() == nullptr) return Outcome::kNotThis;
  const Outcome outcome = write_from(buffer.bytes(), operation, changes);
  buffers_->give_back(std::move(buffer));
  return outcome;
}

DirectWriter::Outcome DirectWriter::write_from(std::byte* buffer, rt::DiskOperation& operation,
                                               std::uint64_t changes) {
  std::uint64_t position = operation.position / kBlock * kBlock;
  std::size_t filled = static_cast<std::size_t>(operation.position - position);
  const std::size_t bytes = transfer_bytes(operation);
  // What needs several buffers is synced once, behind the last.
  const int flags = filled + bytes <= kDirectBufferBytes ? RWF_DSYNC : 0;
  if (!load_block(buffer, position, filled, changes)) {
    operation.result = std::unexpected(rt::io_error_from_errno(errno));
    return Outcome::kDone;
  }
  bool ok = true;
  const std::uint64_t begin = position;
  Rest rest(operation.slices);
  while (ok && !rest.empty()) {
    filled += rest.take({buffer + filled, kDirectBufferBytes - filled});
    const std::size_t whole = round_up(filled, kBlock);
    std::memset(buffer + filled, 0, whole - filled);
    ok = put(buffer, position, whole, flags);
    if (!ok && position == begin && refuses_direct_writes(errno)) return Outcome::kRefused;
    if (rest.empty()) break;
    position += filled;  // A full buffer: whole blocks.
    filled = 0;
  }
  if (ok && flags == 0) ok = ::fdatasync(direct_.get()) == 0;
  if (!ok) {
    // Which of the two failed, writing or syncing, nobody says, unless there is no room.
    operation.sync_failed = !is_without_room(errno);
    operation.result = std::unexpected(rt::io_error_from_errno(errno));
    end_ = 0;
    return Outcome::kDone;
  }
  end_ = position + filled;
  changes_ = changes;
  const std::size_t in_last = filled % kBlock;
  std::memcpy(last_block_.data(), buffer + filled - in_last, in_last);
  operation.result = bytes;
  operation.went_directly = true;
  return Outcome::kDone;
}

}  // namespace moldau::io::internal
