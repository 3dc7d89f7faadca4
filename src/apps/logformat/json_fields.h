// Reads JSON as loggers really write it, where a strict parser would lose the line: with half a
// surrogate pair, bytes that are not UTF-8, NaN, repeated names, and numbers of any length.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace moldau::logformat {

inline constexpr std::size_t kJsonDepthMax = 256;

struct JsonStep {
  std::string_view name;
  std::optional<std::size_t> index;  // in an array, which has no names
};

struct JsonField {
  enum class Kind : std::uint8_t { kString, kAtom, kObject, kArray };

  std::span<const JsonStep> path;
  Kind kind = Kind::kAtom;
  std::string_view text;  // what a string means; anything else as it is written

  [[nodiscard]] bool is_scalar() const { return kind == Kind::kString || kind == Kind::kAtom; }
  // Whether "a.b" names it, as {"a":{"b":1}} or as {"a.b":1}. The name may leave out the index of
  // an array, or have it as in "a[0].b" and "a.0.b".
  [[nodiscard]] bool is_named(std::string_view dotted) const;
  [[nodiscard]] std::string dotted_name() const;
};

// Calls `visit` for each value, for an object or array after its parts. False when the text is not
// JSON; then some may have been visited. A byte order mark is passed over.
bool visit_json(std::string_view text, const std::function<void(const JsonField&)>& visit);
[[nodiscard]] bool is_json(std::string_view text);

// The same JSON as Boost.JSON takes it: half a surrogate pair becomes \ufffd, and what is nested
// deeper than `depth_max` becomes null.
[[nodiscard]] std::string mended_json(std::string_view text, std::size_t depth_max);

}  // namespace moldau::logformat
