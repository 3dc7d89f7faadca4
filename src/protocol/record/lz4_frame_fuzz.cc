// Any bytes behind the magic number, with a header whose checksum does not count.
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/assert.h"
#include "record/internal/lz4_frame.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::vector<std::uint8_t> input{0x04, 0x22, 0x4D, 0x18};
  input.insert(input.end(), data, data + size);
  moldau::record::internal::Lz4Frame frame;
  if (!frame.start(std::as_bytes(std::span(input)), true)) return 0;
  std::vector<std::byte> block;
  while (!frame.ended()) {
    const auto filled = frame.next_block(block);
    if (!filled) break;
    ASSERT(*filled <= block.size());
    ASSERT(block.size() <= std::size_t{4} << 20);
  }
  return 0;
}
