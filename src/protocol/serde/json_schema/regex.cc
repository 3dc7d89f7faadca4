// From ECMA-262's regular expressions to RE2's, where the same text means something else.
#include <algorithm>

#include "base/number_text.h"
#include "base/result.h"
#include "serde/json_schema/model.h"

namespace moldau::serde::json_schema {
namespace {

constexpr std::string_view kSpaces =
    R"(\t-\r \xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff})";
constexpr std::string_view kEverything = R"(\x00-\x{10ffff})";

// Takes \uXXXX off the front, if it is there.
std::optional<unsigned> take_unit(std::string_view& text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  const auto unit = base::parse_integer<unsigned, 16>(text.substr(2, 4));
  if (unit) text.remove_prefix(6);
  return unit;
}

std::string take_escape(std::string_view& text, bool in_class) {
  if (std::optional<unsigned> unit = take_unit(text)) {
    std::string_view rest = text;
    const unsigned low = take_unit(rest).value_or(0);
    if (*unit >> 10 == 0x36 && low >> 10 == 0x37) {
      unit = 0x10000 + ((*unit & 0x3ff) << 10) + (low & 0x3ff);
      text = rest;
    }
    return fmt::format("\\x{{{:x}}}", *unit);
  }
  const std::string_view escape = text.substr(0, 2);
  text.remove_prefix(escape.size());
  if (escape == "\\s") return in_class ? std::string(kSpaces) : fmt::format("[{}]", kSpaces);
  if (escape == "\\S" && !in_class) return fmt::format("[^{}]", kSpaces);
  if (escape == "\\b" && in_class) return "\\x08";
  if (escape == "\\u" && text.starts_with('{')) return "\\x";
  return std::string(escape);
}

std::expected<std::string, std::string> in_re2_syntax(std::string_view text) {
  if (text.size() > pattern::kTextBytesMax) return std::unexpected("it is too long");
  std::string out;
  bool in_class = false;
  int open = 0;
  while (!text.empty() && open >= 0) {
    if (text.starts_with('\\')) {
      out += take_escape(text, in_class);
    } else if (!in_class && (text.starts_with("[]") || text.starts_with("[^]"))) {
      out += fmt::format("[{}{}]", text[1] == ']' ? "^" : "", kEverything);
      text.remove_prefix(text[1] == ']' ? 2 : 3);
    } else {
      const char c = text.front();
      text.remove_prefix(1);
      if (in_class && c == '[') out += '\\';
      out += c;
      if (!in_class) open += c == '(' ? 1 : c == ')' ? -1 : 0;
      in_class = in_class ? c != ']' : c == '[';
    }
  }
  // Else the text could close the group that it is put in.
  if (open != 0 || in_class) return std::unexpected("its brackets do not match");
  return out;
}

// A pattern like ^.{1,1000}$ has a long program, but a match is at only a few places of it at once.
std::size_t steps_per_byte(std::string_view text, const pattern::Compact& compiled) {
  const auto repeats = [](char c) { return std::string_view("*+?{").contains(c); };
  const bool is_narrow = text.starts_with('^') && text.find_first_of("(|") == text.npos &&
                         std::ranges::count_if(text, repeats) <= 1;
  return std::min<std::size_t>(compiled.instructions(), is_narrow ? 16 * text.size() : SIZE_MAX);
}

}  // namespace

std::expected<CompiledRegex, std::string> compile_regex(std::string_view text) {
  const auto compiled = [](const auto& program, std::size_t steps) {
    return CompiledRegex{.program = program,
                         .instructions = program.instructions(),
                         .steps_per_byte = steps,
                         .heap_bytes = program.heap_bytes_max()};
  };
  const std::string translated = TRY(in_re2_syntax(text));
  const auto plain = pattern::Compact::compile("(?s:.*)(?:" + translated + ")(?s:.*)");
  if (plain) return compiled(*plain, steps_per_byte(text, *plain));
  if (!text.contains("(?=") && !text.contains("(?!")) return std::unexpected(plain.error());
  const LookaheadPattern ahead = TRY(LookaheadPattern::compile(translated));
  return compiled(ahead, ahead.instructions());
}

bool CompiledRegex::matches(std::string_view text) const {
  return std::visit([text](const auto& one) { return one.matches(text); }, program);
}

}  // namespace moldau::serde::json_schema
