// A JSON Schema of any draft as one graph of constraints, with each $ref resolved. It holds the
// nodes of its references too. Immutable once built.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/digits.h"
#include "pattern/compact.h"
#include "serde/avro/model.h"
#include "serde/internal/errors.h"
#include "serde/internal/json.h"
#include "serde/json_schema/lookahead.h"
#include "serde/schema.h"

namespace moldau::serde::json_schema {

using errors::cited;
using errors::error;
using errors::in_field;
using errors::in_item;
using errors::refuse;

// These count what a schema uses of its references too.
inline constexpr std::size_t kSubschemasMax = 50'000;
inline constexpr std::size_t kLoadedBytesMax = 4 * kSchemaBytesMax;
inline constexpr std::size_t kUriBytesMax = 1024;
inline constexpr std::size_t kIdsMax = 10'000;
// A schema beyond these two is registered, but its further patterns cannot be checked.
inline constexpr std::size_t kPatternsMax = 256;
inline constexpr std::size_t kPatternInstructionsMax = 200'000;
inline constexpr std::size_t kComparisonStepsMax = 2'000'000;

// A set of the types of JSON.
using Types = std::uint8_t;
inline constexpr Types kNull = 1;
inline constexpr Types kBoolean = 2;
inline constexpr Types kInteger = 4;
inline constexpr Types kFraction = 8;
inline constexpr Types kNumber = kInteger | kFraction;
inline constexpr Types kString = 16;
inline constexpr Types kArray = 32;
inline constexpr Types kObject = 64;
inline constexpr Types kAnyType = 127;

// 0 for an unknown name.
[[nodiscard]] Types types_named(std::string_view name);
// "string or null"
[[nodiscard]] std::string described(Types types);
// Arrays whose order has no meaning.
using Unordered = std::set<const json::Value*>;
// Equal for values that JSON Schema holds equal, such as 1 and 1.0.
[[nodiscard]] std::string identity_of(const json::Value& value, const Unordered& unordered = {});
// As JSON, cut if it is long.
[[nodiscard]] std::string shown(const json::Value& value);

struct Range {
  std::size_t least = 0;
  std::size_t most = SIZE_MAX;
};

// minimum, maximum, their exclusive forms, or multipleOf.
struct NumberRule {
  enum class Kind : std::uint8_t { kLower, kUpper, kMultiple };

  Kind kind = Kind::kLower;
  bool exclusive = false;
  base::Decimal number;
  const json::Value* source = nullptr;

  [[nodiscard]] bool allows(const base::Decimal& value) const;
  // "at least 5"
  [[nodiscard]] std::string text() const;
};

struct CompiledRegex {
  std::variant<pattern::Compact, LookaheadPattern> program;
  std::size_t instructions = 0;
  std::size_t steps_per_byte = 0;  // at worst
  std::size_t heap_bytes = 0;      // the same

  [[nodiscard]] bool matches(std::string_view text) const;
};

struct Regex {
  std::string_view text;
  std::optional<CompiledRegex> compiled;  // none if it cannot be checked
};

// The pattern is ECMA-262's, and may match anywhere in a text. The error is a clause.
[[nodiscard]] std::expected<CompiledRegex, std::string> compile_regex(std::string_view text);

// A value must meet all of it. A null pointer demands nothing.
struct Node {
  std::uint32_t number = 0;  // within its model
  Types types = kAnyType;
  bool is_shared = false;  // a $ref leads here
  bool unique_items = false;
  bool exactly_one = false;  // of `choices`
  std::string_view opaque;   // a keyword whose meaning the graph lacks
  std::string_view missing;  // the URI of a $ref whose document is not there

  avro::ConnectType connect_type;  // by its title

  const json::Value* fallback = nullptr;                            // its default
  std::optional<std::map<std::string, const json::Value*>> values;  // by their identities
  std::vector<NumberRule> number_rules;
  Range length;
  const Regex* regex = nullptr;

  Range item_count;
  std::vector<const Node*> first_items;
  const Node* other_items = nullptr;
  const Node* contains = nullptr;
  Range contained{.least = 1};

  Range property_count;
  std::set<std::string_view> required;
  std::map<std::string_view, const Node*> properties;
  std::vector<std::pair<const Regex*, const Node*>> pattern_properties;
  const Node* other_properties = nullptr;
  const Node* property_names = nullptr;
  // What the whole object must meet if it has that property.
  std::vector<std::pair<std::string_view, const Node*>> dependencies;

  std::vector<const Node*> all;  // allOf and $ref, and a node for each of anyOf, oneOf and const
  std::vector<const Node*> choices;  // a node that has them has nothing else
  const Node* negated = nullptr;
  const Node* condition = nullptr;
  const Node* if_met = nullptr;
  const Node* if_not_met = nullptr;

  // For what neither this node nor a matching subschema of the same value has evaluated. Without
  // such subschemas, the keywords become `other_items` and `other_properties` instead.
  const Node* unevaluated_items = nullptr;
  const Node* unevaluated_properties = nullptr;

  [[nodiscard]] bool has_unevaluated() const {
    return unevaluated_items != nullptr || unevaluated_properties != nullptr;
  }
  [[nodiscard]] const Node* item(std::size_t index) const {
    return index < first_items.size() ? first_items[index] : other_items;
  }
};

// A registered text, and what it refers to.
struct Source {
  json::Document document;
  std::size_t bytes = 0;
  std::vector<std::pair<std::string_view, const Source*>> references;
};

struct Model {
  std::vector<std::unique_ptr<Node>> nodes;  // the first is the root
  std::map<std::string_view, Regex> regexes;
  std::size_t instructions = 0;  // of the regexes
  std::vector<const Source*> sources;
  std::vector<std::uint32_t> targets;     // of each $ref
  std::set<const json::Value*> referred;  // the subschemas that those lead to
  std::set<std::string> missing_targets;
  std::vector<std::string> missing;  // the documents of those
  std::vector<Error> unchecked;
  Unordered unordered;
  bool has_connect_types = false;
  // It has a keyword that depends on other subschemas: $dynamicRef, or a node's `unevaluated_*`.
  bool has_dynamic_keywords = false;
};

using NamedSources = std::span<const std::pair<std::string_view, const Source*>>;

// `reachable` has the references of references too.
[[nodiscard]] Result<Model> build(const Source& source, NamedSources reachable);
// Equal for two of a model's documents that differ only in annotations.
[[nodiscard]] std::string without_annotations(const json::Value& root, const Model& model);
[[nodiscard]] std::vector<Error> differences(const Node& reader, const Node& writer, Steps& steps);

}  // namespace moldau::serde::json_schema
