#include "serde/avro/model.h"

#include <array>
#include <utility>

namespace moldau::serde::avro {

std::string_view Type::space() const {
  const std::size_t dot = name.rfind('.');
  return std::string_view(name).substr(0, dot == std::string::npos ? 0 : dot);
}

std::string_view Type::short_name() const {
  return std::string_view(name).substr(name.rfind('.') + 1);
}

std::string_view Type::label() const { return is_named() ? name : keyword_of(kind); }

std::vector<std::string> Type::aliases() const {
  std::vector<std::string> names;
  for (const json::Value& alias : aliases_in(*source)) {
    names.push_back(full_name(alias.text, space()));
  }
  return names;
}

std::string_view keyword_of(Kind kind) {
  constexpr std::array<std::string_view, 14> kKeywords = {
      "null",   "boolean", "int",  "long",  "float", "double", "bytes",
      "string", "record",  "enum", "fixed", "array", "map",    "union"};
  return kKeywords[std::to_underlying(kind)];
}

std::string described(const Type& type) {
  constexpr std::size_t kBranchesShown = 8;
  std::string text(keyword_of(type.kind));
  if (type.is_named()) return text + " " + type.name;
  if (type.kind != Kind::kUnion) return text;
  for (std::size_t i = 0; i < type.inner.size(); ++i) {
    if (i == kBranchesShown) return text + " and others";
    text.append(i == 0 ? " of " : ", ").append(type.inner[i]->label());
  }
  return text;
}

std::string full_name(std::string_view name, std::string_view space) {
  if (name.starts_with('.')) return std::string(name.substr(1));
  if (name.contains('.') || space.empty()) return std::string(name);
  return std::string(space).append(".").append(name);
}

std::span<const json::Value> aliases_in(const json::Value& source) {
  const json::Value* aliases = source.find("aliases");
  return aliases != nullptr ? aliases->items : std::span<const json::Value>();
}

}  // namespace moldau::serde::avro
