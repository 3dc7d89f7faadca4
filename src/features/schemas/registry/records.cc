#include "registry/records.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/base64.h"
#include "registry/internal/json.h"
#include "serde/framing.h"

namespace moldau::registry {
namespace {

// By KeyKind.
constexpr std::array<std::string_view, 6> kKeyTypes{"SCHEMA",         "CONFIG",        "MODE",
                                                    "DELETE_SUBJECT", "CLEAR_SUBJECT", "NOOP"};
constexpr std::array<std::string_view, 10> kSchemaFields{
    "subject",    "version",  "id",      "guid",   "schemaType",
    "references", "metadata", "ruleSet", "schema", "deleted"};

// Confluent's registry stores md5 where it has encrypted sensitive metadata after the digest.
std::optional<base::Uuid> stored_guid(const json::object& object) {
  if (const auto guid = serde::parse_guid(text_at(object, "guid").value_or(""))) return guid;
  const auto digest = base::from_base64(text_at(object, "md5").value_or(""));
  if (!digest || digest->size() != sizeof(base::Uuid)) return std::nullopt;
  return guid_of_digest(*digest);
}

}  // namespace

std::optional<Key> Key::parse(std::string_view text) {
  const json::object object = object_of(text);
  const auto* type = std::ranges::find(kKeyTypes, text_at(object, "keytype").value_or(""));
  if (type == kKeyTypes.end()) return std::nullopt;
  Key key{.kind = static_cast<KeyKind>(type - kKeyTypes.begin()),
          .subject = std::string(text_at(object, "subject").value_or(""))};
  if (key.kind != KeyKind::kSchema) return key;
  key.version = number_at(object, "version").value_or(0);
  if (key.subject.empty() || key.version <= 0) return std::nullopt;
  return key;
}

std::string Key::text() const {
  std::string out = R"({"keytype":")";
  out += kKeyTypes.at(static_cast<std::size_t>(kind));
  out += '"';
  if (!subject.empty()) out += R"(,"subject":)" + json::serialize(json::string_view(subject));
  if (kind != KeyKind::kSchema) return out + R"(,"magic":0})";
  return out + R"(,"version":)" + std::to_string(version) + R"(,"magic":1})";
}

std::optional<SchemaValue> SchemaValue::parse(std::string_view text) {
  const json::object object = object_of(text);
  const auto id = number_at(object, "id");
  auto definition = read_definition(object);
  if (!id || *id < 0 || !definition || definition->text.empty()) return std::nullopt;
  const auto guid = stored_guid(object);
  SchemaValue value{.id = *id,
                    .guid = guid ? *guid : guid_of(*definition),
                    .definition = std::move(*definition),
                    .deleted = flag_at(object, "deleted"),
                    .unknown = {}};
  json::object unknown;
  for (const auto& entry : object) {
    if (std::ranges::find(kSchemaFields, view_of(entry.key())) != kSchemaFields.end()) continue;
    unknown[entry.key()] = entry.value();
  }
  if (!unknown.empty()) value.unknown = json::serialize(unknown);
  return value;
}

std::string SchemaValue::text(const Key& key) const {
  json::object object{{"subject", key.subject},
                      {"version", key.version},
                      {"id", id},
                      {"guid", serde::guid_text(guid)}};
  write_definition(definition, object);
  object["deleted"] = deleted;
  for (const auto& entry : object_of(unknown)) object[entry.key()] = entry.value();
  return json::serialize(object);
}

std::optional<IdsValue> IdsValue::parse(std::string_view text) {
  const json::object object = object_of(text);
  const auto highest = number_at(object, "highestId");
  if (!highest) return std::nullopt;
  return IdsValue{.highest = *highest,
                  .promotion = std::string(text_at(object, "promotion").value_or(""))};
}

Record IdsValue::record() const {
  return {.key = Key{.kind = KeyKind::kNoop, .subject = std::string(kIdsSubject)}.text(),
          .value = json::serialize(json::object{{"highestId", highest}, {"promotion", promotion}})};
}

}  // namespace moldau::registry
