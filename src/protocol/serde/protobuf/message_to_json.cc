#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cmath>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/base64.h"
#include "base/utf8.h"
#include "base/varint.h"
#include "serde/avro/connect.h"
#include "serde/avro/logical.h"
#include "serde/internal/errors.h"
#include "serde/protobuf/builtin.h"
#include "serde/protobuf/encoding.h"
#include "serde/protobuf/later_names.h"
#include "serde/protobuf/messages.h"

namespace moldau::serde::protobuf {
namespace {

using Field = pb::FieldDescriptor;
// The occurrences of one field. Those of a message that is not repeated are merged.
using Occurrences = std::span<const WireField>;

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;

// The known fields of a message, by number, and within a number in their order.
class Gathered {
 public:
  Gathered(const Types& types, const pb::Descriptor& type, Occurrences parts) {
    // Of each oneof, the value with which its last member began.
    std::map<const pb::OneofDescriptor*, WireField> chosen;
    WireField value;
    for (const WireField& part : parts) {
      for (std::string_view rest = part.bytes; !rest.empty();) {
        if (take_field(rest, value, kDepthMax) != nullptr) break;
        const Field* field = field_numbered(type, value.number, *types.pool);
        if (field == nullptr) {
          put_field(unknown_, value);
          continue;
        }
        value.place = values_.size();
        const auto* oneof = field->real_containing_oneof();
        if (oneof != nullptr && chosen[oneof].number != value.number) chosen[oneof] = value;
        values_.push_back(value);
      }
    }
    if (!chosen.empty()) {
      std::erase_if(values_, [&](const WireField& one) {
        const auto* oneof = field_numbered(type, one.number, *types.pool)->real_containing_oneof();
        return oneof != nullptr && one.place < chosen[oneof].place;
      });
    }
    if (!std::ranges::is_sorted(values_, {}, &WireField::number)) {
      std::ranges::sort(values_, {},
                        [](const WireField& one) { return std::pair(one.number, one.place); });
    }
  }

  [[nodiscard]] const std::string& unknown() const { return unknown_; }
  [[nodiscard]] Occurrences all() const { return values_; }
  [[nodiscard]] Occurrences of(int number) const {
    return std::ranges::equal_range(values_, number, {}, &WireField::number);
  }
  // Zero or empty if there is none.
  [[nodiscard]] WireField last(int number) const {
    const Occurrences values = of(number);
    return values.empty() ? WireField{} : values.back();
  }

 private:
  std::vector<WireField> values_;
  std::string unknown_;
};

bool is_shown(const Field& field, Occurrences values) {
  return !values.empty() || !field.has_presence() || field.has_default_value();
}

// As from_json() writes a decimal's digits: no byte only repeats the sign.
bool is_shortest(std::string_view number) {
  if (number.size() < 2) return number.size() == 1;
  return number[0] != (static_cast<signed char>(number[1]) < 0 ? '\xff' : '\0');
}

// Confluent's converter keeps only the last part of Debezium's name.
bool is_variable_decimal(const pb::Descriptor& type) {
  const auto has = [&type](int number, std::string_view name, Field::Type kind) {
    const Field* field = type.FindFieldByNumber(number);
    return field != nullptr && field->name() == name && field->type() == kind &&
           !field->is_repeated();
  };
  return type.name() == "VariableScaleDecimal" && type.field_count() == 2 &&
         has(1, "scale", Field::TYPE_INT32) && has(2, "value", Field::TYPE_BYTES);
}

// Of the decimals in one field.
struct Precisions {
  std::optional<std::uint32_t> first;
  bool are_digits = true;
  bool are_equal = true;

  void add(std::uint32_t precision, std::uint32_t digits) {
    if (!first) first = precision;
    are_digits = are_digits && precision == digits;
    are_equal = are_equal && precision == first && (precision == 0 || precision >= digits);
  }
  [[nodiscard]] bool any() const { return first.value_or(0) != 0 || !are_equal; }
};

struct CopyNotes {
  std::string exact;
  std::string precisions;
};

class JsonWriter {
 public:
  JsonWriter(const Types& types, std::string& out, std::size_t bytes_max, const Reading* query,
             LaterNames* later)
      : types_(types), query_(query), later_(later), out_(out), end_max_(out.size() + bytes_max) {}

