// Matches a pattern with lookaheads, which RE2 lacks. It reads the text from its end, and so knows
// at each place which states lead to a match: the time is linear. Immutable once compiled.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pattern/compact.h"

namespace moldau::serde::json_schema {

class LookaheadPattern {
 public:
  // Compiles a pattern in RE2's syntax, without flags but with (?= and (?!. The error is a sentence
  // fragment.
  [[nodiscard]] static std::expected<LookaheadPattern, std::string> compile(std::string_view text);

  // Whether the pattern matches anywhere in `text`, which is UTF-8. At worst this takes one step
  // for each pair of an instruction and a byte.
  [[nodiscard]] bool matches(std::string_view text) const;
  [[nodiscard]] std::size_t instructions() const { return instructions_; }
  [[nodiscard]] std::size_t heap_bytes_max() const;

 private:
  class Compiler;

  enum class Op : std::uint8_t {
    kMatch,
    kCharacter,  // matches one character of the class with the index `other`
    kEither,
    kAhead,
    kNotAhead,
    kBegin,
    kEnd,
    kBorder,
    kNoBorder,
    kLoop,     // its body follows, and leads back to it
    kLoopEnd,  // `next` is the loop, and `other` the start of its body
  };

  // One state of the automaton. It refers only to states before it.
  struct State {
    Op op = Op::kMatch;
    std::size_t next = 0;
    std::size_t other = 0;
  };

  struct CharacterClass {
    std::bitset<128> ascii;
    bool has_others = false;
    // Set if the class may have only some of the non-ASCII characters.
    std::optional<pattern::Compact> others;

    [[nodiscard]] bool has(std::string_view character) const;
  };

  // For each state, whether it leads to a match from one place of the text.
  using Row = std::vector<std::uint8_t>;

  void fill(Row& row, const Row& after, std::string_view before, std::string_view character) const;

  std::vector<State> states_;
  std::vector<CharacterClass> classes_;
  std::size_t start_ = 0;
  std::size_t instructions_ = 0;
};

}  // namespace moldau::serde::json_schema
