// ParsedSchemas parses stored schemas with their references, each once. It lives for one call.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "registry/call.h"
#include "registry/state.h"
#include "serde/schema.h"

namespace moldau::registry {

// All that a definition refers to, also through others. Each comes after those that it refers to.
[[nodiscard]] Result<std::vector<const Stored*>> closure_of(const State& state,
                                                            const Definition& definition);

class ParsedSchemas {
 public:
  ParsedSchemas(const State& state, std::size_t built_bytes_max)
      : state_(&state), built_bytes_max_(built_bytes_max) {}

  // The code is kOverLimit when the call has parsed too much, kSchemaTooLarge when the schema takes
  // more than `built_bytes_max` with its references, and else kInvalidSchema.
  [[nodiscard]] Result<serde::SchemaPtr> of(const Stored& stored);
  [[nodiscard]] Result<serde::SchemaPtr> of(const Definition& definition);
  // Counts as parsing too, since a short text can bring in large references.
  [[nodiscard]] std::string text_of(const serde::Schema& schema, serde::TextForm form);

 private:
  [[nodiscard]] Result<serde::SchemaPtr> after_its_references(const Definition& definition);
  [[nodiscard]] Result<void> check_built(std::size_t bytes) const;

  struct Built {
    serde::SchemaPtr schema;
    std::size_t heap_bytes = 0;
  };

  const State* state_;
  std::size_t built_bytes_max_;
  std::map<const Stored*, Built> referred_to_;
  std::size_t referred_to_bytes_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace moldau::registry
