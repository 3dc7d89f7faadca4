// KerberosRules makes a user's name of a Kerberos principal, by Kafka's
// sasl.kerberos.principal.to.local.rules. The first rule that applies counts. Patterns are RE2's.
// Immutable; any loop. Source: KerberosShortNamer.java, KerberosRule.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::security {

inline constexpr std::string_view kKerberosRulesKey = "sasl.kerberos.principal.to.local.rules";
inline constexpr std::size_t kKerberosRulesMax = 1024;
inline constexpr std::size_t kKerberosNameBytesMax = 4096;

class KerberosRules {
 public:
  // Parses the rules. The error is a sentence fragment that names the faulty rule.
  [[nodiscard]] static std::expected<KerberosRules, std::string> parse(
      std::span<const std::string> rules);

  // Returns the user name for a principal. The error is a sentence fragment that says why it has
  // none.
  [[nodiscard]] std::expected<std::string, std::string> name_of(
      std::string_view principal, std::string_view default_realm) const;

 private:
  struct Rule;
  std::vector<std::shared_ptr<const Rule>> rules_;  // a null entry stands for the rule DEFAULT
};

}  // namespace moldau::security