  [[nodiscard]] bool overflows() const { return out_.size() + skipped_ > end_max_; }
  [[nodiscard]] bool is_inexact() const {
    return query_ == nullptr && (inexact_ || precisions_.any());
  }

  void message(const pb::Descriptor& type, Occurrences parts) {
    if (overflows()) return;
    const Gathered values(types_, type, parts);
    if (query_ != nullptr && !field_.empty() && connect_value(type, values)) return;
    if (special(type, values)) {
      if (!values.unknown().empty()) inexact_ = true;
      return;
    }
    const bool outer = std::exchange(inexact_, false);
    const std::string_view outer_field = std::exchange(field_, {});
    CopyNotes notes;
    std::string unset;
    out_ += '{';
    const auto put = [&](std::string_view name, const Field& field, Occurrences own) {
      if (!is_shown(field, own)) {
        ++skipped_;
        return;
      }
      if (own.empty() && field.has_presence()) {
        unset.append(unset.empty() ? "[\"" : ",\"").append(name) += '"';
      }
      member(name);
      field_ = name;
      member_value(field, own, notes);
      field_ = {};
    };
    if (later_ != nullptr) later_members(type, values, put);
    for (int i = 0; later_ == nullptr && i < type.field_count(); ++i) {
      const Field& field = *type.field(i);
      put(field.name(), field, values.of(field.number()));
    }
    for (Occurrences rest = values.all(); type.extension_range_count() > 0 && !rest.empty();) {
      const Occurrences own = values.of(rest.front().number);
      rest = rest.subspan(own.size());
      const Field& field = *field_numbered(type, own.front().number, *types_.pool);
      if (!field.is_extension()) continue;
      member("[" + field.full_name() + "]");
      member_value(field, own, notes);
    }
    if (!unset.empty()) {
      member(kUnsetMember);
      out_.append(unset) += ']';
    }
    if (!notes.precisions.empty()) {
      member(kPrecisionMember);
      out_.append(notes.precisions) += '}';
    }
    bytes_member(kExactMember, notes.exact);
    if (query_ == nullptr) bytes_member(kUnknownMember, values.unknown());
    out_ += '}';
    inexact_ = outer;
    field_ = outer_field;
  }

 private:
  void comma() {
    if (out_.back() != '{' && out_.back() != '[') out_ += ',';
  }
  void member(std::string_view name) {
    comma();
    out_.append("\"").append(name).append("\":");
  }

  template <class Put>
  void later_members(const pb::Descriptor& type, const Gathered& values, Put put) {
    std::set<int> unknown;
    WireField value;
    for (std::string_view rest = values.unknown(); !rest.empty();) {
      if (take_field(rest, value, kDepthMax) != nullptr) break;
      unknown.insert(value.number);
    }
    for (const LaterNames::Member& one : later_->members_of(type)) {
      if (one.written == nullptr && unknown.contains(one.unset->number())) {
        later_->warn_of_unknown(one);
        continue;
      }
      const Occurrences own = one.written ? values.of(one.written->number()) : Occurrences();
      put(one.name, own.empty() ? *one.unset : *one.written, own);
    }
  }

  void bytes_member(std::string_view name, std::string_view bytes) {
    if (bytes.empty() || overflows()) return;
    member(name);
    json::append_string(out_, base::to_base64(bytes));
  }

