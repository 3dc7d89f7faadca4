// AWS's Signature Version 4, in the field Authorization. Pure; any thread.
// Source: Amazon S3 API Reference, "Signature Calculations for the Authorization Header".
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "objects/settings.h"

namespace moldau::objects::internal {

using Pairs = std::map<std::string, std::string>;

struct RequestHead {
  std::string method;
  std::string path;          // not encoded
  Pairs query{};             // not encoded; the names need no encoding
  Pairs fields{};            // names in lower case
  bool is_verbatim = false;  // `path` comes from a URL, with its query; not for sign()
};

// All but letters, digits and "-._~" become %XX; in a path, '/' stays.
[[nodiscard]] std::string uri_encoded(std::string_view text, bool is_path = false);
// "a=1&b="
[[nodiscard]] std::string query_text(const Pairs& query);
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

// Signs all fields, which must include host and x-amz-content-sha256, and adds its own.
void sign(RequestHead& head, const AccessKey& key, std::string_view region, base::Timestamp now);
// The request up to its body.
[[nodiscard]] std::string head_text(const RequestHead& head);

}  // namespace moldau::objects::internal
