#include "cmd/moldau/records/record_json.h"

#include <array>
#include <limits>

#include "base/base64.h"
#include "base/result.h"
#include "base/utf8.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/time_text.h"
#include "cmd/moldau/records/json_members.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr std::string_view kBase64 = "_base64";

// "name":"text", "name_base64":"..." or "name":null.
void append_member(std::string_view name, const std::optional<base::Bytes>& bytes,
                   std::string& out) {
  out += '"';
  out += name;
  if (!bytes) {
    out += "\":null";
  } else if (base::is_valid_utf8(base::as_text(*bytes))) {
    out += "\":";
    append_json_string(base::as_text(*bytes), out);
  } else {
    out += kBase64;
    out += "\":\"";
    out += base::to_base64(base::as_text(*bytes));
    out += '"';
  }
}

// JSON allows the control characters from U+007F on in its strings, but terminals obey them.
void append_decoded(std::string_view text, std::string& out) {
  for (std::size_t at = 0; (at = text.find_first_of("\x7f\xc2")) != std::string_view::npos;) {
    const std::size_t size = text[at] == '\xc2' && at + 1 < text.size() ? 2 : 1;
    const unsigned code = static_cast<unsigned char>(text[at + size - 1]);
    out += text.substr(0, code < 0xa0 ? at : at + size);
    if (code < 0xa0) out += fmt::format("\\u{:04x}", code);
    text.remove_prefix(at + size);
  }
  out += text;
}

void append_part(std::string_view name, const std::optional<base::Bytes>& bytes,
                 std::string_view schema, std::string_view message, std::string& out) {
  if (!bytes || schema.empty()) return append_member(name, bytes, out);
  out.append("\"").append(name).append("\":");
  append_decoded(base::as_text(*bytes), out);
  out.append(",\"").append(name).append("_schema\":").append(schema);
  if (message.empty()) return;
  out.append(",\"").append(name).append("_message\":");
  append_json_string(message, out);
}

void append_number(std::string_view member, std::int64_t number, std::string& out) {
  out += member;
  out += std::to_string(number);
}

// Takes any padding, and ignores a last digit that is too short for a byte.
std::optional<std::vector<std::byte>> from_base64(std::string_view text) {
  while (text.ends_with('=')) text.remove_suffix(1);
  const auto decoded =
      text.size() % 4 == 1 ? base::from_base64(std::string(text) + 'A') : base::from_base64(text);
  if (!decoded) return std::nullopt;
  const base::Bytes bytes = base::as_bytes(*decoded).first(text.size() * 3 / 4);
  return std::vector(bytes.begin(), bytes.end());
}

// Nothing unless it is a whole number that the type holds.
template <class Number>
std::optional<Number> whole_number(const json::value& value) {
  const std::int64_t* number = value.if_int64();
  if (number == nullptr || *number < 0 || *number > std::numeric_limits<Number>::max()) {
    return std::nullopt;
  }
  return static_cast<Number>(*number);
}

std::string wrong(std::string_view name, std::string_view wanted) {
  return "\"" + std::string(name) + "\" must be " + std::string(wanted);
}

}  // namespace

void append_record_json(const base::TopicPartition& partition, const record::RecordView& record,
                        std::string& out, const DecodedSchemas& schemas) {
  out += "{\"topic\":";
  append_json_string(partition.topic.view(), out);
  append_number(",\"partition\":", partition.partition.value(), out);
  append_number(",\"offset\":", record.offset.value(), out);
  append_number(",\"timestamp\":", record.timestamp.value(), out);
  out += ',';
  append_part("key", record.key, schemas.key, schemas.key_message, out);
  out += ',';
  append_part("value", record.value, schemas.value, schemas.value_message, out);
  out += ",\"headers\":[";
  const char* before = "{";
  if (record.header_count > 0) {
    for (const record::HeaderView& header : record.headers()) {
      out += before;
      append_member("name", base::as_bytes(header.key), out);
      out += ',';
      append_member("value", header.value, out);
      out += '}';
      before = ",{";
    }
  }
  out += "]}";
}

std::expected<InputRecord, std::string> JsonRecordReader::parse(std::string_view line) {
  // Files that were joined with `cat` have a mark each.
  if (line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);
  document_.reset();
  parser_.reset();
  // A resource that is only released doubles its next block each time.
  memory_.emplace(buffer_.data(), buffer_.size());
  decoded_.clear();
  headers_.clear();
  parser_.reset(&*memory_);
  boost::system::error_code error;
  parser_.write(line, error);
  if (error) return std::unexpected("not JSON: " + error.message());
  document_.emplace(parser_.release());
  const json::object* members = document_->if_object();
  if (members == nullptr) return std::unexpected("not a JSON object");
  InputRecord result;
  for (const auto& member : *members) {
    const bool is_key = member.key() == "key";
    const bool is_text = member.value().is_string() || member.value().is_null();
    // A null beside the name of a schema was decoded, and is no tombstone.
    const bool to_encode =
        (is_key ? encoded_.keys : encoded_.values) &&
        (!member.value().is_null() || members->contains(is_key ? "key_schema" : "value_schema"));
    if ((!is_text || to_encode) && (is_key || member.key() == "value")) {
      if (const std::string_view text = member_text(line, member.key()); !text.empty()) {
        (is_key ? result.record.key : result.record.value) = base::as_bytes(text);
        continue;
      }
    }
    if (auto failure = take(member.key(), member.value(), result)) {
      return std::unexpected(std::move(*failure));
    }
  }
  result.record.headers = headers_;
  // A tombstone deletes its key from a compacted topic, so a forgotten value must not pass for one.
  if (!members->contains("value") && !members->contains("value_base64")) {
    return std::unexpected(R"(the line has no "value"; a tombstone is "value": null)");
  }
  // A saved record may have any timestamp.
  if (!result.saved) TRY(check_milliseconds("\"timestamp\" ", result.record.timestamp.value()));
  return result;
}

