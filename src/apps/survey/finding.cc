#include "survey/finding.h"

#include <algorithm>
#include <cctype>
#include <tuple>

#include "base/text.h"

namespace moldau::survey {
namespace {

constexpr std::size_t kNamesShown = 5;
constexpr RuleName kNoQuorumRule = "no-quorum-leader";

}  // namespace

std::string_view to_string(Gravity gravity) {
  switch (gravity) {
    case Gravity::kDanger:
      return "danger";
    case Gravity::kWarning:
      return "warning";
    case Gravity::kNote:
      return "note";
  }
  return "";
}

bool more_urgent(const Finding& a, const Finding& b) {
  if ((a.rule == kNoQuorumRule) != (b.rule == kNoQuorumRule)) return a.rule == kNoQuorumRule;
  return std::tie(a.gravity, a.rule, a.where) < std::tie(b.gravity, b.rule, b.where);
}

Findings in_order(Findings findings) {
  std::ranges::sort(findings, more_urgent);
  Findings ordered;
  for (Finding& finding : findings) {
    const auto same = std::ranges::find_if(ordered, [&](const Finding& other) {
      return other.rule == finding.rule && other.what == finding.what && other.fix == finding.fix;
    });
    if (same == ordered.end()) {
      ordered.push_back(std::move(finding));
    } else {
      same->where += ", " + finding.where;
    }
  }
  return ordered;
}

std::string some_of(const std::vector<std::string>& names) {
  return base::join_some(names, kNamesShown);
}

std::string shell_word(const std::string& word) {
  const auto plain = [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           std::string_view("-_=.,:/@+").contains(letter);
  };
  if (!word.empty() && std::ranges::all_of(word, plain)) return word;
  std::string quoted = "'";
  for (const char letter : word) quoted += letter == '\'' ? "'\\''" : std::string(1, letter);
  return quoted + "'";
}

}  // namespace moldau::survey
