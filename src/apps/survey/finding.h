// What `check` finds: how bad it is, what is the matter, why that matters, and what to do. Each
// rule has a name, so that a program can tell findings apart.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "survey/rule_table.h"

namespace moldau::survey {

enum class Gravity : std::uint8_t {
  kDanger,   // records are lost or refused, now or after one failure
  kWarning,  // works until something happens
  kNote,     // odd: perhaps meant, perhaps not
};
[[nodiscard]] std::string_view to_string(Gravity gravity);

struct Finding {
  Gravity gravity = Gravity::kNote;
  RuleName rule;      // "unclean-election"
  std::string where;  // "topic orders", "server.properties:12"; empty: the whole
  std::string what;
  std::string why;
  std::string fix;  // a command, a line of the file, or an act
};
using Findings = std::vector<Finding>;

inline constexpr const char* kReplicateCommand = "moldau cluster replicate --execute";
inline constexpr const char* kCheckWithAllTopics =
    "run `moldau check` as a user who may describe every topic";

// A lost quorum comes first, because no other remedy works without one. Gravity comes next.
[[nodiscard]] bool more_urgent(const Finding& a, const Finding& b);
// The most urgent first; findings that differ only in where they are become one.
[[nodiscard]] Findings in_order(Findings findings);

// "a, b, c and 4 more".
[[nodiscard]] std::string some_of(const std::vector<std::string>& names);

// In quotes, if a shell would not read it as that one word.
[[nodiscard]] std::string shell_word(const std::string& word);

}  // namespace moldau::survey
