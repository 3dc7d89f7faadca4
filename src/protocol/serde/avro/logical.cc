#include "serde/avro/logical.h"

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/base64.h"
#include "base/digits.h"
#include "base/endian.h"
#include "base/iso_time.h"
#include "base/result.h"
#include "serde/framing.h"

namespace moldau::serde::avro {
namespace {

struct TimeType {
  std::string_view name;
  Kind kind;
  Logical logical;
  int scale;
};

constexpr std::array<TimeType, 9> kTimeTypes = {{
    {"date", Kind::kInt, Logical::kDate, 0},
    {"time-millis", Kind::kInt, Logical::kTime, 3},
    {"time-micros", Kind::kLong, Logical::kTime, 6},
    {"timestamp-millis", Kind::kLong, Logical::kTimestamp, 3},
    {"timestamp-micros", Kind::kLong, Logical::kTimestamp, 6},
    {"timestamp-nanos", Kind::kLong, Logical::kTimestamp, 9},
    {"local-timestamp-millis", Kind::kLong, Logical::kLocalTimestamp, 3},
    {"local-timestamp-micros", Kind::kLong, Logical::kLocalTimestamp, 6},
    {"local-timestamp-nanos", Kind::kLong, Logical::kLocalTimestamp, 9},
}};
constexpr std::array<std::string_view, 3> kDurationParts = {"months", "days", "milliseconds"};
constexpr std::int64_t kSecondsPerDay = 86'400;
constexpr std::int64_t kFirstDay = -719'162;  // 0001-01-01
constexpr std::int64_t kLastDay = 2'932'896;  // 9999-12-31

std::int64_t ticks_per_second(const Type& type) {
  return type.scale == 3 ? 1'000 : type.scale == 6 ? 1'000'000 : 1'000'000'000;
}

std::int64_t integer_in(const json::Value* value, std::int64_t if_absent) {
  if (value == nullptr) return if_absent;
  if (!value->is(json::Kind::kNumber)) return -1;
  return base::Decimal::parse(value->text).as_integer().value_or(-1);
}

void negate(std::string& bytes) {
  unsigned carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    carry += static_cast<unsigned char>(~*byte);
    *byte = static_cast<char>(carry);
    carry >>= 8;
  }
}

bool has_sign_bit(std::string_view bytes) { return !bytes.empty() && (bytes[0] & 0x80) != 0; }

void append_decimal(std::string& out, std::string bytes, std::size_t scale) {
  constexpr std::uint64_t kGroup = 10'000'000'000'000'000;  // times 256 it still fits
  if (has_sign_bit(bytes)) {
    negate(bytes);
    out += '-';
  }
  std::string digits;  // the lowest first
  for (std::size_t first = 0; (first = bytes.find_first_not_of('\0', first)) != bytes.npos;) {
    std::uint64_t rest = 0;
    for (char& byte : std::span(bytes).subspan(first)) {
      rest = rest << 8 | static_cast<unsigned char>(byte);
      byte = static_cast<char>(rest / kGroup);
      rest %= kGroup;
    }
    for (int i = 0; i < 16; ++i, rest /= 10) digits += static_cast<char>('0' + rest % 10);
  }
  digits.resize(std::max(digits.find_last_not_of('0') + 1, scale + 1), '0');
  if (scale > 0) digits.insert(scale, 1, '.');
  out.append(digits.rbegin(), digits.rend());
}

// Two's complement, in as few bytes as hold it.
std::string unscaled_bytes(const base::Decimal& number, std::size_t zeros) {
  std::string bytes(2 + (number.digits.size() + zeros) / 2, '\0');
  for (const char digit : number.digits + std::string(zeros, '0')) {
    auto carry = static_cast<unsigned>(digit - '0');
    for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
      carry += static_cast<unsigned char>(*byte) * 10U;
      *byte = static_cast<char>(carry);
      carry >>= 8;
    }
  }
  if (number.negative) negate(bytes);
  std::string_view rest = bytes;
  while (rest.size() > 1 && rest[0] == (has_sign_bit(rest.substr(1)) ? '\xff' : '\0')) {
    rest.remove_prefix(1);
  }
  return std::string(rest);
}

