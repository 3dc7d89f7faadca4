// A regular expression from the rules that map certificate subjects or Kerberos names to user
// names. RE2 runs it, and replacement strings have Java's syntax. Immutable; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace moldau::security::internal {

enum class Matches : std::uint8_t { kFirst, kAll };

class NamePattern {
 public:
  // The error text continues a sentence that begins with "the pattern".
  [[nodiscard]] static std::expected<NamePattern, std::string> compile(const std::string& text);

  [[nodiscard]] bool matches(std::string_view subject) const;
  [[nodiscard]] bool occurs_in(std::string_view subject) const;
  // Returns false for a $ that names no group, and for a trailing backslash. replace() treats those
  // as plain text.
  [[nodiscard]] bool is_valid_replacement(std::string_view text) const;
  // Replaces the first or all matches. It stops early once the result exceeds `bytes_max`, so a
  // longer result is incomplete.
  [[nodiscard]] std::string replace(std::string_view subject, std::string_view replacement,
                                    Matches which, std::size_t bytes_max) const;

 private:
  std::shared_ptr<const re2::RE2> re_;
};

// Converts the Latin and Cyrillic letters of `name` to upper or lower case.
void change_case(std::string& name, bool to_upper);

}  // namespace moldau::security::internal
