#include "pattern/pattern.h"

#include <algorithm>
#include <optional>

#include <re2/re2.h>

#include "base/number_text.h"
#include "base/result.h"
#include "pattern/internal/compile.h"

namespace moldau::pattern {
namespace {

// For the program and for the automaton that makes it fast.
constexpr std::int64_t kCompiledBytesMax = std::int64_t{4} << 20;
constexpr std::int64_t kStoredLinkBytesMax = std::int64_t{8} << 20;
// RE2 refuses a higher count.
constexpr std::size_t kRepeatCountMax = 1'000;

// Of "n}", "n,}" or "n,m}" at the start of the text.
std::size_t repeat_count(std::string_view text) {
  const std::size_t least = base::take_integer<std::size_t>(text).value_or(0);
  const std::size_t most =
      text.starts_with(',') ? base::leading_integer<std::size_t>(text.substr(1)).value_or(0) : 0;
  return std::min(std::max(least, most), kRepeatCountMax);
}

// It ignores quoting and brackets, so it may count too much but never too little.
std::optional<std::string> why_too_large(std::string_view text) {
  if (text.size() > kTextBytesMax) {
    return "it has more than " + std::to_string(kTextBytesMax) + " bytes";
  }
  std::size_t classes = 0;
  std::size_t repeats = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const std::string_view rest = text.substr(i);
    if (rest.starts_with("\\p") || rest.starts_with("\\P")) ++classes;
    if (rest.starts_with('{')) repeats += repeat_count(rest.substr(1));
  }
  if (classes > kUnicodeClassesMax) {
    return "it has more than " + std::to_string(kUnicodeClassesMax) + " Unicode classes";
  }
  if (repeats > kRepeatsMax) {
    return "its counts of repetitions add up to more than " + std::to_string(kRepeatsMax);
  }
  return std::nullopt;
}

// Of the part at the start of the text within which nothing opens a group: an escape, a quotation
// or a class of characters. Otherwise 1.
std::size_t atom_bytes(std::string_view text) {
  if (text.starts_with("\\Q")) return std::min(text.find("\\E", 2), text.size() - 2) + 2;
  if (text.starts_with('\\')) return std::min<std::size_t>(2, text.size());
  if (!text.starts_with('[')) return 1;
  std::size_t at = text.starts_with("[^") ? 2 : 1;
  if (text.substr(at).starts_with(']')) ++at;
  while (at < text.size() && text[at] != ']') {
    // The longest name of a class is [:^xdigit:].
    const std::string_view next = text.substr(at, 11);
    const std::size_t named = next.starts_with("[:") ? next.find(":]", 2) : std::string_view::npos;
    if (named != std::string_view::npos) {
      at += named + 2;
    } else {
      at += text[at] == '\\' ? 2U : 1U;
    }
  }
  return std::min(at + 1, text.size());
}

}  // namespace

std::string with_re2_groups(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    if (text.starts_with("(?<") && !text.starts_with("(?<=") && !text.starts_with("(?<!")) {
      result += "(?P";
      text.remove_prefix(2);
    }
    const std::size_t bytes = atom_bytes(text);
    result += text.substr(0, bytes);
    text.remove_prefix(bytes);
  }
  return result;
}

std::expected<std::shared_ptr<const re2::RE2>, std::string> internal::compile(std::string_view text,
                                                                              Origin origin,
                                                                              bool captures) {
  const bool limited = origin == Origin::kClient;
  if (auto why = limited ? why_too_large(text) : std::nullopt) return std::unexpected(*why);
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(!captures);
  options.set_max_mem(limited ? kCompiledBytesMax : kStoredLinkBytesMax);
  auto compiled = std::make_shared<const re2::RE2>(with_re2_groups(text), options);
  if (compiled->error_code() == re2::RE2::ErrorPatternTooLarge ||
      (limited && std::cmp_greater(compiled->ProgramSize(), kInstructionsMax))) {
    return std::unexpected("it compiles to more than " + std::to_string(kInstructionsMax) +
                           " instructions");
  }
  // After a colon RE2 quotes a part of the text.
  if (!compiled->ok()) {
    return std::unexpected(compiled->error().substr(0, compiled->error().find(':')));
  }
  return compiled;
}

std::expected<Pattern, std::string> Pattern::compile(std::string_view text, Origin origin) {
  return Pattern(TRY(internal::compile(text, origin, false)));
}

bool Pattern::matches(std::string_view name) const {
  return re2::RE2::FullMatch({name.data(), name.size()}, *compiled_);
}

std::uint64_t Pattern::steps(std::string_view name) const {
  return static_cast<std::uint64_t>(compiled_->ProgramSize()) * (name.size() + 1);
}

}  // namespace moldau::pattern
