#include "config/providers.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/text_file.h"
#include "config/table.h"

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
  const std::string_view kind = trim(settings.get(class_key).value_or(""));
  if (std::ranges::find(declared, provider) == declared.end() || kind.empty()) {
    return std::unexpected("add " + provider + " to config.providers, and set " + class_key +
                           " to org.apache.kafka.common.config.provider.EnvVarConfigProvider, "
                           "FileConfigProvider or DirectoryConfigProvider");
  }
  const std::string_view name = kind.substr(kind.rfind('.') + 1);
  if (name == "EnvVarConfigProvider") {
    const auto found = sources.environment.find(key);
    if (found != sources.environment.end()) return found->second;
    return std::unexpected("the environment variable " + key + " is not set");
  }
  if (name != "FileConfigProvider" && name != "DirectoryConfigProvider") {
    return std::unexpected(std::string(kind) + " is a Java class, and this node loads none");
  }
  if (path.empty()) return std::unexpected("write it as ${" + provider + ":PATH:" + key + "}");
  return name == "FileConfigProvider" ? from_properties_file(sources, path, key)
                                      : from_directory(sources, path + "/" + key);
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

}  // namespace

std::vector<Problem> resolve_references(Properties& properties, const ProviderSources& sources) {
  std::vector<Problem> problems;
  const Properties settings = properties;
  for (const auto& [name, property] : settings.entries()) {
    const Key* key = find_broker_key(name);
    if (key == nullptr || !property.value.contains("${")) continue;
    const Resolved value = resolve_text(settings, sources, property.value);
    if (value) {
      properties.set(name, *value, property.line);
    } else if (key->honoured()) {
      problems.push_back({.kind = Problem::Kind::kError,
                          .key = name,
                          .message = name + ": " + value.error(),
                          .line = property.line});
    }
  }
  return problems;
}

}  // namespace moldau::config
