// From plain JSON, or from a field's default, to Avro's binary encoding.
#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "base/utf8.h"
#include "serde/avro/branches.h"
#include "serde/avro/connect.h"
#include "serde/avro/logical.h"
#include "serde/avro/model.h"
#include "serde/avro/reals.h"

namespace moldau::serde::avro {
namespace {

Result<std::string> latin1_bytes(std::string_view text) {
  if (auto bytes = base::utf8_to_latin1(text)) return std::move(*bytes);
  return refuse("A default of bytes has only characters up to U+00FF.");
}

// A time as text or a decimal as a number, for a type that is printed as it is stored.
bool is_connect_form(const Type& type, const json::Value& value) {
  const ConnectType named = type.connect_type;
  return named.is_known() && !named.is_variable &&
         value.is(named.is_time() ? json::Kind::kString : json::Kind::kNumber);
}

class Encoder {
 public:
  explicit Encoder(std::int64_t& steps) : steps_(steps), chooser_(steps) {}

  std::string take() { return std::move(out_); }
  std::optional<Error> take_wrong_unit() { return std::move(wrong_unit_); }

  Result<void> put(const Type& type, const json::Value& value, Notation notation) {
    if (!spend(value)) return refuse("The unions and defaults take too many steps to resolve.");
    if (type.kind == Kind::kUnion) return put_union(type, value, notation);
    if (notation == Notation::kPlain && is_connect_form(type, value)) {
      return put(logical_form_of(type.connect_type, type.kind), value, notation);
    }
    if (fit_of(type, value, notation) == Fit::kNone) return unsuited(type, value);
    switch (type.kind) {
      case Kind::kNull:
        return {};
      case Kind::kBoolean:
        out_ += value.is_true() ? '\1' : '\0';
        return {};
      case Kind::kInt:
      case Kind::kLong:
        return put_integer(type, value, notation);
      case Kind::kFloat:
        return put_real<float, std::uint32_t>(type, value);
      case Kind::kDouble:
        return put_real<double, std::uint64_t>(type, value);
      case Kind::kString:
        put_string(value.text);
        return {};
      case Kind::kBytes:
      case Kind::kFixed:
        return put_binary(type, TRY(notation == Notation::kPlain ? parse_binary(type, value)
                                                                 : latin1_bytes(value.text)));
      case Kind::kEnum:
        if (const auto found = type.positions.find(value.text); found != type.positions.end()) {
          put_count(found->second);
          return {};
        }
        return refuse("{} is no symbol of the {}.", cited(value.text), described(type));
      default:
        if (depth_ == kDepthMax) return refuse("Values nest more than {} deep.", kDepthMax);
        ++depth_;
        Result<void> done = type.kind == Kind::kRecord ? put_record(type, value, notation)
                                                       : put_items(type, value, notation);
        --depth_;
        return done;
    }
  }

 private:
  static std::unexpected<Error> unsuited(const Type& type, const json::Value& value) {
    return refuse("The value is {}, and its type is {}.", json::described(value.kind),
                  described(type));
  }

  bool spend(const json::Value& value) {
    return (steps_ -= 1 + (std::ssize(value.text) + std::ssize(value.key)) / 16) >= 0;
  }

  void put_long(std::int64_t number) {
    auto bits =
        (static_cast<std::uint64_t>(number) << 1) ^ static_cast<std::uint64_t>(number >> 63);
    for (; bits >= 0x80; bits >>= 7) out_ += static_cast<char>(bits | 0x80);
    out_ += static_cast<char>(bits);
  }

  void put_count(std::size_t count) { put_long(static_cast<std::int64_t>(count)); }

  void put_string(std::string_view text) {
    put_count(text.size());
    out_ += text;
  }

