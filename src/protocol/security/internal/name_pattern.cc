#include "security/internal/name_pattern.h"

#include <optional>
#include <utility>
#include <vector>

#include <re2/re2.h>

#include "base/utf8.h"
#include "pattern/pattern.h"

namespace moldau::security::internal {
namespace {

RE2::Options rule_options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(1 << 20);
  return options;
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

void add_replacement(std::string& name, const RE2& re, std::string_view replacement,
                     const std::vector<re2::StringPiece>& groups) {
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

}  // namespace

void change_case(std::string& name, bool to_upper) {
  for (std::size_t i = 0; i < name.size(); ++i) {
    const int byte = static_cast<unsigned char>(name[i]);
    if (byte < 0x80) {
      name[i] = static_cast<char>(in_case(byte, to_upper));
    } else if (to_upper && name.compare(i, 2, "ß") == 0) {
      name.replace(i++, 2, "SS");
    } else if (const std::string_view rest = std::string_view(name).substr(i);
               base::utf8_character_bytes(rest) == 2) {
      const int point = in_case(static_cast<int>(base::code_point(rest)), to_upper);
      std::string letter;
      base::append_utf8(letter, static_cast<char32_t>(point));
      name.replace(i++, 2, letter);
    }
  }
}

std::expected<NamePattern, std::string> NamePattern::compile(const std::string& text) {
  NamePattern compiled;
  compiled.re_ = std::make_shared<const RE2>(pattern::with_re2_groups(text), rule_options());
  if (!compiled.re_->ok()) {
    return std::unexpected("is not one of RE2, which has no look-around and no back references: " +
                           compiled.re_->error());
  }
  if (intersects_classes(text)) {
    return std::unexpected("has && in a class, which RE2 lacks; list the characters of the class");
  }
  return compiled;
}

bool NamePattern::matches(std::string_view subject) const {
  return RE2::FullMatch(re2::StringPiece(subject.data(), subject.size()), *re_);
}

bool NamePattern::occurs_in(std::string_view subject) const {
  return RE2::PartialMatch(re2::StringPiece(subject.data(), subject.size()), *re_);
}

bool NamePattern::is_valid_replacement(std::string_view text) const {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '$' && !group_reference(text.substr(i), *re_)) return false;
    if (text[i] != '\\') continue;
    if (++i == text.size()) return false;
  }
  return true;
}

// As Java's replaceAll(), which also finds an empty match behind the last one.
std::string NamePattern::replace(std::string_view subject, std::string_view replacement,
                                 Matches which, std::size_t bytes_max) const {
  const RE2& re = *re_;
  std::vector<re2::StringPiece> groups(static_cast<std::size_t>(re.NumberOfCapturingGroups()) + 1);
  const re2::StringPiece text(subject.data(), subject.size());
  std::string name;
  std::size_t copied = 0;
  for (std::size_t from = 0; from <= subject.size() && name.size() <= bytes_max;) {
    if (!re.Match(text, from, text.size(), RE2::UNANCHORED, groups.data(),
                  static_cast<int>(groups.size()))) {
      break;
    }
    const auto at = static_cast<std::size_t>(groups[0].data() - text.data());
    name += subject.substr(copied, at - copied);
    add_replacement(name, re, replacement, groups);
    copied = at + groups[0].size();
    if (which == Matches::kFirst) break;
    from = copied;
    if (!groups[0].empty()) continue;
    ++from;
    while (from < subject.size() && (subject[from] & 0xC0) == 0x80) ++from;
  }
  name += subject.substr(copied);
  return name;
}

}  // namespace moldau::security::internal
