// Pattern is a client's regular expression that whole names are held against. The syntax is RE2's,
// with Java's (?<name>...) too. Compiling takes at most about 20 MB. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace re2 {
class RE2;
}

namespace moldau::pattern {

inline constexpr std::size_t kTextBytesMax = 32'767;
// Each \p or \P takes up to 30 KB while it is parsed.
inline constexpr std::size_t kUnicodeClassesMax = 100;
// The sum over all {n,m}, which RE2 writes out before it counts the program.
inline constexpr std::size_t kRepeatsMax = 100'000;
inline constexpr std::size_t kInstructionsMax = 100'000;

enum class Origin : std::uint8_t {
  kClient,
  // Checked when it was stored, by a release that may have had wider limits. Those of links were
  // 4,096 bytes of text and 8 MiB.
  kStoredLink,
};

class Pattern {
 public:
  // The error is a clause that does not repeat the text: "missing closing ]".
  [[nodiscard]] static std::expected<Pattern, std::string> compile(std::string_view text,
                                                                   Origin origin = Origin::kClient);

  [[nodiscard]] bool matches(std::string_view name) const;
  // What matches() costs at worst. A step takes about 10 ns.
  [[nodiscard]] std::uint64_t steps(std::string_view name) const;

 private:
  explicit Pattern(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

// Java's (?<name>...) is RE2's (?P<name>...).
[[nodiscard]] std::string with_re2_groups(std::string_view text);

}  // namespace moldau::pattern
