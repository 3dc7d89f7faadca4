// In a bundle the version of a reference is the index of an earlier schema.
#include "registry/bundle.h"

#include <map>
#include <utility>

#include "base/result.h"
#include "registry/internal/json.h"
#include "registry/internal/parsed.h"

namespace moldau::registry {
namespace {

std::unexpected<serde::Error> bad_bundle(std::string message) {
  return std::unexpected(serde::Error{.path = {}, .message = std::move(message)});
}

serde::Result<serde::SchemaPtr> parse_bundled(const json::object& bundle, std::size_t& heap_bytes) {
  const std::string malformed = "The registry's response is malformed.";
  const json::value* list = field(bundle, "schemas");
  if (list == nullptr || !list->is_array() || list->get_array().empty()) {
    return bad_bundle(std::string(text_at(bundle, "error").value_or(malformed)));
  }
  std::vector<serde::SchemaPtr> parsed;
  for (const json::value& item : list->get_array()) {
    if (!item.is_object()) return bad_bundle(malformed);
    const auto definition = read_definition(item.get_object());
    if (!definition) return bad_bundle(malformed);
    const auto format = serde::format_named(definition->type);
    if (!format) return bad_bundle("Its schemaType is not AVRO, PROTOBUF or JSON.");
    std::vector<serde::Reference> references;
    for (const Reference& reference : definition->references) {
      const auto index = static_cast<std::size_t>(reference.version);
      if (index >= parsed.size()) return bad_bundle(malformed);
      references.push_back({.name = reference.name, .schema = parsed[index]});
    }
    parsed.push_back(TRY(serde::parse(*format, definition->text, references)));
    heap_bytes += parsed.back()->heap_bytes();
  }
  return parsed.back();
}

}  // namespace

std::string bundle_target(const serde::SchemaName& name) {
  if (const auto* guid = std::get_if<base::Uuid>(&name)) {
    return "/moldau/bundles/guids/" + serde::guid_text(*guid);
  }
  return "/moldau/bundles/ids/" + std::to_string(std::get<std::int32_t>(name));
}

std::string bundle_of(const State& state, const Stored& stored, const std::vector<Place>& places) {
  std::set<std::string_view> names;
  for (const Place& place : places) {
    if (!place.version->deleted) names.insert(place.subject);
  }
  json::object bundle{{"subjects", json::array(names.begin(), names.end())}};
  auto closure = closure_of(state, stored.definition);
  if (!closure) {
    bundle["error"] = closure.error().message;
    return json::serialize(bundle);
  }
  closure->push_back(&stored);
  std::map<const Stored*, std::int32_t> indexes;
  json::array schemas;
  for (const Stored* one : *closure) {
    Definition bare;
    bare.type = one->definition.type;
    bare.text = one->definition.text;
    for (const Reference& reference : one->definition.references) {
      const Stored* target = state.version(reference.subject, reference.version)->schema.get();
      bare.references.push_back(
          {.name = reference.name, .subject = {}, .version = indexes[target]});
    }
    indexes[one] = static_cast<std::int32_t>(schemas.size());
    write_definition(bare, schemas.emplace_back(json::object()).get_object());
  }
  bundle["schemas"] = std::move(schemas);
  return json::serialize(bundle);
}

Bundle parse_bundle(std::string_view body) {
  const json::object object = object_of(body);
  Bundle bundle;
  bundle.schema = parse_bundled(object, bundle.heap_bytes);
  const json::value* subjects = field(object, "subjects");
  if (subjects == nullptr || !subjects->is_array()) return bundle;
  for (const json::value& name : subjects->get_array()) {
    if (!name.is_string()) continue;
    bundle.subjects.emplace_back(view_of(name.get_string()));
    bundle.heap_bytes += sizeof(std::string) + bundle.subjects.back().size();
  }
  return bundle;
}

}  // namespace moldau::registry
