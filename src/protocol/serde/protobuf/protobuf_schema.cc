#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/result.h"
#include "base/varint.h"
#include "serde/internal/errors.h"
#include "serde/internal/formats.h"
#include "serde/internal/reachable.h"
#include "serde/protobuf/builtin.h"
#include "serde/protobuf/encoding.h"
#include "serde/protobuf/evolution.h"
#include "serde/protobuf/messages.h"
#include "serde/protobuf/proto_text.h"
#include "serde/protobuf/source.h"

namespace moldau::serde::protobuf {
namespace {

using errors::cited;
using errors::refuse;

// A schema has no name of its own. Clients replace this one.
constexpr const char* kOwnFileName = "default";
// Of a schema's descriptor and those of all its imports, which are copied into its pool.
constexpr std::size_t kDescriptorBytesMax = 8 * kSchemaBytesMax;
// An estimate of what a pool takes, from the heap's growth for Google's common types.
constexpr std::size_t kPoolBytes = 4096;
constexpr std::size_t kPoolBytesPerDescriptorByte = 14;

class FirstBuildError final : public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(const std::string& /*filename*/, const std::string& element,
                const pb::Message* /*descriptor*/, ErrorLocation /*location*/,
                const std::string& message) override {
    if (!error.message.empty()) return;
    error = {.path = element == kOwnFileName ? "" : printable(element),
             .message = printable(message)};
  }
  Error error;
};

// libprotobuf 3.21 refuses two fields of proto3 whose names differ only in case and underscores,
// such as _id and id. Later compilers and Java take them. Returns whether it has renamed any.
bool rename_lookalikes(pb::DescriptorProto& message) {
  bool renamed = false;
  std::set<std::string> seen;
  // The fields that may be maps come first, since a map's entry is named after it.
  for (const bool maps : {true, false}) {
    for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
      if (field.type_name().ends_with("Entry") != maps) continue;
      std::string plain;
      for (const char c : field.name()) {
        if (c != '_') plain += static_cast<char>(c | 0x20);
      }
      if (seen.insert(plain).second) continue;
      field.set_name(fmt::format("{}_{}", field.name(), field.number()));
      renamed = true;
    }
  }
  for (auto& nested : *message.mutable_nested_type())
    renamed = rename_lookalikes(nested) || renamed;
  return renamed;
}

// Java's serializer counts without the entries of maps when it normalizes. Its index can be told
// from that of a descriptor only if the latter is such an entry, which no record is.
const pb::Descriptor* nested_at(const pb::Descriptor& outer, int index) {
  if (outer.nested_type(index)->map_key() == nullptr) return outer.nested_type(index);
  for (int i = 0; i < outer.nested_type_count(); ++i) {
    if (outer.nested_type(i)->map_key() == nullptr && index-- == 0) return outer.nested_type(i);
  }
  return nullptr;
}

struct Indexed {
  const pb::Descriptor* type = nullptr;
  std::string_view bytes;
};

class ProtobufSchema final : public Schema {
 public:
  explicit ProtobufSchema(std::span<const Reference> references)
      : references_(references.begin(), references.end()),
        pool_(&builtin_pool()),
        types_{.pool = &pool_} {}

  [[nodiscard]] std::span<const Reference> references() const { return references_; }

  // A schema with lookalikes is validated under other names, and then built without validation.
  static Result<std::shared_ptr<ProtobufSchema>> of(std::string_view source,
                                                    std::span<const Reference> references) {
    auto schema = std::make_shared<ProtobufSchema>(references);
    TRY(schema->build(source));
    if (!schema->renamed_) return schema;
    schema = std::make_shared<ProtobufSchema>(references);
    schema->validated_ = true;
    schema->pool_.InternalSetLazilyBuildDependencies();
    TRY(schema->build(source));
    return schema;
  }

