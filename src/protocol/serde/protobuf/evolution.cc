#include "serde/protobuf/evolution.h"

#include <set>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "serde/internal/errors.h"
#include "serde/internal/steps.h"
#include "serde/internal/verdicts.h"

namespace moldau::serde::protobuf {
namespace {

using Field = pb::FieldDescriptor;

constexpr std::size_t kProtobufComparisonStepsMax = 2'000'000;

// Stands for all types that read each other's values.
Field::Type family_of(const Field& field) {
  switch (field.type()) {
    case Field::TYPE_INT32:
    case Field::TYPE_UINT32:
    case Field::TYPE_UINT64:
    case Field::TYPE_BOOL:
    case Field::TYPE_ENUM:
      return Field::TYPE_INT64;
    case Field::TYPE_SINT32:
      return Field::TYPE_SINT64;
    case Field::TYPE_SFIXED32:
      return Field::TYPE_FIXED32;
    case Field::TYPE_SFIXED64:
      return Field::TYPE_FIXED64;
    case Field::TYPE_STRING:
      return Field::TYPE_BYTES;
    default:
      return field.type();
  }
}

std::string described_type(const Field& field) {
  if (field.is_map()) {
    return fmt::format("map<{}, {}>", described_type(*field.message_type()->field(0)),
                       described_type(*field.message_type()->field(1)));
  }
  if (field.message_type() != nullptr) return field.message_type()->full_name();
  return field.enum_type() != nullptr ? field.enum_type()->full_name() : field.type_name();
}

// An imported message may move to another package, which no record shows.
std::string_view name_in_package(const pb::Descriptor& type) {
  const std::size_t package = type.file()->package().size();
  return std::string_view(type.full_name()).substr(package == 0 ? 0 : package + 1);
}

class Evolution {
 public:
  std::vector<Error> compare(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer,
                             Steps& steps) {
    if (reader.package() != writer.package()) {
      return {
          errors::error("PACKAGE_CHANGED: The package is {} in the reader's schema and {} in "
                        "the writer's.",
                        errors::cited(reader.package()), errors::cited(writer.package()))};
    }
    for (int i = 0; i < writer.message_type_count(); ++i) {
      const pb::Descriptor& written = *writer.message_type(i);
      pair(reader.FindMessageTypeByName(written.name()), written);
    }
    // A list in place of recursion: types can refer to each other in chains of any length.
    for (std::size_t i = 0; i < pairs_.size(); ++i) {
      const auto [read, written] = pairs_[i];
      steps -= 8 + read->field_count() + written->field_count() + written->nested_type_count();
      if (steps < 0) return {errors::too_complex()};
      compare_messages(*read, *written, written->file() == &writer);
    }
    return std::move(found_);
  }

 private:
  void report(const std::string& path, std::string message) {
    if (found_.size() < errors::kReportedMax) found_.push_back({path, std::move(message)});
  }

  void pair(const pb::Descriptor* reader, const pb::Descriptor& writer) {
    if (reader == nullptr) {
      report(writer.full_name(), "MESSAGE_REMOVED: The reader's schema lacks this message.");
    } else if (reader != &writer && seen_.emplace(reader, &writer).second) {
      pairs_.emplace_back(reader, &writer);
    }
  }

  // `own`: of the schema's own file. Of an imported message only what fields use counts.
  void compare_messages(const pb::Descriptor& reader, const pb::Descriptor& writer, bool own) {
    for (int i = 0; own && i < writer.nested_type_count(); ++i) {
      const pb::Descriptor& nested = *writer.nested_type(i);
      if (nested.map_key() == nullptr) pair(reader.FindNestedTypeByName(nested.name()), nested);
    }
    for (int i = 0; i < writer.field_count(); ++i) {
      const Field& written = *writer.field(i);
      const Field* read = reader.FindFieldByNumber(written.number());
      if (read != nullptr) {
        compare_fields(*read, written);
      } else if (written.is_required()) {
        report(written.full_name(),
               "REQUIRED_FIELD_REMOVED: The reader's schema lacks this required field.");
      }
    }
    for (int i = 0; i < writer.real_oneof_decl_count(); ++i) {
      compare_members(reader, *writer.oneof_decl(i));
    }
    for (int i = 0; i < reader.field_count(); ++i) {
      const Field& read = *reader.field(i);
      const Field* written = writer.FindFieldByNumber(read.number());
      if (read.is_required() && (written == nullptr || !written->is_required())) {
        report(read.full_name(),
               "REQUIRED_FIELD_ADDED: The reader's schema requires this field, and the writer's "
               "does not.");
      }
    }
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) {
      compare_oneof(*reader.oneof_decl(i), writer);
    }
  }