JsonRecordReader::Failure JsonRecordReader::take(std::string_view name, const json::value& value,
                                                 InputRecord& into) {
  if (name == "offset") into.saved = true;
  if (name == "topic" || name == "offset") return std::nullopt;
  if (name == "key_schema" || name == "value_schema" || name == "key_message" ||
      name == "value_message") {
    return take_schema(name, value, into);
  }
  if (name.starts_with("key")) return take_bytes(name, value, into.record.key);
  if (name.starts_with("value")) return take_bytes(name, value, into.record.value);
  if (name == "headers") return take_headers(value);
  if (name == "timestamp") {
    const auto time = whole_number<std::int64_t>(value);
    // A record can be without one: then it gets the time of now.
    if (!time && value != -1) return wrong(name, "milliseconds since 1970");
    into.record.timestamp = base::Timestamp(time.value_or(base::kNoTimestamp.value()));
    return std::nullopt;
  }
  if (name == "partition") {
    const auto index = whole_number<std::int32_t>(value);
    if (!index) return wrong(name, "the number of a partition");
    into.partition = base::PartitionIndex(*index);
    return std::nullopt;
  }
  return "\"" + std::string(name) +
         "\" is not known; there are key, value, headers, timestamp and partition";
}

JsonRecordReader::Failure JsonRecordReader::take_schema(std::string_view name,
                                                        const json::value& value,
                                                        InputRecord& into) const {
  const bool of_key = name.starts_with("key");
  if (!(of_key ? encoded_.keys : encoded_.values)) {
    return of_key ? "the key was decoded; name its subject with --key-schema"
                  : "the value was decoded; name its subject with --schema";
  }
  if (value.is_null()) return std::nullopt;
  std::optional<DecodedFrom>& known = of_key ? into.key_from : into.value_from;
  DecodedFrom& from = known ? *known : known.emplace();
  const json::string* text = value.if_string();
  if (name.ends_with("_message")) {
    if (text == nullptr) return wrong(name, "the name of a Protobuf message");
    from.message.assign(text->data(), text->size());
  } else if (const auto id = whole_number<std::int32_t>(value)) {
    from.schema = *id;
  } else if (const auto guid = text != nullptr ? serde::parse_guid(*text) : std::nullopt) {
    from.schema = *guid;
  } else {
    return wrong(name, "the id or the GUID of a schema");
  }
  return std::nullopt;
}

JsonRecordReader::Failure JsonRecordReader::take_bytes(std::string_view name,
                                                       const json::value& value, MaybeBytes& into) {
  const bool encoded = name.ends_with(kBase64);
  const std::string_view plain = name.substr(0, name.size() - (encoded ? kBase64.size() : 0));
  if (plain != "key" && plain != "value" && plain != "name") {
    return "\"" + std::string(name) + "\" is not known; write key, value or value_base64";
  }
  const json::string* text = value.if_string();
  if (!encoded && (value.is_int64() || value.is_bool())) {
    const std::string written = json::serialize(value);
    const base::Bytes bytes = base::as_bytes(written);
    into = decoded_.emplace_back(bytes.begin(), bytes.end());
    return std::nullopt;
  }
  if (text == nullptr) {
    into.reset();
    return value.is_null() ? std::nullopt : Failure(wrong(name, "a string or null"));
  }
  into = base::as_bytes(*text);
  if (!encoded) return std::nullopt;
  auto bytes = from_base64(*text);
  if (!bytes) return wrong(name, "base64");
  into = decoded_.emplace_back(std::move(*bytes));
  return std::nullopt;
}

JsonRecordReader::Failure JsonRecordReader::take_headers(const json::value& value) {
  if (const json::object* by_name = value.if_object()) {
    for (const auto& member : *by_name) {
      record::NewHeader& header = headers_.emplace_back();
      header.key = member.key();
      if (auto failure = take_bytes("value", member.value(), header.value)) return failure;
    }
    return std::nullopt;
  }
  const json::array* list = value.if_array();
  if (list == nullptr) return wrong("headers", "a list of {\"name\": ..., \"value\": ...}");
  for (const json::value& entry : *list) {
    const json::object* header = entry.if_object();
    if (header == nullptr) return wrong("headers", "a list of {\"name\": ..., \"value\": ...}");
    if (auto failure = take_header(*header)) return failure;
  }
  return std::nullopt;
}

JsonRecordReader::Failure JsonRecordReader::take_header(const json::object& header) {
  MaybeBytes name;
  MaybeBytes value;
  for (const auto& member : header) {
    MaybeBytes& into = member.key().starts_with("value") ? value : name;
    if (auto failure = take_bytes(member.key(), member.value(), into)) return failure;
  }
  if (!name) return "a header has no name";
  headers_.push_back({.key = base::as_text(*name), .value = value});
  return std::nullopt;
}

}  // namespace moldau::cmd
