// Profiles: names for clusters, so that a command says `--profile production` and not where that
// is. They are sections of one file; each holds settings of Kafka's clients, as a
// client.properties does:
//
//   [production]
//   bootstrap.servers=kafka1:9092,kafka2:9092
//   request.timeout.ms=60000
//
// The section [default] is used when a command names no cluster.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "config/properties.h"

namespace moldau::cmd {

inline constexpr std::string_view kDefaultProfile = "default";

using Profiles = std::map<std::string, config::Properties, std::less<>>;

// The error names the line.
[[nodiscard]] std::expected<Profiles, std::string> parse_profiles(std::string_view text);

// MOLDAU_PROFILES, else moldau/profiles in the user's folder for settings.
[[nodiscard]] std::string profiles_path();

// A client.properties.
[[nodiscard]] std::expected<config::Properties, std::string> read_client_properties(
    const std::string& path);

// Nothing when it is the default one and nobody wrote it. A name with a slash is a file of its own:
// a client.properties.
[[nodiscard]] std::expected<std::optional<config::Properties>, std::string> find_profile(
    const std::string& name);

}  // namespace moldau::cmd
