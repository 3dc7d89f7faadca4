#include <algorithm>
#include <bit>
#include <charconv>
#include <chrono>
#include <cmath>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "base/base64.h"
#include "base/digits.h"
#include "base/number_text.h"
#include "base/result.h"
#include "base/varint.h"
#include "serde/avro/logical.h"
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
  if (const auto plain = base::parse_integer<Integer>(value.text)) return *plain;
  if (value.is(JsonKind::kNumber)) {
    const auto exact = base::Decimal::parse(value.text).as_integer();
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
  put_field(out, {.number = number, .type = WireType::kSized, .bytes = bytes});
}

void put_unless_zero(std::string& out, int number, std::int64_t value) {
  if (value == 0) return;
  put_tag(out, number, WireType::kVarint);
  put_number(out, WireType::kVarint, static_cast<std::uint64_t>(value));
}

Result<void> put_timestamp(std::string_view text, std::string& out) {
  // 64 bits hold the nanoseconds of only 584 years, so the last three digits are read apart.
  std::string coarse(text);
  std::int64_t nanos = 0;
  if (const std::size_t point = text.find('.'); point != std::string_view::npos) {
    const std::size_t end = std::min(text.find_first_not_of("0123456789", point + 1), text.size());
    for (std::size_t i = point + 7; i < point + 10; ++i) {
      nanos = 10 * nanos + (i < end ? std::exchange(coarse[i], '0') - '0' : 0);
    }
  }
  const auto micros = avro::parse_time({.logical = avro::Logical::kTimestamp, .scale = 6}, coarse);
  if (!micros) return refuse("{} is no time such as \"2026-01-31T12:00:00Z\".", cited(text));
  const std::int64_t rest = *micros % 1'000'000;
  put_unless_zero(out, 1, *micros / 1'000'000 - (rest < 0 ? 1 : 0));
  put_unless_zero(out, 2, (rest < 0 ? rest + 1'000'000 : rest) * 1000 + nanos);
  return {};
}

Result<void> put_date(std::string_view text, std::string& out) {
  const auto days = avro::parse_time({.logical = avro::Logical::kDate}, text);
  if (!days) return refuse("{} is no date such as \"2026-01-31\".", cited(text));
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(*days))};
  put_unless_zero(out, 1, int{date.year()});
  put_unless_zero(out, 2, unsigned{date.month()});
  put_unless_zero(out, 3, unsigned{date.day()});
  return {};
}

Result<void> put_time_of_day(std::string_view text, std::string& out) {
  const auto nanos = avro::parse_time({.logical = avro::Logical::kTime, .scale = 9}, text);
  if (!nanos) return refuse("{} is no time of day such as \"12:00:00\".", cited(text));
  const std::chrono::hh_mm_ss time{std::chrono::nanoseconds(*nanos)};
  put_unless_zero(out, 1, time.hours().count());
  put_unless_zero(out, 2, time.minutes().count());
  put_unless_zero(out, 3, time.seconds().count());
  put_unless_zero(out, 4, time.subseconds().count());
  return {};
}

Result<void> put_duration(std::string_view text, std::string& out) {
  const bool negative = text.starts_with('-');
  const std::string_view digits =
      text.ends_with('s') ? text.substr(0, text.size() - 1).substr(negative ? 1 : 0) : "";
  const std::size_t point = std::min(digits.find('.'), digits.size());
  std::string fraction(digits.substr(std::min(point + 1, digits.size())));
  if (fraction.size() < 9) fraction.resize(9, '0');
  const auto seconds = base::parse_integer<std::uint64_t>(digits.substr(0, point));
  const auto nanos = base::parse_integer<std::uint32_t>(fraction);
  if (!seconds || !nanos || fraction.size() > 9 || !std::in_range<std::int64_t>(*seconds)) {
    return refuse("{} is no duration such as \"1.5s\".", cited(text));
  }
  const std::int64_t sign = negative ? -1 : 1;
  put_unless_zero(out, 1, sign * static_cast<std::int64_t>(*seconds));
  put_unless_zero(out, 2, sign * *nanos);
  return {};
}

// The scale is the number of digits after the point, as written. A precision other than 0 grows to
// the number of digits, since Java rounds a value to it.
Result<void> put_decimal(const json::Value& value, std::uint32_t precision, std::string& out) {
  const std::size_t point = value.text.find('.');
  std::int64_t scale =
      point == std::string_view::npos ? 0 : std::ssize(value.text.substr(point + 1));
  if (value.is(JsonKind::kNumber) && value.text.find_first_of("eE") != std::string_view::npos) {
    scale = -base::Decimal::parse(value.text).exponent;
  }
  const avro::Type type{
      .logical = avro::Logical::kDecimal,
      .scale = static_cast<int>(std::clamp<std::int64_t>(scale, 0, avro::kPrecisionMax)),
      .precision = 2 * avro::kPrecisionMax};
  const std::string unscaled = TRY(avro::parse_binary(type, value));
  put_sized(out, 1, unscaled);
  if (precision != 0) {
    std::string printed;
    avro::append_binary(printed, type, unscaled);
    put_unless_zero(out, 2, std::max(precision, digits_in(printed)));
  }
  put_unless_zero(out, 3, type.scale);
  return {};
}

