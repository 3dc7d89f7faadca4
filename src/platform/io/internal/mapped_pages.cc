// LoopDisk::map_cached(). The mapping is what lets the kernel say which pages it has. Nothing on
// the way to a socket touches it, so it takes no page faults and adds nothing to resident memory.
#include <algorithm>
#include <memory>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#include "io/internal/loop_disk.h"
#include "io/internal/open_file.h"

namespace moldau::io::internal {
namespace {

class MappedPages final : public rt::FileMapping {
 public:
  MappedPages(const rt::FileRange& range, void* pages, std::size_t lead)
      : FileMapping(range.file, range.position),
        pages_(pages),
        lead_(lead),
        length_(range.length) {}
  MappedPages(const MappedPages&) = delete;
  MappedPages& operator=(const MappedPages&) = delete;
  ~MappedPages() override { ::munmap(pages_, lead_ + length_); }

  [[nodiscard]] base::Bytes bytes() const override {
    return {static_cast<const std::byte*>(pages_) + lead_, length_};
  }

 private:
  void* pages_;
  std::size_t lead_;  // of the first page, before the range
  std::size_t length_;
};

}  // namespace

base::SharedBytes LoopDisk::map_cached(const rt::FileRange& range) {
  const auto page = static_cast<std::size_t>(::getpagesize());
  const std::size_t lead = range.position % page;
  const std::size_t size = lead + range.length;
  const int descriptor = static_cast<const OpenFile&>(*range.file).descriptor();
  void* pages = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, descriptor,
                       static_cast<off_t>(range.position - lead));
  if (pages == MAP_FAILED) return {};
  auto mapping = std::make_unique<MappedPages>(range, pages, lead);
  std::vector<unsigned char> resident((size + page - 1) / page);
  if (::mincore(pages, size, resident.data()) != 0 ||
      !std::ranges::all_of(resident, [](unsigned char flags) { return (flags & 1U) != 0; })) {
    return {};
  }
  return base::SharedBytes::of_mapping(std::move(mapping));
}

}  // namespace moldau::io::internal
