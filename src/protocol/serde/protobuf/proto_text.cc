#include "serde/protobuf/proto_text.h"

#include <algorithm>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/text_format.h>
#include <iterator>
#include <limits>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/text.h"
#include "base/utf8.h"
#include "serde/protobuf/source.h"

namespace moldau::serde::protobuf {
namespace {

using Field = pb::FieldDescriptor;
using File = pb::FileDescriptor;

// A type's name that begins with one of these needs its leading dot.
constexpr std::string_view kKeywords =
    " bool bytes double enum extend extensions fixed32 fixed64 float group int32 int64 map message "
    "oneof option optional repeated required reserved sfixed32 sfixed64 sint32 sint64 stream "
    "string uint32 uint64 ";

std::string literal(std::string_view bytes) {
  const bool utf8 = base::is_valid_utf8(bytes);
  std::string text = "\"";
  for (const char c : bytes) {
    const auto code = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') text += '\\';
    const bool plain = code >= ' ' && code != 0x7F && (utf8 || code < 0x80);
    text += plain ? std::string(1, c) : fmt::format("\\{:03o}", code);
  }
  return text + '"';
}

std::string range_text(int first, int last, int most) {
  if (first == last) return std::to_string(first);
  return fmt::format("{} to {}", first, last == most ? "max" : std::to_string(last));
}

std::vector<std::pair<int, int>> merged(std::vector<std::pair<int, int>> ranges) {
  std::ranges::sort(ranges);
  std::vector<std::pair<int, int>> all;
  for (const auto& [first, last] : ranges) {
    if (all.empty() || std::int64_t{all.back().second} + 1 != first) all.emplace_back(first, last);
    all.back().second = last;
  }
  return all;
}

// The parser makes a message for such a field, in the field's place among the messages.
bool declares_type(const Field& field) {
  return field.is_map() || field.type() == Field::TYPE_GROUP;
}

// Other registries store a oneof behind the plain fields, and a client's own order must find that
// schema. One with a group stays, since the group's place gives messages their indexes.
void move_oneofs_behind(std::vector<const Field*>& fields) {
  std::set<const pb::OneofDescriptor*> staying{nullptr};
  for (const Field* field : fields) {
    if (declares_type(*field)) staying.insert(field->real_containing_oneof());
  }
  const auto moves = [&staying](const Field* field) {
    return !staying.contains(field->real_containing_oneof());
  };
  std::vector<const Field*> moved;
  std::ranges::copy_if(fields, std::back_inserter(moved), moves);
  std::erase_if(fields, moves);
  fields.insert(fields.end(), moved.begin(), moved.end());
}

// The messages of one scope, in the order of their indexes.
struct Declared {
  std::vector<const pb::Descriptor*> types;  // null for one that a field declares
  std::size_t next = 0;
};

class TextWriter {
 public:
  TextWriter(const pb::FileDescriptor& file, TextForm form, Layout layout)
      : file_(file),
        normalized_(form != TextForm::kCanonical),
        identity_(form == TextForm::kIdentity),
        layout_(layout) {
    values_.SetSingleLineMode(true);
  }

  std::string write() && {
    const bool proto3 = file_.syntax() == pb::FileDescriptor::SYNTAX_PROTO3;
    line(fmt::format("syntax = \"proto{}\";", proto3 ? 3 : 2));
    if (!file_.package().empty()) line("package " + file_.package() + ";");
    gap();
    write_imports();
    gap();
    write_options(file_.options(), file_.package());
    const auto extensions = listed(file_, &File::extension, file_.extension_count());
    std::vector<const pb::Descriptor*> messages;
    for (int i = 0; i < file_.message_type_count(); ++i) messages.push_back(file_.message_type(i));
    Declared declared = declared_among(std::move(messages), extensions, Layout::kInOrder);
    write_extensions(extensions, file_.package(), declared);
    write_messages(declared, true);
    for (const auto* type : listed(file_, &File::enum_type, file_.enum_type_count())) {
      write_enum(*type);
    }
    for (const auto* service : listed(file_, &File::service, file_.service_count())) {
      write_service(*service);
    }
    return std::move(out_);
  }

 private:
  // For elements whose order means nothing.
  template <class Owner, class Element>
  [[nodiscard]] std::vector<const Element*> listed(const Owner& owner,
                                                   const Element* (Owner::*at)(int) const,
                                                   int count) const {
    std::vector<const Element*> all;
    for (int i = 0; i < count; ++i) all.push_back((owner.*at)(i));
    if (identity_) std::ranges::sort(all, {}, &Element::name);
    return all;
  }

