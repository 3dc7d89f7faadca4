// The paths that a query sets, replaces, patches or removes. An edit whose path leads nowhere
// leaves the field that it was to hide. That is a mistake if the document has a field of that name,
// or nearly that name, which no path of the query reaches. Each document is judged alone, since a
// producer may move a field at any time. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

#include "sql/internal/json_walk.h"

namespace moldau::sql::internal {

// Of the names that a query remembers to be unlike its paths. Others are compared for each record.
inline constexpr std::size_t kUnlikeNamesMax = 10'000;

// cardNumber, card_number and "Card number" are one name, and so is the path $.card.number.
[[nodiscard]] std::string folded_name(std::string_view spelled);

struct SpelledField {
  std::string path;  // its names as the document has them, with dots between
  std::string_view value;
};
// The field among or within these members whose path has that folded name.
[[nodiscard]] std::optional<SpelledField> field_spelled_like(std::string_view folded,
                                                             const JsonMembers& members);

class EditedPaths {
 public:
  struct Edit {
    bool may_add = false;  // the path may be meant for a new field
    bool of_patch = false;
  };

  void add(std::string_view path, Edit edit);

  // Whether the text has a name like that of a path. This is the quick
  // test for each record, and the text need not be well-formed.
  [[nodiscard]] bool needs_check(std::string_view text);
  // Each returns the mistake that this document shows, if any. `members` are those of `root`.
  [[nodiscard]] std::optional<std::string> check(std::string_view path, std::string_view root,
                                                 const JsonMembers& members);
  [[nodiscard]] std::optional<std::string> check_patches(std::string_view root,
                                                         const JsonMembers& members);

 private:
  struct Watched {
    JsonPath path;
    Edit edit;
    // Without case and separators.
    std::string last_name;
    std::string last_part;  // behind the last dot, which may be within a name in quotes
    std::string all_names;
  };

  [[nodiscard]] static bool resembles(const Watched& watched, std::string_view name);
  [[nodiscard]] bool is_edited(const char* value, std::string_view root,
                               const JsonMembers& members) const;

  std::map<std::string, Watched, std::less<>> paths_;
  std::unordered_set<std::size_t> unlike_;  // hashes of names
};

}  // namespace moldau::sql::internal
