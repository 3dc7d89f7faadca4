#include "registry/call.h"

#include <algorithm>
#include <optional>

#include <fmt/core.h>

#include "base/hex_text.h"
#include "base/json_text.h"
#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "config/link_settings.h"
#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

struct Pattern {
  std::string_view method;
  std::string_view path;  // S is a subject, V a version, I an id and G a GUID
  Route route;
};

constexpr Pattern kPatterns[] = {
    {"GET", "", Route::kRoot},
    {"GET", "contexts", Route::kContexts},
    {"GET", "schemas", Route::kSchemas},
    {"GET", "schemas/types", Route::kTypes},
    {"GET", "schemas/ids/I", Route::kSchema},
    {"GET", "schemas/guids/G", Route::kSchema},
    {"GET", "schemas/ids/I/schema", Route::kSchemaText},
    {"GET", "schemas/ids/I/subjects", Route::kSchemaSubjects},
    {"GET", "schemas/ids/I/versions", Route::kSchemaVersions},
    {"GET", "moldau/bundles/ids/I", Route::kBundle},
    {"GET", "moldau/bundles/guids/G", Route::kBundle},
    {"GET", "moldau/foreign-ids/S", Route::kForeignIds},
    {"POST", "moldau/skip-ids", Route::kSkipIds},
    {"GET", "subjects", Route::kSubjects},
    {"POST", "subjects/S", Route::kLookUp},
    {"DELETE", "subjects/S", Route::kDeleteSubject},
    {"GET", "subjects/S/metadata", Route::kByMetadata},
    {"GET", "subjects/S/versions", Route::kVersions},
    {"POST", "subjects/S/versions", Route::kRegister},
    {"GET", "subjects/S/versions/V", Route::kVersion},
    {"DELETE", "subjects/S/versions/V", Route::kDeleteVersion},
    {"GET", "subjects/S/versions/V/schema", Route::kVersionText},
    {"GET", "subjects/S/versions/V/referencedby", Route::kReferencedBy},
    {"POST", "compatibility/subjects/S/versions", Route::kCheck},
    {"POST", "compatibility/subjects/S/versions/V", Route::kCheck},
    {"GET", "config", Route::kConfig},
    {"GET", "config/S", Route::kConfig},
    {"PUT", "config", Route::kSetConfig},
    {"PUT", "config/S", Route::kSetConfig},
    {"DELETE", "config", Route::kDeleteConfig},
    {"DELETE", "config/S", Route::kDeleteConfig},
    {"GET", "mode", Route::kMode},
    {"GET", "mode/S", Route::kMode},
    {"PUT", "mode", Route::kSetMode},
    {"PUT", "mode/S", Route::kSetMode},
    {"DELETE", "mode", Route::kDeleteMode},
    {"DELETE", "mode/S", Route::kDeleteMode},
};

using Parts = std::vector<std::string_view>;

Result<std::string> unescaped(std::string_view text, base::Plus plus) {
  base::PercentDecoded decoded = base::percent_decode(text, plus);
  if (decoded.well_formed) return std::move(decoded.text);
  return refuse(Code::kBadRequest, "The target has a % without two hexadecimal digits.");
}

Result<std::string> subject_named(std::string_view name) {
  name = without_default_context(name);
  if (name.starts_with(":.") || name.starts_with(":*:")) {
    return refuse(Code::kInvalidSubject, "This registry has only the default context.");
  }
  if (name.empty()) return refuse(Code::kInvalidSubject, "The subject's name is empty.");
  for (std::string_view rest = name; !rest.empty();) {
    const std::size_t bytes = base::utf8_character_bytes(rest);
    if (bytes == 0 || static_cast<unsigned char>(rest[0]) < 0x20 || rest[0] == 0x7f) {
      return refuse(Code::kInvalidSubject,
                    "A subject's name is UTF-8 without control characters, and this one is not.");
    }
    rest.remove_prefix(bytes);
  }
  return std::string(name);
}

