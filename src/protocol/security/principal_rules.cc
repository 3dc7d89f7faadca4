#include "security/principal_rules.h"

#include <algorithm>

#include <re2/re2.h>

#include "pattern/pattern.h"

namespace moldau::security {
namespace {

constexpr std::string_view kRuleBlanks = " \t\r\n";

RE2::Options rule_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(1 << 20);
  return options;
}

// Up to the next slash that has no backslash before it, which is dropped too.
std::optional<std::string> take_rule_part(std::string_view& text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '/') {
      std::string part(text.substr(0, i));
      text.remove_prefix(i + 1);
      return part;
    }
  }
  return std::nullopt;
}

// RE2 would take [a-z&&[^x]] without a word, and match other subjects with it than Java does.
bool intersects_classes(std::string_view pattern) {
  bool in_class = false;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    if (in_class && pattern.substr(i).starts_with("&&")) return true;
    if (pattern[i] == '[' || pattern[i] == ']') in_class = pattern[i] == '[';
    if (pattern[i] == '\\') ++i;
  }
  return false;
}

// The group that a reference at the start of the text names, and the length of that reference. As
// in Java, digits belong to the number while there is such a group.
std::optional<std::pair<int, std::size_t>> group_reference(std::string_view text, const RE2& re) {
  if (text.starts_with("${")) {
    const std::size_t end = text.find('}');
    if (end == std::string_view::npos) return std::nullopt;
    const auto named = re.NamedCapturingGroups().find(std::string(text.substr(2, end - 2)));
    if (named == re.NamedCapturingGroups().end()) return std::nullopt;
    return std::pair(named->second, end + 1);
  }
  if (!text.starts_with('$')) return std::nullopt;
  int group = 0;
  std::size_t length = 1;
  for (; length < text.size() && text[length] >= '0' && text[length] <= '9'; ++length) {
    const int longer = group * 10 + (text[length] - '0');
    if (longer > re.NumberOfCapturingGroups()) break;
    group = longer;
  }
  if (length == 1) return std::nullopt;
  return std::pair(group, length);
}

// Every `step`th code point from `first` to `last` is a capital, `distance` before its small
// letter.
struct CaseRange {
  int first;
  int last;
  int step;
  int distance;
};
// Latin and Cyrillic. Both letters of a pair have as many bytes, one or two.
constexpr CaseRange kCaseRanges[] = {
    {'A', 'Z', 1, 32},    {0xC0, 0xD6, 1, 32},  {0xD8, 0xDE, 1, 32},   {0x100, 0x12E, 2, 1},
    {0x132, 0x136, 2, 1}, {0x139, 0x147, 2, 1}, {0x14A, 0x176, 2, 1},  {0x178, 0x178, 1, -121},
    {0x179, 0x17D, 2, 1}, {0x1F8, 0x21E, 2, 1}, {0x400, 0x40F, 1, 80}, {0x410, 0x42F, 1, 32},
    {0x48A, 0x4BE, 2, 1}, {0x4D0, 0x52E, 2, 1},
};

int in_case(int point, bool to_upper) {
  for (const auto& [first, last, step, distance] : kCaseRanges) {
    const int capital = to_upper ? point - distance : point;
    if (capital < first || capital > last || (capital - first) % step != 0) continue;
    return to_upper ? capital : capital + distance;
  }
  return point;
}

void change_case(std::string& name, bool to_upper) {
  for (std::size_t i = 0; i < name.size(); ++i) {
    const int byte = static_cast<unsigned char>(name[i]);
    if (byte < 0x80) {
      name[i] = static_cast<char>(in_case(byte, to_upper));
    } else if (to_upper && name.compare(i, 2, "ß") == 0) {
      name.replace(i++, 2, "SS");
    } else if (byte >= 0xC2 && byte < 0xE0 && i + 1 < name.size() && (name[i + 1] & 0xC0) == 0x80) {
      const int point = in_case((byte & 0x1F) << 6 | (name[i + 1] & 0x3F), to_upper);
      name[i] = static_cast<char>(0xC0 | point >> 6);
      name[++i] = static_cast<char>(0x80 | (point & 0x3F));
    }
  }
}

}  // namespace

