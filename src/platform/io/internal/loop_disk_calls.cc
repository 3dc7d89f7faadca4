// The rare calls of LoopDisk: each is one blocking function on a pool thread.
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/result.h"
#include "io/internal/event_loop.h"
#include "io/internal/file_calls.h"
#include "io/internal/loop_disk.h"
#include "io/internal/off_loop.h"
#include "io/internal/open_file.h"
#include "io/internal/page_pool.h"
#include "io/internal/shared.h"
#include "rt/sleep.h"

namespace moldau::io::internal {

namespace {

int descriptor_of(const rt::FileRef& file) {
  ASSERT(file != nullptr);
  return static_cast<const OpenFile&>(*file).descriptor();
}

rt::FileRef file_of(Shared& shared, std::string path, OpenedFile opened) {
  return std::make_shared<OpenFile>(std::move(path), std::move(opened), shared.direct_buffers,
                                    shared.locks, shared.bulk);
}

class MappedMemory final : public rt::DirectMemory {
 public:
  explicit MappedMemory(std::byte* page) : page_(page) {}
  MappedMemory(const MappedMemory&) = delete;
  MappedMemory& operator=(const MappedMemory&) = delete;
  ~MappedMemory() override { ::munmap(page_, PagePool::kPageBytes); }
  base::MutableBytes bytes() override { return {page_, PagePool::kPageBytes}; }

