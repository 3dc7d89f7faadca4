#include "config/providers.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "config/table.h"
#include "pattern/pattern.h"

namespace moldau::config {
namespace {

using Resolved = std::expected<std::string, std::string>;

Resolved from_properties_file(const ProviderSources& sources, const std::string& path,
                              const std::string& key) {
  const auto parsed = Properties::parse(TRY(sources.read_file(path)));
  if (!parsed) return std::unexpected(path + ": " + parsed.error().message);
  if (const auto value = parsed->get(key)) return std::string(*value);
  return std::unexpected(path + " has no key " + key);
}

Resolved from_directory(const ProviderSources& sources, const std::string& path) {
  const std::string bytes = TRY(sources.read_file(path));
  if (bytes.size() > kValueBytesMax) return std::unexpected(path + " is too long for a value");
  auto text = base::decode_text_file(bytes);
  if (!text) return std::unexpected(path + " " + text.error());
  return text;
}

// Without "." and "..". As in Kafka, links are not followed.
std::vector<std::string_view> path_steps(std::string_view path [[clang::lifetimebound]]) {
  std::vector<std::string_view> steps{path.starts_with('/') ? "/" : ""};
  while (!path.empty()) {
    const std::string_view step = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(path.size(), step.size() + 1));
    if (step == ".." && steps.size() > 1) {
      steps.pop_back();
    } else if (!step.empty() && step != ".") {
      steps.push_back(step);
    }
  }
  return steps;
}

std::expected<void, std::string> check_allowed_path(const Properties& settings,
                                                    const std::string& provider,
                                                    const std::string& path) {
  const std::string key = "config.providers." + provider + ".param.allowed.paths";
  const std::vector<std::string> allowed = split_list(settings.get(key).value_or(""));
  const std::vector<std::string_view> steps = path_steps(path);
  const auto holds = [&steps](const std::string& folder) {
    const std::vector<std::string_view> first = path_steps(folder);
    return std::ranges::mismatch(first, steps).in1 == first.end();
  };
  if (allowed.empty() || std::ranges::any_of(allowed, holds)) return {};
  return std::unexpected(path + " is not within " + key);
}

Resolved from_environment(const Properties& settings, const ProviderSources& sources,
                          const std::string& provider, const std::string& variable) {
  const std::string key = "config.providers." + provider + ".param.allowlist.pattern";
  if (const auto text = settings.get(key)) {
    const auto allowed = pattern::Pattern::compile(*text);
    if (!allowed) return std::unexpected(key + " cannot be read: " + allowed.error());
    if (!allowed->matches(variable)) return std::unexpected(variable + " does not match " + key);
  }
  const auto found = sources.environment.find(variable);
  if (found != sources.environment.end()) return found->second;
  return std::unexpected("the environment variable " + variable + " is not set");
}

// `reference` is what stands between the braces.
Resolved resolve_reference(const Properties& settings, const ProviderSources& sources,
                           std::string_view reference) {
  const std::size_t colon = reference.find(':');
  if (colon == std::string_view::npos) {
    return std::unexpected(
        "a reference is ${provider:key}, such as ${env:" + std::string(reference) + "}");
  }
  const std::string provider(reference.substr(0, colon));
  reference.remove_prefix(colon + 1);
  const std::size_t second = reference.find(':');
  const bool has_path = second != std::string_view::npos;
  const std::string path(has_path ? reference.substr(0, second) : "");
  const std::string key(has_path ? reference.substr(second + 1) : reference);

  const std::string class_key = "config.providers." + provider + ".class";
  const auto declared = split_list(settings.get("config.providers").value_or(""));
  const std::string_view kind = base::trim(settings.get(class_key).value_or(""));
  if (std::ranges::find(declared, provider) == declared.end() || kind.empty()) {
    return std::unexpected("add " + provider + " to config.providers, and set " + class_key +
                           " to org.apache.kafka.common.config.provider.EnvVarConfigProvider, "
                           "FileConfigProvider or DirectoryConfigProvider");
  }
  const std::string_view name = kind.substr(kind.rfind('.') + 1);
  if (name == "EnvVarConfigProvider") return from_environment(settings, sources, provider, key);
  if (name != "FileConfigProvider" && name != "DirectoryConfigProvider") {
    return std::unexpected(std::string(kind) + " is a Java class, and this node loads none");
  }
  if (path.empty()) return std::unexpected("write it as ${" + provider + ":PATH:" + key + "}");
  const bool is_file = name == "FileConfigProvider";
  const std::string file = is_file ? path : path + "/" + key;
  TRY(check_allowed_path(settings, provider, file));
  return is_file ? from_properties_file(sources, file, key) : from_directory(sources, file);
}

Resolved resolve_text(const Properties& settings, const ProviderSources& sources,
                      std::string_view text) {
  std::string resolved;
  for (std::size_t at = text.find("${"); at != std::string_view::npos; at = text.find("${")) {
    const std::size_t end = text.find('}', at);
    if (end == std::string_view::npos) return std::unexpected("${ has no closing brace");
    const Resolved value = resolve_reference(settings, sources, text.substr(at + 2, end - at - 2));
    if (!value) {
      return std::unexpected("cannot resolve " + std::string(text.substr(at, end - at + 1)) + ": " +
                             value.error());
    }
    resolved.append(text.substr(0, at)).append(*value);
    text.remove_prefix(end + 1);
    if (resolved.size() > kValueBytesMax) return std::unexpected("the value becomes too long");
  }
  return resolved.append(text);
}

// Whether the reader acts on that key. Logins also take librdkafka's keys, which the table lacks.
bool is_read_by(SettingsOf reader, std::string_view name) {
  const Key* key = find_broker_key(name);
  if (reader == SettingsOf::kClient) {
    const auto begins = [name](std::string_view start) { return name.starts_with(start); };
    constexpr std::array kStarts{
        "ssl.", "sasl.", "https.", "security.protocol", "bootstrap.servers", "request.timeout.ms"};
    return (key == nullptr || key->honoured()) && std::ranges::any_of(kStarts, begins);
  }
  if (key != nullptr) return key->honoured();
  if (reader == SettingsOf::kEdge) return true;
  return name.starts_with("sasl.") || (split_listener_key(name) && name.contains(".sasl."));
}

// Files have these keys also where their feature is off, and in a name rule ${name} is a group.
bool keeps_unresolved_text(std::string_view name) {
  if (name == "telemetry.max.bytes") return true;
  return name.contains("sasl.kerberos.") && find_broker_key(name) != nullptr;
}

}  // namespace