  Result<void> build(std::string_view source) {
    for (const Reference* one : TRY(internal::reachable_from<ProtobufSchema>(references_))) {
      sources_.try_emplace(one->name, static_cast<const ProtobufSchema&>(*one->schema).file_);
    }
    pb::FileDescriptorProto file = TRY(read_source(source));
    file.set_name(kOwnFileName);
    file_ = TRY(add_file(file, 0));
    sources_.clear();
    text_ = proto_text(*file_, false);
    return {};
  }

  [[nodiscard]] Format format() const override { return Format::kProtobuf; }

  [[nodiscard]] std::string text(TextForm form) const override {
    if (form == TextForm::kCanonical) return text_;
    if (form == TextForm::kNormalized) return proto_text(*file_, true);
    pb::FileDescriptorProto file;
    file_->CopyTo(&file);
    file_->CopyJsonNameTo(&file);
    return base::to_base64(file.SerializeAsString());
  }

  [[nodiscard]] std::size_t heap_bytes() const override {
    return kPoolBytes + kPoolBytesPerDescriptorByte * descriptor_bytes_ + text_.capacity();
  }

  [[nodiscard]] std::vector<Error> cannot_read(const Schema& writer, Steps& left) const override {
    return read_failures(messages_file(),
                         static_cast<const ProtobufSchema&>(writer).messages_file(), left);
  }

  [[nodiscard]] Result<std::string_view> record_name(base::Bytes payload) const override {
    return TRY(indexed(payload)).type->full_name();
  }

  // It counts no steps, since it takes about as long for each byte under any schema.
  [[nodiscard]] Result<void> validate(base::Bytes payload, Steps& /*left*/) const override {
    const Indexed message = TRY(indexed(payload));
    return check_message(types_, *message.type, message.bytes);
  }

  [[nodiscard]] Result<void> to_json(base::Bytes payload, std::string& out) const override {
    const Indexed message = TRY(indexed(payload));
    TRY(check_message(types_, *message.type, message.bytes));
    return append_json(types_, *message.type, message.bytes, out);
  }

  [[nodiscard]] Result<std::string> from_json(std::string_view text,
                                              std::string_view name) const override {
    const pb::Descriptor* type = TRY(message_named(name));
    const json::Document document = TRY(json::Document::parse(text, json::Source::kRecord));
    std::string payload = indexes_of(*type);
    const std::size_t begin = payload.size();
    TRY(append_message(types_, *type, document.root(), payload));
    TRY(check_message(types_, *type, std::string_view(payload).substr(begin)));
    return payload;
  }

 private:
  // A schema that only passes on another one stands for that.
  [[nodiscard]] const pb::FileDescriptor& messages_file() const {
    const pb::FileDescriptor* file = file_;
    while (file->message_type_count() == 0 && file->enum_type_count() == 0 &&
           file->public_dependency_count() == 1) {
      file = file->public_dependency(0);
    }
    return *file;
  }

  // Adds the file's imports before it.
  Result<const pb::FileDescriptor*> add_file(pb::FileDescriptorProto& file, std::size_t depth) {
    descriptor_bytes_ += file.ByteSizeLong();
    if (descriptor_bytes_ > kDescriptorBytesMax) {
      return refuse("The schema and its imports have more than {} bytes.", kDescriptorBytesMax);
    }
    for (const std::string& name : file.dependency()) {
      if (pool_.FindFileByName(name) != nullptr) continue;
      const auto source = sources_.find(name);
      if (source == sources_.end()) {
        return refuse(
            "The schema imports {}, and has no reference of that name. Register that "
            "file, and refer to it.",
            cited(name));
      }
      if (depth == kDepthMax) {
        return refuse("The imports form a cycle, or a chain of more than {} files, at {}.",
                      kDepthMax, cited(name));
      }
      pb::FileDescriptorProto imported;
      source->second->CopyTo(&imported);
      imported.set_name(name);
      TRY(add_file(imported, depth + 1));
    }
    for (pb::DescriptorProto& message : *file.mutable_message_type()) {
      if (!validated_ && file.syntax() == "proto3" && rename_lookalikes(message)) renamed_ = true;
    }
    FirstBuildError first;
    const pb::FileDescriptor* built = pool_.BuildFileCollectingErrors(file, &first);
    if (built == nullptr) return std::unexpected(std::move(first.error));
    for (int i = 0; i < built->message_type_count(); ++i) {
      types_.note_required(*built->message_type(i));
    }
    return built;
  }

