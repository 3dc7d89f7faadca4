// Tells a schema's rules from its annotations by the text alone, so that it also works for the
// keywords whose meaning the graph lacks. Unknown keywords are annotations.
#include <algorithm>

#include "serde/json_schema/model.h"

namespace moldau::serde::json_schema {
namespace {

// The keywords of all drafts, by what they hold: subschemas, subschemas by name, or plain values.
constexpr std::string_view kWithSubschemas =
    " additionalItems additionalProperties allOf anyOf contains disallow else extends if items not "
    "oneOf prefixItems propertyNames then type unevaluatedItems unevaluatedProperties ";
constexpr std::string_view kWithNamedSubschemas =
    " $defs definitions dependencies dependentRequired dependentSchemas patternProperties "
    "properties ";
constexpr std::string_view kWithValues =
    " $anchor $dynamicAnchor $dynamicRef $id $recursiveAnchor $recursiveRef $ref $schema const "
    "divisibleBy enum exclusiveMaximum exclusiveMinimum id maxContains maxItems maxLength "
    "maxProperties maximum minContains minItems minLength minProperties minimum multipleOf pattern "
    "required uniqueItems ";

bool is_among(std::string_view keywords, std::string_view key) {
  return !key.contains(' ') && keywords.contains(fmt::format(" {} ", key));
}

class RuleText {
 public:
  explicit RuleText(const Model& model) : model_(&model) {}

  // Of a subschema, or of a list of them.
  std::string of_schema(const json::Value& schema) const {
    if (schema.items.empty()) return schema.is(json::Kind::kObject) ? "" : identity_of(schema);
    return of_members(schema, [&](const json::Value& member) -> std::optional<std::string> {
      if (schema.is(json::Kind::kArray) || is_among(kWithSubschemas, member.key)) {
        return of_schema(member);
      }
      if (is_among(kWithValues, member.key)) return identity_of(member);
      if (!is_among(kWithNamedSubschemas, member.key)) return of_annotation(member);
      return of_members(
          member, [this](const json::Value& named) { return std::optional(of_schema(named)); });
    });
  }

 private:
  // A $ref may lead into an unknown keyword, such as OpenAPI's "components".
  std::optional<std::string> of_annotation(const json::Value& value) const {
    if (model_->referred.contains(&value)) return "$" + of_schema(value);
    std::string inner =
        of_members(value, [this](const json::Value& one) { return of_annotation(one); });
    return inner.empty() ? std::nullopt : std::optional(std::move(inner));
  }

  // Leaves out the members for which `text_of` has nothing.
  template <class TextOf>
  static std::string of_members(const json::Value& value, TextOf text_of) {
    const bool is_object = value.is(json::Kind::kObject);
    std::string out;
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      const json::Value& member = is_object ? value.sorted(i) : value.items[i];
      const std::optional<std::string> text = text_of(member);
      if (!text) continue;
      out +=
          is_object ? fmt::format("{}:{}", member.key.size(), member.key) : fmt::format("[{}]", i);
      out += fmt::format("{}={}", text->size(), *text);
    }
    return out;
  }

  const Model* model_;
};

}  // namespace

std::string without_annotations(const json::Value& root, const Model& model) {
  return RuleText(model).of_schema(root);
}

}  // namespace moldau::serde::json_schema
