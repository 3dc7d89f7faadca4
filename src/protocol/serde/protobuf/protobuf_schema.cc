#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/result.h"
#include "serde/internal/errors.h"
#include "serde/internal/formats.h"
#include "serde/internal/reachable.h"
#include "serde/numbering.h"
#include "serde/protobuf/builtin.h"
#include "serde/protobuf/evolution.h"
#include "serde/protobuf/indexes.h"
#include "serde/protobuf/later_names.h"
#include "serde/protobuf/messages.h"
#include "serde/protobuf/proto_text.h"
#include "serde/protobuf/source.h"
#include "serde/reading.h"
#include "serde/renamings.h"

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

struct Indexed {
  const pb::Descriptor* type = nullptr;
  std::string_view bytes;
  const pb::Descriptor* rival = nullptr;  // another writer may have meant it, and the bytes fit it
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
      sources_.try_emplace(one->name, static_cast<const ProtobufSchema*>(one->schema.get()));
    }
    SourceFile read = TRY(read_source(source));
    read.file.set_name(kOwnFileName);
    file_ = TRY(add_file(read.file, 0));
    origin_ = read.origin;
    origin_.is_moved = source.ends_with(kMovedComment);
    if (passes_on() && imports_.contains(messages_file().name())) {
      origin_.unclear = sources_.at(messages_file().name())->origin_.unclear;
    }
    sources_.clear();
    indexes_ = MessageIndexes(messages_file());
    text_ = text_as(TextForm::kCanonical, own_layout());
    return {};
  }

  void take_origin_of(const ProtobufSchema& sent) { origin_ = sent.origin_; }
  [[nodiscard]] const Origin& origin() const { return origin_; }
  [[nodiscard]] const MessageIndexes& indexes() const { return indexes_; }
  [[nodiscard]] bool passes_on() const { return &messages_file() != file_; }
  [[nodiscard]] std::string text_as(TextForm form, Layout layout) const {
    std::string text = respelled(proto_text(*file_, form, layout));
    if (origin_.is_moved && form != TextForm::kIdentity) text += kMovedComment;
    return text;
  }
  [[nodiscard]] std::string old_text(TextForm form) const {
    return proto_text(*file_, form, Layout::kInOrder);
  }

  [[nodiscard]] std::optional<Error> doubt_about(base::Bytes payload) const {
    if (!origin_.unclear) return std::nullopt;
    const Result<Indexed> message = indexed(payload);
    if (!message || message->rival == nullptr) return std::nullopt;
    return errors::error(
        "A record's indexes name {} for Moldau and for a client that counts the entries of maps, "
        "and {} for one that does not. See "
        "`moldau help docs/using/schemas.md#message-indexes`.",
        message->type->full_name(), message->rival->full_name());
  }

  [[nodiscard]] Format format() const override { return Format::kProtobuf; }

  [[nodiscard]] std::string text(TextForm form) const override {
    if (form == TextForm::kCanonical) return text_;
    if (form == TextForm::kNormalized) return text_as(form, own_layout());
    if (form == TextForm::kIdentity) {
      std::string all = text_as(form, Layout::kLast);
      for (const auto& [name, file] : imports_) all += proto_text(*file, form, Layout::kLast);
      return all;
    }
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
    return print(payload, out, nullptr, nullptr);
  }

  [[nodiscard]] Reader reader(const Schema& latest, Reading& reading) const override {
    return reader_by(static_cast<const ProtobufSchema&>(latest), reading, {});
  }

  [[nodiscard]] Reader reader_by(const ProtobufSchema& latest, Reading& reading,
                                 Numbers reused) const {
    std::shared_ptr<LaterNames> later;
    if (&latest != this) {
      later = std::make_shared<LaterNames>(latest.pool_, reading, std::move(reused));
    }
    return [this, later, &reading](base::Bytes payload, std::string& out) {
      if (const auto doubt = doubt_about(payload)) reading.warn(doubt->text());
      return print(payload, out, &reading, later.get());
    };
  }

  [[nodiscard]] Numbers renamed_in(const ProtobufSchema& latest) const {
    Numbers renamed;
    add_renamed(*file_, latest.pool_, renamed);
    for (const auto& [name, file] : imports_) add_renamed(*file, latest.pool_, renamed);
    return renamed;
  }

  [[nodiscard]] bool has_number(const std::string& type, int number) const {
    return name_of_number(pool_, type, number) != nullptr;
  }

  [[nodiscard]] Result<void> print(base::Bytes payload, std::string& out, const Reading* query,
                                   LaterNames* later) const {
    const Indexed message = TRY(indexed(payload));
    TRY(check_message(types_, *message.type, message.bytes));
    const std::size_t begin = out.size();
    TRY(append_json(types_, *message.type, message.bytes, out, query, later));
    // from_json() would take such JSON for the first message.
    const pb::Descriptor& first = *messages_file().message_type(0);
    if (message.type != &first && shape_of(*message.type) == Shape::kObject &&
        has_names_of(types_, first, *message.type, message.bytes)) {
      out.insert(begin + 1, fmt::format(R"("{}":"{}"{})", kTypeMember, message.type->full_name(),
                                        out[begin + 1] == '}' ? "" : ","));
    }
    return {};
  }

  [[nodiscard]] Result<std::string> from_json(std::string_view text,
                                              std::string_view name) const override {
    return encode(text, name, TimeUnits::kUnchecked);
  }

  [[nodiscard]] Result<std::string> from_input(std::string_view text,
                                               std::string_view name) const override {
    return encode(text, name, TimeUnits::kChecked);
  }

 private:
  [[nodiscard]] Result<std::string> encode(std::string_view text, std::string_view name,
                                           TimeUnits units) const {
    const pb::Descriptor* type = TRY(message_named(name));
    const json::Document document = TRY(json::Document::parse(text, json::Source::kRecord));
    const json::Value* named = document.root().find(kTypeMember);
    if (named != nullptr && name.empty() && shape_of(*type) == Shape::kObject) {
      type = TRY(message_named(named->text));
    }
    std::string payload = indexes_of(*type);
    const std::size_t begin = payload.size();
    TRY(append_message(types_, *type, document.root(), payload, units));
    TRY(check_message(types_, *type, std::string_view(payload).substr(begin)));
    return payload;
  }

  // An unclear text stays one, since it may be that of an id with records.
  [[nodiscard]] Layout own_layout() const {
    return origin_.unclear ? Layout::kInOrder : Layout::kDeclared;
  }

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
      source->second->file_->CopyTo(&imported);
      imported.set_name(name);
      const pb::FileDescriptor* added = TRY(add_file(imported, depth + 1));
      imports_.emplace(name, added);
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

  // No record is a map's entry, so a writer whose indexes name one has counted by the text.
  [[nodiscard]] Result<Indexed> indexed(base::Bytes payload) const {
    std::string_view bytes = base::as_text(payload);
    const auto [counted, declared] = indexes_.take(bytes);
    if (counted == nullptr && declared == nullptr) {
      return refuse("The message indexes after the schema's id name no message of the schema.");
    }
    if (counted == nullptr) return Indexed{.type = declared, .bytes = bytes};
    if (!origin_.unclear || declared == nullptr || declared == counted ||
        !check_message(types_, *declared, bytes)) {
      return Indexed{.type = counted, .bytes = bytes};
    }
    if (!check_message(types_, *counted, bytes)) return Indexed{.type = declared, .bytes = bytes};
    return Indexed{.type = counted, .bytes = bytes, .rival = declared};
  }

  [[nodiscard]] Result<const pb::Descriptor*> message_named(std::string_view name) const {
    const pb::FileDescriptor& file = messages_file();
    if (file.message_type_count() == 0) return refuse("The schema has no message.");
    if (name.empty()) return file.message_type(0);
    for (const std::string& full : {std::string(name), file.package() + "." + std::string(name)}) {
      const pb::Descriptor* type = pool_.FindMessageTypeByName(full);
      if (type != nullptr && type->file() == &file && !type->options().map_entry()) return type;
    }
    return refuse("The schema has no message {}. Its first is {}.", cited(name),
                  file.message_type(0)->full_name());
  }

  std::vector<Reference> references_;
  std::map<std::string, const ProtobufSchema*> sources_;  // of imports, during build()
  pb::DescriptorPool pool_;
  const pb::FileDescriptor* file_ = nullptr;
  std::map<std::string, const pb::FileDescriptor*> imports_;  // all but the built-in ones
  Origin origin_;
  MessageIndexes indexes_;
  Types types_;
  std::string text_;
  std::size_t descriptor_bytes_ = 0;
  bool renamed_ = false;
  bool validated_ = false;
};

