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
  explicit ParsedSchemas(const State& state) : state_(&state) {}

  // The code is kOverLimit when the call has parsed too much, and else kInvalidSchema.
  [[nodiscard]] Result<serde::SchemaPtr> of(const Stored& stored);
  [[nodiscard]] Result<serde::SchemaPtr> of(const Definition& definition);

 private:
  [[nodiscard]] Result<serde::SchemaPtr> after_its_references(const Definition& definition);

  const State* state_;
  std::map<const Stored*, serde::SchemaPtr> referred_to_;
  std::size_t bytes_ = 0;
};

}  // namespace moldau::registry
