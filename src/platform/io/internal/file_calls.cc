#include "io/internal/file_calls.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <dirent.h>
#include <fcntl.h>
#include <filesystem>
#include <memory>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <system_error>
#include <tuple>
#include <unistd.h>
#include <vector>

#include "base/result.h"
#include "io/internal/sync_together.h"

namespace moldau::io::internal {

namespace {

std::unexpected<rt::IoError> last_error() {
  return std::unexpected(rt::io_error_from_errno(errno));
}

// Nobody else can read the file: no fork has a name for it, and no process a descriptor. Only then
// does a local file system grant a lease for writing. A broken lease sends a harmless SIGURG.
bool is_last_use(const Descriptor& file) {
  struct stat info{};
  return syncs_as_a_whole(file.get()) && ::fstat(file.get(), &info) == 0 && info.st_nlink == 0 &&
         ::fcntl(file.get(), F_SETSIG, SIGURG) == 0 &&
         ::fcntl(file.get(), F_SETLEASE, F_WRLCK) == 0;
}

rt::IoResult<void> outcome(int result) {
  if (result != 0) return last_error();
  return {};
}
rt::IoResult<void> outcome(const std::error_code& code) {
  if (code) return std::unexpected(rt::io_error_from_errno(code.value()));
  return {};
}

int open_flags(rt::OpenMode mode) {
  switch (mode) {
    case rt::OpenMode::kRead:
      return O_RDONLY;
    case rt::OpenMode::kReadWrite:
      return O_RDWR;
    case rt::OpenMode::kCreate:
      return O_RDWR | O_CREAT;
    case rt::OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
    case rt::OpenMode::kCreateTruncate:
      return O_RDWR | O_CREAT | O_TRUNC;
  }
  return O_RDONLY;
}

// Reading leaves no trace: with times of access a start would write to the inode of every file and
// directory that it looks at. Only their owner may ask for that.
Descriptor open_quietly(const std::string& path, int flags) {
  constexpr mode_t kMode = 0644;
  Descriptor descriptor(::open(path.c_str(), flags | O_CLOEXEC | O_NOATIME, kMode));
  if (descriptor.valid() || errno != EPERM) return descriptor;
  return Descriptor(::open(path.c_str(), flags | O_CLOEXEC, kMode));
}

std::uint64_t page_bytes() { return static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)); }
// How much of a file is looked at in one go: a multiple of the page size of any machine.
constexpr std::uint64_t kPageWindowBytes = std::uint64_t{64} << 20;

bool is_cached(unsigned char page) { return (page & 1U) != 0; }

// By page of the range whether the page cache has it. Where nobody can tell it may have all.
std::vector<unsigned char> cached_pages(int descriptor, std::uint64_t from, std::uint64_t upto) {
  const auto length = static_cast<std::size_t>(upto - from);
  std::vector<unsigned char> pages((length + page_bytes() - 1) / page_bytes(), 1);
  void* const at =
      ::mmap(nullptr, length, PROT_READ, MAP_SHARED, descriptor, static_cast<off_t>(from));
  if (at == MAP_FAILED) return pages;
  if (::mincore(at, length, pages.data()) != 0) std::ranges::fill(pages, 1);
  ::munmap(at, length);
  return pages;
}

rt::IoResult<void> write_all(int descriptor, std::uint64_t position, base::Bytes bytes) {
  while (!bytes.empty()) {
    const ssize_t count =
        ::pwrite(descriptor, bytes.data(), bytes.size(), static_cast<off_t>(position));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return last_error();
    position += static_cast<std::uint64_t>(count);
    bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
  return {};
}

rt::IoResult<void> rewrite_range(int descriptor, std::uint64_t from, std::uint64_t upto) {
  constexpr std::uint64_t kChunkBytes = std::uint64_t{1} << 20;
  std::vector<std::byte> bytes(static_cast<std::size_t>(std::min(kChunkBytes, upto - from)));
  while (from < upto) {
    const auto wanted =
        static_cast<std::size_t>(std::min<std::uint64_t>(bytes.size(), upto - from));
    const ssize_t count = ::pread(descriptor, bytes.data(), wanted, static_cast<off_t>(from));
    if (count == 0) return {};  // The file ends here.
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return last_error();
    TRY(write_all(descriptor, from, base::Bytes(bytes).first(static_cast<std::size_t>(count))));
    from += static_cast<std::uint64_t>(count);
  }
  return {};
}

}  // namespace

