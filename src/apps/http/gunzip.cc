// zlib's inflate, within a limit.
#include "http/gunzip.h"

#include <algorithm>
#include <bit>
#include <memory>

#include <zlib.h>

#include "base/bytes.h"
#include "base/endian.h"

namespace moldau::console {
namespace {

// Only a hint: it is the size of the last member, and nothing has checked it yet.
std::size_t announced_size(std::string_view packed) {
  if (packed.size() < sizeof(std::uint32_t)) return 0;
  const base::Bytes size = base::as_bytes(packed).last(sizeof(std::uint32_t));
  return std::byteswap(base::load_be<std::uint32_t>(size.data()));
}

}  // namespace

std::expected<std::string, GunzipError> gunzip(std::string_view packed, std::size_t bytes_max) {
  constexpr int kGzipOnly = MAX_WBITS + 16;
  constexpr std::size_t kStepBytes = std::size_t{64} << 10;
  z_stream stream{};
  if (inflateInit2(&stream, kGzipOnly) != Z_OK) return std::unexpected(GunzipError::kTooLarge);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> end(&stream, &inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  std::string content;
  // A string that doubles takes up to three times the size that the request is charged.
  content.reserve(std::min(announced_size(packed), bytes_max) + kStepBytes);
  for (;;) {
    const std::size_t before = content.size();
    const std::size_t room = std::min(kStepBytes, bytes_max - before + 1);
    content.resize(before + room);
    stream.next_out = reinterpret_cast<Bytef*>(content.data() + before);
    stream.avail_out = static_cast<uInt>(room);
    const int state = inflate(&stream, Z_NO_FLUSH);
    content.resize(content.size() - stream.avail_out);
    if (content.size() > bytes_max) return std::unexpected(GunzipError::kTooLarge);
    if (state == Z_STREAM_END && stream.avail_in == 0) return content;
    if (state == Z_STREAM_END) {
      inflateReset(&stream);
    } else if (state != Z_OK) {
      return std::unexpected(GunzipError::kDamaged);
    }
  }
}

}  // namespace moldau::console
