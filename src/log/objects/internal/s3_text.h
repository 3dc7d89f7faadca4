// Parses and formats the texts of S3 and of the credential services: XML, JSON, times and ranges.
// Each parser returns nullopt for a text that is not what it expects. Pure; any thread.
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

// Makes a server's text fit for a message: short, and printable ASCII.
[[nodiscard]] std::string printable(std::string_view text);
// Returns whether the text is not empty, and is safe as the value of an HTTP header.
[[nodiscard]] bool is_field_value(std::string_view text);

// Formats a time as "20130524T000000Z".
[[nodiscard]] std::string compact_time(base::Timestamp time);
// Parses a time like "2013-05-24T00:00:00.000Z", to the second.
[[nodiscard]] std::optional<base::Timestamp> parse_iso_time(std::string_view text);
// Parses a time like "Fri, 24 May 2013 00:00:00 GMT".
[[nodiscard]] std::optional<base::Timestamp> parse_http_time(std::string_view text);

struct ContentRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  std::uint64_t total = 0;
};
// Parses a Content-Range header like "bytes 0-9/443".
[[nodiscard]] std::optional<ContentRange> parse_content_range(std::string_view text);

struct ServerError {
  std::string code;
  std::string message;
  std::string region;
};
// Parses S3's <Error> or STS's <ErrorResponse>. The resulting texts are printable.
[[nodiscard]] std::optional<ServerError> parse_error(std::string_view xml);
// Returns the text of `child` in the element `root`, or nullopt if it is missing or empty.
[[nodiscard]] std::optional<std::string> parse_child(std::string_view xml, const char* root,
                                                     const char* child);

// Parses a response to ListObjectsV2. The keys are the bucket's, so they include the store's
// prefix.
[[nodiscard]] std::optional<Page> parse_listing(std::string_view xml);

struct Upload {
  std::string key;
  std::string id;
  std::optional<base::Timestamp> began;
};
struct Uploads {
  std::vector<Upload> uploads;
  // The key at which the next page starts. It is empty on the last page.
  std::string next_key;
  std::string next_id;
};
[[nodiscard]] std::optional<Uploads> parse_uploads(std::string_view xml);

struct Part {
  std::string etag;
  // The part's checksum. It is empty for a copied part.
  std::string crc32c;
};
// Returns the body of a CompleteMultipartUpload request.
[[nodiscard]] std::string completion_text(const std::vector<Part>& parts);

struct LeasedKey {
  base::Secret id;
  base::Secret secret;
  base::Secret session_token;
  base::Timestamp expires;
};
// Parses a response to AssumeRoleWithWebIdentity.
[[nodiscard]] std::optional<LeasedKey> parse_assumed_role(std::string_view xml);
// Parses the credentials from the instance metadata service, or from a container's endpoint.
[[nodiscard]] std::optional<LeasedKey> parse_instance_role(std::string_view json);

}  // namespace moldau::objects::internal