  void member_value(const Field& field, Occurrences values, CopyNotes& notes) {
    if (query_ != nullptr) return whole_field(field, values);
    const Precisions outer = std::exchange(precisions_, {});
    whole_field(field, values);
    const Precisions own = std::exchange(precisions_, outer);
    if (std::exchange(inexact_, false) || (!own.are_digits && !own.are_equal)) {
      for (const WireField& value : values) put_field(notes.exact, value);
    } else if (own.any()) {
      notes.precisions +=
          fmt::format("{}\"{}\":{}", notes.precisions.empty() ? '{' : ',',
                      field.is_extension() ? "[" + field.full_name() + "]" : field.name(),
                      own.are_digits ? fmt::format("\"{}\"", kOwnDigits)
                                     : std::to_string(own.first.value_or(0)));
    }
  }

  void whole_field(const Field& field, Occurrences values) {
    if (field.is_map()) return map(*field.message_type(), values);
    if (field.is_repeated()) return list(field, values);
    if (field.message_type() != nullptr) return message(*field.message_type(), values);
    scalar(field, values.empty() ? default_of(field) : values.back());
  }

  void list(const Field& field, Occurrences values) {
    out_ += '[';
    for (const WireField& value : values) {
      if (overflows()) return;
      if (value.type == WireType::kSized && field.is_packable()) {
        WireField one;
        for (std::string_view rest = value.bytes;
             !overflows() && take_number(rest, wire_type_of(field), one.bits);) {
          comma();
          scalar(field, one);
        }
        continue;
      }
      comma();
      field.message_type() != nullptr ? message(*field.message_type(), {&value, 1})
                                      : scalar(field, value);
    }
    out_ += ']';
  }

  // Sorted by key, since writers order entries by chance. Of equal keys the last counts.
  void map(const pb::Descriptor& entry, Occurrences values) {
    std::map<std::string, const WireField*> entries;
    for (const WireField& value : values) {
      const std::size_t begin = out_.size();
      scalar(*entry.field(0), Gathered(types_, entry, {&value, 1}).last(1));
      const std::string key = out_.substr(begin);
      out_.resize(begin);
      entries[key.starts_with('"') ? key : '"' + key + '"'] = &value;
    }
    out_ += '{';
    for (const auto& [key, value] : entries) {
      if (overflows()) return;
      comma();
      out_.append(key) += ':';
      whole_field(*entry.field(1), Gathered(types_, entry, {value, 1}).of(2));
    }
    out_ += '}';
  }

  template <class Number>
  void number(Number value) {
    fmt::format_to(std::back_inserter(out_), "{}", value);
  }
  template <class Real>
  void real(const Field& field, Real value) {
    if (!std::isfinite(value)) {
      if (shape_of(*field.containing_type()) == Shape::kValue) inexact_ = true;
      out_ += std::isnan(value) ? "\"NaN\"" : value > 0 ? "\"Infinity\"" : "\"-Infinity\"";
      return;
    }
    const std::size_t begin = out_.size();
    number(value);
    // SQL divides whole numbers without a remainder. A Value holds those too.
    if (out_.find_first_of(".e", begin) == std::string::npos &&
        shape_of(*field.containing_type()) != Shape::kValue) {
      out_ += ".0";
    }
  }

  void scalar(const Field& field, const WireField& value) {
    const auto low = static_cast<std::uint32_t>(value.bits);
    switch (field.type()) {
      case Field::TYPE_INT32:
      case Field::TYPE_SFIXED32:
        return number(static_cast<std::int32_t>(low));
      case Field::TYPE_INT64:
      case Field::TYPE_SFIXED64:
        return number(static_cast<std::int64_t>(value.bits));
      case Field::TYPE_UINT32:
      case Field::TYPE_FIXED32:
        return number(low);
      case Field::TYPE_SINT32:
        return number(base::unzigzag(low));
      case Field::TYPE_SINT64:
        return number(base::unzigzag(value.bits));
      case Field::TYPE_BOOL:
        return number(value.bits != 0);
      case Field::TYPE_FLOAT:
        return real(field, std::bit_cast<float>(low));
      case Field::TYPE_DOUBLE:
        return real(field, std::bit_cast<double>(value.bits));
      case Field::TYPE_STRING:
        if (field.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO3 &&
            !base::is_valid_utf8(value.bytes)) {
          inexact_ = true;
        }
        return json::append_string(out_, value.bytes);
      case Field::TYPE_BYTES:
        return json::append_string(out_, base::to_base64(value.bytes));
      case Field::TYPE_ENUM: {
        const auto* known = field.enum_type()->FindValueByNumber(static_cast<std::int32_t>(low));
        if (known == nullptr) return number(static_cast<std::int32_t>(low));
        return json::append_string(
            out_, later_ ? later_->name_of(*known) : std::string_view(known->name()));
      }
      default:
        return number(value.bits);
    }
  }