  void line(std::string_view text) {
    if (std::exchange(gap_, false) && !out_.ends_with("{\n")) out_ += '\n';
    out_.append(2 * depth_, ' ').append(text) += '\n';
  }
  void gap() { gap_ = true; }
  void open(const std::string& head) {
    line(head + " {");
    ++depth_;
  }
  void close() {
    --depth_;
    gap_ = false;
    line("}");
  }

  // Without the file's package or a leading dot, if that means the same in `scope`.
  [[nodiscard]] std::string name_in(std::string_view scope, const std::string& full) const {
    const std::string& package = file_.package();
    const bool near = !package.empty() && full.starts_with(package + ".");
    const std::string name = near ? full.substr(package.size() + 1) : full;
    const std::string first = name.substr(0, name.find('.'));
    if (kKeywords.contains(" " + first + " ")) return "." + full;
    while (scope.size() > (near ? package.size() : 0)) {
      if (file_.pool()->FindFileContainingSymbol(std::string(scope) + "." + first) != nullptr) {
        return "." + full;
      }
      const std::size_t dot = scope.rfind('.');
      scope = scope.substr(0, dot == std::string_view::npos ? 0 : dot);
    }
    return name;
  }

  // Each as "name = value". Custom options are unknown fields until the file's pool reads them.
  std::vector<std::string> options_of(const pb::Message& options, std::string_view scope) {
    const std::string bytes = options.SerializePartialAsString();
    if (bytes.empty()) return {};
    const pb::Descriptor* type = file_.pool()->FindMessageTypeByName(options.GetTypeName());
    if (type == nullptr) type = options.GetDescriptor();
    const std::unique_ptr<pb::Message> read(factory_.GetPrototype(type)->New());
    pb::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                static_cast<int>(bytes.size()));
    in.SetExtensionRegistry(file_.pool(), &factory_);
    const pb::Message& known = read->MergePartialFromCodedStream(&in) ? *read : options;
    std::vector<const Field*> fields;
    known.GetReflection()->ListFields(known, &fields);
    std::vector<std::string> parts;
    for (const Field* field : fields) {
      // Java's client looks for these options by their names without a leading dot.
      const std::string& full = field->full_name();
      const std::string name =
          !field->is_extension() ? field->name()
                                 : "(" + (is_meta_option(full) ? full : name_in(scope, full)) + ")";
      const int count = field->is_repeated() ? known.GetReflection()->FieldSize(known, field) : 1;
      for (int i = 0; i < count; ++i) {
        std::string value;
        values_.PrintFieldValueToString(known, field, field->is_repeated() ? i : -1, &value);
        parts.push_back(name + " = " +
                        (field->message_type() == nullptr ? value : "{ " + value + "}"));
      }
    }
    return parts;
  }

  void write_options(const pb::Message& options, std::string_view scope) {
    for (const std::string& option : options_of(options, scope)) line("option " + option + ";");
  }

  void write_imports() {
    std::set<const pb::FileDescriptor*> open_ones;
    for (int i = 0; i < file_.public_dependency_count(); ++i) {
      open_ones.insert(file_.public_dependency(i));
    }
    std::vector<std::string> lines;
    for (int i = 0; i < file_.dependency_count(); ++i) {
      const pb::FileDescriptor* file = file_.dependency(i);
      lines.push_back(fmt::format("import {}{};", open_ones.contains(file) ? "public " : "",
                                  literal(file->name())));
    }
    if (normalized_) std::ranges::sort(lines);
    for (const bool is_public : {false, true}) {
      for (const std::string& text : lines) {
        if (text.starts_with("import public ") == is_public) line(text);
      }
    }
  }

  Declared declared_among(std::vector<const pb::Descriptor*> types,
                          const std::vector<const Field*>& fields, Layout layout) {
    std::set<const pb::Descriptor*> of_fields;
    for (const Field* field : fields) {
      if (declares_type(*field)) of_fields.insert(field->message_type());
    }
    while (!types.empty() && of_fields.contains(types.back())) types.pop_back();
    for (const pb::Descriptor*& type : types) {
      if (!of_fields.contains(type)) continue;
      if (layout == Layout::kInOrder || layout == Layout::kLast) {
        type = nullptr;
      } else {
        (type->options().map_entry() ? declared_entries_ : places_).insert(type);
      }
    }
    if (layout == Layout::kLast) std::erase(types, nullptr);
    return {.types = std::move(types)};
  }

