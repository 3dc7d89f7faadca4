#include "config/internal/variable_reader.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "config/image_variables.h"

namespace moldau::config::internal {

std::string listener_name_of(std::string_view entry) {
  return base::lower(base::trim(entry.substr(0, entry.find(':'))));
}

std::string without_last_newlines(std::string text) {
  while (text.ends_with('\n') || text.ends_with('\r')) text.pop_back();
  return text;
}

std::vector<std::string> bitnami_folders(const VariableReader& reader) {
  const std::string mounted = reader.value("KAFKA_MOUNTED_CONF_DIR");
  return {mounted.empty() ? "/bitnami/kafka/config" : mounted, "/opt/bitnami/kafka/config"};
}

VariableReader::VariableReader(const ProviderSources& sources, Properties& properties,
                               AppliedEnvironment& applied)
    : sources_(&sources), properties_(&properties), applied_(&applied) {
  const auto given = [&](const std::string& name) {
    const auto found = sources.environment.find(name);
    return found == sources.environment.end() || base::trim(found->second).empty() ? ""
                                                                                   : found->second;
  };
  for (const ImageVariable& row : image_variables()) {
    const std::string first(row.use == VariableUse::kOtherName ? row.target : row.name);
    if (values_.contains(first)) continue;
    std::string name(row.name);
    std::string value = given(name);
    if (const std::string path = given(name + "_FILE"); !path.empty()) {
      name += "_FILE";
      value = without_last_newlines(read(path, name).value_or(""));
    }
    if (value.empty()) continue;
    values_[first] = std::move(value);
    spellings_[first] = std::move(name);
  }
}

std::string VariableReader::value(std::string_view variable) const {
  const auto found = values_.find(variable);
  return found == values_.end() ? "" : found->second;
}

std::string VariableReader::spelling(std::string_view variable) const {
  const auto found = spellings_.find(variable);
  return found == spellings_.end() ? std::string(variable) : found->second;
}

std::string VariableReader::setting(std::string_view key) const {
  return std::string(base::trim(properties_->get(key).value_or("")));
}

bool VariableReader::is_from_variable(std::string_view key) const {
  return applied_->variables.contains(key);
}

bool VariableReader::has_role(std::string_view role) const {
  return setting("process.roles").contains(role);
}

std::vector<UsedListener> VariableReader::listeners() const {
  Values protocols;
  for (const std::string& entry : split_list(setting("listener.security.protocol.map"))) {
    protocols[listener_name_of(entry)] = listener_name_of(entry.substr(entry.rfind(':') + 1));
  }
  const auto controllers = split_list(base::lower(setting("controller.listener.names")));
  std::string of_brokers = setting("inter.broker.listener.name");
  if (of_brokers.empty()) of_brokers = setting("security.inter.broker.protocol");
  if (of_brokers.empty()) of_brokers = "PLAINTEXT";
  std::vector<std::string> entries = split_list(setting("listeners"));
  if (!controllers.empty()) entries.push_back(controllers.front());
  std::vector<UsedListener> used;
  for (const std::string& entry : entries) {
    const std::string name = listener_name_of(entry);
    if (std::ranges::count(used, name, &UsedListener::name) > 0) continue;
    const std::string& protocol = protocols.try_emplace(name, name).first->second;
    used.push_back({.name = name,
                    .tls = protocol == "ssl" || protocol == "sasl_ssl",
                    .sasl = protocol == "sasl_plaintext" || protocol == "sasl_ssl",
                    .of_controllers = std::ranges::count(controllers, name) > 0,
                    .between_brokers = name == base::lower(of_brokers)});
  }
  return used;
}

void VariableReader::set(std::string_view key, std::string_view value, std::string_view variable) {
  if (is_from_variable(key)) return;
  properties_->set(key, value);
  applied_->variables[std::string(key)] = spelling(variable);
}

std::optional<std::string> VariableReader::read(const std::string& path,
                                                std::string_view variable) {
  auto text = sources_->read_file(path);
  if (text) return std::move(*text);
  fail(variable, "leads to no file: " + text.error());
  return std::nullopt;
}

void VariableReader::fail(std::string_view variable, const std::string& clause) {
  const std::string name = spelling(variable);
  applied_->problems.push_back(
      {.kind = Problem::Kind::kError, .key = name, .message = name + " " + clause});
}

void VariableReader::warn(std::string_view variable, const std::string& clause) {
  fail(variable, clause);
  applied_->problems.back().kind = Problem::Kind::kNoEffect;
}

}  // namespace moldau::config::internal