  // False if the message has no shape of its own, or a value that this shape cannot hold.
  bool special(const pb::Descriptor& type, const Gathered& values) {
    const Shape shape = shape_of(type);
    if (shape == Shape::kObject) return false;
    if (shape == Shape::kOnlyField) {
      whole_field(*type.field(0), values.of(1));
      return true;
    }
    if (shape == Shape::kValue) {
      const int kind = values.all().empty() ? 1 : values.all().front().number;
      if (values.all().empty() || values.last(1).bits != 0) inexact_ = true;
      if (kind == 1) out_ += "null";
      if (kind != 1) whole_field(*type.FindFieldByNumber(kind), values.all());
      return true;
    }
    if (shape == Shape::kDecimal) {
      const std::string_view unscaled = values.last(1).bytes;
      const std::size_t begin = out_.size();
      if (!decimal(unscaled, static_cast<std::int32_t>(values.last(3).bits))) return false;
      precisions_.add(static_cast<std::uint32_t>(values.last(2).bits),
                      digits_in(std::string_view(out_).substr(begin)));
      if (!is_shortest(unscaled)) inexact_ = true;
      return true;
    }
    const auto seconds = static_cast<std::int64_t>(values.last(1).bits);
    const auto nanos = static_cast<std::int32_t>(values.last(2).bits);
    if (nanos <= -kNanosPerSecond || nanos >= kNanosPerSecond) return false;
    return shape == Shape::kTimestamp ? timestamp(seconds, nanos) : duration(seconds, nanos);
  }

  // The messages that Confluent's converter writes for Connect's types, as one value for a query.
  // False if the query does not want that, or if one value cannot hold the message.
  bool connect_value(const pb::Descriptor& type, const Gathered& values) {
    const auto part = [&values](int at) { return static_cast<std::int32_t>(values.last(at).bits); };
    const auto wants = [this](std::initializer_list<std::string_view> members) {
      return avro::wants_whole(*query_, field_, members);
    };
    if (type.file()->pool() != &builtin_pool()) {
      return is_variable_decimal(type) && wants({"scale", "value"}) &&
             avro::append_unscaled(out_, values.last(2).bytes, part(1));
    }
    if (type.full_name() == "google.type.Date") {
      return wants({"year", "month", "day"}) && date({part(1), part(2), part(3)});
    }
    if (type.full_name() == "google.type.TimeOfDay") {
      return wants({"hours", "minutes", "seconds", "nanos"}) &&
             time_of_day({part(1), part(2), part(3)}, part(4));
    }
    return shape_of(type) == Shape::kDecimal && part(3) < 0 && wants({"scale", "value"}) &&
           avro::append_unscaled(out_, values.last(1).bytes, part(3));
  }

  bool date(std::array<std::int32_t, 3> parts) {
    const auto [year, month, day] = parts;
    if (year < 1 || year > 9999 || month < 1 || month > 12 || day < 1 || day > 31 ||
        !(std::chrono::year(year) / month / day).ok()) {
      return false;
    }
    out_ += fmt::format("\"{:04}-{:02}-{:02}\"", year, month, day);
    return true;
  }

