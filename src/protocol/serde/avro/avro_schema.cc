#include "base/heap_bytes.h"
#include "base/result.h"
#include "serde/avro/model.h"
#include "serde/avro/views.h"
#include "serde/internal/formats.h"
#include "serde/internal/reachable.h"
#include "serde/internal/steps.h"
#include "serde/resolving.h"

namespace moldau::serde::avro {
namespace {

class AvroSchema final : public Schema {
 public:
  Result<void> load(std::string_view text, std::span<const Reference> references) {
    references_.assign(references.begin(), references.end());
    const auto reachable = TRY(internal::reachable_from<AvroSchema>(references));
    std::vector<const Model*> models;
    for (const Reference* reference : reachable) {
      models.push_back(&static_cast<const AvroSchema&>(*reference->schema).model_);
    }
    model_.document = TRY(json::Document::parse(text, json::Source::kSchema));
    return build(model_, models);
  }

  [[nodiscard]] std::span<const Reference> references() const { return references_; }
  [[nodiscard]] const Type& root() const { return *model_.root; }

  Format format() const override { return Format::kAvro; }

  std::string text(TextForm form) const override { return text_of(model_, form); }

  std::size_t heap_bytes() const override {
    constexpr std::size_t kEntry = base::map_entry_bytes<decltype(Type::positions)>();
    std::size_t bytes = sizeof(*this) + model_.document.heap_bytes() + model_.named.size() * kEntry;
    for (const auto& type : model_.types) {
      bytes += base::heap_bytes(sizeof(Type)) + type->name.size() +
               type->fields.size() * sizeof(Field) + type->inner.size() * sizeof(void*) +
               type->positions.size() * kEntry;
    }
    return bytes;
  }

  std::vector<Error> cannot_read(const Schema& writer, Steps& left) const override {
    const Type& other = *static_cast<const AvroSchema&>(writer).model_.root;
    return internal::within(left, kComparisonStepsMax,
                            [&](Steps& steps) { return differences(*model_.root, other, steps); });
  }

  std::vector<Error> unchecked() const override { return model_.flaws; }

  // In a union of several records, the payload tells which it is.
  Result<std::string_view> record_name(base::Bytes payload) const override {
    const Type* type = model_.root;
    if (type->kind == Kind::kUnion && !payload.empty()) type = TRY(branch_of(*type, payload));
    return type->name;
  }

  Result<void> validate(base::Bytes payload, Steps& left) const override {
    return check(*model_.root, payload, left);
  }

  Result<void> to_json(base::Bytes payload, std::string& out) const override {
    const std::size_t start = out.size();
    Result<void> done = decode(*model_.root, payload, out);
    if (!done) out.resize(start);
    return done;
  }

  Reader reader(const Schema& latest, Reading& reading) const override {
    const Type& wanted = *static_cast<const AvroSchema&>(latest).model_.root;
    const auto views = std::make_shared<Views>(*model_.root, wanted, reading);
    return [views](base::Bytes payload, std::string& out) {
      const std::size_t start = out.size();
      Result<void> done = decode(*views, payload, out);
      if (!done) out.resize(start);
      return done;
    };
  }

  Result<std::string> from_json(std::string_view text, std::string_view) const override {
    return TRY(encode(*model_.root, text)).payload;
  }

  Result<std::string> from_input(std::string_view text, std::string_view) const override {
    Encoded encoded = TRY(encode(*model_.root, text));
    if (encoded.wrong_unit) return std::unexpected(std::move(*encoded.wrong_unit));
    return std::move(encoded.payload);
  }

 private:
  std::vector<Reference> references_;
  Model model_;
};

// Null for another format.
const Type* root_of(const Schema& schema) {
  if (schema.format() != Format::kAvro) return nullptr;
  return &static_cast<const AvroSchema&>(schema).root();
}

}  // namespace
}  // namespace moldau::serde::avro

namespace moldau::serde {

bool resolves_in_java(const Schema& reader, const Schema& writer, Steps& left) {
  const avro::Type* read = avro::root_of(reader);
  const avro::Type* written = avro::root_of(writer);
  if (read == nullptr || written == nullptr) return false;
  return internal::within(left, avro::kComparisonStepsMax, [&](Steps& steps) {
    return avro::differences(*read, *written, steps, avro::Rules::kJava).empty();
  });
}

}  // namespace moldau::serde

namespace moldau::serde::internal {

Result<SchemaPtr> parse_avro(std::string_view text, std::span<const Reference> references) {
  auto schema = std::make_shared<avro::AvroSchema>();
  TRY(schema->load(text, references));
  return schema;
}

}  // namespace moldau::serde::internal
