#include "config/environment.h"

#include <algorithm>

#include "base/text.h"
#include "config/image_variables.h"
#include "config/internal/variable_reader.h"
#include "config/mistakes.h"
#include "config/table.h"

namespace moldau::config {
namespace {

constexpr std::string_view kApachePrefix = "KAFKA_";
constexpr std::string_view kBitnamiPrefix = "KAFKA_CFG_";

std::string key_of_variable(std::string_view name) {
  std::string key;
  while (!name.empty()) {
    const std::size_t underscores = std::min({name.find_first_not_of('_'), name.size(), 3UZ});
    constexpr std::string_view kByUnderscores = "._-";
    key += underscores > 0 ? kByUnderscores[underscores - 1] : name[0];
    name.remove_prefix(std::max(underscores, 1UZ));
  }
  return base::lower(key);
}

// People write SASL_SSL and SCRAM_SHA_256 within a variable's name with single underscores. A key
// that missed its listener for that would leave the listener without the guard that it sets.
std::string with_whole_names(std::string key,
                             const std::vector<internal::UsedListener>& listeners) {
  std::string longest;
  for (const internal::UsedListener& listener : listeners) {
    std::string dotted = listener.key("");
    std::ranges::replace_if(dotted, [](char c) { return c == '_' || c == '-'; }, '.');
    if (key.starts_with(dotted) && dotted.size() > longest.size() &&
        (find_broker_key(key) == nullptr || key.ends_with(".sasl.jaas.config"))) {
      longest = listener.key("");
    }
  }
  key.replace(0, longest.size(), longest);
  if (const std::size_t at = key.find(".scram.sha."); at != std::string::npos) {
    key.replace(at, 11, ".scram-sha-");
  }
  return key;
}

bool has_backslash_outside_quotes(std::string_view text) {
  char quote = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && quote == 0) return true;
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == quote) {
      quote = 0;
    } else if (quote == 0 && (text[i] == '"' || text[i] == '\'')) {
      quote = text[i];
    }
  }
  return false;
}

// The images pass values through a properties file, so compose files use its escapes. They count
// where a backslash can mean nothing else: a password keeps its own.
std::string without_escapes(std::string_view key, const std::string& value) {
  const bool escaped = value.contains("\\\n") || value.contains("-----BEGIN ") ||
                       (key.ends_with("sasl.jaas.config") && has_backslash_outside_quotes(value));
  if (!escaped || !value.contains('\\')) return value;
  std::string line = "k=";
  for (const char c : value) {
    if (c == '\n' && !line.ends_with('\\')) {
      line += "\\n";
    } else if (c != '\r') {
      line += c;
    }
  }
  const auto parsed = Properties::parse(line);
  return parsed ? std::string(parsed->get("k").value_or(value)) : value;
}

// Compose files leave a variable empty to say nothing. Only for texts is that a value.
bool says_nothing(const Key* key, std::string_view value) {
  return key != nullptr && base::trim(value).empty() &&
         (key->name == "log.dir" ||
          (key->type != Type::kString && key->type != Type::kList && key->type != Type::kPassword));
}

bool is_no_key(std::string_view name, std::string_view value) {
  // Kubernetes describes each service of the namespace so, and one may be called kafka-cfg.
  if (value.starts_with("tcp://") || name.contains("_PORT_") || name.contains("_SERVICE_HOST") ||
      name.contains("_SERVICE_PORT")) {
    return true;
  }
  return internal::is_client_auth_of_listener(name) ||
         std::ranges::any_of(image_variables(), [name](const ImageVariable& row) {
           return name == row.name || name == std::string(row.name) + "_FILE";
         });
}

bool sounds_like_a_guard(std::string_view key) {
  return std::ranges::any_of(
      std::initializer_list<std::string_view>{"ssl", "tls", "sasl", "auth", "acl", "jaas", "secur"},
      [key](std::string_view word) { return key.contains(word); });
}

void apply_prefix(internal::VariableReader& reader, std::string_view prefix, bool of_listeners) {
  const bool only_settings = prefix == kBitnamiPrefix;
  const auto listeners = reader.listeners();
  AppliedEnvironment& applied = reader.applied();
  for (const auto& [name, value] : reader.sources().environment) {
    if (!name.starts_with(prefix) || name.starts_with(kBitnamiPrefix) != only_settings) continue;
    std::string key = key_of_variable(std::string_view(name).substr(prefix.size()));
    if (key.starts_with("listener.name.") != of_listeners || is_no_key(name, value)) continue;
    if (of_listeners) key = with_whole_names(std::move(key), listeners);
    const Key* known = find_broker_key(key);
    if (says_nothing(known, value)) continue;
    if (known != nullptr || only_settings || key.starts_with("config.providers.") ||
        key == "zookeeper.connect" || key_mistake(key, value)) {
      reader.properties().set(key, without_escapes(key, value));
      applied.variables[key] = name;
    } else if (const auto nearest = nearest_key(Scope::kBroker, key)) {
      applied.hints.push_back(name + " names no broker setting and is ignored; the nearest is " +
                              std::string(*nearest));
    } else if (sounds_like_a_guard(key)) {
      applied.hints.push_back(name + " names no broker setting, and guards nothing");
    }
  }
}

void apply_table(internal::VariableReader& reader) {
  for (const ImageVariable& row : image_variables()) {
    const std::string value = reader.value(row.name);
    if (value.empty()) continue;
    if (row.use == VariableUse::kKey) reader.set(row.target, value, row.name);
    if (row.use != VariableUse::kCommand) continue;
    const std::string key(row.target);
    if (reader.is_from_variable(key)) {
      reader.warn(row.name, "has no effect: no shell runs it, and another variable sets " + key);
    } else {
      reader.fail(row.name, "needs a shell, and none runs it: set " + key + " by its own variable");
    }
  }
}

}  // namespace

AppliedEnvironment apply_environment(const ProviderSources& sources, Properties& properties) {
  AppliedEnvironment applied;
  internal::VariableReader reader(sources, properties, applied);
  for (const auto& [name, value] : sources.environment) {
    const std::size_t start = name.find(kApachePrefix);
    if (start == std::string::npos) continue;
    if (const auto code = invisible_character(name.substr(0, start))) {
      reader.fail(name, "begins with the invisible character " + *code + ": type its name again");
    }
  }
  const bool was_alone = internal::is_for_lone_node(reader);
  apply_prefix(reader, kApachePrefix, false);
  apply_prefix(reader, kBitnamiPrefix, false);
  apply_table(reader);
  internal::apply_cluster_variables(reader, was_alone);
  // Now the listeners' names are known.
  apply_prefix(reader, kApachePrefix, true);
  apply_prefix(reader, kBitnamiPrefix, true);
  internal::apply_tls_variables(reader);
  internal::apply_login_variables(reader);
  return applied;
}

}  // namespace moldau::config
