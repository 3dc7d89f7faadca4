// The configuration and the mode, of a subject or of the whole registry.
#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

constexpr std::array<std::string_view, 7> kLevels{
    "NONE", "BACKWARD",       "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
    "FULL", "FULL_TRANSITIVE"};
constexpr std::array<std::string_view, 4> kModes{"READWRITE", "READONLY", "READONLY_OVERRIDE",
                                                 "IMPORT"};
// Outcome::change quotes it, and goes from the leader to other brokers in one of Kafka's strings.
constexpr std::size_t kGroupNameBytesMax = 1024;

json::object stored_config(const State& state, std::string_view subject) {
  json::object config;
  for (const auto& entry : object_of(state.setting(KeyKind::kConfig, subject))) {
    if (!entry.value().is_null() && entry.key() != "subject") config[entry.key()] = entry.value();
  }
  return config;
}

std::string stored_mode(const State& state, std::string_view subject) {
  const json::object value = object_of(state.setting(KeyKind::kMode, subject));
  return std::string(text_at(value, "mode").value_or(""));
}

std::string owner_of(const Call& call) {
  return call.subject.empty() ? "the registry" : "subject " + call.subject;
}

Result<void> store(Turn& turn, KeyKind kind, json::object value) {
  const std::string& subject = turn.call.subject;
  if (!subject.empty()) value["subject"] = subject;
  std::string text = json::serialize(value);
  if (text.size() > kContractBytesMax) {
    return refuse(Code::kOverLimit,
                  fmt::format("A configuration has at most {} bytes.", kContractBytesMax));
  }
  const std::string_view before = turn.state.setting(kind, subject);
  if (text == before) return {};
  // A full registry must still be able to leave the mode READONLY, so that it can delete.
  const bool is_needed =
      subject.empty() || (kind == KeyKind::kMode && turn.state.versions(subject));
  if (text.size() > before.size() && !is_needed) TRY(check_room(turn, text.size() - before.size()));
  turn.outcome.records.push_back(
      {.key = Key{.kind = kind, .subject = subject}.text(), .value = std::move(text)});
  return {};
}

// Clients send all fields of Confluent's configuration, also those that ask for nothing.
bool is_harmless_field(std::string_view name, const json::value& value) {
  constexpr std::array<std::string_view, 5> kHarmless{
      "compatibility", "compatibilityLevel", "subject", "validateNewSchemas", "validateRules"};
  return std::ranges::count(kHarmless, name) > 0 || value.is_null() || value == false ||
         value == "";
}

// Empty if the registry stores all that the request asks for.
std::string warning_about_fields(const json::object& body, const json::object& stored) {
  for (const auto& entry : body) {
    const std::string_view name = view_of(entry.key());
    if (stored.contains(entry.key()) || is_harmless_field(name, entry.value())) continue;
    return fmt::format(
        "This registry has no setting '{:.100}', and ignores it. Check its spelling.", name);
  }
  return {};
}

// The fields of the request that are stored, by the names of the record.
Result<json::object> config_fields(const json::object& body) {
  json::object fields;
  const char* level_name = field(body, "compatibility") ? "compatibility" : "compatibilityLevel";
  if (field(body, level_name) != nullptr) {
    const std::string level = base::upper(text_at(body, level_name).value_or(""));
    if (std::ranges::find(kLevels, level) == kLevels.end()) {
      return refuse(Code::kInvalidLevel,
                    "The compatibility level is none of NONE, BACKWARD, FORWARD, FULL, "
                    "BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE and FULL_TRANSITIVE.");
    }
    fields["compatibilityLevel"] = level;
  }
  if (!text_at(body, "alias").value_or("").empty()) {
    return refuse(Code::kNotPermitted, "This registry has no aliases of subjects.");
  }
  if (text_at(body, "compatibilityGroup").value_or("").size() > kGroupNameBytesMax) {
    return refuse(
        Code::kOverLimit,
        fmt::format("The field compatibilityGroup has at most {} bytes.", kGroupNameBytesMax));
  }
  for (const auto& entry : body) {
    const std::string_view name = view_of(entry.key());
    const json::value& value = entry.value();
    if (value.is_null()) continue;
    if (name == "defaultMetadata" || name == "overrideMetadata") {
      TRY(check_metadata(&value));
    } else if (name == "defaultRuleSet" || name == "overrideRuleSet") {
      TRY(check_rule_set(&value));
    } else if (name != "normalize" && name != "compatibilityGroup") {
      continue;
    } else if (name == "normalize" ? !value.is_bool() : !value.is_string()) {
      return refuse(Code::kMalformedBody,
                    "The field normalize is true or false, and compatibilityGroup is a string.");
    }
    fields[name] = value;
  }
  if (!fields.empty()) return fields;
  return refuse(Code::kInvalidLevel,
                "The request sets nothing that this registry knows, such as \"compatibility\".");
}

}  // namespace

json::object config_in_force(const Turn& turn) {
  json::object config = stored_config(turn.state, "");
  for (const auto& entry : stored_config(turn.state, turn.call.subject)) {
    config[entry.key()] = entry.value();
  }
  if (!text_at(config, "compatibilityLevel")) config["compatibilityLevel"] = "BACKWARD";
  return config;
}

std::string mode_in_force(const Turn& turn) {
  if (!turn.circumstances.read_only.empty()) return "READONLY";
  std::string global = stored_mode(turn.state, "");
  if (global == "READONLY_OVERRIDE") return global;
  if (std::string own = stored_mode(turn.state, turn.call.subject); !own.empty()) return own;
  return global.empty() ? "READWRITE" : global;
}