// Null for another format.
const ProtobufSchema* as_protobuf(const Schema& schema) {
  return schema.format() == Format::kProtobuf ? static_cast<const ProtobufSchema*>(&schema)
                                              : nullptr;
}

// Clients that send a descriptor count by it even when they normalize, and Java counts places.
// Java's serializer declares its entries, so an unclear text is a file, or comes from Go.
bool skips_entries(const ProtobufSchema& sent, bool normalizes) {
  const Origin& origin = sent.origin();
  return normalizes && origin.is_text && !origin.has_places && !origin.unclear && !sent.passes_on();
}

// Whether files with different numberings give this text.
bool hides_order(const ProtobufSchema& schema, Sent sent) {
  const Origin& origin = schema.origin();
  return sent.prints_fields_first && origin.unclear && !origin.has_late_map && !origin.has_places;
}

Layout layout_for_new_id(const ProtobufSchema& schema, Sent sent) {
  if (skips_entries(schema, sent.normalizes)) return Layout::kLast;
  if (hides_order(schema, sent)) return Layout::kInOrder;
  // Java and the others count a normalized file differently, and only an unclear id serves both.
  const bool serves_both = sent.normalizes && schema.origin().unclear &&
                           !schema.origin().has_places && !schema.indexes().shifts_a_record_type();
  return serves_both ? Layout::kInOrder : Layout::kDeclared;
}

