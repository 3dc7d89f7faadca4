// Reads OTLP's JSON: Protobuf's mapping, in which a number may be a string and null is a missing
// field, but with hexadecimal ids. Unknown fields are passed over.
#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include <boost/json.hpp>

#include "base/result.h"
#include "base/text.h"
#include "logformat/internal/otlp_entries.h"

namespace moldau::logformat::internal {
namespace {

namespace json = boost::json;

// Null when it is missing. `parent` may be null, too.
OtlpResult<const json::value*> json_field(const json::value* parent, std::string_view name) {
  if (parent == nullptr) return nullptr;
  if (!parent->is_object())
    return malformed_otlp("what should hold " + std::string(name) + " is no object");
  const json::value* found = parent->get_object().if_contains(name);
  return found == nullptr || found->is_null() ? nullptr : found;
}

OtlpResult<std::span<const json::value>> json_list(const json::value* parent,
                                                   std::string_view name) {
  const json::value* field = TRY(json_field(parent, name));
  if (field == nullptr) return {};
  if (!field->is_array()) return malformed_otlp(std::string(name) + " is no array");
  return std::span(field->get_array().data(), field->get_array().size());
}

OtlpResult<std::string_view> json_text_of(const json::value* parent, std::string_view name) {
  const json::value* field = TRY(json_field(parent, name));
  if (field == nullptr) return {};
  if (!field->is_string()) return malformed_otlp(std::string(name) + " is no string");
  return std::string_view(field->get_string());
}

template <class Number>
OtlpResult<Number> json_number(const json::value* parent, std::string_view name) {
  const json::value* field = TRY(json_field(parent, name));
  Number number = 0;
  if (field == nullptr) return number;
  if (const json::string* text = field->if_string()) {
    const auto read = std::from_chars(text->begin(), text->end(), number);
    if (read.ec == std::errc() && read.ptr == text->end()) return number;
  } else {
    json::error_code error;
    number = field->to_number<Number>(error);
    if (!error) return number;
  }
  return malformed_otlp(std::string(name) + " is no number of its kind");
}

OtlpResult<OtlpValue> json_value(const json::value* any, OtlpNesting nesting);

OtlpResult<OtlpValue> json_container(const json::value* holder, bool is_map, OtlpNesting nesting) {
  TRY(nesting.check_depth());
  OtlpContainer container(is_map, nesting.bytes_max);
  for (const json::value& element : TRY(json_list(holder, "values"))) {
    const std::string_view key = is_map ? TRY(json_text_of(&element, "key")) : std::string_view();
    const json::value* any = is_map ? TRY(json_field(&element, "value")) : &element;
    const OtlpValue value = TRY(json_value(any, nesting));
    TRY(container.add(key, value));
  }
  return container.finish();
}

OtlpResult<OtlpValue> json_value(const json::value* any, OtlpNesting nesting) {
  for (const std::string_view name : {"stringValue", "bytesValue"}) {
    if (TRY(json_field(any, name)) == nullptr) continue;
    const std::string_view text = TRY(json_text_of(any, name));
    return OtlpValue{std::string(text), true};
  }
  if (const json::value* truth = TRY(json_field(any, "boolValue"))) {
    if (!truth->is_bool()) return malformed_otlp("boolValue is neither true nor false");
    return OtlpValue{truth->get_bool() ? "true" : "false"};
  }
  if (TRY(json_field(any, "intValue")) != nullptr) {
    const auto number = TRY(json_number<std::int64_t>(any, "intValue"));
    return OtlpValue{std::to_string(number)};
  }
  if (TRY(json_field(any, "doubleValue")) != nullptr) {
    return OtlpValue::of_double(TRY(json_number<double>(any, "doubleValue")));
  }
  if (const json::value* array = TRY(json_field(any, "arrayValue"))) {
    return json_container(array, false, nesting.deeper());
  }
  if (const json::value* map = TRY(json_field(any, "kvlistValue"))) {
    return json_container(map, true, nesting.deeper());
  }
  return OtlpValue{};
}

OtlpResult<OtlpAttributes> json_attributes(const json::value* holder, OtlpNesting nesting) {
  OtlpAttributes attributes;
  for (const json::value& pair : TRY(json_list(holder, "attributes"))) {
    const std::string_view key = TRY(json_text_of(&pair, "key"));
    const json::value* any = TRY(json_field(&pair, "value"));
    OtlpValue value = TRY(json_value(any, nesting));
    TRY(attributes.set(key, std::move(value)));
  }
  return attributes;
}

OtlpResult<std::string> json_id(const json::value* record, std::string_view name) {
  const std::string id = base::lower(TRY(json_text_of(record, name)));
  if (id.find_first_not_of("0123456789abcdef") != std::string::npos) {
    return malformed_otlp(std::string(name) + " is not hexadecimal");
  }
  return id.find_first_not_of('0') == std::string::npos ? std::string() : id;
}

// OTLP asks for the number. Protobuf's own encoders write "SEVERITY_NUMBER_WARN2".
OtlpResult<void> json_severity(const json::value* from, OtlpRecord& record) {
  constexpr std::string_view kPrefix = "SEVERITY_NUMBER_";
  constexpr std::array<std::string_view, 6> kNames{"TRACE", "DEBUG", "INFO",
                                                   "WARN",  "ERROR", "FATAL"};
  record.severity_text = TRY(json_text_of(from, "severityText"));
  const std::string_view name = json_text_of(from, "severityNumber").value_or("");
  if (!name.starts_with(kPrefix)) {
    record.severity = TRY(json_number<std::uint64_t>(from, "severityNumber"));
    return {};
  }
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    if (name.substr(kPrefix.size()).starts_with(kNames[i])) record.severity = i * 4 + 1;
  }
  return {};
}

OtlpResult<OtlpRecord> json_record(const json::value* from, OtlpNesting nesting) {
  OtlpRecord record;
  record.time_ns = TRY(json_number<std::uint64_t>(from, "timeUnixNano"));
  record.observed_ns = TRY(json_number<std::uint64_t>(from, "observedTimeUnixNano"));
  TRY(json_severity(from, record));
  const json::value* body = TRY(json_field(from, "body"));
  record.body = TRY(json_value(body, nesting));
  record.attributes = TRY(json_attributes(from, nesting));
  record.trace_id = TRY(json_id(from, "traceId"));
  record.span_id = TRY(json_id(from, "spanId"));
  record.event_name = TRY(json_text_of(from, "eventName"));
  return record;
}

OtlpResult<OtlpScope> json_scope(const json::value* scope_logs, OtlpNesting nesting) {
  const json::value* named = TRY(json_field(scope_logs, "scope"));
  OtlpScope scope;
  scope.name = TRY(json_text_of(named, "name"));
  scope.version = TRY(json_text_of(named, "version"));
  scope.attributes = TRY(json_attributes(named, nesting));
  return scope;
}

OtlpResult<void> json_resource_logs(const json::value* logs, OtlpEntries& entries) {
  const json::value* described = TRY(json_field(logs, "resource"));
  const auto resource = json_attributes(described, entries.top());
  for (const json::value& scope_logs : TRY(json_list(logs, "scopeLogs"))) {
    const auto scope = json_scope(&scope_logs, entries.top());
    for (const json::value& each : TRY(json_list(&scope_logs, "logRecords"))) {
      TRY(entries.add(resource, scope, json_record(&each, entries.top())));
    }
  }
  return {};
}

// Boost.JSON can miss a double's last digit, while json_number() reads a string exactly. The key
// cannot stand within a string, which would escape its last quote. Empty when nothing changes.
std::string with_quoted_doubles(std::string_view body) {
  constexpr std::string_view kKey = R"("doubleValue")";
  std::string quoted;
  std::size_t copied = 0;
  for (std::size_t at = body.find(kKey); at != std::string_view::npos; at = body.find(kKey, at)) {
    at = std::min(body.find_first_not_of(": \t\r\n", at + kKey.size()), body.size());
    const std::string_view digits =
        body.substr(at, body.find_first_not_of("+-.0123456789eE", at) - at);
    double number = 0;
    const auto read = std::from_chars(digits.begin(), digits.end(), number);
    if (read.ec != std::errc() || read.ptr != digits.end()) continue;
    quoted.append(body.substr(copied, at - copied)).append("\"").append(digits).append("\"");
    copied = at + digits.size();
  }
  if (copied > 0) quoted += body.substr(copied);
  return quoted;
}

OtlpResult<json::value> json_document(std::string_view body) {
  json::parse_options options;
  options.max_depth = kJsonDepthMax;
  options.allow_invalid_utf8 = true;  // an entry has U+FFFD for it
  json::parser parser({}, options);
  parser.reset(json::make_shared_resource<json::monotonic_resource>());
  json::error_code error;
  const std::size_t read = parser.write(body.data(), body.size(), error);
  if (!error) return parser.release();
  const auto line = std::ranges::count(body.substr(0, read), '\n') + 1;
  return malformed_otlp("their JSON fails in line " + std::to_string(line) + " with " +
                        error.message());
}

}  // namespace