  // A count and as many indexes, each in zigzag. A count of 0 stands for the first message.
  [[nodiscard]] Result<Indexed> indexed(base::Bytes payload) const {
    Indexed found{.bytes = base::as_text(payload)};
    const pb::FileDescriptor& file = messages_file();
    std::uint64_t count = 0;
    if (!take_varint(found.bytes, count) || count % 2 != 0) return refuse_indexes();
    for (std::uint64_t i = 0; i < std::max<std::uint64_t>(count / 2, 1); ++i) {
      std::uint64_t index = 0;
      if (count > 0 && (!take_varint(found.bytes, index) || index % 2 != 0)) {
        return refuse_indexes();
      }
      const pb::Descriptor* outer = found.type;
      const int known = outer != nullptr ? outer->nested_type_count() : file.message_type_count();
      if (std::cmp_greater_equal(index / 2, known)) return refuse_indexes();
      const auto place = static_cast<int>(index / 2);
      found.type = outer != nullptr ? nested_at(*outer, place) : file.message_type(place);
      if (found.type == nullptr) return refuse_indexes();
    }
    return found;
  }

  static std::unexpected<Error> refuse_indexes() {
    return refuse("The message indexes after the schema's id name no message of the schema.");
  }

  static std::string indexes_of(const pb::Descriptor& type) {
    std::vector<std::int32_t> indexes;
    for (const pb::Descriptor* at = &type; at != nullptr; at = at->containing_type()) {
      indexes.insert(indexes.begin(), at->index());
    }
    if (indexes == std::vector{0}) indexes.clear();
    indexes.insert(indexes.begin(), static_cast<std::int32_t>(indexes.size()));
    std::string bytes;
    for (const std::int32_t one : indexes) put_number(bytes, WireType::kVarint, base::zigzag(one));
    return bytes;
  }

  [[nodiscard]] Result<const pb::Descriptor*> message_named(std::string_view name) const {
    const pb::FileDescriptor& file = messages_file();
    if (file.message_type_count() == 0) return refuse("The schema has no message.");
    if (name.empty()) return file.message_type(0);
    for (const std::string& full : {file.package() + "." + std::string(name), std::string(name)}) {
      const pb::Descriptor* type = pool_.FindMessageTypeByName(full);
      if (type != nullptr && type->file() == &file) return type;
    }
    return refuse("The schema has no message {}. Its first is {}.", cited(name),
                  file.message_type(0)->full_name());
  }

  std::vector<Reference> references_;
  std::map<std::string, const pb::FileDescriptor*> sources_;  // of imports, during build()
  pb::DescriptorPool pool_;
  const pb::FileDescriptor* file_ = nullptr;
  Types types_;
  std::string text_;
  std::size_t descriptor_bytes_ = 0;
  bool renamed_ = false;
  bool validated_ = false;
};

}  // namespace
}  // namespace moldau::serde::protobuf

namespace moldau::serde::internal {

Result<SchemaPtr> parse_protobuf(std::string_view text, std::span<const Reference> references) {
  auto sent = TRY(protobuf::ProtobufSchema::of(text, references));
  const std::string canonical = sent->text(TextForm::kCanonical);
  if (canonical == text) return sent;
  if (canonical.size() > kSchemaBytesMax) {
    return errors::refuse(
        "As the text that a registry stores the schema has {} bytes, and the limit is {}. Split it "
        "into schemas that refer to each other.",
        canonical.size(), kSchemaBytesMax);
  }
  // The schema is what its stored text says, so it means the same after a restart.
  auto stored = protobuf::ProtobufSchema::of(canonical, references);
  if (!stored) {
    return errors::refuse("The schema cannot be written as a .proto file. {}",
                          stored.error().text());
  }
  return *stored;
}

}  // namespace moldau::serde::internal
