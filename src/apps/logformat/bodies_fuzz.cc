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
  if (const auto values = split_body(body, BodyKind::kJsonLines, 1000)) {
    for (const std::string_view value : *values) ASSERT(is_json(value) && !value.contains('\n'));
  }
  return 0;
}
