// The common case of json_set(), on the text itself. Pure.
#pragma once

#include <string>
#include <string_view>

#include "sql/internal/json_walk.h"

namespace moldau::sql::internal {

// Replaces or adds the member at a path like $.a.b, whose names need no quotes. `value` is JSON.
// False, and no change, for any other path, for a text that is not exactly one object, and where a
// parent is missing or has a name with an escape. `members` is only memory to work in.
[[nodiscard]] bool set_json_member(std::string& json, std::string_view path, std::string_view value,
                                   JsonMembers& members);

}  // namespace moldau::sql::internal
