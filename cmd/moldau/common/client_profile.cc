// What a profile gives to the options that all client commands share.
#include <cstdlib>

#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/profiles.h"
#include "config/value.h"

namespace moldau::cmd {
namespace {

constexpr double kMillisecondsASecond = 1000;

}  // namespace

// The first that is there: --bootstrap, --profile or --command-config, MOLDAU_BOOTSTRAP,
// MOLDAU_PROFILE, the profile "default".
void ClientOptions::add_profile_to(CLI::App& command, const CLI::Option* where,
                                   const CLI::Option* timeout) {
  CLI::Option* profile = command.add_option(
      "--profile", profile_, "A cluster by its name in " + profiles_path() + ", or a file");
  const CLI::Option* file =
      command.add_option("--command-config", "A client.properties, as Kafka's tools take it")
          ->type_name("FILE")
          ->excludes(profile);
  command.parse_complete_callback([this, where, timeout, profile, file] {
    if (settled_) return;  // by a subcommand that shares these options
    settled_ = !where->empty() || !profile->empty();
    if (!file->empty()) {
      const auto settings = read_client_properties(file->as<std::string>());
      if (!settings) throw CLI::ValidationError("--command-config", settings.error());
      const bool with_bootstrap = !settled_ && settings->contains("bootstrap.servers");
      use_settings("--command-config", *settings, with_bootstrap, timeout->empty());
      settled_ = settled_ || with_bootstrap;
    }
    const char* named = std::getenv("MOLDAU_PROFILE");
    if (profile->empty()) {
      if (settled_ || std::getenv("MOLDAU_BOOTSTRAP") != nullptr) return;
      profile_ = named != nullptr ? named : kDefaultProfile;
    }
    const auto found = find_profile(profile_);
    if (!found) throw CLI::ValidationError("profile " + profile_, found.error());
    if (*found) use_settings("profile " + profile_, **found, where->empty(), timeout->empty());
  });
}

void ClientOptions::use_settings(const std::string& source, const config::Properties& settings,
                                 bool with_bootstrap, bool with_timeout) {
  const auto refuse = [&](const std::string& why) { throw CLI::ValidationError(source, why); };
  // Kafka's clients trim every value.
  const auto value_of = [&](std::string_view key) -> std::optional<std::string> {
    const auto value = settings.get(key);
    if (!value) return std::nullopt;
    return std::string(config::trim(*value));
  };
  if (const auto protocol = value_of("security.protocol");
      protocol && CLI::detail::to_lower(*protocol) != "plaintext") {
    refuse("security.protocol=" + *protocol + ": these commands speak PLAINTEXT only so far");
  }
  if (with_bootstrap) {
    const auto servers = value_of("bootstrap.servers");
    if (!servers) refuse("it has no bootstrap.servers");
    bootstrap = *servers;
  }
  const auto milliseconds = value_of("request.timeout.ms");
  if (!with_timeout || !milliseconds) return;
  if (!CLI::detail::lexical_cast(*milliseconds, timeout_seconds) || timeout_seconds <= 0) {
    refuse("request.timeout.ms=" + *milliseconds + " is no number above 0");
  }
  timeout_seconds /= kMillisecondsASecond;
}

}  // namespace moldau::cmd