struct PrincipalRules::Rule {
  Rule(const std::string& pattern, std::string with, char to_case)
      : re(pattern::with_re2_groups(pattern), rule_options()),
        replacement(std::move(with)),
        letter_case(to_case) {}

  void add_replacement(std::string& name, const std::vector<re2::StringPiece>& groups) const {
    for (std::string_view rest = replacement; !rest.empty();) {
      if (const auto reference = group_reference(rest, re)) {
        const re2::StringPiece group = groups[static_cast<std::size_t>(reference->first)];
        name.append(group.begin(), group.end());
        rest.remove_prefix(reference->second);
        continue;
      }
      if (rest.starts_with('\\') && rest.size() > 1) rest.remove_prefix(1);
      name += rest.front();
      rest.remove_prefix(1);
    }
  }

  // As Java's replaceAll(), which also finds an empty match behind the last one.
  [[nodiscard]] std::string apply(std::string_view subject) const {
    std::vector<re2::StringPiece> groups(static_cast<std::size_t>(re.NumberOfCapturingGroups()) +
                                         1);
    const re2::StringPiece text(subject.data(), subject.size());
    std::string name;
    std::size_t copied = 0;
    for (std::size_t from = 0; from <= subject.size() && name.size() <= kSubjectBytesMax;) {
      if (!re.Match(text, from, text.size(), RE2::UNANCHORED, groups.data(),
                    static_cast<int>(groups.size()))) {
        break;
      }
      const auto at = static_cast<std::size_t>(groups[0].data() - text.data());
      name += subject.substr(copied, at - copied);
      add_replacement(name, groups);
      copied = at + groups[0].size();
      from = copied;
      if (!groups[0].empty()) continue;
      ++from;
      while (from < subject.size() && (subject[from] & 0xC0) == 0x80) ++from;
    }
    name += subject.substr(copied);
    if (letter_case != 0) change_case(name, letter_case == 'U');
    return name;
  }

  RE2 re;
  std::string replacement;
  char letter_case;
};

std::expected<PrincipalRules, std::string> PrincipalRules::parse(std::string_view text) {
  PrincipalRules parsed;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(", \t\r\n"), text.size()));
    if (text.empty()) break;
    const std::string number = "rule " + std::to_string(parsed.rules_.size() + 1);
    if (parsed.rules_.size() == kPrincipalRulesMax) {
      return std::unexpected("there may be " + std::to_string(kPrincipalRulesMax) + " rules");
    }
    std::string_view rest = text.substr(text.starts_with("RULE:") ? 5 : text.size());
    const auto pattern = take_rule_part(rest);
    auto replacement = take_rule_part(rest);
    const std::size_t default_end = text.starts_with("DEFAULT")
                                        ? text.find_first_not_of(kRuleBlanks, 7)
                                        : std::string_view::size_type{0};
    if (default_end == std::string_view::npos || text[default_end] == ',') {
      parsed.rules_.emplace_back();
      rest = text;
    } else if (pattern && replacement) {
      const char to_case = rest.starts_with('L') || rest.starts_with('U') ? rest.front() : '\0';
      auto rule = std::make_shared<const Rule>(*pattern, std::move(*replacement), to_case);
      if (!rule->re.ok()) {
        return std::unexpected("the pattern of " + number + " is not one of RE2, which has no " +
                               "look-around and no back references: " + rule->re.error());
      }
      if (intersects_classes(*pattern)) {
        return std::unexpected("the pattern of " + number + " has && in a class, which RE2 " +
                               "lacks; list the characters of the class");
      }
      parsed.rules_.push_back(std::move(rule));
    } else {
      return std::unexpected(number + " is neither DEFAULT nor RULE:pattern/replacement/[LU]");
    }
    text = rest.substr(std::min(rest.find(','), rest.size()));
  }
  return parsed;
}

std::optional<std::string> PrincipalRules::name_of(std::string_view subject) const {
  if (subject.size() > kSubjectBytesMax) return std::nullopt;
  for (const auto& rule : rules_) {
    const re2::StringPiece text(subject.data(), subject.size());
    if (rule != nullptr && !RE2::FullMatch(text, rule->re)) continue;
    std::string name = rule == nullptr ? std::string(subject) : rule->apply(subject);
    if (name.empty() || name.size() > kSubjectBytesMax) return std::nullopt;
    return name;
  }
  return std::nullopt;
}

}  // namespace moldau::security