OtlpResult<void> read_otlp_json(std::string_view body, OtlpEntries& entries) {
  // Each value of the document takes 24 bytes, and may have only two in the body.
  const auto values =
      std::ranges::count_if(body, [](char c) { return c == ',' || c == '[' || c == '{'; });
  const std::size_t fitting =
      std::max(entries.top().bytes_max / sizeof(json::value), kOtlpJsonValuesMin);
  if (std::cmp_greater(values, std::min(kOtlpJsonValuesMax, fitting))) {
    return std::unexpected(
        BodyProblem{true, "The body has too many JSON values. Send fewer logs in one request."});
  }
  if (body.starts_with("\xef\xbb\xbf")) body.remove_prefix(3);
  const std::string quoted = with_quoted_doubles(body);
  if (!quoted.empty()) body = quoted;
  const auto as_sent = json_document(body);
  // A value that the mending cuts is still too deep for its record, which is then rejected.
  const auto mended = as_sent ? json::value() : json_document(mended_json(body, kJsonDepthMax));
  if (!mended) return std::unexpected(mended.error());
  const json::value& document = as_sent ? *as_sent : *mended;
  const json::value* logs = TRY(json_field(&document, "resourceLogs"));
  // Else a client that posts JSON of its own here would hear of success.
  if (logs == nullptr && !document.get_object().empty())
    return malformed_otlp("the body has no resourceLogs");
  for (const json::value& each : TRY(json_list(&document, "resourceLogs"))) {
    TRY(json_resource_logs(&each, entries));
  }
  return {};
}

}  // namespace moldau::logformat::internal
