#include "config/internal/known_values.h"

#include <utility>

#include "base/assert.h"
#include "config/table.h"

namespace moldau::config::internal {

std::optional<Value> known_value(Scope scope, std::string_view name, std::string_view text) {
  const Key* key = find_key(scope, name);
  ASSERT(key != nullptr);
  auto value = parse_value(*key, text);
  if (!value) return std::nullopt;
  return std::move(*value);
}

std::optional<std::int64_t> broker_number(const Layers& broker, std::string_view name) {
  const auto text = name.empty() ? std::nullopt : broker.get(name);
  const auto value = text ? known_value(Scope::kBroker, name, *text) : std::nullopt;
  const auto* number = value ? std::get_if<std::int64_t>(&*value) : nullptr;
  return number == nullptr ? std::nullopt : std::optional(*number);
}

std::expected<void, std::string> check_values(Scope scope, std::string_view kind,
                                              const Values& values) {
  for (const auto& [name, text] : values) {
    if (find_key(scope, name) != nullptr) continue;
    return std::unexpected("Unknown " + std::string(kind) + " config name: " + name);
  }
  for (const auto& [name, text] : values) {
    if (auto value = parse_value(*find_key(scope, name), text); !value) {
      return std::unexpected(value.error());
    }
  }
  return {};
}

}  // namespace moldau::config::internal
