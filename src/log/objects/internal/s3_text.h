// The texts of S3 and of the services that give credentials: XML, JSON, times and ranges. Each
// reader yields nothing for a text that is not what it expects. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"
#include "base/time.h"
#include "objects/store.h"

namespace moldau::objects::internal {

// What a server said, fit for a message: short, and printable ASCII.
[[nodiscard]] std::string printable(std::string_view text);
// Not empty, and safe as the value of a field of a request.
[[nodiscard]] bool is_field_value(std::string_view text);

// "20130524T000000Z"
[[nodiscard]] std::string compact_time(base::Timestamp time);
// "2013-05-24T00:00:00.000Z", to the second.
[[nodiscard]] std::optional<base::Timestamp> parse_iso_time(std::string_view text);
// "Fri, 24 May 2013 00:00:00 GMT"
[[nodiscard]] std::optional<base::Timestamp> parse_http_time(std::string_view text);

struct ContentRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  std::uint64_t total = 0;
};
// "bytes 0-9/443"
[[nodiscard]] std::optional<ContentRange> parse_content_range(std::string_view text);

struct ServerError {
  std::string code;
  std::string message;
  std::string region;
};
// S3's <Error>, or STS's <ErrorResponse>. The texts are printable.
[[nodiscard]] std::optional<ServerError> parse_error(std::string_view xml);
// The text of `child` in the element `root`; nothing when it is missing or empty.
[[nodiscard]] std::optional<std::string> parse_child(std::string_view xml, const char* root,
                                                     const char* child);

// Of ListObjectsV2, with the keys as the bucket has them.
[[nodiscard]] std::optional<Page> parse_listing(std::string_view xml);

struct Upload {
  std::string key;
  std::string id;
  std::optional<base::Timestamp> began;
};
struct Uploads {
  std::vector<Upload> uploads;
  std::string next_key;  // empty on the last page
  std::string next_id;
};
[[nodiscard]] std::optional<Uploads> parse_uploads(std::string_view xml);

struct Part {
  std::string etag;
  std::string crc32c;  // empty for a copied part
};
// The body of CompleteMultipartUpload.
[[nodiscard]] std::string completion_text(const std::vector<Part>& parts);

struct LeasedKey {
  base::Secret id;
  base::Secret secret;
  base::Secret session_token;
  base::Timestamp expires;
};
// Of AssumeRoleWithWebIdentity.
[[nodiscard]] std::optional<LeasedKey> parse_assumed_role(std::string_view xml);
// Of the instance metadata service, or of a container's endpoint.
[[nodiscard]] std::optional<LeasedKey> parse_instance_role(std::string_view json);

}  // namespace moldau::objects::internal
