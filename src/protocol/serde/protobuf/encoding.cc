#include "serde/protobuf/encoding.h"

#include <array>
#include <bit>
#include <google/protobuf/wire_format_lite.h>
#include <utility>

#include "base/varint.h"

namespace moldau::serde::protobuf {
namespace {

using Field = pb::FieldDescriptor;

constexpr const char* kCutOff = "The value is cut off.";

const char* take_tag(std::string_view& rest, WireField& field) {
  std::uint64_t tag = 0;
  field.number = 0;
  if (!take_varint(rest, tag)) return "A field's tag is cut off.";
  if (tag < 8 || tag > UINT32_MAX || (tag & 7) > std::to_underlying(WireType::kFixed32)) {
    return "The bytes are not Protobuf: a field's tag is not valid.";
  }
  field.number = static_cast<int>(tag >> 3);
  field.type = static_cast<WireType>(tag & 7);
  return nullptr;
}

const char* take_content(std::string_view& rest, WireField& field, std::size_t depth_left) {
  if (field.type == WireType::kGroupEnd) return "A group ends that has not begun.";
  if (field.type == WireType::kSized) {
    std::uint64_t size = 0;
    if (!take_varint(rest, size) || size > rest.size()) return kCutOff;
    field.bytes = rest.substr(0, size);
    rest.remove_prefix(size);
    return nullptr;
  }
  if (field.type != WireType::kGroup) {
    return take_number(rest, field.type, field.bits) ? nullptr : kCutOff;
  }
  if (depth_left == 0) return "Groups nest too deep.";
  const std::string_view begin = rest;
  for (WireField inner; !rest.empty();) {
    field.bytes = begin.substr(0, begin.size() - rest.size());
    if (const char* wrong = take_tag(rest, inner)) return wrong;
    if (inner.type == WireType::kGroupEnd && inner.number == field.number) return nullptr;
    if (const char* wrong = take_content(rest, inner, depth_left - 1)) return wrong;
  }
  return kCutOff;
}

}  // namespace

WireType wire_type_of(const pb::FieldDescriptor& field) {
  using Format = pb::internal::WireFormatLite;
  return static_cast<WireType>(
      Format::WireTypeForFieldType(static_cast<Format::FieldType>(field.type())));
}

const pb::FieldDescriptor* field_numbered(const pb::Descriptor& type, int number,
                                          const pb::DescriptorPool& pool) {
  const pb::FieldDescriptor* field = type.FindFieldByNumber(number);
  if (field != nullptr || type.extension_range_count() == 0) return field;
  return pool.FindExtensionByNumber(&type, number);
}

WireField default_of(const Field& field) {
  const auto of_signed = [&field](std::int64_t value) -> WireField {
    const bool zigzag = field.type() == Field::TYPE_SINT32 || field.type() == Field::TYPE_SINT64;
    return {.bits = zigzag ? base::zigzag(value) : static_cast<std::uint64_t>(value)};
  };
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT32:
      return of_signed(field.default_value_int32());
    case Field::CPPTYPE_INT64:
      return of_signed(field.default_value_int64());
    case Field::CPPTYPE_ENUM:
      return of_signed(field.default_value_enum()->number());
    case Field::CPPTYPE_UINT32:
      return {.bits = field.default_value_uint32()};
    case Field::CPPTYPE_UINT64:
      return {.bits = field.default_value_uint64()};
    case Field::CPPTYPE_BOOL:
      return {.bits = field.default_value_bool() ? 1U : 0U};
    case Field::CPPTYPE_FLOAT:
      return {.bits = std::bit_cast<std::uint32_t>(field.default_value_float())};
    case Field::CPPTYPE_DOUBLE:
      return {.bits = std::bit_cast<std::uint64_t>(field.default_value_double())};
    default:
      return {.bytes = field.default_value_string()};
  }
}

bool take_number(std::string_view& rest, WireType type, std::uint64_t& bits) {
  if (type == WireType::kVarint) return take_varint(rest, bits);
  const std::size_t size = type == WireType::kFixed32 ? 4 : 8;
  if (rest.size() < size) return false;
  bits = 0;
  for (std::size_t i = 0; i < size; ++i) {
    bits |= std::uint64_t{static_cast<unsigned char>(rest[i])} << (8 * i);
  }
  rest.remove_prefix(size);
  return true;
}

const char* take_field(std::string_view& rest, WireField& field, std::size_t depth_left) {
  const char* wrong = take_tag(rest, field);
  return wrong != nullptr ? wrong : take_content(rest, field, depth_left);
}

void put_number(std::string& out, WireType type, std::uint64_t bits) {
  if (type == WireType::kVarint) {
    std::array<std::byte, base::kVarint64BytesMax> bytes{};
    out +=
        base::as_text(base::Bytes(bytes.data(), base::write_unsigned_varint(bytes.data(), bits)));
    return;
  }
  for (int i = 0; i < (type == WireType::kFixed32 ? 4 : 8); ++i) {
    out += static_cast<char>(bits >> (8 * i));
  }
}

void put_tag(std::string& out, int number, WireType type) {
  put_number(out, WireType::kVarint,
             static_cast<std::uint64_t>(number) << 3 | std::to_underlying(type));
}

void put_field(std::string& out, const WireField& field) {
  put_tag(out, field.number, field.type);
  const bool group = field.type == WireType::kGroup;
  if (!group && field.type != WireType::kSized) return put_number(out, field.type, field.bits);
  if (!group) put_number(out, WireType::kVarint, field.bytes.size());
  out += field.bytes;
  if (group) put_tag(out, field.number, WireType::kGroupEnd);
}

}  // namespace moldau::serde::protobuf