  void write_message(const pb::Descriptor& type) {
    if (places_.contains(&type)) {
      line(kPlaceComment);
      return line(fmt::format("message {}{} {{}}", type.name(), kPlaceSuffix));
    }
    if (declared_entries_.contains(&type)) {
      return line(fmt::format("message {0}{1}{2}{3} key = 1; {2}{4} value = 2; }}", type.name(),
                              kEntryOpening,
                              file_.syntax() == File::SYNTAX_PROTO3 ? "" : "optional ",
                              type_text(*type.field(0), type.full_name()),
                              type_text(*type.field(1), type.full_name())));
    }
    open("message " + type.name());
    write_body(type);
    close();
  }

  // Up to and including the next place of a field's own type, or all.
  void write_messages(Declared& declared, bool all) {
    while (declared.next < declared.types.size()) {
      const pb::Descriptor* type = declared.types[declared.next++];
      if (type == nullptr && !all) return;
      if (type == nullptr) continue;
      gap();
      write_message(*type);
      gap();
    }
  }

  [[nodiscard]] bool shows_as_map(const Field& field) const {
    return field.is_map() && !declared_entries_.contains(field.message_type());
  }

  [[nodiscard]] std::string type_text(const Field& field, std::string_view scope) const {
    if (shows_as_map(field)) {
      return fmt::format("map<{}, {}>", type_text(*field.message_type()->field(0), scope),
                         type_text(*field.message_type()->field(1), scope));
    }
    if (field.type() == Field::TYPE_MESSAGE) {
      return name_in(scope, field.message_type()->full_name());
    }
    if (field.type() == Field::TYPE_ENUM) return name_in(scope, field.enum_type()->full_name());
    return field.type_name();
  }

  void write_field(const Field& field, std::string_view scope) {
    std::vector<std::string> options;
    if (field.has_default_value()) {
      pb::FieldDescriptorProto copy;
      field.CopyTo(&copy);
      const bool text = field.cpp_type() == Field::CPPTYPE_STRING;
      options.push_back("default = " +
                        (text ? literal(field.default_value_string()) : copy.default_value()));
    }
    if (field.has_json_name()) options.push_back("json_name = " + literal(field.json_name()));
    for (std::string& option : options_of(field.options(), scope)) {
      options.push_back(std::move(option));
    }
    std::string_view label = field.has_optional_keyword() ? "optional " : "";
    if (field.is_required()) label = "required ";
    if (field.is_repeated() && !shows_as_map(field)) label = "repeated ";
    const bool group = field.type() == Field::TYPE_GROUP;
    const std::string head =
        fmt::format("{}{} {} = {}{}", label, type_text(field, scope),
                    group ? field.message_type()->name() : field.name(), field.number(),
                    options.empty() ? "" : " [" + base::join(options) + "]");
    if (!group) return line(head + ";");
    open(head);
    // A descriptor can name any type as a group's. The text is then refused when it is read again.
    if (groups_.insert(field.message_type()).second && depth_ < kGroupDepthMax) {
      write_body(*field.message_type());
    }
    close();
  }

  void write_extensions(const std::vector<const Field*>& fields, std::string_view scope,
                        Declared& declared) {
    for (const Field* field : fields) {
      if (declares_type(*field)) write_messages(declared, false);
      gap();
      open("extend " + name_in(scope, field->containing_type()->full_name()));
      write_field(*field, scope);
      close();
    }
  }

  void write_oneof(const pb::OneofDescriptor& oneof, Declared& declared) {
    std::vector<const Field*> members;
    for (int i = 0; i < oneof.field_count(); ++i) {
      members.push_back(oneof.field(i));
      if (declares_type(*members.back())) write_messages(declared, false);
    }
    if (normalized_) std::ranges::sort(members, {}, &Field::number);
    const std::string& scope = oneof.containing_type()->full_name();
    open("oneof " + oneof.name());
    write_options(oneof.options(), scope);
    for (const Field* member : members) write_field(*member, scope);
    close();
  }

  template <class Type>
  void write_reserved(const Type& type, int past_last, int most) {
    std::vector<std::pair<int, int>> ranges;
    for (int i = 0; i < type.reserved_range_count(); ++i) {
      ranges.emplace_back(type.reserved_range(i)->start, type.reserved_range(i)->end - past_last);
    }
    std::ranges::sort(ranges);
    if (identity_) ranges = merged(ranges);
    std::vector<std::string> parts;
    for (const auto& [first, last] : ranges) parts.push_back(range_text(first, last, most));
    if (!parts.empty()) line("reserved " + base::join(parts) + ";");
    parts.clear();
    for (int i = 0; i < type.reserved_name_count(); ++i) {
      parts.push_back(literal(type.reserved_name(i)));
    }
    std::ranges::sort(parts);
    if (!parts.empty()) line("reserved " + base::join(parts) + ";");
  }