Result<std::string> parse_decimal(const Type& type, const json::Value& value) {
  // Writers of JSON often quote a decimal, to keep it from becoming a double.
  const auto inner = json::Document::parse(value.text, json::Source::kRecord);
  if (!inner || !inner->root().is(json::Kind::kNumber)) return refuse("A decimal is a number.");
  const base::Decimal number = base::Decimal::parse(inner->root().text);
  const std::int64_t zeros = number.digits.empty() ? 0 : number.exponent + type.scale;
  if (zeros < 0 || (!number.digits.empty() && number.magnitude() + type.scale > type.precision)) {
    return refuse("The number does not fit {} digits, of which {} follow the point.",
                  type.precision, type.scale);
  }
  std::string bytes = unscaled_bytes(number, static_cast<std::size_t>(zeros));
  if (bytes.size() < type.size) {
    bytes.insert(0, type.size - bytes.size(), number.negative ? '\xff' : '\0');
  }
  return bytes;
}

Result<std::string> parse_duration(const json::Value& value) {
  std::array<std::byte, 12> bytes{};
  for (std::size_t i = 0; i < kDurationParts.size(); ++i) {
    const std::int64_t part = integer_in(value.find(kDurationParts[i]), -1);
    if (!std::in_range<std::uint32_t>(part) || value.items.size() != kDurationParts.size()) {
      return refuse("A duration is an object with months, days and milliseconds.");
    }
    base::store_be(&bytes[4 * i], std::byteswap(static_cast<std::uint32_t>(part)));
  }
  return std::string(base::as_text(bytes));
}

Result<void> read_decimal(Type& type) {
  const json::Value* given_precision = type.source->find("precision");
  const json::Value* given_scale = type.source->find("scale");
  const std::int64_t precision = integer_in(given_precision, -1);
  const std::int64_t scale = integer_in(given_scale, 0);
  if (precision < 1 || precision > kPrecisionMax) {
    return refuse("A decimal needs a \"precision\" from 1 to {}, without quotes.", kPrecisionMax);
  }
  if (scale < 0 || scale > precision) {
    return refuse("The decimal's \"scale\" must be from 0 to {}, without quotes.", precision);
  }
  const double digits_held = (8 * static_cast<double>(type.size) - 1) * 0.30102999566398;
  if (type.kind == Kind::kFixed &&
      (type.size > kDecimalBytesMax || static_cast<double>(precision) > digits_held)) {
    return refuse("The size of {} must hold a decimal of {} digits, and be at most {}.", type.name,
                  precision, kDecimalBytesMax);
  }
  type.logical = Logical::kDecimal;
  type.precision = static_cast<int>(precision);
  type.scale = static_cast<int>(scale);
  for (const json::Value* number : {given_precision, given_scale}) {
    if (number == nullptr || number->text.find_first_of(".eE") == std::string_view::npos) continue;
    return refuse("Java ignores a decimal whose \"{}\" has a point or an exponent.", number->key);
  }
  return {};
}

// Whether the type lacks that logical type, and so shows an amount as base64 or a time as a number.
bool lacks_logical(const Type& type, std::string_view name) {
  if (type.logical != Logical::kNone) return false;
  if (name == "decimal") return type.kind == Kind::kBytes || type.kind == Kind::kFixed;
  if (name == "uuid" || name == "duration") return type.kind == Kind::kFixed;
  const auto time = std::ranges::find(kTimeTypes, name, &TimeType::name);
  return time != kTimeTypes.end() && time->kind == type.kind;
}

}  // namespace