// Of all that one record's @exact members are decoded to.
constexpr std::size_t kExactJsonBytesMax = 16 * kJsonBytesBase;

struct GivenField {
  const Field* field = nullptr;
  const json::Value* value = nullptr;
  std::optional<std::string> bytes = {};  // stand for the value
  std::uint32_t precision = 0;            // of its decimals
};
using GivenFields = std::map<int, GivenField>;

std::string sorted_text(const json::Value& value) {
  std::string text;
  json::append(text, value, {.sorted = true});
  return text;
}

// `bytes` have passed check_message().
std::map<int, std::string> split_by_number(std::string_view bytes) {
  std::map<int, std::string> fields;
  for (WireField one; !bytes.empty() && take_field(bytes, one, kDepthMax) == nullptr;) {
    put_field(fields[one.number], one);
  }
  return fields;
}

Result<void> check_seconds(const json::Value& timestamp) {
  constexpr std::int64_t kLastSecond = 253'402'300'799;
  const json::Value* seconds = timestamp.find("seconds");
  if (seconds == nullptr || base::parse_integer(seconds->text).value_or(0) <= kLastSecond)
    return {};
  return refuse(
      "The type counts seconds since 1970, so {} would be a day after the year 9999. Write it in "
      "that unit, or as text like \"2026-01-31T12:00:00Z\".",
      seconds->text);
}

class MessageWriter {
 public:
  MessageWriter(const Types& types, TimeUnits units) : types_(types), units_(units) {}

  // The depth is that of the JSON, which its parser has limited.
  Result<void> message(const pb::Descriptor& type, const json::Value& value, std::string& out) {
    const Shape shape = shape_of(type);
    if (shape == Shape::kOnlyField) return whole_field(*type.field(0), value, out);
    if (shape == Shape::kValue) return any_value(type, value, out);
    if (shape == Shape::kTimestamp && units_ == TimeUnits::kChecked) TRY(check_seconds(value));
    if (value.is(JsonKind::kObject)) return object(type, value, out);
    if (shape == Shape::kTimestamp) return put_timestamp(value.text, out);
    if (shape == Shape::kDuration) return put_duration(value.text, out);
    if (shape == Shape::kDecimal) return put_decimal(value, precision_, out);
    if (type.file()->pool() == &builtin_pool()) {
      if (type.full_name() == "google.type.Date") return put_date(value.text, out);
      if (type.full_name() == "google.type.TimeOfDay") return put_time_of_day(value.text, out);
    }
    return wrong_kind("an object", value);
  }

 private:
  Result<void> object(const pb::Descriptor& type, const json::Value& value, std::string& out) {
    GivenFields by_number;
    std::vector<const json::Value*> notes;
    for (const json::Value& member : value.items) {
      const Field* field = field_named(types_, type, member.key);
      if (field == nullptr && member.key.starts_with('@')) {
        notes.push_back(&member);
        continue;
      }
      const auto wrong = [&member](std::unexpected<Error> why) {
        return errors::in_field(Result<void>(std::move(why)), member.key);
      };
      if (field == nullptr) return wrong(refuse("The message {} has no such field.", type.name()));
      const bool takes_null = field->message_type() != nullptr && !field->is_repeated() &&
                              shape_of(*field->message_type()) == Shape::kValue;
      if (member.is(JsonKind::kNull) && !takes_null) continue;
      if (!by_number.try_emplace(field->number(), GivenField{field, &member}).second) {
        return wrong(refuse("The record has the field {} under both its names.", field->name()));
      }
    }
    std::string unknown;
    for (const json::Value* note : notes) {
      TRY(errors::in_field(take_note(type, *note, by_number, unknown), note->key));
    }
    std::set<const pb::OneofDescriptor*> oneofs;
    for (const auto& [number, given] : by_number) {
      TRY(errors::in_field(given_field(given, oneofs, out), given.value->key));
    }
    out += unknown;
    return {};
  }

  Result<void> given_field(const GivenField& given, std::set<const pb::OneofDescriptor*>& oneofs,
                           std::string& out) {
    const pb::OneofDescriptor* oneof = given.field->real_containing_oneof();
    if (oneof != nullptr && !oneofs.insert(oneof).second) {
      return refuse("Another field of the oneof {} is set already.", oneof->name());
    }
    if (given.bytes) {
      out += *given.bytes;
      return {};
    }
    const std::uint32_t outer = std::exchange(precision_, given.precision);
    TRY(whole_field(*given.field, *given.value, out));
    precision_ = outer;
    return {};
  }

