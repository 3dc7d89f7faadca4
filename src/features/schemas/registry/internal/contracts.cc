// Metadata and rule sets. The registry stores and merges them; clients execute the rules.
#include <algorithm>
#include <set>

#include <fmt/core.h>

#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

bool is_text_list(const json::value& value) {
  return value.is_array() && std::ranges::all_of(value.get_array(), &json::value::is_string);
}

bool is_text(const json::value& value) { return value.is_string(); }

bool is_map_of(const json::value* value, bool (*fits)(const json::value&)) {
  if (value == nullptr) return true;
  return value->is_object() && std::ranges::all_of(value->get_object(), [fits](const auto& entry) {
           return entry.value().is_null() || fits(entry.value());
         });
}

bool is_one_of(const json::object& rule, std::string_view name,
               std::initializer_list<std::string_view> allowed) {
  return field(rule, name) == nullptr ||
         std::ranges::find(allowed, text_at(rule, name).value_or("")) != allowed.end();
}

// A client that meets a word which it does not know can no longer read the schema.
bool is_rule(const json::value& value) {
  const json::object* rule = value.if_object();
  if (rule == nullptr || text_at(*rule, "name").value_or("").empty()) return false;
  const json::value* tags = field(*rule, "tags");
  return is_one_of(*rule, "kind", {"TRANSFORM", "CONDITION"}) &&
         is_one_of(*rule, "mode",
                   {"UPGRADE", "DOWNGRADE", "UPDOWN", "READ", "WRITE", "WRITEREAD"}) &&
         is_map_of(field(*rule, "params"), &is_text) && (tags == nullptr || is_text_list(*tags));
}

std::optional<std::string_view> rule_name(const json::value& value) {
  return value.is_object() ? text_at(value.get_object(), "name") : std::nullopt;
}

// Objects are merged by key and lists are joined, where a rule replaces the one of its name.
void merge_contract(json::value& into, const json::value& from) {
  if (into.is_object() && from.is_object()) {
    for (const auto& entry : from.get_object()) {
      if (entry.value().is_null()) continue;
      merge_contract(into.get_object()[entry.key()], entry.value());
    }
  } else if (into.is_array() && from.is_array()) {
    std::set<std::optional<std::string_view>> replaced;
    for (const json::value& item : from.get_array()) replaced.insert(rule_name(item));
    replaced.erase(std::nullopt);
    json::array both;
    for (const json::value& item : into.get_array()) {
      if (!replaced.contains(rule_name(item))) both.push_back(item);
    }
    both.insert(both.end(), from.get_array().begin(), from.get_array().end());
    into = std::move(both);
  } else {
    into = from;
  }
}

std::string merged_contract(const json::value* defaults, const std::string& own,
                            const json::value* overrides) {
  if (defaults == nullptr && overrides == nullptr) return own;
  json::value all = json::object();
  if (defaults != nullptr) merge_contract(all, *defaults);
  merge_contract(all, object_of(own));
  if (overrides != nullptr) merge_contract(all, *overrides);
  return contract_text(&all);
}

}  // namespace

Result<void> check_metadata(const json::value* metadata) {
  if (metadata == nullptr) return {};
  if (const json::object* object = metadata->if_object()) {
    const json::value* sensitive = field(*object, "sensitive");
    if (is_map_of(field(*object, "properties"), &is_text) &&
        is_map_of(field(*object, "tags"), &is_text_list) &&
        (sensitive == nullptr || is_text_list(*sensitive))) {
      return {};
    }
  }
  return refuse(Code::kInvalidSchema,
                "Metadata is an object. Its properties are strings by name, its tags are lists of "
                "strings by path, and sensitive is a list of names.");
}

Result<void> check_rule_set(const json::value* rule_set) {
  if (rule_set == nullptr) return {};
  if (!rule_set->is_object()) return refuse(Code::kInvalidRuleSet, "A rule set is an object.");
  for (const char* name : kRuleLists) {
    const json::value* rules = field(rule_set->get_object(), name);
    if (rules == nullptr) continue;
    if (!rules->is_array() || !std::ranges::all_of(rules->get_array(), &is_rule)) {
      return refuse(
          Code::kInvalidRuleSet,
          fmt::format("{} is a list of rules. Each has a name, a known kind and mode, and "
                      "strings as its params and tags.",
                      name));
    }
    std::set<std::optional<std::string_view>> names;
    for (const json::value& rule : rules->get_array()) {
      if (names.insert(rule_name(rule)).second) continue;
      return refuse(Code::kInvalidRuleSet, fmt::format("Two rules of {} have the name '{:.100}'.",
                                                       name, rule_name(rule).value_or("")));
    }
  }
  return {};
}

void complete_contract(const json::object& config, Definition& definition) {
  definition.metadata = merged_contract(field(config, "defaultMetadata"), definition.metadata,
                                        field(config, "overrideMetadata"));
  definition.rule_set = merged_contract(field(config, "defaultRuleSet"), definition.rule_set,
                                        field(config, "overrideRuleSet"));
}

std::optional<std::string> property_of(const Definition& definition, std::string_view name) {
  const json::object metadata = object_of(definition.metadata);
  const json::value* properties = field(metadata, "properties");
  if (properties == nullptr || !properties->is_object()) return std::nullopt;
  return std::optional<std::string>(text_at(properties->get_object(), name));
}

}  // namespace moldau::registry
