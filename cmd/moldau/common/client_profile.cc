// What a profile gives to the options that all client commands share.
#include <cstdlib>

#include "base/text.h"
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

// No flag takes a secret: other users of the machine could read it.
void ClientOptions::add_security_to(CLI::App& command) {
  const auto add = [&command](const char* name, std::string& into, const char* type,
                              const char* help) {
    return command.add_option(name, into, help)->type_name(type)->group("Security");
  };
  SecurityFlags& flags = security_flags_;
  command.add_flag("--tls", flags.tls, "Use TLS, and trust the system's authorities")
      ->group("Security");
  add("--tls-ca", flags.authority, "FILE", "Use TLS, and trust these certificates");
  CLI::Option* certificate = add("--tls-cert", flags.certificate, "FILE",
                                 "Use TLS, and show this certificate (MOLDAU_STORE_PASSWORD)");
  add("--tls-key", flags.key, "FILE", "The certificate's private key, if it is in another file")
      ->needs(certificate);
  CLI::Option* user = add("--sasl-user", flags.user, "NAME", "Log in as this user");
  add("--sasl-password-file", flags.password_file, "FILE", "Its password (or MOLDAU_PASSWORD)")
      ->needs(user);
  add("--sasl-mechanism", flags.mechanism, "NAME",
      "SCRAM-SHA-512 (default), SCRAM-SHA-256, PLAIN, GSSAPI");
  add("--sasl-token-file", flags.token_file, "FILE", "Log in with this OAUTHBEARER token")
      ->excludes(user);
}

void ClientOptions::use_settings(const std::string& source, const config::Properties& settings,
                                 bool with_bootstrap, bool with_timeout) {
  const auto refuse = [&](const std::string& why) { throw CLI::ValidationError(source, why); };
  // Kafka's clients trim every value.
  const auto value_of = [&](std::string_view key) -> std::optional<std::string> {
    const auto value = settings.get(key);
    if (!value) return std::nullopt;
    return std::string(base::trim(*value));
  };
  // A file that names no brokers comes before the profile that does.
  if (!security_settings_.contains("security.protocol")) security_settings_ = settings;
  if (with_bootstrap) {
    const auto servers = value_of("bootstrap.servers");
    if (!servers) refuse("it has no bootstrap.servers");
    bootstrap = *servers;
  }
  const auto milliseconds = value_of("request.timeout.ms");
  if (!with_timeout || !milliseconds) return;
  if (!CLI::detail::lexical_cast(*milliseconds, timeout_seconds) || timeout_seconds <= 0) {
    refuse("request.timeout.ms=" + *milliseconds + " is not a number above 0");
  }
  timeout_seconds /= kMillisecondsASecond;
}

}  // namespace moldau::cmd
