// A schema as a registry returns it, and the same parsed, with all that it refers to.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schema_client/registry.h"
#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::schema_client {

struct StoredReference {
  std::string name;
  std::string subject;
  std::int32_t version = 0;
};

struct StoredSchema {
  serde::Format format = serde::Format::kAvro;
  std::string text;
  std::vector<StoredReference> references;
  // Zero where the response does not name them.
  std::int32_t id = 0;
  std::int32_t version = 0;
};
[[nodiscard]] Result<StoredSchema> parse_stored_schema(std::string_view json);

struct LoadedSchema {
  serde::SchemaPtr schema;
  std::int32_t id = 0;
  std::int32_t version = 0;
  std::size_t heap_bytes = 0;  // with its references
};

[[nodiscard]] std::string path_of(const serde::SchemaName& name);
// `target` is that of a GET for one schema: path_of(), or a version of a subject.
rt::Task<Result<LoadedSchema>> load_schema(Registry* registry, std::string target);

// Each route fills in a part.
struct StoredPlace {
  std::string subject;
  std::int32_t version = 0;
  std::int32_t id = 0;
};
// `target` is that of a GET for a schema's versions, or for its ids. At least one.
rt::Task<Result<std::vector<StoredPlace>>> load_places(Registry* registry, std::string target);

}  // namespace moldau::schema_client
