#include <algorithm>

#include "base/heap_bytes.h"
#include "base/result.h"
#include "serde/internal/formats.h"
#include "serde/internal/reachable.h"
#include "serde/internal/steps.h"
#include "serde/json_schema/defaults.h"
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
    // A writer may have understood such a schema otherwise. 0.9.0 checked no lookahead, and 0.21.0
    // no dynamic keyword.
    checks_stored_ =
        model_.unchecked.empty() && !model_.has_dynamic_keywords &&
        std::ranges::none_of(model_.regexes, [](const auto& one) {
          const std::optional<CompiledRegex>& compiled = one.second.compiled;
          return compiled && std::holds_alternative<LookaheadPattern>(compiled->program);
        });
    return {};
  }

  [[nodiscard]] std::span<const Reference> references() const { return references_; }

  Format format() const override { return Format::kJson; }

  std::string text(TextForm form) const override {
    if (form == TextForm::kIdentity) return identity();
    std::string out;
    json::append(out, source_.document.root(), {.sorted = form == TextForm::kNormalized});
    return out;
  }

  std::size_t heap_bytes() const override {
    std::size_t bytes =
        sizeof(*this) + source_.document.heap_bytes() +
        (model_.unordered.size() + model_.referred.size()) * base::map_entry_bytes<Unordered>();
    for (const auto& [text, regex] : model_.regexes) {
      bytes += sizeof(regex) + (regex.compiled ? regex.compiled->heap_bytes : 0);
    }
    for (const std::string& target : model_.missing_targets)
      bytes += 2 * base::heap_bytes(sizeof(target) + target.size());
    for (const auto& node : model_.nodes) bytes += heap_bytes_of(*node);
    return bytes;
  }

  std::vector<Error> cannot_read(const Schema& writer, Steps& left) const override {
    const Model& other = static_cast<const JsonSchema&>(writer).model_;
    // It also holds for keywords that cannot be compared.
    const auto has_same_rules = [&](const Source* own, const Source* theirs) {
      return without_annotations(own->document.root(), model_) ==
             without_annotations(theirs->document.root(), other);
    };
    if (model_.targets == other.targets &&
        std::ranges::equal(model_.sources, other.sources, has_same_rules)) {
      return {};
    }
    return internal::within(left, kComparisonStepsMax, [&](Steps& steps) {
      return differences(*model_.nodes[0], *other.nodes[0], steps);
    });
  }

  std::span<const std::string> missing() const override { return model_.missing; }
  std::vector<Error> unchecked() const override { return model_.unchecked; }

  Result<std::string_view> record_name(base::Bytes) const override {
    const json::Value* title = source_.document.root().find("title");
    return title != nullptr && title->is(json::Kind::kString) ? title->text : std::string_view();
  }

  Result<void> validate(base::Bytes payload, Steps& left) const override {
    const json::Document document = TRY(read_unambiguous(base::as_text(payload)));
    const Unchecked part = TRY(check(document, payload.size(), left));
    if (!part) return {};
    return refuse("The record depends on {}, which Moldau cannot check. Run moldau check.",
                  cited(*part));
  }

  Result<void> to_json(base::Bytes payload, std::string& out) const override {
    const json::Document document = TRY(read_stored(payload));
    json::append(out, document.root());
    return {};
  }

  Reader reader(const Schema& latest, Reading& reading) const override {
    if (&latest == this && !model_.has_connect_types) return Schema::reader(latest, reading);
    const Node& wanted = *static_cast<const JsonSchema&>(latest).model_.nodes[0];
    const auto defaults = std::make_shared<Defaults>(*model_.nodes[0], wanted, reading);
    return [this, defaults](base::Bytes payload, std::string& out) -> Result<void> {
      const json::Document document = TRY(read_stored(payload));
      defaults->append(out, document.root());
      return {};
    };
  }

  Result<std::string> from_json(std::string_view text, std::string_view) const override {
    const json::Document document = TRY(read_unambiguous(text));
    Steps left = INT64_MAX;
    TRY(check(document, text.size(), left));
    std::string payload;
    json::append(payload, document.root());
    return payload;
  }

  Result<std::string> from_input(std::string_view text, std::string_view type) const override {
    std::string payload = TRY(from_json(text, type));
    if (!model_.has_connect_types) return payload;
    const json::Document document = TRY(read_unambiguous(text));
    Reading unused;
    TRY(Defaults(*model_.nodes[0], *model_.nodes[0], unused).check_time_units(document.root()));
    return payload;
  }

 private:
  using Unchecked = std::optional<std::string_view>;

  Result<json::Document> read_stored(base::Bytes payload) const {
    auto document = TRY(json::Document::parse(base::as_text(payload), json::Source::kRecord));
    Steps left = INT64_MAX;
    if (!checks_stored_) return document;
    // Within oneOf, each of the two checks can refuse what the other takes.
    auto checked = check(document, payload.size(), left, Decimals::kAlsoBase64);
    if (checked || (model_.has_connect_types && check(document, payload.size(), left))) {
      return document;
    }
    return std::unexpected(std::move(checked).error());
  }

  static Result<json::Document> read_unambiguous(std::string_view text) {
    json::Document document = TRY(json::Document::parse(text, json::Source::kRecord));
    const auto key = document.ambiguous_key();
    if (!key) return document;
    return refuse("An object has the property {} twice, and readers differ in which they take.",
                  cited(*key));
  }

  Result<Unchecked> check(const json::Document& document, std::size_t bytes, Steps& left,
                          Decimals decimals = Decimals::kAsDeclared) const {
    const auto task = [&](Steps& steps) -> Result<Unchecked> {
      Validator validator(steps, decimals);
      TRY(validator.validate(*model_.nodes[0], document.root()));
      return validator.unchecked();
    };
    return internal::within(left, kStepsPerRecord + kStepsPerByte * bytes, task);
  }

  // Each document once, with the names and numbers of those that it refers to.
  std::string identity() const {
    std::string out;
    std::vector<const JsonSchema*> all{this};
    std::map<const Schema*, std::size_t> numbers;
    for (std::size_t i = 0; i < all.size(); ++i) {
      out += identity_of(all[i]->source_.document.root(), all[i]->model_.unordered);
      std::map<std::string_view, const Schema*> by_name;
      for (const Reference& one : all[i]->references_) by_name.emplace(one.name, one.schema.get());
      for (const auto& [name, schema] : by_name) {
        const auto [entry, is_new] = numbers.try_emplace(schema, all.size());
        if (is_new) all.push_back(static_cast<const JsonSchema*>(schema));
        out += fmt::format("{}:{}={};", name.size(), name, entry->second);
      }
    }
    return out;
  }

  std::vector<Reference> references_;
  Source source_;
  Model model_;
  bool checks_stored_ = false;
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
