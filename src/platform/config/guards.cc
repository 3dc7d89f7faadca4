// The table of guards that need Java.
#include "config/guards.h"

#include <algorithm>

#include "base/text.h"
#include "config/table.h"
#include "config/value.h"

namespace moldau::config {
namespace {

struct JavaGuard {
  std::string_view key;
  std::string_view built_in;  // the values that Java brings along, beside the key's default
  std::string_view consequence;
};

// client/tls_keys.cc also refuses a stored one where TLS is used.
constexpr std::string_view kStopsTls = "TLS can use only OpenSSL's algorithms and checks.";

constexpr JavaGuard kJavaGuards[] = {
    {"alter.config.policy.class.name", "",
     "Changes of settings that the policy would refuse are accepted."},
    {"client.quota.callback.class", "",
     "Clients have only the quotas that `moldau quota` shows, and none that the class computes."},
    {"create.topic.policy.class.name", "", "Topics that the policy would refuse are created."},
    {"principal.builder.class", "",
     "Clients that the class would refuse or name otherwise are served as User:ANONYMOUS."},
    {"security.providers", "",
     "The providers' algorithms, and their checks of certificates, are not used."},
    {"ssl.engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
     kStopsTls},
    {"ssl.provider", "SunJSSE", kStopsTls},
    {"ssl.trustmanager.algorithm", "SunX509,SunPKIX,X509,X.509", kStopsTls},
};

}  // namespace

std::optional<std::string_view> unenforced_guard(std::string_view broker_name,
                                                 std::string_view value) {
  const Key* key = find_broker_key(broker_name);
  if (key == nullptr) return std::nullopt;
  const auto* guard = std::ranges::find(kJavaGuards, key->name, &JavaGuard::key);
  value = base::trim(value);
  if (guard == std::end(kJavaGuards) || value.empty() || value == key->default_text() ||
      std::ranges::count(split_list(guard->built_in), value) > 0) {
    return std::nullopt;
  }
  return guard->consequence;
}

}  // namespace moldau::config
