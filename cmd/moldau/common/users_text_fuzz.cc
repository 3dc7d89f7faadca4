// Feeds arbitrary bytes to the parsers of what users type and save: text files, files of offsets,
// times, and values with units.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "cmd/moldau/common/time_text.h"
#include "cmd/moldau/group/offsets_file.h"
#include "survey/units.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau;
  const std::string_view text = base::as_text(std::as_bytes(std::span(data, size)));
  if (const auto decoded = base::decode_properties_file(text)) {
    ASSERT(base::is_valid_utf8(*decoded));
  }
  // A pipe may cut a file anywhere.
  const auto rule = static_cast<base::TextRule>(size % 4);
  base::TextDecoder decoder(rule);
  std::string pieces;
  auto done = decoder.append(text.substr(0, size / 2), false, pieces);
  if (done) done = decoder.append(text.substr(size / 2), true, pieces);
  const auto whole = base::decode_text_file(text, rule);
  ASSERT(whole ? done && pieces == *whole : !done && done.error() == whole.error());
  ASSERT(rule == base::TextRule::kAnyBytes || base::is_valid_utf8(pieces));
  if (const auto offsets = cmd::parse_offsets_file(text)) {
    for (const auto& [partition, offset] : *offsets) ASSERT(offset >= base::Offset(0));
  }
  static_cast<void>(cmd::parse_time(text, base::Timestamp(1'700'000'000'000)).has_value());
  for (const std::string_view key : {"retention.ms", "segment.bytes", "producer_byte_rate"}) {
    const std::string plain = survey::plain_value(key, std::string(text));
    const std::string spoken = survey::spoken_value(key, plain);
    if (spoken.empty() || spoken == "no limit") continue;
    // What the commands show can be typed in again, and then is shown the same.
    ASSERT(survey::spoken_value(key, survey::plain_value(key, spoken)) == spoken);
  }
  return 0;
}