Result<void> check_logical_place(const Field& field) {
  const json::Value* given = field.source->find("logicalType");
  if (given == nullptr) return {};
  const auto lacks = [given](const Type* type) { return lacks_logical(*type, given->text); };
  if (!lacks(field.type) && std::ranges::none_of(field.type->inner, lacks)) return {};
  return refuse("\"logicalType\" has no effect on a field. Move it into the field's type{}.",
                given->text == "decimal" ? R"(, with "precision" and "scale")" : "");
}

Result<void> read_logical(Type& type) {
  const json::Value* given = type.source->find("logicalType");
  for (const std::string_view key :
       {"logicaltype", "LogicalType", "logical_type", "logical-type"}) {
    const json::Value* misspelt = given == nullptr ? type.source->find(key) : nullptr;
    if (misspelt != nullptr && lacks_logical(type, misspelt->text)) {
      return refuse("Write the key {} as logicalType.", cited(key));
    }
  }
  if (given == nullptr || given->is(json::Kind::kNull)) return {};
  if (!given->is(json::Kind::kString)) return refuse("\"logicalType\" must be a string.");
  std::string name(given->text);
  for (char& c : name) c = c == '_' ? '-' : static_cast<char>(c | 0x20);
  const auto demand = [&](bool fits, std::string_view base) -> Result<void> {
    if (name != given->text)
      return refuse("Write the logical type {} as {}.", cited(given->text), name);
    if (fits) return {};
    return refuse("The logical type {} needs the type {}, and has {}.", name, base,
                  described(type));
  };
  if (const auto time = std::ranges::find(kTimeTypes, name, &TimeType::name);
      time != kTimeTypes.end()) {
    TRY(demand(time->kind == type.kind, keyword_of(time->kind)));
    type.logical = time->logical;
    type.scale = time->scale;
  } else if (name == "uuid" && type.kind != Kind::kString) {
    TRY(demand(type.size == 16, "string, or fixed of size 16"));
    type.logical = Logical::kUuid;
  } else if (name == "duration") {
    TRY(demand(type.size == 12, "fixed of size 12"));
    type.logical = Logical::kDuration;
  } else if (name == "decimal") {
    TRY(demand(type.kind == Kind::kBytes || type.kind == Kind::kFixed, "bytes or fixed"));
    return read_decimal(type);
  }
  return {};
}

void append_integer(std::string& out, const Type& type, std::int64_t value) {
  const std::int64_t second = ticks_per_second(type);
  const std::int64_t day = type.logical == Logical::kDate ? 1 : second * kSecondsPerDay;
  const std::int64_t days = value / day - (value % day < 0 ? 1 : 0);
  const std::int64_t ticks = value % day + (value % day < 0 ? day : 0);
  if (type.logical == Logical::kNone || days < kFirstDay || days > kLastDay ||
      (type.logical == Logical::kTime && days != 0)) {
    out += std::to_string(value);
    return;
  }
  out += '"';
  if (type.logical != Logical::kTime) {
    const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
    out += fmt::format("{:04}-{:02}-{:02}", int{date.year()}, unsigned{date.month()},
                       unsigned{date.day()});
    if (type.logical != Logical::kDate) out += 'T';
  }
  if (type.logical != Logical::kDate) {
    const std::int64_t seconds = ticks / second;
    out += fmt::format("{:02}:{:02}:{:02}.{:0{}}", seconds / 3600, seconds / 60 % 60, seconds % 60,
                       ticks % second, type.scale);
  }
  out += type.logical == Logical::kTimestamp ? "Z\"" : "\"";
}

