#include "cmd/moldau/common/profiles.h"

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "config/value.h"

namespace moldau::cmd {
namespace {

std::optional<std::string> text_of_file(const std::string& path) {
  std::ifstream file(path);
  if (!file) return std::nullopt;
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::string profile_names(const Profiles& profiles) {
  std::string names;
  for (const auto& [name, settings] : profiles) names += (names.empty() ? "" : ", ") + name;
  return names.empty() ? "none" : names;
}

std::expected<config::Properties, std::string> parse_settings(std::string_view text, int line) {
  auto parsed = config::Properties::parse(text);
  if (parsed) return std::move(*parsed);
  return std::unexpected("line " + std::to_string(line + parsed.error().line) + ": " +
                         parsed.error().message);
}

}  // namespace

std::expected<Profiles, std::string> parse_profiles(std::string_view text) {
  Profiles profiles;
  std::string name;
  std::string section;
  int heading = 0;  // the line of the section's name
  int number = 0;
  const auto end_section = [&]() -> std::expected<void, std::string> {
    auto settings = parse_settings(section, heading);
    if (!settings) return std::unexpected(settings.error());
    if (!name.empty()) profiles[name] = std::move(*settings);
    if (name.empty() && !settings->empty()) {
      return std::unexpected("line 1: settings belong under a [name]");
    }
    return {};
  };
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = config::trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    ++number;
    if (!line.starts_with('[') || !line.ends_with(']')) {
      section += std::string(line) + "\n";
      continue;
    }
    if (auto ended = end_section(); !ended) return std::unexpected(ended.error());
    name = config::trim(line.substr(1, line.size() - 2));
    if (name.empty()) {
      return std::unexpected("line " + std::to_string(number) + ": a profile needs a name");
    }
    heading = number;
    section.clear();
  }
  if (auto ended = end_section(); !ended) return std::unexpected(ended.error());
  return profiles;
}

std::string profiles_path() {
  if (const char* path = std::getenv("MOLDAU_PROFILES")) return path;
  if (const char* folder = std::getenv("XDG_CONFIG_HOME")) {
    return std::string(folder) + "/moldau/profiles";
  }
  const char* home = std::getenv("HOME");
  return std::string(home == nullptr ? "" : home) + "/.config/moldau/profiles";
}

std::expected<std::optional<config::Properties>, std::string> find_profile(
    const std::string& name) {
  const bool is_file = name.find('/') != std::string::npos;
  const std::string path = is_file ? name : profiles_path();
  const auto text = text_of_file(path);
  const bool optional = name == kDefaultProfile;
  if (!text && optional) return std::nullopt;
  if (!text) {
    return std::unexpected("cannot read " + path + (is_file ? "" : ", where profiles are kept"));
  }
  if (is_file) {
    auto settings = parse_settings(*text, 0);
    if (!settings) return std::unexpected(path + ", " + settings.error());
    return std::move(*settings);
  }
  auto profiles = parse_profiles(*text);
  if (!profiles) return std::unexpected(path + ", " + profiles.error());
  const auto found = profiles->find(name);
  if (found != profiles->end()) return std::move(found->second);
  if (optional) return std::nullopt;
  return std::unexpected("there is no profile " + name + " in " + path + "; it has " +
                         profile_names(*profiles));
}

}  // namespace moldau::cmd