  void write_body(const pb::Descriptor& type) {
    const std::string& scope = type.full_name();
    write_options(type.options(), scope);
    write_reserved(type, 1, Field::kMaxNumber);
    std::vector<std::pair<int, int>> ranges;
    for (int i = 0; i < type.extension_range_count(); ++i) {
      ranges.emplace_back(type.extension_range(i)->start, type.extension_range(i)->end - 1);
    }
    for (const auto& [first, last] : identity_ ? merged(ranges) : ranges) {
      line("extensions " + range_text(first, last, Field::kMaxNumber) + ";");
    }
    std::vector<const Field*> fields;
    for (int i = 0; i < type.field_count(); ++i) fields.push_back(type.field(i));
    if (normalized_) std::ranges::sort(fields, {}, &Field::number);
    move_oneofs_behind(fields);
    const auto extensions = listed(type, &pb::Descriptor::extension, type.extension_count());
    std::vector<const pb::Descriptor*> nested;
    for (int i = 0; i < type.nested_type_count(); ++i) nested.push_back(type.nested_type(i));
    std::vector<const Field*> all = fields;
    all.insert(all.end(), extensions.begin(), extensions.end());
    Declared declared = declared_among(std::move(nested), all, layout_);
    std::set<const pb::OneofDescriptor*> written;
    for (const Field* field : fields) {
      if (const pb::OneofDescriptor* oneof = field->real_containing_oneof(); oneof != nullptr) {
        if (written.insert(oneof).second) write_oneof(*oneof, declared);
        continue;
      }
      if (declares_type(*field)) write_messages(declared, false);
      write_field(*field, scope);
    }
    write_extensions(extensions, scope, declared);
    write_messages(declared, true);
    for (const auto* one : listed(type, &pb::Descriptor::enum_type, type.enum_type_count())) {
      write_enum(*one);
    }
  }

  void write_enum(const pb::EnumDescriptor& type) {
    gap();
    open("enum " + type.name());
    write_options(type.options(), type.full_name());
    write_reserved(type, 0, std::numeric_limits<int>::max());
    std::vector<const pb::EnumValueDescriptor*> values;
    for (int i = 0; i < type.value_count(); ++i) values.push_back(type.value(i));
    // The first value is the default.
    if (normalized_) {
      std::ranges::sort(values.begin() + 1, values.end(), {}, [](const auto* value) {
        return std::pair(value->number(), value->index());
      });
    }
    for (const pb::EnumValueDescriptor* value : values) {
      const std::string options = base::join(options_of(value->options(), type.full_name()));
      line(fmt::format("{} = {}{};", value->name(), value->number(),
                       options.empty() ? "" : " [" + options + "]"));
    }
    close();
  }

  void write_service(const pb::ServiceDescriptor& service) {
    const std::string& scope = service.full_name();
    gap();
    open("service " + service.name());
    write_options(service.options(), scope);
    for (const auto* one :
         listed(service, &pb::ServiceDescriptor::method, service.method_count())) {
      const pb::MethodDescriptor& method = *one;
      const std::string head = fmt::format("rpc {}({}{}) returns ({}{})", method.name(),
                                           method.client_streaming() ? "stream " : "",
                                           name_in(scope, method.input_type()->full_name()),
                                           method.server_streaming() ? "stream " : "",
                                           name_in(scope, method.output_type()->full_name()));
      if (options_of(method.options(), scope).empty()) {
        line(head + ";");
        continue;
      }
      open(head);
      write_options(method.options(), scope);
      close();
    }
    close();
  }

  static constexpr std::size_t kGroupDepthMax = 100;

  const pb::FileDescriptor& file_;
  bool normalized_;
  bool identity_;
  Layout layout_;
  std::set<const pb::Descriptor*> declared_entries_;
  std::set<const pb::Descriptor*> places_;
  pb::DynamicMessageFactory factory_;
  pb::TextFormat::Printer values_;
  std::set<const pb::Descriptor*> groups_;
  std::string out_;
  std::size_t depth_ = 0;
  bool gap_ = false;
};

}  // namespace

std::string proto_text(const pb::FileDescriptor& file, TextForm form, Layout layout) {
  return TextWriter(file, form, layout).write();
}

}  // namespace moldau::serde::protobuf