rt::IoResult<OpenedFile> open_file(const std::string& path, rt::OpenMode mode) {
  Descriptor descriptor = open_quietly(path, open_flags(mode));
  if (!descriptor.valid()) return last_error();
  const bool together = syncs_as_a_whole(descriptor.get());
  return OpenedFile{.descriptor = std::move(descriptor),
                    .only_read = mode == rt::OpenMode::kRead,
                    .syncs_together = together};
}

rt::IoResult<void> preallocate_file(int descriptor, std::uint64_t position, std::uint64_t length,
                                    bool keep_size) {
  const auto from = static_cast<off_t>(position);
  const auto size = static_cast<off_t>(length);
  if (::fallocate(descriptor, keep_size ? FALLOC_FL_KEEP_SIZE : 0, from, size) == 0) return {};
  if (errno != EOPNOTSUPP || keep_size) return last_error();
  // A file system without the call: the library writes zeros into each block.
  const int failed = ::posix_fallocate(descriptor, from, size);
  if (failed != 0) return std::unexpected(rt::io_error_from_errno(failed));
  return {};
}

rt::IoResult<void> truncate_file(int descriptor, std::uint64_t size) {
  return outcome(::ftruncate(descriptor, static_cast<off_t>(size)));
}

rt::IoResult<void> rewrite_cached_pages(int descriptor, std::uint64_t position,
                                        std::uint64_t length) {
  struct stat info{};
  if (::fstat(descriptor, &info) != 0) return last_error();
  const auto size = static_cast<std::uint64_t>(info.st_size);
  const std::uint64_t page_size = page_bytes();
  const std::uint64_t end = position + std::min(length, size - std::min(position, size));
  for (std::uint64_t from = position / page_size * page_size; from < end;) {
    const std::uint64_t upto = std::min(end, from + kPageWindowBytes);
    const std::vector<unsigned char> cached = cached_pages(descriptor, from, upto);
    std::size_t page = 0;
    while (page < cached.size()) {
      const std::size_t first = page;
      while (page < cached.size() && is_cached(cached[page])) ++page;
      const std::uint64_t begin = from + first * page_size;
      const std::uint64_t behind = std::min(upto, from + page * page_size);
      if (page > first) TRY(rewrite_range(descriptor, std::max(begin, position), behind));
      while (page < cached.size() && !is_cached(cached[page])) ++page;
    }
    from = upto;
  }
  return {};
}

rt::IoResult<rt::FileInfo> file_info(const std::string& path) {
  struct stat info{};
  if (::stat(path.c_str(), &info) != 0) return last_error();
  const std::int64_t modified_ms = info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1'000'000;
  return rt::FileInfo{.size = static_cast<std::uint64_t>(info.st_size),
                      .is_directory = S_ISDIR(info.st_mode),
                      .modified = base::Timestamp(modified_ms),
                      .shared = S_ISREG(info.st_mode) && info.st_nlink > 1};
}

rt::IoResult<rt::FileIdentity> file_identity(const std::string& path) {
  struct statx info{};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0) return last_error();
  rt::FileIdentity identity{.inode = info.stx_ino};
  if ((info.stx_mask & STATX_BTIME) != 0) {
    identity.born_ns = (info.stx_btime.tv_sec * 1'000'000'000) + info.stx_btime.tv_nsec;
  }
  return identity;
}

rt::IoResult<void> rename_file(const std::string& from, const std::string& to) {
  return outcome(::rename(from.c_str(), to.c_str()));
}

rt::IoResult<void> link_file(const std::string& from, const std::string& to) {
  return outcome(::linkat(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), AT_SYMLINK_FOLLOW));
}

// A large file shrinks in steps, because freeing it at once holds up all syncs of its disk.
rt::IoResult<void> remove_file(const std::string& path) {
  // No cut splits a cached folio: the kernel would zero its rest, which a socket may still hold.
  static const off_t step = 4096 * ::sysconf(_SC_PAGESIZE);
  struct stat info{};
  const bool is_large =
      ::lstat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) && info.st_size > step;
  const Descriptor file(is_large ? ::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK) : -1);
  TRY(outcome(::remove(path.c_str())));
  if (!file.valid() || !is_last_use(file)) return {};
  off_t size = info.st_size / step * step;
  while (size > 0 && ::ftruncate(file.get(), size) == 0) size -= step;
  return {};
}