  // A reader that knows only some members of a oneof takes the others for none.
  void compare_members(const pb::Descriptor& reader, const pb::OneofDescriptor& writer) {
    bool is_kept = reader.FindOneofByName(writer.name()) != nullptr;
    std::vector<const Field*> lost;
    for (int i = 0; i < writer.field_count(); ++i) {
      const bool known = reader.FindFieldByNumber(writer.field(i)->number()) != nullptr;
      is_kept = is_kept || known;
      if (!known) lost.push_back(writer.field(i));
    }
    if (!is_kept) return;
    for (const Field* field : lost) {
      report(
          field->full_name(),
          fmt::format("ONEOF_FIELD_REMOVED: The reader's schema lacks this field of the oneof {}.",
                      writer.name()));
    }
  }

  // A reader keeps only the last member of a oneof, so no two may be written together.
  void compare_oneof(const pb::OneofDescriptor& reader, const pb::Descriptor& writer) {
    const Field* first = nullptr;
    for (int i = 0; i < reader.field_count(); ++i) {
      const Field* written = writer.FindFieldByNumber(reader.field(i)->number());
      if (written == nullptr) continue;
      if (first == nullptr) {
        first = written;
        continue;
      }
      const pb::OneofDescriptor* oneof = first->real_containing_oneof();
      if (oneof != nullptr && oneof == written->real_containing_oneof()) continue;
      const bool existed = writer.FindOneofByName(reader.name()) != nullptr;
      return report(
          reader.full_name(),
          fmt::format("{}: The writer may set both {} and {}, and this oneof keeps only one.",
                      existed ? "FIELD_MOVED_TO_EXISTING_ONEOF" : "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                      first->name(), written->name()));
    }
  }

  // The name of the change, or empty if the types are compatible.
  std::string_view type_change(const Field& reader, const Field& writer) {
    const pb::Descriptor* read = reader.message_type();
    const pb::Descriptor* written = writer.message_type();
    if (reader.is_map() != writer.is_map() || (read == nullptr) != (written == nullptr)) {
      return "FIELD_KIND_CHANGED";
    }
    if (family_of(reader) != family_of(writer)) {
      return read == nullptr ? "FIELD_SCALAR_KIND_CHANGED" : "FIELD_KIND_CHANGED";
    }
    if (read == nullptr) return {};
    if (reader.is_map()) {
      const std::string_view of_key = type_change(*read->field(0), *written->field(0));
      return of_key.empty() ? type_change(*read->field(1), *written->field(1)) : of_key;
    }
    if (name_in_package(*read) != name_in_package(*written)) return "FIELD_NAMED_TYPE_CHANGED";
    pair(read, *written);
    return {};
  }

  void compare_fields(const Field& reader, const Field& writer) {
    if (const std::string_view change = type_change(reader, writer); !change.empty()) {
      return report(
          reader.full_name(),
          fmt::format("{}: Field {} is {} in the reader's schema and {} in the writer's.", change,
                      reader.number(), described_type(reader), described_type(writer)));
    }
    // A reader of one number skips a packed list.
    const bool changed = reader.is_repeated() != writer.is_repeated() &&
                         (writer.is_repeated() || writer.has_presence());
    if (changed && Field::IsTypePackable(reader.type())) {
      report(reader.full_name(),
             fmt::format("FIELD_NUMERIC_LABEL_CHANGED: Field {} is repeated only in the {}'s "
                         "schema.",
                         reader.number(), reader.is_repeated() ? "reader" : "writer"));
    }
  }

  std::vector<std::pair<const pb::Descriptor*, const pb::Descriptor*>> pairs_;
  std::set<std::pair<const pb::Descriptor*, const pb::Descriptor*>> seen_;
  std::vector<Error> found_;
};

}  // namespace

std::vector<Error> read_failures(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer,
                                 Steps& left) {
  return internal::within(left, kProtobufComparisonStepsMax,
                          [&](Steps& steps) { return Evolution().compare(reader, writer, steps); });
}

}  // namespace moldau::serde::protobuf