  bool time_of_day(std::array<std::int32_t, 3> parts, std::int32_t nanos) {
    constexpr std::int32_t kNanosPerMilli = 1'000'000;
    const auto [hours, minutes, seconds] = parts;
    if (std::min({hours, minutes, seconds, nanos}) < 0 || hours > 23 || minutes > 59 ||
        seconds > 59 || nanos >= kNanosPerSecond) {
      return false;
    }
    const bool is_fine = nanos % kNanosPerMilli != 0;
    out_ += fmt::format("\"{:02}:{:02}:{:02}.{:0{}}\"", hours, minutes, seconds,
                        is_fine ? nanos : nanos / kNanosPerMilli, is_fine ? 9 : 3);
    return true;
  }

  // With six digits unless it has nanoseconds, so that most compare as text.
  bool timestamp(std::int64_t seconds, std::int32_t nanos) {
    constexpr std::int64_t kFirstSecond = -62'135'596'800;  // of the year 1
    constexpr std::int64_t kLastSecond = 253'402'300'799;   // of the year 9999
    if (nanos < 0 || seconds < kFirstSecond || seconds > kLastSecond) return false;
    // 64 bits hold the nanoseconds of only 584 years.
    avro::append_integer(out_, {.logical = avro::Logical::kTimestamp, .scale = 6},
                         seconds * 1'000'000 + nanos / 1000);
    if (nanos % 1000 != 0) out_.insert(out_.rfind('Z'), fmt::format("{:03}", nanos % 1000));
    return true;
  }

  bool duration(std::int64_t seconds, std::int32_t nanos) {
    if ((seconds < 0 && nanos > 0) || (seconds > 0 && nanos < 0) || seconds == INT64_MIN) {
      return false;
    }
    std::string text = fmt::format("\"{}{}.{:09}", seconds < 0 || nanos < 0 ? "-" : "",
                                   std::abs(seconds), std::abs(nanos));
    text.resize(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
    out_.append(text).append("s\"");
    return true;
  }

  bool decimal(std::string_view unscaled, std::int32_t scale) {
    if (scale < 0 || scale > avro::kPrecisionMax || unscaled.size() > avro::kDecimalBytesMax) {
      return false;
    }
    avro::append_binary(out_, {.logical = avro::Logical::kDecimal, .scale = scale}, unscaled);
    return true;
  }

  const Types& types_;
  const Reading* query_;    // may be null
  LaterNames* later_;       // the same
  std::string_view field_;  // whose value is being written
  std::string& out_;
  std::size_t end_max_;
  std::size_t skipped_ = 0;  // fields that were not set; they take time too
  bool inexact_ = false;     // the JSON of the current field would be encoded as another value
  Precisions precisions_;    // of the current field
};

}  // namespace

std::uint32_t digits_in(std::string_view decimal) {
  const std::size_t first = decimal.find_first_of("123456789");
  if (first == std::string_view::npos) return 1;
  decimal.remove_prefix(first);
  return static_cast<std::uint32_t>(decimal.size() - (decimal.contains('.') ? 1 : 0));
}

bool has_names_of(const Types& types, const pb::Descriptor& other, const pb::Descriptor& type,
                  std::string_view bytes) {
  const WireField whole{.bytes = bytes};
  const Gathered values(types, type, {&whole, 1});
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    if (!is_shown(field, values.of(field.number()))) continue;
    if (field_named(types, other, field.name()) == nullptr) return false;
  }
  return true;
}

Result<void> append_json(const Types& types, const pb::Descriptor& type, std::string_view bytes,
                         std::string& out, const Reading* query, LaterNames* later) {
  const std::size_t begin = out.size();
  const std::size_t bytes_max = kJsonBytesBase + kJsonBytesPerByte * bytes.size();
  JsonWriter writer(types, out, bytes_max, query, later);
  const WireField whole{.bytes = bytes};
  writer.message(type, {&whole, 1});
  if (!writer.overflows() && !writer.is_inexact()) return {};
  const bool overflows = writer.overflows();
  out.resize(begin);
  if (!overflows) return errors::refuse("JSON cannot hold all of this {}.", type.full_name());
  return errors::refuse("With the fields at their defaults, the record's JSON has over {} bytes.",
                        bytes_max);
}

}  // namespace moldau::serde::protobuf
