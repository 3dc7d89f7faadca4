#include "serde/json_schema/model.h"

#include <array>
#include <utility>

#include "base/text.h"

namespace moldau::serde::json_schema {
namespace {

constexpr std::array<std::pair<std::string_view, Types>, 7> kTypeNames = {{
    {"object", kObject},
    {"array", kArray},
    {"string", kString},
    {"number", kNumber},
    {"integer", kInteger},
    {"boolean", kBoolean},
    {"null", kNull},
}};

void append_identity(std::string& out, const json::Value& value, const Unordered& unordered) {
  const auto append_text = [&out](std::string_view text) {
    out.append(std::to_string(text.size())).append(":").append(text);
  };
  if (value.is(json::Kind::kArray) && unordered.contains(&value)) {
    std::set<std::string> items;
    for (const json::Value& item : value.items) items.insert(identity_of(item));
    out += '{';
    for (const std::string& item : items) out += item;
    out += '}';
    return;
  }
  out += static_cast<char>('a' + std::to_underlying(value.kind));
  if (value.is(json::Kind::kNumber)) {
    const base::Decimal number = base::Decimal::parse(value.text);
    out.append(number.negative ? "-" : "").append(number.digits).append("e");
    out += std::to_string(number.exponent);
  } else {
    append_text(value.text);
  }
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    const json::Value& item = value.is(json::Kind::kObject) ? value.sorted(i) : value.items[i];
    out += ',';
    append_text(item.key);
    append_identity(out, item, unordered);
  }
  out += ';';
}

}  // namespace

Types types_named(std::string_view name) {
  for (const auto& [known, types] : kTypeNames) {
    if (known == name) return types;
  }
  return 0;
}

std::string described(Types types) {
  std::string text;
  for (const auto& [name, some] : kTypeNames) {
    if ((types & some) != some) continue;
    base::append_listed(text, name, " or ");
    types ^= some;
  }
  if (types == kFraction) base::append_listed(text, "number with a fraction", " or ");
  return text;
}

std::string identity_of(const json::Value& value, const Unordered& unordered) {
  std::string out;
  append_identity(out, value, unordered);
  return out;
}

std::string shown(const json::Value& value) {
  constexpr std::size_t kBytesMax = 60;
  if (value.is(json::Kind::kString)) return cited(value.text);
  if (value.text.empty()) return std::string(json::described(value.kind));
  return std::string(value.text.substr(0, kBytesMax)) +
         (value.text.size() > kBytesMax ? "..." : "");
}

bool NumberRule::allows(const base::Decimal& value) const {
  if (kind == Kind::kMultiple) return value.is_multiple_of(number);
  if (value == number) return !exclusive;
  return (value > number) == (kind == Kind::kLower);
}

std::string NumberRule::text() const {
  if (kind == Kind::kMultiple) return "a multiple of " + shown(*source);
  if (kind == Kind::kLower) return (exclusive ? "more than " : "at least ") + shown(*source);
  return (exclusive ? "less than " : "at most ") + shown(*source);
}

}  // namespace moldau::serde::json_schema
