#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "base/base64.h"
#include "base/result.h"
#include "base/varint.h"
#include "serde/avro/logical.h"
#include "serde/internal/decimal.h"
#include "serde/internal/errors.h"
#include "serde/protobuf/builtin.h"
#include "serde/protobuf/encoding.h"
#include "serde/protobuf/messages.h"

namespace moldau::serde::protobuf {
namespace {

using errors::cited;
using errors::refuse;
using Field = pb::FieldDescriptor;
using JsonKind = json::Kind;

template <class Number>
std::optional<Number> whole_text_as(std::string_view text) {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::unexpected<Error> wrong_kind(std::string_view wanted, const json::Value& value) {
  return refuse("The schema wants {}, and the record has {}.", wanted, json::described(value.kind));
}

std::unexpected<Error> wrong_number(const Field& field, const json::Value& value) {
  if (!value.is(JsonKind::kNumber) && !value.is(JsonKind::kString)) {
    return wrong_kind("a number", value);
  }
  return refuse("{} is no {}.", cited(value.text), field.type_name());
}

// Protobuf's own JSON has long integers as strings.
template <class Integer>
Result<Integer> integer_of(const Field& field, const json::Value& value) {
  if (const auto plain = whole_text_as<Integer>(value.text)) return *plain;
  if (value.is(JsonKind::kNumber)) {
    const auto exact = json::Decimal::parse(value.text).as_integer();
    if (exact && std::in_range<Integer>(*exact)) return static_cast<Integer>(*exact);
  }
  return wrong_number(field, value);
}

template <class Real>
Result<Real> real_of(const Field& field, const json::Value& value) {
  const auto real = whole_text_as<Real>(value.text);  // also NaN and Infinity
  if (!real) return wrong_number(field, value);
  return *real;
}

Result<std::uint64_t> enum_bits(const Field& field, const json::Value& value) {
  const pb::EnumDescriptor& type = *field.enum_type();
  std::int64_t number = 0;
  if (value.is(JsonKind::kString)) {
    const auto* named = type.FindValueByName(std::string(value.text));
    if (named == nullptr) return refuse("The enum {} lacks {}.", type.name(), cited(value.text));
    number = named->number();
  } else {
    number = TRY(integer_of<std::int32_t>(field, value));
  }
  return static_cast<std::uint64_t>(number);
}

Result<std::uint64_t> bits_of(const Field& field, const json::Value& value) {
  const auto of_signed = [&field](std::int64_t number) {
    const bool zigzag = field.type() == Field::TYPE_SINT32 || field.type() == Field::TYPE_SINT64;
    return zigzag ? base::zigzag(number) : static_cast<std::uint64_t>(number);
  };
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT32:
      return of_signed(TRY(integer_of<std::int32_t>(field, value)));
    case Field::CPPTYPE_INT64:
      return of_signed(TRY(integer_of<std::int64_t>(field, value)));
    case Field::CPPTYPE_UINT32:
      return TRY(integer_of<std::uint32_t>(field, value));
    case Field::CPPTYPE_UINT64:
      return integer_of<std::uint64_t>(field, value);
    case Field::CPPTYPE_FLOAT:
      return std::bit_cast<std::uint32_t>(TRY(real_of<float>(field, value)));
    case Field::CPPTYPE_DOUBLE:
      return std::bit_cast<std::uint64_t>(TRY(real_of<double>(field, value)));
    case Field::CPPTYPE_ENUM:
      return enum_bits(field, value);
    default:
      if (!value.is(JsonKind::kBoolean)) return wrong_kind("true or false", value);
      return value.is_true() ? 1U : 0U;
  }
}

void put_sized(std::string& out, int number, std::string_view bytes) {
  put_tag(out, number, WireType::kSized);
  put_number(out, WireType::kVarint, bytes.size());
  out += bytes;
}

void put_unless_zero(std::string& out, int number, std::int64_t value) {
  if (value == 0) return;
  put_tag(out, number, WireType::kVarint);
  put_number(out, WireType::kVarint, static_cast<std::uint64_t>(value));
}

Result<void> put_timestamp(std::string_view text, std::string& out) {
  for (const auto& [scale, per_second] : {std::pair(6, 1'000'000), std::pair(9, 1'000'000'000)}) {
    const auto ticks =
        avro::parse_time({.logical = avro::Logical::kTimestamp, .scale = scale}, text);
    if (!ticks) continue;
    const std::int64_t rest = *ticks % per_second;
    put_unless_zero(out, 1, *ticks / per_second - (rest < 0 ? 1 : 0));
    put_unless_zero(out, 2, (rest < 0 ? rest + per_second : rest) * (1'000'000'000 / per_second));
    return {};
  }
  return refuse("{} is no time such as \"2026-01-31T12:00:00Z\".", cited(text));
}

Result<void> put_duration(std::string_view text, std::string& out) {
  const bool negative = text.starts_with('-');
  const std::string_view digits =
      text.ends_with('s') ? text.substr(0, text.size() - 1).substr(negative ? 1 : 0) : "";
  const std::size_t point = std::min(digits.find('.'), digits.size());
  std::string fraction(digits.substr(std::min(point + 1, digits.size())));
  if (fraction.size() < 9) fraction.resize(9, '0');
  const auto seconds = whole_text_as<std::uint64_t>(digits.substr(0, point));
  const auto nanos = whole_text_as<std::uint32_t>(fraction);
  if (!seconds || !nanos || fraction.size() > 9 || !std::in_range<std::int64_t>(*seconds)) {
    return refuse("{} is no duration such as \"1.5s\".", cited(text));
  }
  const std::int64_t sign = negative ? -1 : 1;
  put_unless_zero(out, 1, sign * static_cast<std::int64_t>(*seconds));
  put_unless_zero(out, 2, sign * *nanos);
  return {};
}

// The scale is the number of digits after the point, as written.
Result<void> put_decimal(const json::Value& value, std::string& out) {
  const std::size_t point = value.text.find('.');
  std::int64_t scale =
      point == std::string_view::npos ? 0 : std::ssize(value.text.substr(point + 1));
  if (value.is(JsonKind::kNumber) && value.text.find_first_of("eE") != std::string_view::npos) {
    scale = -json::Decimal::parse(value.text).exponent;
  }
  const avro::Type type{
      .logical = avro::Logical::kDecimal,
      .scale = static_cast<int>(std::clamp<std::int64_t>(scale, 0, avro::kPrecisionMax)),
      .precision = 2 * avro::kPrecisionMax};
  put_sized(out, 1, TRY(avro::parse_binary(type, value)));
  put_unless_zero(out, 3, type.scale);
  return {};
}

class MessageWriter {
 public:
  explicit MessageWriter(const Types& types) : types_(types) {}

  // The depth is that of the JSON, which its parser has limited.
  Result<void> message(const pb::Descriptor& type, const json::Value& value, std::string& out) {
    const Shape shape = shape_of(type);
    if (shape == Shape::kOnlyField) return whole_field(*type.field(0), value, out);
    if (shape == Shape::kValue) return any_value(type, value, out);
    if (value.is(JsonKind::kObject)) return object(type, value, out);
    if (shape == Shape::kTimestamp) return put_timestamp(value.text, out);
    if (shape == Shape::kDuration) return put_duration(value.text, out);
    if (shape == Shape::kDecimal) return put_decimal(value, out);
    return wrong_kind("an object", value);
  }

 private:
  [[nodiscard]] const Field* field_named(const pb::Descriptor& type, std::string_view name) const {
    if (const Field* field = type.FindFieldByName(std::string(name))) return field;
    if (name.starts_with('[') && name.ends_with(']')) {
      const Field* field =
          types_.pool->FindExtensionByName(std::string(name.substr(1, name.size() - 2)));
      return field != nullptr && field->containing_type() == &type ? field : nullptr;
    }
    for (int i = 0; i < type.field_count(); ++i) {
      if (type.field(i)->json_name() == name) return type.field(i);
    }
    return nullptr;
  }

  Result<void> object(const pb::Descriptor& type, const json::Value& value, std::string& out) {
    std::map<int, std::pair<const Field*, const json::Value*>> by_number;
    std::set<const pb::OneofDescriptor*> oneofs;
    for (const json::Value& member : value.items) {
      const Field* field = field_named(type, member.key);
      const auto wrong = [&member](std::unexpected<Error> why) {
        return errors::in_field(Result<void>(std::move(why)), member.key);
      };
      if (field == nullptr) return wrong(refuse("The message {} has no such field.", type.name()));
      const bool takes_null = field->message_type() != nullptr && !field->is_repeated() &&
                              shape_of(*field->message_type()) == Shape::kValue;
      if (member.is(JsonKind::kNull) && !takes_null) continue;
      if (!by_number.try_emplace(field->number(), field, &member).second) {
        return wrong(refuse("The record has the field {} under both its names.", field->name()));
      }
      const pb::OneofDescriptor* oneof = field->real_containing_oneof();
      if (oneof != nullptr && !oneofs.insert(oneof).second) {
        return wrong(refuse("Another field of the oneof {} is set already.", oneof->name()));
      }
    }
    for (const auto& [number, member] : by_number) {
      TRY(errors::in_field(whole_field(*member.first, *member.second, out), member.second->key));
    }
    return {};
  }

  Result<void> any_value(const pb::Descriptor& type, const json::Value& value, std::string& out) {
    if (value.is(JsonKind::kNull)) {
      return single(*type.field(0), {.kind = JsonKind::kNumber, .text = "0"}, true, out);
    }
    const char* name = value.is(JsonKind::kNumber)    ? "number_value"
                       : value.is(JsonKind::kString)  ? "string_value"
                       : value.is(JsonKind::kBoolean) ? "bool_value"
                       : value.is(JsonKind::kObject)  ? "struct_value"
                                                      : "list_value";
    return single(*type.FindFieldByName(name), value, true, out);
  }

  Result<void> whole_field(const Field& field, const json::Value& value, std::string& out) {
    if (field.is_map()) return map(field, value, out);
    if (!field.is_repeated()) return single(field, value, field.has_presence(), out);
    if (!value.is(JsonKind::kArray)) return wrong_kind("an array", value);
    std::string packed;
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      if (field.is_packed()) {
        const std::uint64_t bits = TRY(errors::in_item(bits_of(field, value.items[i]), i));
        put_number(packed, wire_type_of(field), bits);
      } else {
        TRY(errors::in_item(single(field, value.items[i], true, out), i));
      }
    }
    if (!packed.empty()) put_sized(out, field.number(), packed);
    return {};
  }

  // Sorted, so that equal keys of records have equal bytes.
  Result<void> map(const Field& field, const json::Value& value, std::string& out) {
    if (!value.is(JsonKind::kObject)) return wrong_kind("an object", value);
    const Field& key_field = *field.message_type()->field(0);
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      const json::Value& member = value.sorted(i);
      const bool boolean =
          key_field.type() == Field::TYPE_BOOL && (member.key == "true" || member.key == "false");
      const json::Value key{.kind = boolean ? JsonKind::kBoolean : JsonKind::kString,
                            .text = member.key};
      std::string entry;
      TRY(errors::in_field(single(key_field, key, true, entry), member.key));
      TRY(errors::in_field(single(*field.message_type()->field(1), member, true, entry),
                           member.key));
      put_sized(out, field.number(), entry);
    }
    return {};
  }

  // Unless `always`, a zero is left out, as serializers do.
  Result<void> single(const Field& field, const json::Value& value, bool always, std::string& out) {
    if (field.message_type() != nullptr) {
      std::string inner;
      TRY(message(*field.message_type(), value, inner));
      if (field.type() == Field::TYPE_MESSAGE) {
        put_sized(out, field.number(), inner);
      } else {
        put_tag(out, field.number(), WireType::kGroup);
        out += inner;
        put_tag(out, field.number(), WireType::kGroupEnd);
      }
    } else if (field.cpp_type() == Field::CPPTYPE_STRING) {
      if (!value.is(JsonKind::kString)) return wrong_kind("a string", value);
      std::optional<std::string> bytes(value.text);
      if (field.type() == Field::TYPE_BYTES) bytes = base::from_base64(value.text);
      if (!bytes) bytes = base::from_base64_url(value.text);
      if (!bytes) return refuse("Bytes are written in base64, and {} is not.", cited(value.text));
      if (always || !bytes->empty()) put_sized(out, field.number(), *bytes);
    } else if (const std::uint64_t bits = TRY(bits_of(field, value)); always || bits != 0) {
      put_tag(out, field.number(), wire_type_of(field));
      put_number(out, wire_type_of(field), bits);
    }
    return {};
  }

  const Types& types_;
};

}  // namespace

Result<void> append_message(const Types& types, const pb::Descriptor& type,
                            const json::Value& value, std::string& out) {
  return MessageWriter(types).message(type, value, out);
}

}  // namespace moldau::serde::protobuf
