#include "config/layers.h"

#include <algorithm>
#include <utility>

#include "config/providers.h"
#include "config/table.h"

namespace moldau::config {
namespace {

std::optional<std::string_view> value_in(const Values& values, std::string_view key) {
  const auto at = values.find(key);
  if (at == values.end()) return std::nullopt;
  return at->second;
}

bool counts(const std::string& name, bool for_all) {
  const Update update = update_of(name);
  if (update == Update::kReadOnly || is_listener_only(name)) return false;
  return !for_all || update != Update::kPerBroker;
}

Values counting(const Values& stored, bool for_all) {
  Values taken;
  for (const auto& [name, text] : stored) {
    if (counts(name, for_all)) taken.emplace(name, text);
  }
  return taken;
}

}  // namespace

void Layers::set_dynamic(const Values& for_this_broker, const Values& for_all) {
  dynamic_broker = counting(for_this_broker, false);
  dynamic_default = counting(for_all, true);
}

bool is_readable(std::string_view broker_name, std::string_view text) {
  const Key* key = find_broker_key(broker_name);
  if (key == nullptr) return true;
  return !is_secret_with_reference(broker_name, text) && parse_value(*key, text).has_value();
}

bool Layers::is_unreadable(std::string_view key) const {
  for (const Values* layer : {&dynamic_broker, &dynamic_default}) {
    if (const auto value = value_in(*layer, key)) return !is_readable(key, *value);
  }
  return false;
}

std::optional<std::string_view> Layers::get(std::string_view key) const {
  for (const Values* layer : {&dynamic_broker, &dynamic_default}) {
    const auto value = value_in(*layer, key);
    if (value && is_readable(key, *value)) return value;
  }
  if (const auto value = value_in(file, key)) return value;
  if (const auto value = value_in(derived, key)) return value;
  const Key* known = find_key(Scope::kBroker, key);
  return known == nullptr ? std::nullopt : known->default_text();
}

std::vector<Synonym> Layers::synonyms(std::string_view key) const {
  std::vector<Synonym> found;
  const auto names = alternative_broker_keys(key);
  const auto add = [&](const std::string& name, std::string_view value, Source source) {
    const Key* known = find_broker_key(name);
    // What is not known may be a secret.
    const bool hidden = known == nullptr || known->sensitive();
    found.push_back({.name = name,
                     .value = hidden ? std::nullopt : std::optional(std::string(value)),
                     .source = source});
  };
  const std::pair<const Values*, Source> layers[] = {
      {&dynamic_broker, Source::kDynamicBroker},
      {&dynamic_default, Source::kDynamicDefaultBroker},
      {&file, Source::kStaticBroker},
  };
  for (const auto& [values, source] : layers) {
    for (const auto& name : names) {
      if (const auto value = value_in(*values, name)) add(name, *value, source);
    }
  }
  for (const auto& name : names) {
    const Key* known = find_key(Scope::kBroker, name);
    if (known == nullptr || !has_listed_default(name)) continue;
    if (const auto value = known->default_text()) add(name, *value, Source::kDefault);
  }
  // Kafka begins the list at the first value under the asked name.
  const auto first = std::ranges::find(found, key, &Synonym::name);
  found.erase(found.begin(), first);
  return found;
}

}  // namespace moldau::config
