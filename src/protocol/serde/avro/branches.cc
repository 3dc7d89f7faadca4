#include "serde/avro/branches.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/digits.h"
#include "base/hash.h"
#include "serde/avro/logical.h"
#include "serde/avro/reals.h"

namespace moldau::serde::avro {
namespace {

template <class Real>
Fit fit_of_real(const json::Value& value, Notation notation) {
  if (value.is(json::Kind::kString)) {
    const bool special = value.text == "NaN" || value.text.ends_with("Infinity");
    return special || notation == Notation::kDefault ? Fit::kPossible : Fit::kNone;
  }
  if (!value.is(json::Kind::kNumber)) return Fit::kNone;
  const std::optional<Real> number = real_in<Real>(value);
  if (number &&
      base::Decimal::parse(fmt::format("{}", *number)) == base::Decimal::parse(value.text)) {
    return Fit::kGood;
  }
  return Fit::kPossible;
}

// What the decoder prints for a number or for bytes that were given so. Empty if they do not fit.
std::string printed_again(const Type& type, const json::Value& value) {
  std::string text;
  if (type.kind == Kind::kFloat) {
    if (const auto number = real_in<float>(value)) append_real(text, *number);
  } else if (type.kind == Kind::kDouble) {
    if (const auto number = real_in<double>(value)) append_real(text, *number);
  } else if (type.kind == Kind::kInt || type.kind == Kind::kLong) {
    if (const auto number = parse_integer(type, value)) append_integer(text, type, *number);
  } else if (const auto bytes = parse_binary(type, value)) {
    if (type.kind == Kind::kBytes || bytes->size() == type.size) append_binary(text, type, *bytes);
  }
  return text;
}

// Values of two types can look alike only if the types share a look, or if one has kAnyObject and
// the other is an object. Any other look is the hash of a record's field names.
enum Look : std::size_t { kAnyObject = 1, kAnyNumber, kAnyString };

std::vector<std::size_t> looks_of(const Type& type) {
  switch (type.kind) {
    case Kind::kInt:
    case Kind::kLong:
      if (type.logical == Logical::kNone) return {kAnyNumber};
      return {kAnyNumber, kAnyString};
    case Kind::kFloat:
    case Kind::kDouble:
      return {kAnyNumber, kAnyString};
    case Kind::kBytes:
    case Kind::kFixed:
      if (type.logical == Logical::kDuration) return {kAnyObject};
      return {type.logical == Logical::kDecimal ? kAnyNumber : kAnyString};
    case Kind::kString:
    case Kind::kEnum:
      return {kAnyString};
    case Kind::kMap:
      return {kAnyObject};
    case Kind::kRecord:
      return {type.fields_hash};
    default:
      return {};
  }
}

bool is_same_field(const Field& one, const Field& other) {
  const auto is_same = [](const Type* a, const Type* b) {
    return a == b || (a->kind <= Kind::kString && a->kind == b->kind && a->logical == b->logical &&
                      a->scale == b->scale && a->precision == b->precision);
  };
  const Type& type = *one.type;
  return one.name == other.name && (is_same(&type, other.type) ||
                                    (!type.inner.empty() && type.kind == other.type->kind &&
                                     std::ranges::equal(type.inner, other.type->inner, is_same)));
}

void mark_branches(Type& of_union) {
  std::map<std::size_t, std::size_t> counts;
  std::set<std::string, std::less<>> names;
  bool has_record = false;
  for (const Type* branch : of_union.inner) {
    for (const std::size_t look : looks_of(*branch)) ++counts[look];
    names.insert(branch_name(*branch));
    has_record = has_record || branch->kind == Kind::kRecord;
  }
  const bool any_shared = std::ranges::any_of(counts, [](auto one) { return one.second > 1; });
  for (const Type* branch : of_union.inner) {
    // An object of one member may also look like a named branch.
    const auto is_shared = [&](std::size_t look) {
      return counts[look] > 1 || (look == kAnyObject && (has_record || any_shared));
    };
    of_union.contested.push_back(
        std::ranges::any_of(looks_of(*branch), is_shared) ||
        (branch->kind == Kind::kRecord && counts.contains(kAnyObject)) ||
        (branch->fields.size() == 1 && names.contains(branch->fields[0].name)));
  }
}

}  // namespace

Fit fit_of(const Type& type, const json::Value& value, Notation notation) {
  const Logical logical = notation == Notation::kPlain ? type.logical : Logical::kNone;
  const auto when = [&value](json::Kind kind, Fit fit) {
    return value.is(kind) ? fit : Fit::kNone;
  };
  switch (type.kind) {
    case Kind::kNull:
      return when(json::Kind::kNull, Fit::kExact);
    case Kind::kBoolean:
      return when(json::Kind::kBoolean, Fit::kExact);
    case Kind::kInt:
    case Kind::kLong:
      if (logical == Logical::kNone) {
        return when(json::Kind::kNumber, value.text.contains('.') ? Fit::kPossible : Fit::kExact);
      }
      return value.is(json::Kind::kString) ? Fit::kGood : when(json::Kind::kNumber, Fit::kPossible);
    case Kind::kFloat:
      return fit_of_real<float>(value, notation);
    case Kind::kDouble:
      return fit_of_real<double>(value, notation);
    case Kind::kBytes:
    case Kind::kFixed:
      if (logical == Logical::kDuration) return when(json::Kind::kObject, Fit::kGood);
      if (logical == Logical::kDecimal && value.is(json::Kind::kNumber)) return Fit::kGood;
      return when(json::Kind::kString, Fit::kPossible);
    case Kind::kString:
      return when(json::Kind::kString, Fit::kGood);
    case Kind::kEnum:
      return when(json::Kind::kString, Fit::kExact);
    case Kind::kRecord:
      return when(json::Kind::kObject,
                  type.fields.size() == value.items.size() ? Fit::kExact : Fit::kPossible);
    case Kind::kMap:
      return when(json::Kind::kObject, Fit::kGood);
    case Kind::kArray:
      return when(json::Kind::kArray, Fit::kExact);
    case Kind::kUnion:
      return Fit::kPossible;
  }
  std::unreachable();
}

bool are_rivals(const Type& one, const Type& other) {
  const auto is_number = [](const Type& type) {
    return type.logical == Logical::kNone && type.kind >= Kind::kInt && type.kind <= Kind::kDouble;
  };
  if (is_number(one) || is_number(other)) return false;
  return one.is_named() || other.is_named() ||
         (one.logical != Logical::kNone && other.logical != Logical::kNone);
}

std::string branch_name(const Type& branch) {
  const bool is_keyword = branch.name == "map" || branch.name == "array";
  return (is_keyword ? "." : "") + std::string(branch.label());
}

std::optional<std::size_t> branch_named_by(const Type& of_union, const json::Value& value) {
  if (!value.is(json::Kind::kObject) || value.items.size() != 1) return std::nullopt;
  const std::string_view key = value.items[0].key;
  const auto& all = of_union.inner;
  auto found = std::ranges::find_if(all, [&](const Type* one) { return branch_name(*one) == key; });
  if (found == all.end() && !key.empty() && std::ranges::count(all, key, &Type::short_name) == 1) {
    found = std::ranges::find(all, key, &Type::short_name);
  }
  if (found == all.end()) return std::nullopt;
  return static_cast<std::size_t>(found - all.begin());
}

void mark_contested(Model& model) {
  for (const auto& type : model.types) {
    for (const Field& field : type->fields) {
      base::Fnv64 hash;
      hash.add(std::string_view(field.name));
      type->fields_hash += hash.value();
    }
  }
  for (const auto& type : model.types) {
    if (type->kind == Kind::kUnion) mark_branches(*type);
  }
}

std::optional<bool> needs_name_by_type(const Type& of_union, const Type& branch,
                                       std::string_view text) {
  constexpr std::size_t kComparedBranchesMax = 32;
  if (of_union.inner.size() > kComparedBranchesMax) return std::nullopt;
  const auto any_other = [&](auto test) {
    return std::ranges::any_of(of_union.inner,
                               [&](const Type* one) { return one != &branch && test(*one); });
  };
  if (branch.kind == Kind::kRecord) {
    const bool has_twin = any_other([&](const Type& one) {
      return one.kind == Kind::kRecord &&
             std::ranges::equal(one.fields, branch.fields, is_same_field);
    });
    return has_twin ? std::optional(true) : std::nullopt;
  }
  const auto family = [](Kind kind) {
    if (kind == Kind::kEnum) return Kind::kString;
    return kind == Kind::kInt ? Kind::kLong : kind == Kind::kFloat ? Kind::kDouble : kind;
  };
  const bool is_number = branch.kind <= Kind::kDouble && !text.starts_with('"');
  if (branch.logical != Logical::kNone || (!is_number && branch.kind != Kind::kString))
    return std::nullopt;
  const bool has_kin = any_other([&](const Type& one) {
    return one.logical != Logical::kNone || family(one.kind) == family(branch.kind);
  });
  return has_kin ? std::nullopt : std::optional(false);
}

Choice Chooser::choose(const Type& of_union, const json::Value& value) {
  if (steps_ < 0) return {};
  if (value.items.empty()) return choose_anew(of_union, value);
  const std::pair key(&of_union, &value);
  if (const auto found = known_.find(key); found != known_.end()) return found->second;
  return known_[key] = choose_anew(of_union, value);
}

Choice Chooser::choose_anew(const Type& of_union, const json::Value& value) {
  const auto& branches = of_union.inner;
  if (const auto named = branch_named_by(of_union, value)) {
    const json::Value& inner = value.items[0];
    if (of_union.contested[*named] && inner.key == branch_name(*branches[*named]) &&
        prints(*branches[*named], inner) && !choose(of_union, inner).is_bare(*named)) {
      return {.form = Choice::Form::kNamed, .branch = *named};
    }
  }
  Choice choice;
  Fit best = Fit::kNone;
  for (std::size_t i = 0; i < branches.size(); ++i) {
    if (!prints(*branches[i], value)) continue;
    const Fit fit = fit_of(*branches[i], value, Notation::kPlain);
    if (fit < best) {
      best = fit;
      choice = {.form = Choice::Form::kBare, .branch = i};
    } else if (fit == best && are_rivals(*branches[choice.branch], *branches[i])) {
      choice.form = Choice::Form::kAmbiguous;
      choice.rival = i;
    }
  }
  return choice;
}

bool Chooser::prints(const Type& type, const json::Value& value) {
  steps_ -= 1 + std::ssize(value.text) / 16;
  if (steps_ < 0 || fit_of(type, value, Notation::kPlain) == Fit::kNone) return false;
  switch (type.kind) {
    case Kind::kNull:
    case Kind::kBoolean:
    case Kind::kString:
      return true;
    case Kind::kEnum:
      return type.positions.contains(value.text);
    case Kind::kUnion:
      return choose(type, value).form != Choice::Form::kNone;
    case Kind::kRecord:
      return type.fields.size() == value.items.size() &&
             std::ranges::all_of(type.fields, [&](const Field& field) {
               const json::Value* item = value.find(field.name);
               return item != nullptr && prints(*field.type, *item);
             });
    case Kind::kArray:
    case Kind::kMap:
      return std::ranges::all_of(
          value.items, [&](const json::Value& item) { return prints(*type.inner[0], item); });
    default:
      const std::string text = printed_again(type, value);
      if (value.is(json::Kind::kObject)) return !text.empty();
      if (value.is(json::Kind::kNumber)) return text == value.text;
      return text == fmt::format("\"{}\"", value.text);
  }
}

}  // namespace moldau::serde::avro
