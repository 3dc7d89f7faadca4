#include "rt/disk.h"

#include <array>
#include <utility>

#include "base/result.h"

namespace moldau::rt {

std::unique_ptr<DirectMemory> Disk::direct_memory() {
  // So little that the small loads of a simulation fill it.
  struct OnHeap final : DirectMemory {
    base::MutableBytes bytes() override { return blocks; }
    alignas(kDirectBlockBytes) std::array<std::byte, 8 * kDirectBlockBytes> blocks{};
  };
  return std::make_unique<OnHeap>();
}

Task<> Disk::write_back(std::vector<FileRange>) { co_return; }

Task<> Disk::forget_all(std::vector<FileRange>) { co_return; }

Task<> Disk::forget(FileRef file, std::uint64_t position, std::uint64_t length) {
  std::vector<FileRange> one;
  one.push_back({.file = std::move(file), .position = position, .length = length});
  co_await forget_all(std::move(one));
}

Task<IoResult<void>> Disk::write_files(std::vector<FileWrite> writes) {
  for (const FileWrite& write : writes) {
    const FileRef file = CO_TRY(co_await open(write.path, write.mode));
    if (write.bytes.empty()) continue;
    CO_TRY(co_await write_at(file, write.position, write.bytes.span()));
  }
  co_return IoResult<void>();
}

std::string parent_of(std::string_view path) {
  const auto slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  return std::string(slash == 0 ? "/" : path.substr(0, slash));
}

Task<IoResult<base::SharedBytes>> read_file(Disk& disk, std::string path, std::size_t bytes_max) {
  const FileRef file = CO_TRY(co_await disk.open(path, OpenMode::kRead));
  const std::uint64_t size = CO_TRY(co_await disk.size(file));
  if (size > bytes_max) co_return std::unexpected(IoError{.code = IoErrorCode::kInvalid});
  base::ByteBuffer buffer(size);
  const auto into = buffer.extend(size);
  const std::size_t count = CO_TRY(co_await disk.read_at(file, 0, into));
  buffer.shrink(count);
  co_return buffer.freeze();
}

Task<IoResult<void>> replace_file(Disk& disk, std::string path, base::SharedBytes content) {
  const std::string temporary = path + ".tmp";
  {
    const FileRef file = CO_TRY(co_await disk.open(temporary, OpenMode::kCreateTruncate));
    CO_TRY(co_await disk.write_at(file, 0, content.span()));
    CO_TRY(co_await disk.sync(file));
  }
  co_return co_await disk.rename(temporary, std::move(path));
}

Task<IoResult<void>> write_file_atomically(Disk& disk, std::string path,
                                           base::SharedBytes content) {
  CO_TRY(co_await replace_file(disk, path, std::move(content)));
  co_return co_await disk.sync_directory(parent_of(path));
}

}  // namespace moldau::rt