 private:
  std::byte* page_;
};

// Files are closed on other threads, and connections come and go: a want of descriptors mostly ends
// within moments, and some callers, as the metadata log, cannot take an error. The call can be
// repeated.
template <class Call>
rt::Task<std::invoke_result_t<Call&>> with_descriptor(EventLoop* loop, PoolChain* calls,
                                                      Call call) {
  constexpr base::Duration kPauseMax = std::chrono::milliseconds(512);
  for (base::Backoff backoff(std::chrono::milliseconds(1), base::Duration::max());;) {
    const base::Duration pause = backoff.next();
    auto result = co_await off_loop(*loop, *calls, call);
    const bool lacks_one = !result && result.error().code == rt::IoErrorCode::kTooManyFiles;
    if (!lacks_one || pause > kPauseMax) co_return std::move(result);
    co_await rt::sleep_for(*loop, pause);
  }
}

}  // namespace

std::unique_ptr<rt::DirectMemory> LoopDisk::direct_memory() {
  std::byte* const page = map_large_pages(1);
  if (page == nullptr) return nullptr;
  return std::make_unique<MappedMemory>(page);
}

rt::Task<rt::IoResult<rt::FileRef>> LoopDisk::open(std::string path, rt::OpenMode mode) {
  OpenedFile opened = CO_TRY(
      co_await with_descriptor(loop_, &calls_, [path, mode] { return open_file(path, mode); }));
  co_return file_of(loop_->shared(), std::move(path), std::move(opened));
}

rt::Task<rt::IoResult<std::uint64_t>> LoopDisk::size(rt::FileRef file) {
  struct stat info{};
  if (::fstat(descriptor_of(file), &info) != 0) {
    co_return std::unexpected(rt::io_error_from_errno(errno));
  }
  co_return static_cast<std::uint64_t>(info.st_size);
}

rt::Task<rt::IoResult<void>> LoopDisk::preallocate(rt::FileRef file, std::uint64_t position,
                                                   std::uint64_t length, bool keep_size) {
  const int descriptor = descriptor_of(file);
  co_return co_await blocking([descriptor, position, length, keep_size] {
    return preallocate_file(descriptor, position, length, keep_size);
  });
}

rt::Task<rt::IoResult<void>> LoopDisk::truncate(rt::FileRef file, std::uint64_t size) {
  static_cast<OpenFile&>(*file).note_change();
  const int descriptor = descriptor_of(file);
  co_return co_await blocking([descriptor, size] { return truncate_file(descriptor, size); });
}

rt::Task<> LoopDisk::forget_all(std::vector<rt::FileRange> ranges) {
  co_await blocking([ranges = std::move(ranges)] {
    for (const rt::FileRange& range : ranges) {
      // A hint: a kernel that does not take it is no error.
      std::ignore = ::posix_fadvise(descriptor_of(range.file), static_cast<off_t>(range.position),
                                    static_cast<off_t>(range.length), POSIX_FADV_DONTNEED);
    }
    return std::monostate();
  });
}

rt::Task<> LoopDisk::write_back(std::vector<rt::FileRange> ranges) {
  co_await blocking([ranges = std::move(ranges)] {
    for (const rt::FileRange& range : ranges) {
      // Without a flag that waits, a failure is left for the next sync to report.
      std::ignore = ::sync_file_range(descriptor_of(range.file), static_cast<off_t>(range.position),
                                      static_cast<off_t>(range.length), SYNC_FILE_RANGE_WRITE);
    }
    return std::monostate();
  });
}

rt::Task<rt::IoResult<void>> LoopDisk::rewrite_cached(rt::FileRef file, std::uint64_t position,
                                                      std::uint64_t length) {
  static_cast<OpenFile&>(*file).note_change();
  const int descriptor = descriptor_of(file);
  co_return co_await blocking([descriptor, position, length] {
    return rewrite_cached_pages(descriptor, position, length);
  });
}

rt::Task<rt::IoResult<rt::FileInfo>> LoopDisk::info(std::string path) {
  co_return co_await blocking([path = std::move(path)] { return file_info(path); });
}

rt::Task<rt::IoResult<rt::FileIdentity>> LoopDisk::identity(std::string path) {
  co_return co_await blocking([path = std::move(path)] { return file_identity(path); });
}

rt::Task<rt::IoResult<void>> LoopDisk::rename(std::string from, std::string to) {
  co_return co_await blocking(
      [from = std::move(from), to = std::move(to)] { return rename_file(from, to); });
}

rt::Task<rt::IoResult<void>> LoopDisk::link(std::string from, std::string to) {
  co_return co_await blocking(
      [from = std::move(from), to = std::move(to)] { return link_file(from, to); });
}

rt::Task<rt::IoResult<void>> LoopDisk::remove(std::string path) {
  co_return co_await blocking([path = std::move(path)] { return remove_file(path); });
}

rt::Task<rt::IoResult<void>> LoopDisk::remove_tree(std::string path) {
  co_return co_await off_loop(*loop_, long_calls_,
                              [path = std::move(path)] { return remove_file_tree(path); });
}

rt::Task<rt::IoResult<void>> LoopDisk::make_directories(std::string path) {
  co_return co_await blocking([path = std::move(path)] { return make_directory_path(path); });
}

rt::Task<rt::IoResult<void>> LoopDisk::sync_directory(std::string path) {
  OpenedFile opened =
      CO_TRY(co_await with_descriptor(loop_, &calls_, [path] { return open_directory(path); }));
  const auto synced = co_await sync(file_of(loop_->shared(), std::move(path), std::move(opened)));
  if (!synced) co_return std::unexpected(synced.error());
  co_return rt::IoResult<void>();
}

rt::Task<rt::IoResult<std::vector<rt::DirectoryEntry>>> LoopDisk::list(std::string path) {
  co_return co_await with_descriptor(loop_, &calls_,
                                     [path = std::move(path)] { return list_directory(path); });
}

rt::Task<rt::IoResult<std::vector<rt::FileEntry>>> LoopDisk::list_files(std::string path) {
  co_return co_await with_descriptor(loop_, &calls_,
                                     [path = std::move(path)] { return files_of_directory(path); });
}

rt::Task<rt::IoResult<void>> LoopDisk::write_files(std::vector<rt::FileWrite> writes) {
  co_return co_await with_descriptor(
      loop_, &calls_, [writes = std::move(writes)] { return write_small_files(writes); });
}

rt::Task<rt::IoResult<rt::DiskSpace>> LoopDisk::space(std::string path) {
  co_return co_await blocking([path = std::move(path)] { return disk_space(path); });
}

rt::Task<rt::IoResult<std::unique_ptr<rt::FileLock>>> LoopDisk::lock(std::string path) {
  FileLocks& locks = loop_->shared().locks;
  co_return co_await blocking([path = std::move(path), &locks] { return locks.lock(path); });
}

}  // namespace moldau::io::internal
