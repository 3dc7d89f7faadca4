// Reads JSON (RFC 8259) where it lies, without a tree. A text that is walked has a zero byte
// somewhere behind it, which nothing here steps over. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::sql::internal {

// As in SQLite 3.40.
inline constexpr int kJsonDepthMax = 2000;

// Of an object, or without a name of an array. Both views are as the writer spelled them.
struct JsonMember {
  std::string_view name;  // without its quotes
  std::string_view value;
  bool escaped = false;  // the name
};
using JsonMembers = std::vector<JsonMember>;

// The bytes without what may stand around JSON: a schema registry's frame, a byte order mark, white
// space, and zero bytes at the end.
[[nodiscard]] std::string_view json_text_in(std::string_view bytes);
// Whether the text is one value. If so, `members` gets those of its top level.
[[nodiscard]] bool walk_json(std::string_view text, JsonMembers* members = nullptr);
// Where each name and each value within a well-formed value begins, and first that value itself.
[[nodiscard]] std::vector<const char*> json_nodes_of(std::string_view value);

enum class Respell : std::uint8_t { kNames, kAll };
// A well-formed value without white space, and with one spelling for each string.
void append_plain_json(std::string& out, std::string_view value, Respell which);
// The same spelling for the escapes of any text. Half of a surrogate pair stays an escape.
void append_respelled(std::string& out, std::string_view text);

class JsonPath {
 public:
  struct Found {
    std::string_view value;  // empty if there is none
    bool repeated = false;   // a name on the way is there again, and this is the first
  };

  // SQLite's paths, which begin with $. Any other text is the name of a member, or else is read as
  // if it began with "$." or stood in brackets.
  [[nodiscard]] static std::optional<JsonPath> parse(std::string_view text);

  // `members` are those of the well-formed `root`.
  [[nodiscard]] Found find(std::string_view root, const JsonMembers& members) const;

 private:
  struct Step {
    std::optional<std::string> name;
    std::size_t index = 0;
    bool from_end = false;

    [[nodiscard]] Found find(std::string_view parent, const JsonMembers& members) const;
  };

  [[nodiscard]] static std::optional<Step> take_name(std::string_view& text);
  [[nodiscard]] static std::optional<Step> take_index(std::string_view& text);
  [[nodiscard]] static std::optional<std::vector<Step>> steps_of(std::string_view text);

  std::optional<Step> whole_name_;
  std::optional<std::vector<Step>> steps_;
  mutable JsonMembers inner_;  // kept for its memory
};

}  // namespace moldau::sql::internal
