// Reads Java command-line options, such as those in KAFKA_OPTS. Pure.
#pragma once

#include <string>
#include <string_view>

namespace moldau::config {

// Returns the value of the last -DNAME=VALUE; empty if there is none.
[[nodiscard]] inline std::string java_property(std::string_view options, std::string_view name) {
  const std::string option = "-D" + std::string(name) + "=";
  const std::size_t at = options.rfind(option);
  if (at == std::string_view::npos) return {};
  options.remove_prefix(at + option.size());
  return std::string(options.substr(0, options.find_first_of(" \t\r\n")));
}

// Returns the path of the JAAS file; empty if the options name none.
[[nodiscard]] inline std::string java_jaas_file(std::string_view options) {
  std::string path = java_property(options, "java.security.auth.login.config");
  // Java also takes a second `=`, and a URL.
  if (path.starts_with('=')) path.erase(0, 1);
  if (path.starts_with("file:")) path.erase(0, path.starts_with("file:///") ? 7 : 5);
  return path;
}

}  // namespace moldau::config