rt::IoResult<void> remove_file_tree(const std::string& path) {
  std::error_code code;
  // A partition's directory may be a link to another disk. What the link points to may be a mount
  // point, and stays, with any directories in it.
  if (std::filesystem::is_symlink(path, code) && std::filesystem::is_directory(path, code)) {
    for (const rt::DirectoryEntry& entry : TRY(list_directory(path))) {
      if (!entry.is_directory) TRY(remove_file(path + "/" + entry.name));
    }
  }
  const auto removed = std::filesystem::remove_all(path, code);
  if (!code && removed == 0) return std::unexpected(rt::io_error_from_errno(ENOENT));
  return outcome(code);
}

rt::IoResult<void> make_directory_path(const std::string& path) {
  std::error_code code;
  std::filesystem::create_directories(path, code);
  return outcome(code);
}

rt::IoResult<OpenedFile> open_directory(const std::string& path) {
  Descriptor descriptor = open_quietly(path, O_RDONLY | O_DIRECTORY);
  if (!descriptor.valid()) return last_error();
  const bool together = syncs_as_a_whole(descriptor.get());
  return OpenedFile{.descriptor = std::move(descriptor),
                    .is_directory = true,
                    .only_read = true,
                    .syncs_together = together};
}

rt::IoResult<std::vector<rt::DirectoryEntry>> list_directory(const std::string& path) {
  Descriptor descriptor = open_quietly(path, O_RDONLY | O_DIRECTORY);
  if (!descriptor.valid()) return last_error();
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::fdopendir(descriptor.get()), ::closedir);
  if (directory == nullptr) return last_error();
  std::ignore = descriptor.release();  // closedir() closes it.
  std::vector<rt::DirectoryEntry> entries;
  for (;;) {
    errno = 0;
    const dirent* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    std::string name = entry->d_name;
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK) {
      const auto info = file_info(path + "/" + name);
      is_directory = info && info->is_directory;
    }
    entries.push_back({.name = std::move(name), .is_directory = is_directory});
  }
  if (errno != 0) return last_error();
  std::ranges::sort(entries, {}, &rt::DirectoryEntry::name);
  return entries;
}

rt::IoResult<std::vector<rt::FileEntry>> files_of_directory(const std::string& path) {
  std::vector<rt::FileEntry> files;
  for (rt::DirectoryEntry& entry : TRY(list_directory(path))) {
    if (entry.is_directory) continue;
    const auto info = file_info(path + "/" + entry.name);
    if (info) {
      files.push_back({.name = std::move(entry.name), .info = *info});
    } else if (info.error().code != rt::IoErrorCode::kNotFound) {  // Else it went meanwhile.
      return std::unexpected(info.error());
    }
  }
  return files;
}

rt::IoResult<void> write_small_files(const std::vector<rt::FileWrite>& writes) {
  for (const rt::FileWrite& write : writes) {
    const Descriptor descriptor = open_quietly(write.path, open_flags(write.mode));
    if (!descriptor.valid()) return last_error();
    TRY(write_all(descriptor.get(), write.position, write.bytes.span()));
  }
  return {};
}

rt::IoResult<rt::DiskSpace> disk_space(const std::string& path) {
  struct statvfs info{};
  if (::statvfs(path.c_str(), &info) != 0) return last_error();
  struct stat place{};
  if (::stat(path.c_str(), &place) != 0) return last_error();
  // One without a limit, as ramfs or some of FUSE, says that nothing of nothing is free.
  constexpr std::uint64_t kUnlimitedBytes = std::uint64_t{1} << 50;
  if (info.f_blocks == 0) {
    return rt::DiskSpace{
        .total_bytes = kUnlimitedBytes, .free_bytes = kUnlimitedBytes, .device = place.st_dev};
  }
  return rt::DiskSpace{.total_bytes = static_cast<std::uint64_t>(info.f_blocks) * info.f_frsize,
                       .free_bytes = static_cast<std::uint64_t>(info.f_bavail) * info.f_frsize,
                       .device = place.st_dev};
}

}  // namespace moldau::io::internal
