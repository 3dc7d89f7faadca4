// Signs requests with AWS's Signature Version 4, in the Authorization header. Pure; any thread.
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
  // The path, not URI-encoded.
  std::string path;
  // The query parameters, not URI-encoded. Their names must need no encoding.
  Pairs query{};
  // The HTTP headers, with their names in lower case.
  Pairs fields{};
  // True if `path` comes from a URL with its query, and is sent as it is. sign() cannot sign that.
  bool is_verbatim = false;
};

// Formats a query string like "a=1&b=".
[[nodiscard]] std::string query_text(const Pairs& query);
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

// Signs all headers, which must include host and x-amz-content-sha256, and adds the headers of the
// signature.
void sign(RequestHead& head, const AccessKey& key, std::string_view region, base::Timestamp now);
// Returns the request line and the headers, as they are sent before the body.
[[nodiscard]] std::string head_text(const RequestHead& head);

}  // namespace moldau::objects::internal
