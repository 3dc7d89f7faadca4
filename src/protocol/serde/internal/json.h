// A tree of JSON that keeps each number as it was written, which Boost.JSON's own tree does not:
// decimals and bounds must be exact. Boost.JSON parses. Immutable once built.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/schema.h"

namespace moldau::serde::json {

// In one text. A value takes 64 bytes.
inline constexpr std::size_t kValuesMax = 500'000;
// One level of a schema takes up to four of JSON.
inline constexpr std::size_t kSchemaDepthMax = 4 * kDepthMax;

enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

struct Value {
  Kind kind = Kind::kNull;
  std::string_view key;          // in its object
  std::string_view text;         // a string unescaped, another scalar as written
  std::span<const Value> items;  // in the order of the text; of equal keys only the last
  const std::uint32_t* by_key = nullptr;

  [[nodiscard]] bool is(Kind other) const { return kind == other; }
  [[nodiscard]] bool is_true() const { return kind == Kind::kBoolean && text == "true"; }
  // An object's members in the order of their keys.
  [[nodiscard]] const Value& sorted(std::size_t index) const { return items[by_key[index]]; }
  // Null also if this is no object.
  [[nodiscard]] const Value* find(std::string_view name) const;
};

// "a string", "an array", for messages.
[[nodiscard]] std::string_view described(Kind kind);

// A schema may have comments and a byte order mark, and nests deeper.
enum class Source : std::uint8_t { kSchema, kRecord };

class Document {
 public:
  [[nodiscard]] static Result<Document> parse(std::string_view text, Source source);

  // It stays where it is when the document moves.
  [[nodiscard]] const Value& root() const { return *root_; }
  [[nodiscard]] std::size_t heap_bytes() const { return heap_bytes_; }
  // A key that one of its objects has more than once, with different values.
  [[nodiscard]] std::optional<std::string_view> ambiguous_key() const { return ambiguous_key_; }

 private:
  class Builder;

  template <class T>
  std::span<T> keep(std::span<const T> values);

  std::vector<std::unique_ptr<std::byte[]>> blocks_;
  std::span<std::byte> free_;
  std::size_t heap_bytes_ = 0;
  const Value* root_ = nullptr;
  std::optional<std::string_view> ambiguous_key_;
};

struct Style {
  bool sorted = false;
  // Fractions as Java prints a double, as in the Avro schemas of Confluent's registry.
  bool java_doubles = false;
};

// Without white space.
void append(std::string& out, const Value& value, Style style = {});
void append_string(std::string& out, std::string_view text);

}  // namespace moldau::serde::json
