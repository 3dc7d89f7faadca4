#include "schema_client/stored_schema.h"

#include <map>
#include <utility>

#include <boost/json.hpp>
#include <fmt/core.h>

#include "base/result.h"

namespace moldau::schema_client {
namespace {

// Of one schema with all that it refers to, parsed.
constexpr std::size_t kLoadedBytesMax = std::size_t{256} << 20;

std::string text_at(const boost::json::object& object, std::string_view key) {
  const auto* value = object.if_contains(key);
  if (value == nullptr || !value->is_string()) return {};
  return {value->get_string().data(), value->get_string().size()};
}

std::int32_t number_at(const boost::json::object& object, std::string_view key) {
  const auto* value = object.if_contains(key);
  if (value == nullptr || !value->is_int64()) return 0;
  return std::in_range<std::int32_t>(value->get_int64())
             ? static_cast<std::int32_t>(value->get_int64())
             : 0;
}

class SchemaLoader {
 public:
  explicit SchemaLoader(Registry* registry) : registry_(registry) {}

  rt::Task<Result<LoadedSchema>> load(std::string target) {
    Call call{.target = std::move(target)};
    const std::string body = CO_TRY(co_await registry_->body_of(std::move(call)));
    const StoredSchema stored = CO_TRY(parse_stored_schema(body));
    std::vector<serde::Reference> references;
    for (const StoredReference& reference : stored.references) {
      serde::SchemaPtr schema = CO_TRY(co_await referenced(&reference));
      references.push_back({.name = reference.name, .schema = std::move(schema)});
    }
    auto parsed = serde::parse(stored.format, stored.text, references);
    if (!parsed) co_return fail(ErrorKind::kBadSchema, parsed.error().text());
    bytes_ += (*parsed)->heap_bytes();
    co_return LoadedSchema{.schema = std::move(*parsed),
                           .id = stored.id,
                           .version = stored.version,
                           .heap_bytes = bytes_};
  }

 private:
  rt::Task<Result<serde::SchemaPtr>> referenced(const StoredReference* reference) {
    // A version may be deleted softly once all that refer to it are, and records still name those.
    const std::string target =
        fmt::format("{}/versions/{}?deleted=true", subject_path(reference->subject),
                    reference->version > 0 ? std::to_string(reference->version) : "latest");
    if (const auto [known, is_new] = seen_.try_emplace(target); !is_new) {
      if (known->second != nullptr) co_return known->second;
      co_return fail(ErrorKind::kBadSchema, "subject " + reference->subject + " refers to itself");
    }
    if (seen_.size() > serde::kReferencesMax || bytes_ > kLoadedBytesMax) {
      co_return fail(ErrorKind::kBadSchema,
                     fmt::format("it refers to more than {} schemas, or {} MiB of them",
                                 serde::kReferencesMax, kLoadedBytesMax >> 20));
    }
    auto loaded = co_await load(target);
    if (loaded) co_return seen_[target] = std::move(loaded->schema);
    if (loaded.error().kind != ErrorKind::kUnknown) co_return std::unexpected(loaded.error());
    co_return fail(ErrorKind::kBadSchema,
                   fmt::format("it refers to version {} of subject {}, which {} does not have",
                               reference->version, reference->subject, registry_->name()));
  }

  Registry* registry_;
  std::map<std::string, serde::SchemaPtr> seen_;  // by target; null while it is being loaded
  std::size_t bytes_ = 0;
};

}  // namespace

Result<StoredSchema> parse_stored_schema(std::string_view json) {
  boost::json::error_code malformed;
  const boost::json::value body = boost::json::parse(json, malformed);
  const auto* object = body.if_object();
  StoredSchema stored;
  if (object != nullptr) stored.text = text_at(*object, "schema");
  if (object == nullptr || !object->contains("schema")) {
    return fail(ErrorKind::kRefused, "the response holds no schema; is that server a registry?");
  }
  const std::string type = text_at(*object, "schemaType");
  const auto format = type.empty() ? serde::Format::kAvro : serde::format_named(type);
  if (!format) {
    return fail(ErrorKind::kBadSchema, "its type " + type + " is none of AVRO, PROTOBUF and JSON");
  }
  stored.format = *format;
  stored.id = number_at(*object, "id");
  stored.version = number_at(*object, "version");
  const auto* references = object->if_contains("references");
  if (references == nullptr || !references->is_array()) return stored;
  for (const boost::json::value& entry : references->get_array()) {
    if (!entry.is_object()) return fail(ErrorKind::kBadSchema, "a reference is no JSON object");
    stored.references.push_back({.name = text_at(entry.get_object(), "name"),
                                 .subject = text_at(entry.get_object(), "subject"),
                                 .version = number_at(entry.get_object(), "version")});
  }
  return stored;
}

std::string path_of(const serde::SchemaName& name) {
  if (const auto* id = std::get_if<std::int32_t>(&name)) return fmt::format("/schemas/ids/{}", *id);
  return "/schemas/guids/" + serde::guid_text(std::get<base::Uuid>(name));
}

rt::Task<Result<LoadedSchema>> load_schema(Registry* registry, std::string target) {
  SchemaLoader loader(registry);
  co_return co_await loader.load(std::move(target));
}

rt::Task<Result<std::vector<StoredPlace>>> load_places(Registry* registry, std::string target) {
  Call call{.target = std::move(target)};
  const std::string body = CO_TRY(co_await registry->body_of(std::move(call)));
  boost::json::error_code malformed;
  boost::json::value list = boost::json::parse(body, malformed);
  if (!list.is_array()) list.emplace_array();
  std::vector<StoredPlace> places;
  for (const boost::json::value& entry : list.get_array()) {
    const auto* object = entry.if_object();
    if (object == nullptr) continue;
    places.push_back({.subject = text_at(*object, "subject"),
                      .version = number_at(*object, "version"),
                      .id = number_at(*object, "id")});
  }
  if (!places.empty()) co_return places;
  co_return fail(ErrorKind::kUnknown, registry->name() + " names no subject of the schema");
}

}  // namespace moldau::schema_client
