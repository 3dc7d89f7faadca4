// Feeds a body to the readers of OTLP and of lines: each entry is JSON, and no value has a line
// end.
#include <cstddef>
#include <cstdint>

#include <boost/json.hpp>

#include "base/assert.h"
#include "logformat/otlp.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau::logformat;
  const std::string_view body(reinterpret_cast<const char*>(data), size);
  boost::json::parse_options deep;
  deep.max_depth = kJsonDepthMax;
  for (const OtlpEncoding encoding : {OtlpEncoding::kProtobuf, OtlpEncoding::kJson}) {
    const auto logs = read_otlp({body, encoding, "::1", 0, std::size_t{1} << 20});
    if (!logs) continue;
    ASSERT(logs->rejected == 0 || (!logs->entries.empty() && !logs->why.sentence.empty()));
    for (const OtlpEntry& entry : logs->entries) {
      boost::json::error_code error;
      ASSERT(boost::json::parse(entry.json, error, {}, deep).is_object());
    }
  }
  for (const bool keeps_odd : {false, true}) {
    const auto lines = split_body(body, {BodyKind::kJsonLines, 200, keeps_odd, size * 200});
    ASSERT(lines || !keeps_odd || lines.error().sentence.contains("UTF-16"));
    if (!lines) continue;
    for (const std::string_view value : lines->values) {
      ASSERT(is_json(value) && !value.contains('\n') && value.size() <= 200);
    }
  }
  return 0;
}
