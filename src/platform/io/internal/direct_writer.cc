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

// Cuts an operation's slices into pieces, each for one call: what the buffer takes, and between it
// what needs no copy.
class Pieces {
 public:
  // The buffer has `kept` bytes of the first block.
  Pieces(std::span<const base::Bytes> slices, std::byte* buffer, std::size_t kept)
      : slices_(slices), buffer_(buffer), filled_(kept), bytes_(kept) {}

  // In whole blocks: zeros fill the last one. There is one more unless done().
  std::span<iovec> next() {
    if (std::exchange(begun_, true)) filled_ = listed_ = bytes_ = count_ = 0;
    while (filled_ < kDirectBufferBytes && !done()) {
      if (left_.empty()) {
        left_ = slices_.front();
        slices_ = slices_.subspan(1);
      }
      if (needs_no_copy()) {
        copy(round_up(filled_, kBlock) - filled_);
        list_uncopied();
      }
      copy(kDirectBufferBytes - filled_);
    }
    const std::size_t whole = round_up(filled_, kBlock);
    std::memset(buffer_ + filled_, 0, whole - filled_);
    list_copied(whole);
    return std::span(parts_).first(count_);
  }
  [[nodiscard]] bool done() const { return left_.empty() && slices_.empty(); }
  // Of the last piece, without the zeros; and what of them is in a block that they do not fill.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] base::Bytes in_last_block() const {
    return base::Bytes(buffer_, filled_).last(filled_ % kBlock);
  }

 private:
  static constexpr std::size_t kBlock = rt::kDirectBlockBytes;
  // Less is copied sooner than its pages are looked up.
  static constexpr std::size_t kUncopiedBytesMin = std::size_t{64} << 10;
  static constexpr std::size_t kPartsMax = 256;

  [[nodiscard]] bool needs_no_copy() const {
    // What is copied before it and behind it may be a part each, too.
    return left_.size() >= kUncopiedBytesMin && count_ + 3 <= kPartsMax &&
           reinterpret_cast<std::uintptr_t>(left_.data()) % kBlock == filled_ % kBlock;
  }
  void list_uncopied() {
    list_copied(filled_);
    const std::size_t size = left_.size() / kBlock * kBlock;
    parts_[count_++] = {.iov_base = const_cast<std::byte*>(left_.data()), .iov_len = size};
    left_ = left_.subspan(size);
    bytes_ += size;
  }
  void copy(std::size_t bytes_max) {
    const std::size_t size = std::min(left_.size(), bytes_max);
    if (size == 0) return;
    std::memcpy(buffer_ + filled_, left_.data(), size);
    left_ = left_.subspan(size);
    filled_ += size;
    bytes_ += size;
  }
  void list_copied(std::size_t upto) {
    if (upto == listed_) return;
    parts_[count_++] = {.iov_base = buffer_ + listed_, .iov_len = upto - listed_};
    listed_ = upto;
  }

  std::span<const base::Bytes> slices_;  // those behind left_
  base::Bytes left_;
  std::byte* buffer_;
  std::size_t filled_;      // of the buffer
  std::size_t listed_ = 0;  // of that, in parts_
  std::size_t bytes_;
  std::array<iovec, kPartsMax> parts_;
  std::size_t count_ = 0;
  bool begun_ = false;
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
bool DirectWriter::put(std::span<iovec> parts, std::uint64_t position, int flags) const {
  while (!parts.empty()) {
    const ssize_t count = ::pwritev2(direct_.get(), parts.data(), static_cast<int>(parts.size()),
                                     static_cast<off_t>(position), flags);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return false;
    std::size_t whole = static_cast<std::size_t>(count) / kBlock * kBlock;
    if (whole == 0) {
      errno = EIO;
      return false;
    }
    position += whole;
    for (; whole > 0 && whole >= parts.front().iov_len; parts = parts.subspan(1)) {
      whole -= parts.front().iov_len;
    }
    if (whole == 0) continue;
    parts.front() = {.iov_base = static_cast<std::byte*>(parts.front().iov_base) + whole,
                     .iov_len = parts.front().iov_len - whole};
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
  // Pieces fills no more than this, in whole blocks.
  const base::MutableBytes buffer =
      buffers_->take((operation.position % kBlock) + transfer_bytes(operation));
  if (buffer.empty()) return Outcome::kNotThis;
  const Outcome outcome = write_from(buffer.data(), operation, changes);
  buffers_->give_back(buffer);
  return outcome;
}

DirectWriter::Outcome DirectWriter::write_from(std::byte* buffer, rt::DiskOperation& operation,
                                               std::uint64_t changes) {
  const std::uint64_t begin = operation.position / kBlock * kBlock;
  const auto kept = static_cast<std::size_t>(operation.position - begin);
  if (!load_block(buffer, begin, kept, changes)) {
    operation.result = std::unexpected(rt::io_error_from_errno(errno));
    return Outcome::kDone;
  }
  Pieces pieces(operation.slices, buffer, kept);
  std::uint64_t position = begin;
  bool ok = true;
  bool synced = true;
  while (ok && !pieces.done()) {
    const std::span<iovec> parts = pieces.next();
    // Several pieces are synced once, behind the last.
    synced = position == begin && pieces.done();
    ok = put(parts, position, synced ? RWF_DSYNC : 0);
    if (!ok && position == begin && refuses_direct_writes(errno)) return Outcome::kRefused;
    position += pieces.bytes();
  }
  if (ok && !synced) ok = ::fdatasync(direct_.get()) == 0;
  if (!ok) {
    // Which of the two failed, writing or syncing, nobody says, unless there is no room.
    operation.sync_failed = !is_without_room(errno);
    operation.result = std::unexpected(rt::io_error_from_errno(errno));
    end_ = 0;
    return Outcome::kDone;
  }
  const std::size_t bytes = transfer_bytes(operation);
  end_ = operation.position + bytes;
  changes_ = changes;
  std::ranges::copy(pieces.in_last_block(), last_block_.begin());
  operation.result = bytes;
  operation.went_directly = true;
  return Outcome::kDone;
}

}  // namespace moldau::io::internal
