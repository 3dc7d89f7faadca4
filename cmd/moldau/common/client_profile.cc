// What a profile gives to the options that all client commands share.
#include <cstdlib>

#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/profiles.h"

namespace moldau::cmd {
namespace {

constexpr double kMillisecondsASecond = 1000;

}  // namespace

// The first that is there: --bootstrap, --profile, MOLDAU_BOOTSTRAP, MOLDAU_PROFILE, the profile
// "default".
void ClientOptions::add_profile_to(CLI::App& command, const CLI::Option* where,
                                   const CLI::Option* timeout) {
  const CLI::Option* profile = command.add_option(
      "--profile", profile_, "A cluster by its name in " + profiles_path() + ", or a file");
  command.parse_complete_callback([this, where, timeout, profile] {
    if (settled_) return;  // by a subcommand that shares these options
    settled_ = !where->empty() || !profile->empty();
    const char* named = std::getenv("MOLDAU_PROFILE");
    if (profile->empty()) {
      if (settled_ || std::getenv("MOLDAU_BOOTSTRAP") != nullptr) return;
      profile_ = named != nullptr ? named : kDefaultProfile;
    }
    use_profile(profile_, where->empty(), timeout->empty());
  });
}

void ClientOptions::use_profile(const std::string& name, bool with_bootstrap, bool with_timeout) {
  const auto refuse = [&](const std::string& why) {
    throw CLI::ValidationError("profile " + name, why);
  };
  const auto found = find_profile(name);
  if (!found) refuse(found.error());
  if (!*found) return;
  const config::Properties& settings = **found;
  if (const auto protocol = settings.get("security.protocol");
      protocol && *protocol != "PLAINTEXT") {
    refuse("security.protocol=" + std::string(*protocol) +
           ": these commands speak PLAINTEXT only so far");
  }
  if (with_bootstrap) {
    const auto servers = settings.get("bootstrap.servers");
    if (!servers) refuse("it has no bootstrap.servers");
    bootstrap = *servers;
  }
  const auto milliseconds = settings.get("request.timeout.ms");
  if (!with_timeout || !milliseconds) return;
  if (!CLI::detail::lexical_cast(std::string(*milliseconds), timeout_seconds) ||
      timeout_seconds <= 0) {
    refuse("request.timeout.ms=" + std::string(*milliseconds) + " is no number above 0");
  }
  timeout_seconds /= kMillisecondsASecond;
}

}  // namespace moldau::cmd
