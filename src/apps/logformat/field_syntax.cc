// Names and values need no quotes, even with spaces in them. So only what can hardly be either is
// refused here, and FieldFilter reports the rest when no record bears it out.
#include "logformat/field_syntax.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "logformat/json_fields.h"

namespace moldau::logformat {
namespace {

constexpr std::string_view kFilterSpaces = " \t\r\n";
constexpr std::string_view kFilterForms =
    "write NAME, NAME=PATTERN, NAME!=PATTERN, NAME>NUMBER or NAME>TIME, joined by `and` or `or`";

using FilterWords = std::initializer_list<std::string_view>;

std::string_view leading_word(std::string_view text) {
  return text.substr(0, text.find_first_of(" \t\r\n("));
}

bool begins_with_word(std::string_view text, FilterWords words) {
  return std::ranges::any_of(words, [given = leading_word(text)](std::string_view word) {
    return base::same_in_any_case(given, word);
  });
}

bool has_later_word(std::string_view text, FilterWords words) {
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (kFilterSpaces.contains(text[at - 1]) && begins_with_word(text.substr(at), words)) {
      return true;
    }
  }
  return false;
}

// Of the string at the start, in JSON's double quotes or SQL's single ones. Zero without one.
std::size_t quoted_length(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('\'')) return 0;
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text.substr(at).starts_with(text[0] == '"' ? "\\" : "''")) {
      ++at;
    } else if (text[at] == text[0]) {
      return at + 1;
    }
  }
  return 0;
}

std::optional<std::string> within_quotes(std::string_view text) {
  if (text.empty() || quoted_length(text) != text.size()) return std::nullopt;
  std::string plain;
  if (text[0] == '"') {
    visit_json(text, [&plain](const JsonField& string) { plain = string.text; });
    return plain;
  }
  for (std::size_t at = 1; at + 1 < text.size(); at += text[at] == '\'' ? 2U : 1U) {
    plain += text[at];
  }
  return plain;
}

// Where the next `and` or `or` outside quotes begins, or the text's size.
std::size_t next_joiner(std::string_view text) {
  enum class Place : std::uint8_t { kBeforeName, kName, kBeforeValue, kValue };
  Place place = Place::kBeforeName;
  for (std::size_t at = 0; at < text.size(); ++at) {
    // The quote of O'Brien opens nothing, and "state = OR" has a value.
    const bool within = place == Place::kName || place == Place::kValue;
    if (kFilterSpaces.contains(text[at])) {
      if (within && begins_with_word(text.substr(at + 1), {"and", "or", "&&", "||"})) return at + 1;
    } else if (place != Place::kValue && std::string_view("=<>").contains(text[at])) {
      place = Place::kBeforeValue;
    } else if (!within) {
      place = place == Place::kBeforeName ? Place::kName : Place::kValue;
      at += std::max<std::size_t>(1, quoted_length(text.substr(at))) - 1;
    }
  }
  return text.size();
}

struct TestText {
  std::string_view name;
  std::string_view comparison;
  std::string_view value;

  explicit TestText(std::string_view text) {
    text = base::trim(text, kFilterSpaces);
    const std::size_t from = quoted_length(text);
    const std::size_t at =
        std::min({text.find_first_of("=<>", from), text.find("!=", from), text.size()});
    name = base::trim(text.substr(0, at), kFilterSpaces);
    text.remove_prefix(at);
    const bool is_long = text.starts_with("<>") || (text.size() > 1 && text[1] == '=');
    comparison = text.substr(0, is_long ? 2 : 1);
    value = base::trim(text.substr(comparison.size()), kFilterSpaces);
    if (comparison == "==") comparison = "=";
    if (comparison == "<>") comparison = "!=";
  }
};

// A name without quotes must not look like the syntax of another language.
std::expected<std::string, std::string> field_name_of(const TestText& text) {
  const std::string_view name = text.name.substr(text.name.starts_with("$.") ? 2 : 0);
  if (auto plain = within_quotes(name)) return std::move(*plain);
  if (name.empty()) return std::unexpected("a test has no name; " + std::string(kFilterForms));
  if (name.starts_with('(')) {
    return std::unexpected(
        "parentheses are not supported; `and` binds more tightly than `or`. "
        "If they are part of a name, put it in quotes");
  }
  const bool has_prefix =
      name != leading_word(name) && begins_with_word(name, {"not", "where", "and", "or"});
  const bool has_operator =
      text.comparison.empty() &&
      has_later_word(name, {"in", "is", "not", "like", "ilike", "between", "contains", "~"});
  if (!has_prefix && !has_operator && name.find_first_of("!'\"") != 0) return std::string(name);
  return std::unexpected("`" + std::string(name) + "` is not understood; " +
                         std::string(kFilterForms) + ". If it is a name, put it in quotes");
}

bool may_mean_more(std::string_view value) {
  // The bytes begin the curly quotes of word processors.
  return value.empty() || value.find_first_of("=<>!,;|&%~^\"`()[") != std::string_view::npos ||
         value.contains("\xe2\x80") || value.contains("..") || value.starts_with('\'') ||
         value.ends_with('\'') || has_later_word(value, {"and", "or", "not", "limit", "order"});
}

std::expected<FieldTest, std::string> field_test_of(const TestText& text) {
  FieldTest test;
  test.name = TRY(field_name_of(text));
  test.comparison = text.comparison;
  const auto plain = within_quotes(text.value);
  test.quoted = plain.has_value();
  test.wanted = plain.value_or(std::string(text.value));
  test.number = parse_exact_number(test.wanted);
  test.time = ExactTime::parse(test.wanted);
  if (test.number || test.time || test.comparison.empty()) return test;
  if (test.orders()) {
    return std::unexpected(test.comparison + " needs a number like 1234.5 or a time like " +
                           "2026-01-31T12:00:00Z, not `" + test.wanted + "`");
  }
  test.ambiguous = !test.quoted && may_mean_more(test.wanted);
  return test;
}

// "a=1 and b=2" begins with a test of three bytes, and "a=salt and pepper" is one test.
std::size_t first_test_length(std::string_view text) {
  std::size_t end = next_joiner(text);
  const TestText first(text.substr(0, end));
  if ((first.comparison != "=" && first.comparison != "!=") || within_quotes(first.value)) {
    return end;
  }
  while (end < text.size()) {
    const std::size_t from = end + leading_word(text.substr(end)).size();
    const std::size_t length = next_joiner(text.substr(from));
    if (!TestText(text.substr(from, length)).comparison.empty()) break;
    end = from + length;
  }
  return end;
}

}  // namespace

std::expected<std::vector<FieldTest>, std::string> parse_field_tests(std::string_view text) {
  std::vector<FieldTest> tests;
  for (bool follows_or = false;;) {
    const std::size_t length = first_test_length(text);
    tests.push_back(TRY(field_test_of(TestText(text.substr(0, length)))));
    tests.back().follows_or = follows_or;
    text.remove_prefix(length);
    if (text.empty()) return tests;
    follows_or = begins_with_word(text, {"or", "||"});
    text.remove_prefix(leading_word(text).size());
  }
}

}  // namespace moldau::logformat
