// PrincipalRules makes a principal's name of a certificate's subject, by Kafka's
// ssl.principal.mapping.rules: "RULE:pattern/replacement/[LU]" and "DEFAULT", separated by commas.
// The first rule whose pattern matches the whole subject counts. Patterns are RE2's, which has no
// look-around and no back references. Immutable; any loop. Source: SslPrincipalMapper.java.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::security {

inline constexpr std::size_t kPrincipalRulesMax = 256;
inline constexpr std::size_t kSubjectBytesMax = 4096;

class PrincipalRules {
 public:
  // The error is a clause that names the rule.
  [[nodiscard]] static std::expected<PrincipalRules, std::string> parse(std::string_view text);

  // Nothing when no rule applies, or the one that does leaves no name.
  [[nodiscard]] std::optional<std::string> name_of(std::string_view subject) const;

 private:
  struct Rule;
  std::vector<std::shared_ptr<const Rule>> rules_;  // null for DEFAULT
};

}  // namespace moldau::security
