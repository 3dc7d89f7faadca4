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
  // The syntax is RE2's without flags, and with (?= and (?!. The error is a clause.
  [[nodiscard]] static std::expected<LookaheadPattern, std::string> compile(std::string_view text);

  // Anywhere in `text`, which is UTF-8. Takes at worst a step for each instruction and byte.
  [[nodiscard]] bool matches(std::string_view text) const;
  [[nodiscard]] std::size_t instructions() const { return instructions_; }
  [[nodiscard]] std::size_t heap_bytes_max() const;

 private:
  class Compiler;

  enum class Op : std::uint8_t {
    kMatch,
    kCharacter,  // of the class `other`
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

  // It refers only to states before it.
  struct State {
    Op op = Op::kMatch;
    std::size_t next = 0;
    std::size_t other = 0;
  };

  struct CharacterClass {
    std::bitset<128> ascii;
    bool has_others = false;
    std::optional<pattern::Compact> others;  // if it may have only some of them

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
