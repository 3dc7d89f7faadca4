#include "cmd/moldau/common/profiles.h"

#include <cstdlib>
#include <fstream>
#include <ranges>
#include <sstream>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cmd/moldau/node/settings_file.h"
#include "config/mistakes.h"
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
  const std::string names = base::join(std::views::keys(profiles));
  return names.empty() ? "none" : names;
}

std::expected<config::Properties, std::string> parse_settings(std::string_view text, int line) {
  auto parsed = config::Properties::parse(text);
  if (parsed) return std::move(*parsed);
  return std::unexpected("line " + std::to_string(line + parsed.error().line) + ": " +
                         parsed.error().message);
}

std::expected<config::Properties, std::string> checked_and_resolved(config::Properties settings,
                                                                    const std::string& path) {
  for (const auto& [key, property] : settings.entries()) {
    const auto mistake = config::key_mistake(key, property.value);
    if (mistake) return std::unexpected(path + ", " + *mistake);
  }
  const auto problems =
      config::resolve_references(settings, process_sources(), config::SettingsOf::kClient);
  if (!problems.empty()) return std::unexpected(path + ", " + problems.front().message);
  return settings;
}

// The name in "[name]" or "[name] # comment"; nothing when other text follows.
std::optional<std::string_view> heading_name(std::string_view line) {
  const std::size_t close = line.find(']');
  if (close == std::string_view::npos) return std::nullopt;
  const std::string_view rest = base::trim(line.substr(close + 1));
  if (!rest.empty() && !std::string_view("#;!").contains(rest.front())) return std::nullopt;
  return base::trim(line.substr(1, close - 1));
}

bool goes_on_in_next_line(std::string_view line) {
  if (line.starts_with('#') || line.starts_with('!')) return false;
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

}  // namespace

std::expected<Profiles, std::string> parse_profiles(std::string_view text) {
  const auto decoded = base::decode_properties_file(text);
  if (!decoded) return std::unexpected("the file " + decoded.error());
  text = *decoded;
  bool continued = false;  // An IPv6 address may begin such a line.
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
    const std::string_view line = base::trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    ++number;
    if (std::exchange(continued, goes_on_in_next_line(line)) || !line.starts_with('[')) {
      section += std::string(line) + "\n";
      continue;
    }
    if (auto ended = end_section(); !ended) return std::unexpected(ended.error());
    const auto next_name = heading_name(line);
    if (!next_name) {
      return std::unexpected("line " + std::to_string(number) + ": write a heading as [name]");
    }
    name = *next_name;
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

std::expected<config::Properties, std::string> read_client_properties(const std::string& path) {
  const auto bytes = text_of_file(path);
  if (!bytes) return std::unexpected("cannot read " + path);
  const auto text = base::decode_properties_file(*bytes);
  if (!text) return std::unexpected(path + " " + text.error());
  auto settings = parse_settings(*text, 0);
  if (!settings) return std::unexpected(path + ", " + settings.error());
  return checked_and_resolved(std::move(*settings), path);
}

std::expected<std::optional<config::Properties>, std::string> find_profile(
    const std::string& name) {
  if (name.contains('/')) return TRY(read_client_properties(name));
  const std::string path = profiles_path();
  const auto text = text_of_file(path);
  const bool optional = name == kDefaultProfile;
  if (!text && optional) return std::nullopt;
  if (!text) return std::unexpected("cannot read " + path + ", where profiles are kept");
  auto profiles = parse_profiles(*text);
  if (!profiles) return std::unexpected(path + ", " + profiles.error());
  const auto found = profiles->find(name);
  if (found != profiles->end()) return TRY(checked_and_resolved(std::move(found->second), path));
  if (optional) return std::nullopt;
  return std::unexpected("there is no profile " + name + " in " + path + "; it has " +
                         profile_names(*profiles));
}

}  // namespace moldau::cmd
