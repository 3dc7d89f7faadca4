#include "objects/internal/signature.h"

#include <fmt/core.h>

#include "base/text.h"
#include "objects/internal/s3_text.h"
#include "security/digest.h"
#include "security/http_text.h"

namespace moldau::objects::internal {

std::string query_text(const Pairs& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    base::append_listed(text, name + "=" + security::uri_encoded(value), "&");
  }
  return text;
}

std::string sha256_hex(std::string_view bytes) {
  return base::to_hex(base::as_bytes(security::digest_of(security::Digest::kSha256, bytes)));
}

void sign(RequestHead& head, const AccessKey& key, std::string_view region, base::Timestamp now) {
  const std::string time = compact_time(now);
  const std::string day = time.substr(0, 8);
  head.fields["x-amz-date"] = time;
  if (!key.session_token.empty()) head.fields["x-amz-security-token"] = key.session_token.reveal();
  std::string lines;
  std::string names;
  for (const auto& [name, value] : head.fields) {
    lines += name + ":" + value + "\n";
    base::append_listed(names, name, ";");
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", head.method, security::path_encoded(head.path),
                  query_text(head.query), lines, names, head.fields.at("x-amz-content-sha256"));
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, region);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical));
  std::string mac = "AWS4" + key.secret.reveal();
  for (const std::string_view step :
       std::initializer_list<std::string_view>{day, region, "s3", "aws4_request", text}) {
    mac = security::hmac_of(security::Digest::kSha256, mac, step);
  }
  head.fields["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  key.id.reveal(), scope, names, base::to_hex(base::as_bytes(mac)));
}

std::string head_text(const RequestHead& head) {
  std::string text =
      head.method + " " + (head.is_verbatim ? head.path : security::path_encoded(head.path));
  if (!head.query.empty()) text += "?" + query_text(head.query);
  text += " HTTP/1.1\r\n";
  for (const auto& [name, value] : head.fields) text += name + ": " + value + "\r\n";
  return text + "\r\n";
}

}  // namespace moldau::objects::internal
