#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/utf8.h"
#include "serde/internal/errors.h"
#include "serde/protobuf/encoding.h"
#include "serde/protobuf/messages.h"

namespace moldau::serde::protobuf {
namespace {

using errors::refuse;
using Field = pb::FieldDescriptor;

constexpr std::array<std::string_view, 6> kWireTypeNames = {
    "a varint", "8 bytes", "a value with a length", "a group", "a group's end", "4 bytes"};

Result<void> check_fields(const Types& types, const pb::Descriptor& type, std::string_view bytes,
                          std::size_t depth_left);

Result<void> check_value(const Types& types, const Field& field, const WireField& value,
                         std::size_t depth_left) {
  const WireType expected = wire_type_of(field);
  if (value.type == WireType::kSized && field.is_packable()) {
    std::uint64_t bits = 0;
    for (std::string_view rest = value.bytes; !rest.empty();) {
      if (!take_number(rest, expected, bits)) return refuse("The list's last number is cut off.");
    }
    return {};
  }
  if (value.type != expected) {
    return refuse("The field has the type {}, and the record has {} there.", field.type_name(),
                  kWireTypeNames[std::to_underlying(value.type)]);
  }
  if (const pb::Descriptor* inner = field.message_type(); inner != nullptr) {
    if (depth_left == 0) return refuse("The record nests deeper than {} levels.", kDepthMax);
    return check_fields(types, *inner, value.bytes, depth_left - 1);
  }
  if (field.type() == Field::TYPE_STRING && !base::is_valid_utf8(value.bytes) &&
      field.file()->syntax() == pb::FileDescriptor::SYNTAX_PROTO3) {
    return refuse("The string is not UTF-8.");
  }
  return {};
}

// `before` is what precedes the value in its message.
[[gnu::noinline]] std::unexpected<Error> placed(Error error, const Field* field, int number,
                                                std::string_view before) {
  if (field != nullptr && field->is_repeated() && !field->is_packable()) {
    std::size_t index = 0;
    for (WireField earlier; !before.empty() && take_field(before, earlier, kDepthMax) == nullptr;) {
      if (earlier.number == number) ++index;
    }
    errors::in_item(error, index);
  }
  if (field != nullptr) errors::in_field(error, field->name());
  if (field == nullptr && number != 0) {
    error.message = fmt::format("Field {} is not in the schema. {}", number, error.message);
  }
  return std::unexpected(std::move(error));
}

Result<void> check_fields(const Types& types, const pb::Descriptor& type, std::string_view bytes,
                          std::size_t depth_left) {
  std::vector<const Field*> required;
  WireField value;
  for (std::string_view rest = bytes; !rest.empty();) {
    const std::string_view before = bytes.substr(0, bytes.size() - rest.size());
    const char* wrong = take_field(rest, value, depth_left);
    const Field* field = field_numbered(type, value.number, *types.pool);
    if (wrong != nullptr) return placed({.message = wrong}, field, value.number, before);
    if (field == nullptr) continue;
    Result<void> checked = check_value(types, *field, value, depth_left);
    if (!checked) return placed(std::move(checked).error(), field, value.number, before);
    if (field->is_required()) required.push_back(field);
  }
  const auto demanded = types.required.find(&type);
  if (demanded == types.required.end()) return {};
  std::ranges::sort(required, {}, &Field::number);
  for (const Field* field : demanded->second) {
    if (std::ranges::binary_search(required, field->number(), {}, &Field::number)) continue;
    return errors::in_field(Result<void>(refuse("The field is required.")), field->name());
  }
  return {};
}

}  // namespace

void Types::note_required(const pb::Descriptor& type) {
  std::vector<const Field*> fields;
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->is_required()) fields.push_back(type.field(i));
  }
  std::ranges::sort(fields, {}, &Field::number);
  if (!fields.empty()) required.emplace(&type, std::move(fields));
  for (int i = 0; i < type.nested_type_count(); ++i) note_required(*type.nested_type(i));
}

Result<void> check_message(const Types& types, const pb::Descriptor& type, std::string_view bytes) {
  return check_fields(types, type, bytes, kDepthMax);
}

}  // namespace moldau::serde::protobuf