  // Where somebody has changed a field's value since the decoding, that value counts.
  Result<void> take_note(const pb::Descriptor& type, const json::Value& note, GivenFields& fields,
                         std::string& unknown) {
    if (note.key == kTypeMember) {
      if (note.text == type.full_name()) return {};
      return refuse("The message has the type {}, not {}.", type.full_name(), cited(note.text));
    }
    if (note.key == kUnsetMember) return drop_unset(type, note, fields);
    if (note.key == kPrecisionMember) return take_precisions(type, note, fields);
    if (note.key != kExactMember && note.key != kUnknownMember) {
      return refuse("The message {} has no such field.", type.name());
    }
    const std::optional<std::string> bytes = base::from_base64(note.text);
    if (!note.is(JsonKind::kString) || !bytes) return refuse("The value is not base64.");
    TRY(check_message({.pool = types_.pool}, type, *bytes));
    if (note.key == kExactMember) return keep_exact(type, *bytes, fields);
    for (const auto& [number, part] : split_by_number(*bytes)) {
      if (fields.contains(number)) return refuse("The record has field {} by name too.", number);
    }
    unknown = *bytes;
    return {};
  }

  Result<void> take_precisions(const pb::Descriptor& type, const json::Value& note,
                               GivenFields& fields) {
    if (!note.is(JsonKind::kObject)) return wrong_kind("an object", note);
    for (const json::Value& one : note.items) {
      const auto precision =
          base::parse_integer<std::uint32_t>(one.text == kOwnDigits ? "1" : one.text);
      if (!precision) return refuse("{} is no precision.", cited(one.text));
      const Field* field = field_named(types_, type, one.key);
      const auto given = field != nullptr ? fields.find(field->number()) : fields.end();
      if (given != fields.end()) given->second.precision = *precision;
    }
    return {};
  }

  Result<void> drop_unset(const pb::Descriptor& type, const json::Value& names,
                          GivenFields& fields) {
    if (!names.is(JsonKind::kArray)) return wrong_kind("an array", names);
    std::set<const Field*> seen;
    for (const json::Value& name : names.items) {
      const Field* field = field_named(types_, type, name.text);
      if (field == nullptr || !field->has_default_value() || !seen.insert(field).second) continue;
      const auto given = fields.find(field->number());
      if (given == fields.end()) continue;
      std::string written;
      TRY(single(*field, *given->second.value, true, written));
      WireField usual = default_of(*field);
      usual.number = field->number();
      usual.type = wire_type_of(*field);
      std::string by_default;
      put_field(by_default, usual);
      if (written == by_default) fields.erase(given);
    }
    return {};
  }

  Result<void> keep_exact(const pb::Descriptor& type, std::string_view bytes, GivenFields& fields) {
    std::string text;
    TRY(append_json(types_, type, bytes, text));
    exact_json_bytes_ += text.size() + static_cast<std::size_t>(type.field_count());
    if (exact_json_bytes_ > kExactJsonBytesMax) {
      return refuse("These members stand for more than {} bytes of JSON.", kExactJsonBytesMax);
    }
    const json::Document shown = TRY(json::Document::parse(text, json::Source::kRecord));
    for (auto& [number, part] : split_by_number(bytes)) {
      const auto given = fields.find(number);
      if (given == fields.end()) continue;
      const json::Value* before = shown.root().find(given->second.value->key);
      if (before != nullptr && sorted_text(*before) == sorted_text(*given->second.value)) {
        given->second.bytes = std::move(part);
      }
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
      put_field(out, {.number = field.number(), .type = wire_type_of(field), .bytes = inner});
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
  TimeUnits units_;
  std::size_t exact_json_bytes_ = 0;
  std::uint32_t precision_ = 0;  // of the current field
};

}  // namespace

const Field* field_named(const Types& types, const pb::Descriptor& type, std::string_view name) {
  if (const Field* field = type.FindFieldByName(std::string(name))) return field;
  if (name.starts_with('[') && name.ends_with(']')) {
    const Field* field =
        types.pool->FindExtensionByName(std::string(name.substr(1, name.size() - 2)));
    return field != nullptr && field->containing_type() == &type ? field : nullptr;
  }
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->json_name() == name) return type.field(i);
  }
  return nullptr;
}

Result<void> append_message(const Types& types, const pb::Descriptor& type,
                            const json::Value& value, std::string& out, TimeUnits units) {
  return MessageWriter(types, units).message(type, value, out);
}

}  // namespace moldau::serde::protobuf