bool has_reference(std::string_view text) {
  const std::size_t start = text.find("${");
  return start != std::string_view::npos && text.substr(start).contains('}');
}

bool is_secret_with_reference(std::string_view broker_name, std::string_view text) {
  if (!has_reference(text)) return false;
  const Key* key = find_broker_key(broker_name);
  return key != nullptr && key->sensitive();
}

std::expected<void, std::string> check_stored_references(const Values& set) {
  for (const auto& [name, text] : set) {
    if (!is_secret_with_reference(name, text)) continue;
    return std::unexpected(name +
                           " has a ${...} reference, and a node resolves references only in its "
                           "own file and variables. Store the secret itself, or change the file "
                           "and restart the node.");
  }
  return {};
}

std::vector<Problem> resolve_references(Properties& properties, const ProviderSources& sources,
                                        SettingsOf reader) {
  std::vector<Problem> problems;
  const Properties settings = properties;
  for (const auto& [name, property] : settings.entries()) {
    // Only a node's keys have always been refused for a "${" that nothing closes.
    const bool of_node = reader != SettingsOf::kClient && find_broker_key(name) != nullptr;
    const bool is_read = is_read_by(reader, name);
    if (of_node ? !property.value.contains("${") : !is_read || !has_reference(property.value)) {
      continue;
    }
    const Resolved value = resolve_text(settings, sources, property.value);
    if (value) {
      properties.set(name, *value, property.line);
    } else if (is_read && !keeps_unresolved_text(name)) {
      problems.push_back({.kind = Problem::Kind::kError,
                          .key = name,
                          .message = name + ": " + value.error(),
                          .line = property.line});
    }
  }
  return problems;
}

}  // namespace moldau::config