  Result<void> put_integer(const Type& type, const json::Value& value, Notation notation) {
    const std::optional<std::int64_t> number = parse_integer(type, value);
    if (!number && value.is(json::Kind::kString)) {
      std::string example;
      append_integer(example, type, 0);
      return refuse("{} does not fit the type. Write it like {}.", cited(value.text), example);
    }
    if (!number) {
      return refuse("The number {} is no {}.", cited(value.text), described(type));
    }
    if (notation == Notation::kPlain && value.is(json::Kind::kNumber)) check_unit(type, *number);
    put_long(*number);
    return {};
  }

  void check_unit(const Type& type, std::int64_t number) {
    if (wrong_unit_) return;
    if (type.connect_type.is_time()) {
      return check_unit(logical_form_of(type.connect_type, type.kind), number);
    }
    const std::optional<std::string> why = wrong_unit(type, number);
    if (!why) return;
    std::string example;
    append_integer(example, type, 0);
    wrong_unit_ =
        Error{.path = std::string(field_),
              .message = *why + " Write it in that unit, or as text like " + example + "."};
  }

  template <class Real, class Bits>
  Result<void> put_real(const Type& type, const json::Value& value) {
    const std::optional<Real> number = real_in<Real>(value);
    if (!number) return refuse("The number {} is no {}.", cited(value.text), described(type));
    std::array<std::byte, sizeof(Real)> bytes{};
    base::store_be(bytes.data(), std::byteswap(std::bit_cast<Bits>(*number)));
    out_ += base::as_text(bytes);
    return {};
  }

  Result<void> put_binary(const Type& type, std::string_view bytes) {
    if (type.kind == Kind::kFixed && bytes.size() != type.size) {
      return refuse("The value has {} bytes, and the {} has {}.", bytes.size(), described(type),
                    type.size);
    }
    if (type.kind == Kind::kBytes) put_count(bytes.size());
    out_ += bytes;
    return {};
  }

  Result<void> put_record(const Type& type, const json::Value& value, Notation notation) {
    for (const json::Value& item : value.items) {
      if (notation == Notation::kDefault) break;
      spend(item);
      if (type.positions.contains(item.key)) continue;
      return in_field<void>(refuse("The {} has no such field.", described(type)), item.key);
    }
    for (const Field& field : type.fields) {
      const json::Value* given = value.find(field.name);
      const json::Value* item = given != nullptr ? given : field.source->find("default");
      if (item == nullptr) {
        return in_field<void>(refuse("The field is missing, and has no default."), field.name);
      }
      const std::string_view outer = std::exchange(field_, field.name);
      Result<void> done = put(*field.type, *item, given ? notation : Notation::kDefault);
      field_ = outer;
      if (!done && given == nullptr && steps_ >= 0) {
        done = refuse("The field is missing, and its default is no {}.", described(*field.type));
      }
      TRY(in_field(std::move(done), field.name));
    }
    return {};
  }

  Result<void> put_items(const Type& type, const json::Value& value, Notation notation) {
    if (!value.items.empty()) put_count(value.items.size());
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      const json::Value& item = value.items[i];
      if (type.kind == Kind::kMap) put_string(item.key);
      Result<void> done = put(*type.inner[0], item, notation);
      TRY(type.kind == Kind::kMap ? in_field(std::move(done), item.key)
                                  : in_item(std::move(done), i));
    }
    put_count(0);
    return {};
  }

  Result<void> put_branch(const Type& type, std::size_t index, const json::Value& value,
                          Notation notation) {
    const std::size_t start = out_.size();
    const bool had_wrong_unit = wrong_unit_.has_value();
    put_count(index);
    Result<void> done = put(*type.inner[index], value, notation);
    if (done) return done;
    out_.resize(start);
    if (!had_wrong_unit) wrong_unit_.reset();
    return done;
  }

  std::unexpected<Error> ambiguous(const Type& one, const Type& other) {
    is_ambiguous_ = true;
    return refuse("The value fits both the {} and the {}. Name its branch: {{{}: ...}}.",
                  described(one), described(other), cited(branch_name(one)));
  }

