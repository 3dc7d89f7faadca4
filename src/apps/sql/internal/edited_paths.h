// The paths that a query sets, replaces, patches or removes. An edit whose path leads nowhere
// leaves the field that it was to hide. Such a path is a mistake once a document has a field of
// that name, or nearly that name, which no path of the query reaches. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

#include "sql/internal/json_walk.h"

namespace moldau::sql::internal {

// Of the names that one path remembers to be unlike its own. Others are compared for each record.
inline constexpr std::size_t kUnlikeNamesMax = 10'000;

class EditedPaths {
 public:
  struct Edit {
    bool may_add = false;  // the path may be meant for a new field
    bool of_patch = false;
  };

  void add(std::string_view path, Edit edit);

  // Whether the path was added, and no document has had it yet.
  [[nodiscard]] bool is_unmatched(std::string_view path) const;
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
    std::string all_names;
    bool matched = false;
    std::unordered_set<std::size_t> unlike;  // hashes of names
  };

  [[nodiscard]] static bool resembles(Watched& watched, std::string_view name);
  [[nodiscard]] bool is_edited(const char* value, std::string_view root,
                               const JsonMembers& members) const;

  std::map<std::string, Watched, std::less<>> paths_;
};

}  // namespace moldau::sql::internal
