// What S3 and the services for credentials send, as any bytes.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "objects/internal/s3_text.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau::objects::internal;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const auto time : {parse_iso_time(text), parse_http_time(text)}) {
    if (time) ASSERT(compact_time(*time).size() >= 16);
  }
  if (const auto range = parse_content_range(text)) {
    ASSERT(range->count > 0 && range->first + range->count <= range->total);
  }
  if (const auto error = parse_error(text)) ASSERT(!error->message.contains('\n'));
  for (const auto& key : {parse_assumed_role(text), parse_instance_role(text)}) {
    if (key) ASSERT(is_field_value(key->id.reveal() + key->session_token.reveal()));
  }
  static_cast<void>(parse_listing(text));
  static_cast<void>(parse_uploads(text));
  if (const auto etag = parse_child(text, "CopyPartResult", "ETag")) {
    ASSERT(!completion_text({{.etag = *etag, .crc32c = ""}}).empty());
  }
  return 0;
}