std::optional<std::int64_t> parse_time(const Type& type, std::string_view text) {
  if (type.logical == Logical::kTime) {
    // Without a date before it, an hour alone may be any number.
    if (!text.contains(':')) return std::nullopt;
    return parse_time({.logical = Logical::kLocalTimestamp, .scale = type.scale},
                      std::string("1970-01-01T").append(text));
  }
  const bool zoned = type.logical == Logical::kTimestamp;
  const bool timed = zoned || type.logical == Logical::kLocalTimestamp;
  const auto time = base::IsoTime::of(text, ~base::IsoTime::kLeapSecond);
  if (!time || time->has_time != timed || time->has_zone != zoned) return std::nullopt;
  if (!timed) return time->seconds / kSecondsPerDay;
  const auto places = static_cast<std::size_t>(type.scale);
  const __int128_t value = __int128_t{time->seconds} * ticks_per_second(type) + time->ticks(places);
  if (time->fraction.size() > places || value < INT64_MIN || value > INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(value);
}

std::optional<std::int64_t> parse_integer(const Type& type, const json::Value& value) {
  const std::optional<std::int64_t> number = value.is(json::Kind::kString)
                                                 ? parse_time(type, value.text)
                                                 : base::Decimal::parse(value.text).as_integer();
  if (number && type.kind == Kind::kInt && !std::in_range<std::int32_t>(*number))
    return std::nullopt;
  return number;
}

std::optional<std::string> wrong_unit(const Type& type, std::int64_t number) {
  // A time of our days in a coarser unit, or its digits such as 20260131, is at least this number.
  // It then falls within so many seconds after 1970 began. In a finer unit it is beyond 9999.
  constexpr std::int64_t kTellTale = 10'000'000;
  if (type.logical == Logical::kNone || type.logical == Logical::kTime) return std::nullopt;
  // Databases write "infinity" as a number at or near the largest.
  const std::int64_t largest = type.kind == Kind::kInt ? INT32_MAX : INT64_MAX;
  if (number >= largest - largest / 1000 && number <= largest) return std::nullopt;
  const bool is_date = type.logical == Logical::kDate;
  const std::int64_t seconds = is_date ? 0 : number / ticks_per_second(type);
  const bool is_late = (is_date ? number : seconds / kSecondsPerDay) > kLastDay;
  if (!is_late && (number < kTellTale || seconds >= kTellTale)) return std::nullopt;
  std::string meaning = is_late ? "a day after the year 9999" : "";
  if (!is_late) append_integer(meaning, type, number);
  const std::string_view unit = type.scale == 3 ? "milli" : type.scale == 6 ? "micro" : "nano";
  return fmt::format("The type counts {} since 1970, so {} would be {}.",
                     is_date ? "days" : std::string(unit) + "seconds", number, meaning);
}

void append_binary(std::string& out, const Type& type, std::string_view bytes) {
  const std::byte* const data = base::as_bytes(bytes).data();
  if (type.logical == Logical::kDecimal) {
    append_decimal(out, std::string(bytes), static_cast<std::size_t>(type.scale));
  } else if (type.logical == Logical::kUuid) {
    json::append_string(out, guid_text({.msb = base::load_be<std::uint64_t>(data),
                                        .lsb = base::load_be<std::uint64_t>(data + 8)}));
  } else if (type.logical == Logical::kDuration) {
    for (std::size_t i = 0; i < kDurationParts.size(); ++i) {
      out += fmt::format("{}\"{}\":{}", i == 0 ? '{' : ',', kDurationParts[i],
                         std::byteswap(base::load_be<std::uint32_t>(data + 4 * i)));
    }
    out += '}';
  } else {
    out.append("\"").append(base::to_base64(bytes)) += '"';
  }
}

Result<std::string> parse_binary(const Type& type, const json::Value& value) {
  if (type.logical == Logical::kDecimal) return parse_decimal(type, value);
  if (type.logical == Logical::kDuration) return parse_duration(value);
  if (type.logical == Logical::kUuid) {
    const std::optional<base::Uuid> uuid = parse_guid(value.text);
    if (!uuid) return refuse("{} is no UUID.", cited(value.text));
    std::array<std::byte, 16> bytes{};
    base::store_be(&bytes[0], uuid->msb);
    base::store_be(&bytes[8], uuid->lsb);
    return std::string(base::as_text(bytes));
  }
  std::optional<std::string> bytes = base::from_base64(value.text);
  if (!bytes) return refuse("Bytes are written in base64, and {} is not.", cited(value.text));
  return std::move(*bytes);
}

}  // namespace moldau::serde::avro
