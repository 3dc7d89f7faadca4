// The one file that includes pugixml, which expands no entities that a document defines.
#include "objects/internal/s3_text.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <pugixml.hpp>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

#include "base/iso_time.h"
#include "base/number_text.h"
#include "base/text.h"
#include "security/sasl_text.h"

namespace moldau::objects::internal {
namespace {

constexpr std::size_t kShownBytesMax = 200;

std::optional<std::int64_t> count_of(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : base::parse_integer(text);
}

// Null when the text is no XML, is cut off, or has another root.
pugi::xml_node root_of(pugi::xml_document& document, std::string_view xml, const char* name) {
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default, pugi::encoding_utf8)) {
    return {};
  }
  return document.child(name);
}

bool is_truncated(const pugi::xml_node& root) {
  return base::lower(base::trim(root.child_value("IsTruncated"), base::kWhitespace)) == "true";
}

std::optional<LeasedKey> leased_key(std::string id, std::string secret, std::string token,
                                    std::string_view expiration) {
  const auto expires = parse_iso_time(expiration);
  if (!expires || !is_field_value(id) || secret.empty() || !is_field_value(token)) {
    return std::nullopt;
  }
  return LeasedKey{std::move(id), std::move(secret), std::move(token), *expires};
}

struct TextWriter final : pugi::xml_writer {
  void write(const void* data, std::size_t size) override {
    text.append(static_cast<const char*>(data), size);
  }
  std::string text;
};

}  // namespace

std::string printable(std::string_view text) {
  std::string shown(text.substr(0, kShownBytesMax));
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return text.size() > kShownBytesMax ? shown + "..." : shown;
}

bool is_field_value(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string compact_time(base::Timestamp time) {
  const std::time_t seconds = time.value() / 1000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%04Y%m%dT%H%M%SZ", &parts)};
}

std::optional<base::Timestamp> parse_iso_time(std::string_view text) {
  const auto time = base::IsoTime::of(text, base::IsoTime::kLeapSecond);
  if (!time) return std::nullopt;
  return base::Timestamp(time->seconds * 1000);
}

std::optional<base::Timestamp> parse_http_time(std::string_view text) {
  const std::string whole(text);
  std::tm parts{};
  const char* end = ::strptime(whole.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &parts);
  if (end != whole.c_str() + whole.size()) return std::nullopt;
  return base::Timestamp(std::int64_t{::timegm(&parts)} * 1000);
}

std::optional<ContentRange> parse_content_range(std::string_view text) {
  const std::size_t dash = text.find('-');
  const std::size_t slash = text.find('/');
  if (!text.starts_with("bytes ") || slash == std::string_view::npos || dash > slash) {
    return std::nullopt;
  }
  const auto first = count_of(text.substr(6, dash - 6));
  const auto last = count_of(text.substr(dash + 1, slash - dash - 1));
  const auto total = count_of(text.substr(slash + 1));
  if (!first || !last || !total || *first > *last || *last >= *total) return std::nullopt;
  return ContentRange{.first = static_cast<std::uint64_t>(*first),
                      .count = static_cast<std::uint64_t>(*last - *first + 1),
                      .total = static_cast<std::uint64_t>(*total)};
}

std::optional<ServerError> parse_error(std::string_view xml) {
  pugi::xml_document document;
  pugi::xml_node error = root_of(document, xml, "Error");
  if (!error) error = root_of(document, xml, "ErrorResponse").child("Error");
  if (!error) return std::nullopt;
  return ServerError{.code = printable(error.child_value("Code")),
                     .message = printable(error.child_value("Message")),
                     .region = printable(error.child_value("Region"))};
}

std::optional<std::string> parse_child(std::string_view xml, const char* root, const char* child) {
  pugi::xml_document document;
  std::string text = root_of(document, xml, root).child_value(child);
  if (text.empty()) return std::nullopt;
  return text;
}

std::optional<Page> parse_listing(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = root_of(document, xml, "ListBucketResult");
  if (!root) return std::nullopt;
  Page page;
  for (const pugi::xml_node entry : root.children("Contents")) {
    const auto size = count_of(entry.child_value("Size"));
    const auto modified = parse_iso_time(entry.child_value("LastModified"));
    if (!size || !modified) return std::nullopt;
    const std::string_view kind = entry.child_value("StorageClass");
    page.entries.push_back({.key = entry.child_value("Key"),
                            .size = static_cast<std::uint64_t>(*size),
                            .modified = *modified,
                            .is_archived = kind == "GLACIER" || kind == "DEEP_ARCHIVE"});
  }
  for (const pugi::xml_node folder : root.children("CommonPrefixes")) {
    page.folders.emplace_back(folder.child_value("Prefix"));
  }
  if (!is_truncated(root)) return page;
  page.next = root.child_value("NextContinuationToken");
  if (page.next.empty()) return std::nullopt;
  return page;
}

std::optional<Uploads> parse_uploads(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = root_of(document, xml, "ListMultipartUploadsResult");
  if (!root) return std::nullopt;
  Uploads page;
  for (const pugi::xml_node upload : root.children("Upload")) {
    page.uploads.push_back({.key = upload.child_value("Key"),
                            .id = upload.child_value("UploadId"),
                            .began = parse_iso_time(upload.child_value("Initiated"))});
  }
  if (!is_truncated(root)) return page;
  page.next_key = root.child_value("NextKeyMarker");
  page.next_id = root.child_value("NextUploadIdMarker");
  return page;
}

std::string completion_text(const std::vector<Part>& parts) {
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("CompleteMultipartUpload");
  root.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
  for (std::size_t i = 0; i < parts.size(); ++i) {
    pugi::xml_node part = root.append_child("Part");
    if (!parts[i].crc32c.empty()) {
      part.append_child("ChecksumCRC32C").text() = parts[i].crc32c.c_str();
    }
    part.append_child("ETag").text() = parts[i].etag.c_str();
    part.append_child("PartNumber").text() = std::to_string(i + 1).c_str();
  }
  TextWriter writer;
  document.save(writer, "", pugi::format_raw);
  return std::move(writer.text);
}

std::optional<LeasedKey> parse_assumed_role(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node key = root_of(document, xml, "AssumeRoleWithWebIdentityResponse")
                                 .child("AssumeRoleWithWebIdentityResult")
                                 .child("Credentials");
  const auto text = [&key](const char* name) {
    return std::string(base::trim(key.child_value(name), base::kWhitespace));
  };
  return leased_key(text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken"),
                    text("Expiration"));
}

std::optional<LeasedKey> parse_instance_role(std::string_view json) {
  boost::json::error_code error;
  const boost::json::value parsed = boost::json::parse(json, error);
  const boost::json::object* fields = parsed.if_object();
  if (error || fields == nullptr) return std::nullopt;
  const auto text = [fields](const char* name) {
    const boost::json::value* found = fields->if_contains(name);
    const boost::json::string* value = found == nullptr ? nullptr : found->if_string();
    return value == nullptr ? std::string() : std::string(value->data(), value->size());
  };
  return leased_key(text("AccessKeyId"), text("SecretAccessKey"), text("Token"),
                    text("Expiration"));
}

}  // namespace moldau::objects::internal