  Result<void> put_union(const Type& type, const json::Value& value, Notation notation) {
    const auto others =
        std::ssize(type.inner) - std::ranges::count(type.inner, Kind::kNull, &Type::kind);
    const Choice choice =
        notation == Notation::kPlain && others > 1 ? chooser_.choose(type, value) : Choice();
    switch (choice.form) {
      case Choice::Form::kBare:
        return put_branch(type, choice.branch, value, notation);
      case Choice::Form::kNamed:
        return put_branch(type, choice.branch, value.items[0], notation);
      case Choice::Form::kAmbiguous:
        return ambiguous(*type.inner[choice.branch], *type.inner[choice.rival]);
      case Choice::Form::kNone:
        return put_best_branch(type, value, notation);
    }
    std::unreachable();
  }

  // For what the decoder would spell otherwise: 5 for a double, or a record without its defaults.
  Result<void> put_best_branch(const Type& type, const json::Value& value, Notation notation) {
    std::optional<Error> first;
    for (const Fit fit : {Fit::kExact, Fit::kGood, Fit::kPossible}) {
      const Type* taken = nullptr;
      for (std::size_t i = 0; i < type.inner.size(); ++i) {
        if (--steps_ < 0) return put(type, value, notation);  // says that the steps are used up
        const Type& branch = *type.inner[i];
        const Fit own = fit_of(branch, value, notation);
        // By the specification a default has the first branch that it fits.
        if (notation == Notation::kDefault ? fit != Fit::kExact || own == Fit::kNone : own != fit)
          continue;
        if (taken && (notation == Notation::kDefault || !are_rivals(*taken, branch))) continue;
        Result<void> done = put_branch(type, i, value, notation);
        if (!done && (steps_ < 0 || is_ambiguous_)) return done;
        if (done && taken) return ambiguous(*taken, branch);
        if (done) taken = &branch;
        if (!done && !first) first = std::move(done.error());
      }
      if (taken) return {};
    }
    if (const auto named = branch_named_by(type, value); named && notation == Notation::kPlain) {
      return put_branch(type, *named, value.items[0], notation);
    }
    for (std::size_t i = 0; notation == Notation::kPlain && i < type.inner.size(); ++i) {
      if (is_connect_form(*type.inner[i], value)) return put_branch(type, i, value, notation);
    }
    return first ? std::unexpected(std::move(*first)) : unsuited(type, value);
  }

  std::int64_t& steps_;
  Chooser chooser_;
  bool is_ambiguous_ = false;  // then no outer union tries another branch
  std::size_t depth_ = 0;
  std::string out_;
  std::string_view field_;  // the nearest around the current value
  std::optional<Error> wrong_unit_;
};

}  // namespace

Result<Encoded> encode(const Type& type, std::string_view text) {
  const json::Document document = TRY(json::Document::parse(text, json::Source::kRecord));
  auto steps = static_cast<std::int64_t>(kStepsPerText + kStepsPerByte * text.size());
  Encoder encoder(steps);
  TRY(encoder.put(type, document.root(), Notation::kPlain));
  // Confluent's serializers write a schema of plain bytes without a length.
  if (type.kind == Kind::kBytes) {
    const bool is_number = is_connect_form(type, document.root());
    std::string bytes = TRY(parse_binary(
        is_number ? logical_form_of(type.connect_type, type.kind) : type, document.root()));
    return Encoded{.payload = std::move(bytes)};
  }
  std::string payload = encoder.take();
  // What the limits of a reader refuse is not written.
  Steps left = INT64_MAX;
  TRY(check(type, base::as_bytes(payload), left));
  return Encoded{.payload = std::move(payload), .wrong_unit = encoder.take_wrong_unit()};
}

std::optional<std::string> encode_default(const Type& type, const json::Value& value,
                                          Steps& steps) {
  Encoder encoder(steps);
  if (!encoder.put(type, value, Notation::kDefault)) return std::nullopt;
  return encoder.take();
}

}  // namespace moldau::serde::avro
