#include <algorithm>

#include "base/heap_bytes.h"
#include "base/result.h"
#include "serde/internal/formats.h"
#include "serde/internal/reachable.h"
#include "serde/internal/steps.h"
#include "serde/json_schema/model.h"
#include "serde/json_schema/validator.h"

namespace moldau::serde::json_schema {
namespace {

std::size_t heap_bytes_of(const Node& node) {
  constexpr std::size_t kEntry = base::map_entry_bytes<decltype(Node::properties)>();
  std::size_t bytes = base::heap_bytes(sizeof(Node)) +
                      (node.properties.size() + node.required.size()) * kEntry +
                      node.number_rules.size() * sizeof(NumberRule);
  if (node.values) {
    for (const auto& [identity, value] : *node.values) bytes += 2 * kEntry + identity.size();
  }
  return bytes;
}

class JsonSchema final : public Schema {
 public:
  Result<void> load(std::string_view text, std::span<const Reference> references) {
    references_.assign(references.begin(), references.end());
    const auto named = [](const Reference& reference) {
      return std::pair<std::string_view, const Source*>(
          reference.name, &static_cast<const JsonSchema&>(*reference.schema).source_);
    };
    const auto all = TRY(internal::reachable_from<JsonSchema>(references_));
    std::vector<std::pair<std::string_view, const Source*>> reachable;
    for (const Reference* reference : all) reachable.push_back(named(*reference));
    for (const Reference& reference : references_) source_.references.push_back(named(reference));
    source_.document = TRY(json::Document::parse(text, json::Source::kSchema));
    source_.bytes = text.size();
    model_ = TRY(build(source_, reachable));
    return {};
  }

  [[nodiscard]] std::span<const Reference> references() const { return references_; }

  Format format() const override { return Format::kJson; }

  std::string text(TextForm form) const override {
    std::string out;
    json::append(out, source_.document.root(), {.sorted = form == TextForm::kNormalized});
    return out;
  }

  std::size_t heap_bytes() const override {
    std::size_t bytes = sizeof(*this) + source_.document.heap_bytes();
    for (const auto& [text, regex] : model_.regexes) {
      bytes += sizeof(regex) + (regex.compiled ? regex.compiled->heap_bytes_max() : 0);
    }
    for (const std::string& target : model_.missing_targets)
      bytes += 2 * base::heap_bytes(sizeof(target) + target.size());
    for (const auto& node : model_.nodes) bytes += heap_bytes_of(*node);
    return bytes;
  }

  std::vector<Error> cannot_read(const Schema& writer, Steps& left) const override {
    const Model& other = static_cast<const JsonSchema&>(writer).model_;
    // It also holds for keywords that cannot be compared.
    const auto identity = [](const Source* one) { return identity_of(one->document.root()); };
    if (model_.targets == other.targets &&
        std::ranges::equal(model_.sources, other.sources, {}, identity, identity)) {
      return {};
    }
    return internal::within(left, kComparisonStepsMax, [&](Steps& steps) {
      return differences(*model_.nodes[0], *other.nodes[0], steps);
    });
  }

  std::span<const std::string> missing() const override { return model_.missing; }

  Result<std::string_view> record_name(base::Bytes) const override {
    const json::Value* title = source_.document.root().find("title");
    return title != nullptr && title->is(json::Kind::kString) ? title->text : std::string_view();
  }

  Result<void> validate(base::Bytes payload, Steps& left) const override {
    if (model_.unchecked) return std::unexpected(*model_.unchecked);
    TRY(read(base::as_text(payload), left));
    return {};
  }

  Result<void> to_json(base::Bytes payload, std::string& out) const override {
    Steps left = INT64_MAX;
    const json::Document document = TRY(read(base::as_text(payload), left));
    json::append(out, document.root());
    return {};
  }

  Result<std::string> from_json(std::string_view text, std::string_view) const override {
    std::string payload;
    TRY(to_json(base::as_bytes(text), payload));
    return payload;
  }

 private:
  // A schema that cannot check records still lets them be read and written.
  Result<json::Document> read(std::string_view text, Steps& left) const {
    json::Document document = TRY(json::Document::parse(text, json::Source::kRecord));
    if (model_.unchecked) return document;
    TRY(internal::within(left, kStepsPerRecord + kStepsPerByte * text.size(), [&](Steps& steps) {
      return Validator(steps).validate(*model_.nodes[0], document.root());
    }));
    return document;
  }

  std::vector<Reference> references_;
  Source source_;
  Model model_;
};

}  // namespace
}  // namespace moldau::serde::json_schema

namespace moldau::serde::internal {

Result<SchemaPtr> parse_json_schema(std::string_view text, std::span<const Reference> references) {
  auto schema = std::make_shared<json_schema::JsonSchema>();
  TRY(schema->load(text, references));
  return schema;
}

}  // namespace moldau::serde::internal