bool may_mean_declared_order(const ProtobufSchema& schema) {
  return schema.origin().unclear || schema.indexes().first_shifted() == nullptr;
}

}  // namespace
}  // namespace moldau::serde::protobuf

namespace moldau::serde {

Numbers renamed_numbers(const Schema& written, const Schema& latest) {
  const auto* old = protobuf::as_protobuf(written);
  const auto* last = protobuf::as_protobuf(latest);
  return old != nullptr && last != nullptr ? old->renamed_in(*last) : Numbers();
}

void find_reused(const Schema& between, Numbers& renamed, Numbers& reused) {
  const auto* schema = protobuf::as_protobuf(between);
  for (auto at = renamed.begin(); at != renamed.end();) {
    const auto one = at++;
    if (schema != nullptr && schema->has_number(one->first, one->second)) continue;
    reused.insert(renamed.extract(one));
  }
}

Reader reader_of(const Schema& written, const Schema& latest, Reading& reading, Numbers reused) {
  const auto* old = protobuf::as_protobuf(written);
  const auto* last = protobuf::as_protobuf(latest);
  if (old == nullptr || last == nullptr) return written.reader(latest, reading);
  return old->reader_by(*last, reading, std::move(reused));
}

std::optional<Error> unclear_numbering(const Schema& stored) {
  const auto* schema = protobuf::as_protobuf(stored);
  if (schema == nullptr || !schema->origin().unclear) return std::nullopt;
  const auto* shifted = schema->indexes().first_shifted();
  if (shifted == nullptr) return std::nullopt;
  return Error{.path = shifted->full_name(),
               .message =
                   "A map or a group stands before this nested message, so clients give it "
                   "different indexes. A record of this type may be read as another."};
}

std::optional<Error> unclear_message(const Schema& stored, base::Bytes payload) {
  const auto* schema = protobuf::as_protobuf(stored);
  return schema == nullptr ? std::nullopt : schema->doubt_about(payload);
}

bool has_shifted_record_type(const Schema& schema) {
  const auto* own = protobuf::as_protobuf(schema);
  return own != nullptr && own->indexes().shifts_a_record_type();
}

bool moves_maps_last(Sent sent) {
  const auto* schema = protobuf::as_protobuf(*sent.schema);
  return schema != nullptr && protobuf::skips_entries(*schema, sent.normalizes) &&
         schema->indexes().first_shifted() != nullptr;
}

std::string text_for_new_id(Sent sent, TextForm form) {
  const auto* schema = protobuf::as_protobuf(*sent.schema);
  if (schema == nullptr) return sent.schema->text(form);
  std::string text = schema->text_as(form, protobuf::layout_for_new_id(*schema, sent));
  if (moves_maps_last(sent) && !schema->origin().is_moved) text += protobuf::kMovedComment;
  return text;
}

std::string text_of_old_id(const Schema& sent, TextForm form) {
  const auto* schema = protobuf::as_protobuf(sent);
  if (schema == nullptr || schema->origin().has_places) return sent.text(form);
  return schema->old_text(form);
}

NumberingFit numbering_fit(Sent sent, const Schema& stored) {
  const auto* asked = protobuf::as_protobuf(*sent.schema);
  const auto* known = protobuf::as_protobuf(stored);
  if (asked == nullptr || known == nullptr) return NumberingFit::kWriter;
  const bool by_text = protobuf::may_mean_declared_order(*known);
  if (protobuf::skips_entries(*asked, sent.normalizes)) {
    return by_text ? NumberingFit::kWriter : NumberingFit::kNone;
  }
  if (asked->indexes().all() == known->indexes().all()) {
    return asked->indexes().groups() == known->indexes().groups() ? NumberingFit::kWriter
                                                                  : NumberingFit::kReader;
  }
  if (protobuf::hides_order(*asked, sent)) {
    if (known->origin().is_moved) return NumberingFit::kNone;
    return known->indexes().first_shifted() == nullptr ? NumberingFit::kMapsLast
                                                       : NumberingFit::kMapsBetween;
  }
  const bool reprinted =
      known->origin().unclear
          ? protobuf::may_mean_declared_order(*asked)
          : asked->origin().unclear && asked->origin().by_text == known->indexes().all();
  return reprinted ? NumberingFit::kReader : NumberingFit::kNone;
}

bool may_count_by_text(const Schema& sent) {
  const auto* schema = protobuf::as_protobuf(sent);
  return schema != nullptr && schema->origin().is_text && schema->origin().unclear;
}

}  // namespace moldau::serde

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
  (*stored)->take_origin_of(*sent);
  return *stored;
}

}  // namespace moldau::serde::internal
