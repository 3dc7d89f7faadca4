// Feeds a stream to the syslog readers, whole and in pieces of a size that the input names: the
// messages are the same, little is held back, and each entry is JSON.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include <boost/json.hpp>

#include "base/assert.h"
#include "logformat/syslog.h"

namespace {

using namespace moldau::logformat;

std::string entries_of(std::string_view stream, std::size_t piece, bool check) {
  constexpr std::size_t kBytesMax = 200;
  SyslogFrames frames(kBytesMax);
  SyslogReader reader;
  std::string entries;
  std::string held;
  for (bool ended = false; !ended; stream.remove_prefix(std::min(piece, stream.size()))) {
    ended = stream.empty();
    held += stream.substr(0, piece);
    std::string_view rest = held;
    while (const auto frame = frames.next(rest, ended)) {
      ASSERT(frame->text.size() <= kBytesMax);
      const std::string_view json = reader.read(*frame, "::1", 1'800'000'000'000'000).json;
      boost::json::error_code error;
      ASSERT(!check || boost::json::parse(json, error).is_object());
      entries += json;
    }
    ASSERT(rest.size() <= (ended ? 0 : kBytesMax));
    held = std::string(rest);
  }
  return entries;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view stream(reinterpret_cast<const char*>(data) + 1, size - 1);
  ASSERT(entries_of(stream, size, true) == entries_of(stream, data[0] + std::size_t{1}, false));
  return 0;
}
