#include "registry/internal/json.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace moldau::registry {
namespace {

json::value tidied(const json::value& value, bool is_set);

json::value tidied_list(const json::array& list, bool is_set) {
  json::array out;
  if (is_set && std::ranges::all_of(list, &json::value::is_string)) {
    std::set<std::string_view> sorted;
    for (const json::value& item : list) sorted.insert(view_of(item.get_string()));
    for (const std::string_view item : sorted) out.emplace_back(item);
  } else {
    for (const json::value& item : list) out.push_back(tidied(item, false));
  }
  return out.empty() ? json::value() : json::value(std::move(out));
}

// Null when nothing is left.
json::value tidied(const json::value& value, bool is_set) {
  if (const json::array* list = value.if_array()) return tidied_list(*list, is_set);
  const json::object* object = value.if_object();
  if (object == nullptr) return value;
  std::map<std::string_view, const json::value*> sorted;
  for (const auto& entry : *object) sorted[view_of(entry.key())] = &entry.value();
  json::object out;
  for (const auto& [name, item] : sorted) {
    json::value kept = tidied(*item, is_set || name == "tags" || name == "sensitive");
    if (kept.is_null() || (name == "disabled" && kept.is_bool() && !kept.get_bool())) continue;
    out[name] = std::move(kept);
  }
  return out.empty() ? json::value() : json::value(std::move(out));
}

std::expected<Reference, std::string> read_reference(const json::value& value) {
  if (const json::object* object = value.if_object()) {
    const auto name = text_at(*object, "name");
    const auto subject = text_at(*object, "subject");
    const auto version = number_at(*object, "version");
    if (name && subject && version) {
      return Reference{std::string(*name), std::string(*subject), *version};
    }
  }
  return std::unexpected("Each reference needs a name, a subject and the number of a version.");
}

}  // namespace

std::expected<json::object, std::string> parse_object(std::string_view text) {
  json::error_code error;
  json::value value = json::parse(text, error);
  if (error) return std::unexpected(error.message());
  if (!value.is_object()) return std::unexpected("it is JSON of another type");
  return std::move(value.get_object());
}

json::object object_of(std::string_view text) {
  return parse_object(text).value_or(json::object());
}

const json::value* field(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value == nullptr || value->is_null() ? nullptr : value;
}

std::optional<std::string_view> text_at(const json::object& object, std::string_view name) {
  const json::value* value = field(object, name);
  if (value == nullptr || !value->is_string()) return std::nullopt;
  return view_of(value->get_string());
}

std::optional<std::int32_t> number_at(const json::object& object, std::string_view name) {
  const json::value* value = field(object, name);
  if (value == nullptr || !value->is_int64() || !std::in_range<std::int32_t>(value->get_int64())) {
    return std::nullopt;
  }
  return static_cast<std::int32_t>(value->get_int64());
}

bool flag_at(const json::object& object, std::string_view name) {
  const json::value* value = field(object, name);
  return value != nullptr && value->is_bool() && value->get_bool();
}

std::string contract_text(const json::value* value) {
  if (value == nullptr || !value->is_object()) return {};
  const json::value kept = tidied(*value, false);
  return kept.is_null() ? std::string() : json::serialize(kept);
}

std::expected<Definition, std::string> read_definition(const json::object& object) {
  for (const char* name : {"schema", "schemaType"}) {
    if (field(object, name) == nullptr || text_at(object, name)) continue;
    return std::unexpected(std::string("The field ") + name + " must be a string of JSON.");
  }
  Definition definition;
  if (const std::string_view type = text_at(object, "schemaType").value_or(""); !type.empty()) {
    definition.type = type;
  }
  definition.text = text_at(object, "schema").value_or("");
  if (const json::value* references = field(object, "references")) {
    if (!references->is_array()) return std::unexpected("The field references must be an array.");
    for (const json::value& item : references->get_array()) {
      auto reference = read_reference(item);
      if (!reference) return std::unexpected(std::move(reference).error());
      definition.references.push_back(std::move(*reference));
    }
  }
  definition.metadata = contract_text(field(object, "metadata"));
  definition.rule_set = contract_text(field(object, "ruleSet"));
  return definition;
}

void write_definition(const Definition& definition, json::object& out) {
  // Old clients know no schemaType, and all take its absence for Avro.
  if (definition.type != "AVRO") out["schemaType"] = definition.type;
  if (!definition.references.empty()) {
    json::array& list = out["references"].emplace_array();
    for (const Reference& reference : definition.references) {
      list.push_back(json::object{{"name", reference.name},
                                  {"subject", reference.subject},
                                  {"version", reference.version}});
    }
  }
  if (!definition.metadata.empty()) out["metadata"] = object_of(definition.metadata);
  if (!definition.rule_set.empty()) out["ruleSet"] = object_of(definition.rule_set);
  out["schema"] = definition.text;
}

}  // namespace moldau::registry
