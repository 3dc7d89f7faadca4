#include "config/balance_settings.h"

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "config/internal/known_values.h"

namespace moldau::config {
namespace {

template <class T>
T value_for_all_brokers(const Layers& layers, std::string_view name) {
  for (const Values* layer : {&layers.dynamic_default, &layers.file}) {
    const auto text = layer->find(name);
    if (text == layer->end()) continue;
    const auto value = internal::known_value(Scope::kBroker, name, text->second);
    if (value && std::holds_alternative<T>(*value)) return std::get<T>(*value);
  }
  const Layers defaults;
  const Value value = internal::known_value(Scope::kBroker, name, defaults.get(name).value_or(""))
                          .value_or(Value());
  ASSERT(std::holds_alternative<T>(value));
  return std::get<T>(value);
}

}  // namespace

bool BalanceSettings::excludes(std::string_view topic) const {
  return std::ranges::any_of(excluded_topics, [&](std::string_view entry) {
    return entry.ends_with('*') ? topic.starts_with(entry.substr(0, entry.size() - 1))
                                : topic == entry;
  });
}

bool is_balance_enabled(const Layers& layers) {
  const bool is_set = layers.is_set(kBalanceEnableKey);
  return is_set && value_for_all_brokers<bool>(layers, kBalanceEnableKey);
}

BalanceSettings resolve_balance(const Layers& layers) {
  const auto number = [&](std::string_view name) {
    return value_for_all_brokers<std::int64_t>(layers, name);
  };
  return {.enabled = is_balance_enabled(layers),
          .interval = base::Milliseconds64(number("moldau.balance.interval.ms")),
          .down_time = base::Milliseconds64(number("moldau.balance.down.ms")),
          .disk_percent = static_cast<std::int32_t>(number("moldau.balance.disk.percent")),
          .rate = internal::broker_number(layers, "moldau.balance.rate").value_or(INT64_MAX),
          .excluded_topics = value_for_all_brokers<std::vector<std::string>>(
              layers, "moldau.balance.exclude.topics")};
}

}  // namespace moldau::config
