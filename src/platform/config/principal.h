// Parses principals for every setting, command and request, and detects those that can match no
// client. That matters because a restriction that matches nothing looks like protection. Pure; any
// loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::config {

inline constexpr std::string_view kUserType = "User";

struct PrincipalParts {
  std::string_view type;
  std::string_view name;
};

// Parses TYPE:NAME as Kafka does: either part may be empty. Returns nothing without a colon.
[[nodiscard]] std::optional<PrincipalParts> parse_principal(std::string_view text
                                                            [[clang::lifetimebound]]);

// Explains why a rule, such as an ACL, does not match what its author meant.
struct Mismatch {
  std::string why;         // a clause with the reason, and what to write instead
  bool certain = true;     // false if a client or a resource could have such a name
  bool plausible = false;  // such names are in use, so the rule is warned of and not refused
  std::string rule{};      // such as "the ACL ..."; empty if only a part of a rule was checked

  [[nodiscard]] std::string verdict() const {
    return rule + (certain ? " matches nothing" : " probably matches nothing");
  }
  [[nodiscard]] std::string text() const { return verdict() + ": " + why; }
};

// Checks a name that clients choose freely, such as a group id. The caller must handle wildcards.
// This and the next two functions return nothing if the name looks right.
[[nodiscard]] std::optional<Mismatch> name_mismatch(std::string_view name);
[[nodiscard]] std::optional<Mismatch> user_name_mismatch(std::string_view name);
[[nodiscard]] std::optional<Mismatch> principal_mismatch(std::string_view principal);
// Checks the principals in a broker setting. The result is empty for a key that names no
// principals.
[[nodiscard]] std::vector<Mismatch> setting_mismatches(std::string_view key,
                                                       std::string_view value);

struct RegionBinding {
  std::string_view principal;
  std::string_view region;
};

// Parses one entry of moldau.residency.principals. Returns nothing without an equals sign.
[[nodiscard]] std::optional<RegionBinding> parse_region_binding(std::string_view text
                                                                [[clang::lifetimebound]]);

}  // namespace moldau::config
