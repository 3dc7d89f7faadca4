#include "registry/internal/parsed.h"

#include <algorithm>
#include <set>

#include <fmt/core.h>

#include "base/result.h"
#include "registry/respond.h"

namespace moldau::registry {
namespace {

// The caller has shown a right only on the schemas that it names itself.
constexpr const char* kIndirectFault =
    "A schema that it refers to through others is missing or not valid. Follow the references "
    "to find it.";

struct ClosureWalk {
  const State& state;
  std::vector<const Stored*> order = {};
  std::set<const Stored*> done = {};

  Result<void> visit(const Definition& definition, std::size_t depth) {
    // A cycle, which only an import or another registry can make, ends here too.
    if (depth > serde::kDepthMax) {
      return refuse(Code::kInvalidSchema,
                    fmt::format("The references form a cycle, or a chain of more than {} schemas.",
                                serde::kDepthMax));
    }
    for (const Reference& reference : definition.references) {
      const Version* version = state.version(reference.subject, reference.version);
      if (version == nullptr && depth > 1) return refuse(Code::kInvalidSchema, kIndirectFault);
      if (version == nullptr) {
        return refuse(Code::kInvalidSchema,
                      fmt::format("The reference {} names version {} of subject '{}', which does "
                                  "not exist. Register that first.",
                                  reference.name, reference.version, reference.subject));
      }
      const Stored* stored = version->schema.get();
      if (done.contains(stored)) continue;
      TRY(visit(stored->definition, depth + 1));
      if (done.insert(stored).second) order.push_back(stored);
      if (order.size() > serde::kReferencesMax) {
        return refuse(Code::kInvalidSchema,
                      fmt::format("The schema refers to more than {} others, also through them.",
                                  serde::kReferencesMax));
      }
    }
    return {};
  }
};

}  // namespace

Result<std::vector<const Stored*>> closure_of(const State& state, const Definition& definition) {
  ClosureWalk walk{.state = state};
  TRY(walk.visit(definition, 0));
  return std::move(walk.order);
}

Result<serde::SchemaPtr> ParsedSchemas::of(const Stored& stored) { return of(stored.definition); }

Result<serde::SchemaPtr> ParsedSchemas::of(const Definition& definition) {
  const std::vector<const Stored*> closure = TRY(closure_of(*state_, definition));
  if (referred_to_bytes_ > built_bytes_max_) {
    referred_to_.clear();
    referred_to_bytes_ = 0;
  }
  std::size_t built_bytes = 0;
  for (const Stored* stored : closure) {
    if (!referred_to_.contains(stored)) {
      auto schema = after_its_references(stored->definition);
      if (!schema) {
        const bool direct = std::ranges::any_of(definition.references, [&](const Reference& one) {
          return state_->version(one.subject, one.version)->schema.get() == stored;
        });
        if (schema.error().code != Code::kInvalidSchema && !direct) return schema;
        if (!direct) return refuse(Code::kInvalidSchema, kIndirectFault);
        return refuse(schema.error().code,
                      fmt::format("In the schema with id {}, which it refers to: {}", stored->id,
                                  schema.error().message));
      }
      const std::size_t heap_bytes = (*schema)->heap_bytes();
      referred_to_.emplace(stored, Built{.schema = std::move(*schema), .heap_bytes = heap_bytes});
      referred_to_bytes_ += heap_bytes;
    }
    built_bytes += referred_to_[stored].heap_bytes;
    TRY(check_built(built_bytes));
  }
  serde::SchemaPtr schema = TRY(after_its_references(definition));
  TRY(check_built(built_bytes + schema->heap_bytes()));
  return schema;
}

std::string ParsedSchemas::text_of(const serde::Schema& schema, serde::TextForm form) {
  constexpr std::size_t kPrintedBytesPerParsedByte = 8;
  std::string text = schema.text(form);
  bytes_ += text.size() / kPrintedBytesPerParsedByte;
  return text;
}

Result<void> ParsedSchemas::check_built(std::size_t bytes) const {
  if (bytes <= built_bytes_max_) return {};
  return refuse(Code::kSchemaTooLarge,
                fmt::format("The schema and its references take more than {} bytes when they are "
                            "parsed. Simplify them, or give the brokers more memory.",
                            built_bytes_max_));
}

Result<serde::SchemaPtr> ParsedSchemas::after_its_references(const Definition& definition) {
  const std::optional<serde::Format> format = serde::format_named(definition.type);
  if (!format) {
    return refuse(
        Code::kInvalidSchema,
        fmt::format("The schemaType {:.40} is not AVRO, PROTOBUF or JSON.", definition.type));
  }
  bytes_ += definition.text.size();
  if (bytes_ > kParsedBytesMax) {
    return refuse(Code::kOverLimit,
                  fmt::format("The call would parse more than {} bytes of schemas. Delete old "
                              "versions, or choose a level that is not transitive.",
                              kParsedBytesMax));
  }
  std::vector<serde::Reference> references;
  for (const Reference& reference : definition.references) {
    const Stored* stored = state_->version(reference.subject, reference.version)->schema.get();
    references.push_back({.name = reference.name, .schema = referred_to_[stored].schema});
  }
  auto schema = serde::parse(*format, definition.text, references);
  if (!schema) return refuse(Code::kInvalidSchema, schema.error().text());
  return std::move(*schema);
}

}  // namespace moldau::registry