Result<void> read_part(char kind, const std::string& text, Call& call) {
  if (kind == 'S') {
    call.subject = TRY(subject_named(text));
  } else if (kind == 'V') {
    call.version = text == "latest" ? kLatest : base::parse_integer<std::int32_t>(text).value_or(0);
    if (call.version <= 0 && call.version != kLatest) {
      return refuse(
          Code::kInvalidVersion,
          fmt::format("The version '{}' is neither a number from 1 on nor latest.", text));
    }
  } else if (const auto id = base::parse_integer<std::int32_t>(text); id && kind == 'I') {
    call.schema = *id;
  } else if (const auto guid = serde::parse_guid(text); guid && kind == 'G') {
    call.schema = *guid;
  } else {
    return refuse(Code::kNoSchema,
                  fmt::format("'{}' is not a schema's {}.", text, kind == 'I' ? "id" : "GUID"));
  }
  return {};
}

}  // namespace

std::string_view without_default_context(std::string_view subject) {
  return subject.starts_with(":.:") ? subject.substr(3) : subject;
}

Response Refusal::response() const {
  const auto number = static_cast<std::int32_t>(code);
  std::string body = fmt::format(R"({{"error_code":{},"message":)", number);
  base::append_json_string(body, message);
  return {.status = static_cast<std::int16_t>(number < 1000 ? number : number / 100),
          .body = body + "}"};
}

std::string message_of(const Response& response) {
  const json::object body = object_of(response.body);
  return std::string(text_at(body, "message").value_or("The registry's response is malformed."));
}

Result<Call> Call::parse(std::string_view method, std::string_view target) {
  if (target.size() > kTargetBytesMax) {
    return refuse(Code::kTooLarge, fmt::format("The target is over {} bytes.", kTargetBytesMax));
  }
  if (!target.starts_with('/')) return refuse(Code::kBadRequest, "A target begins with a slash.");
  const std::size_t path_end = std::min(target.find('?'), target.size());
  // It is split before it is unescaped, because a subject may contain slashes.
  const Parts parts = config::fields_of(target.substr(1, path_end - 1), '/');
  bool has_path = false;
  for (const Pattern& pattern : kPatterns) {
    const Parts wanted = config::fields_of(pattern.path, '/');
    const auto fits = [](std::string_view one, std::string_view part) {
      return one.size() == 1 || one == part;
    };
    if (!std::ranges::equal(wanted, parts, fits)) continue;
    has_path = true;
    if (pattern.method != method) continue;
    Call call;
    call.route = pattern.route;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (wanted[i].size() != 1) continue;
      const std::string part = TRY(unescaped(parts[i], base::Plus::kStays));
      TRY(read_part(wanted[i][0], part, call));
    }
    for (const auto pair :
         config::fields_of(target.substr(std::min(path_end + 1, target.size())), '&')) {
      const std::size_t end = std::min(pair.find('='), pair.size());
      std::string value =
          TRY(unescaped(pair.substr(std::min(end + 1, pair.size())), base::Plus::kIsSpace));
      call.query.emplace_back(pair.substr(0, end), std::move(value));
    }
    TRY(check_options(call));
    return call;
  }
  if (has_path) return refuse(Code::kWrongMethod, "This path does not take that method.");
  return refuse(Code::kNoRoute,
                "The registry has no such path. Write a slash in a subject's name as %2F.");
}

bool Call::may_repeat() const {
  return !changes() || route == Route::kRegister || route == Route::kSetConfig ||
         route == Route::kSetMode;
}

bool Call::is_heavy() const {
  const bool has_text = route == Route::kSchema || route == Route::kSchemaText ||
                        route == Route::kVersion || route == Route::kVersionText;
  return changes() || route == Route::kLookUp || route == Route::kCheck ||
         route == Route::kByMetadata || (has_text && option("format") == "serialized");
}

Right Call::right() const {
  if (route == Route::kBundle) return Right::kClusterAction;
  if (!changes()) return subject.empty() ? Right::kNone : Right::kDescribe;
  if (subject.empty()) return Right::kAlterCluster;
  return route == Route::kRegister ? Right::kWrite : Right::kAlterConfigs;
}

std::string_view Call::option(std::string_view name) const {
  for (const auto& [key, value] : query) {
    if (key == name) return value;
  }
  return {};
}

// Python's client sends True.
bool Call::flag(std::string_view name) const { return base::upper(option(name)) == "TRUE"; }

std::string_view topic_of(std::string_view subject) {
  for (const std::string_view suffix : {"-key", "-value"}) {
    if (subject.size() > suffix.size() && subject.ends_with(suffix)) {
      return subject.substr(0, subject.size() - suffix.size());
    }
  }
  return subject;
}

}  // namespace moldau::registry