Result<void> check_writable(const Turn& turn) {
  if (!turn.circumstances.read_only.empty()) {
    return refuse(Code::kNotPermitted, turn.circumstances.read_only);
  }
  const std::string mode = mode_in_force(turn);
  if (mode == "READWRITE" || mode == "IMPORT") return {};
  return refuse(Code::kNotPermitted, fmt::format("The mode of {} is {}. Change it at /mode first.",
                                                 owner_of(turn.call), mode));
}

Body read_config(Turn& turn) {
  const std::string& subject = turn.call.subject;
  if (!subject.empty() && !turn.call.flag("defaultToGlobal") &&
      turn.state.setting(KeyKind::kConfig, subject).empty()) {
    return refuse(Code::kNoSubjectConfig,
                  fmt::format("Subject '{}' has no configuration of its own.", subject));
  }
  return json::serialize(config_in_force(turn));
}

Body set_config(Turn& turn) {
  const json::object body = TRY(body_of(turn));
  json::object fields = TRY(config_fields(body));
  TRY(check_writable(turn));
  json::object config = stored_config(turn.state, turn.call.subject);
  std::string told;
  for (const auto& entry : fields) {
    config[entry.key()] = entry.value();
    base::append_listed(told, view_of(entry.key()));
    // Rules may have secrets among their parameters.
    if (entry.value().is_primitive()) told += "=" + json::serialize(entry.value());
  }
  TRY(store(turn, KeyKind::kConfig, std::move(config)));
  turn.outcome.change = fmt::format("configured {}: {}", owner_of(turn.call), told);
  const std::string warning = warning_about_fields(body, fields);
  if (!warning.empty()) fields["warning"] = warning;
  if (const auto level = text_at(fields, "compatibilityLevel")) {
    const std::string name(*level);
    fields.erase("compatibilityLevel");
    fields["compatibility"] = name;
  }
  return json::serialize(fields);
}

Body delete_config(Turn& turn) {
  const std::string& subject = turn.call.subject;
  if (!turn.state.setting(KeyKind::kConfig, subject).empty()) {
    TRY(check_writable(turn));
    turn.state.add_tombstones({.kind = KeyKind::kConfig, .subject = subject}, turn.outcome.records);
    turn.outcome.change = "reset the configuration of " + owner_of(turn.call);
  } else if (!subject.empty()) {
    return refuse(Code::kNoSubject,
                  fmt::format("Subject '{}' has no configuration of its own.", subject));
  }
  return json::serialize(config_in_force(turn));
}

Body read_mode(Turn& turn) {
  const std::string& subject = turn.call.subject;
  if (!subject.empty() && !turn.call.flag("defaultToGlobal") &&
      stored_mode(turn.state, subject).empty()) {
    return refuse(Code::kNoSubjectMode,
                  fmt::format("Subject '{}' has no mode of its own.", subject));
  }
  return json::serialize(json::object{{"mode", mode_in_force(turn)}});
}

Body set_mode(Turn& turn) {
  const json::object body = TRY(body_of(turn));
  const std::string mode = base::upper(text_at(body, "mode").value_or(""));
  if (std::ranges::find(kModes, mode) == kModes.end()) {
    return refuse(Code::kInvalidMode,
                  "The mode is none of READWRITE, READONLY, READONLY_OVERRIDE and IMPORT.");
  }
  const std::string& subject = turn.call.subject;
  // An import chooses ids, which all subjects share.
  turn.outcome.alters_cluster = mode == "IMPORT";
  if (mode == "IMPORT" && mode_in_force(turn) != mode && !turn.call.flag("force")) {
    const auto is_live = [&turn](const auto& one) {
      return latest_of(turn.state, one.first, false).version != nullptr;
    };
    if (subject.empty() ? std::ranges::any_of(turn.state.subjects(), is_live)
                        : latest_of(turn.state, subject, false).version != nullptr) {
      return refuse(Code::kNotPermitted,
                    fmt::format("The mode IMPORT needs force=true, because {} has schemas.",
                                owner_of(turn.call)));
    }
  }
  const json::object value{{"mode", mode}};
  TRY(store(turn, KeyKind::kMode, value));
  turn.outcome.change = fmt::format("set the mode of {} to {}", owner_of(turn.call), mode);
  return json::serialize(value);
}

Body delete_mode(Turn& turn) {
  const std::string& subject = turn.call.subject;
  std::string before = stored_mode(turn.state, subject);
  if (!before.empty()) {
    turn.state.add_tombstones({.kind = KeyKind::kMode, .subject = subject}, turn.outcome.records);
    turn.outcome.change = "reset the mode of " + owner_of(turn.call);
  } else if (!subject.empty()) {
    return refuse(Code::kNoSubject, fmt::format("Subject '{}' has no mode of its own.", subject));
  }
  return json::serialize(json::object{{"mode", before.empty() ? "READWRITE" : before}});
}

Body skip_ids(Turn& turn) {
  const IdsValue ids = after_skip(turn.state.ids(), turn.circumstances.chance);
  turn.outcome.records.push_back(ids.record());
  turn.outcome.change = fmt::format("skipped the ids of schemas up to {}", ids.highest);
  return json::serialize(json::object{{"maxId", ids.highest}});
}

}  // namespace moldau::registry
