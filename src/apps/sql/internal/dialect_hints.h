// Suggests what to write in place of the syntax of other SQL dialects. SQLite has rejected such a
// query, so it has no syntax tree, and the hints go by its tokens. Pure.
#pragma once

#include <string_view>

namespace moldau::sql::internal {

// Returns a hint for the query that failed with SQLite's error `message`. It is empty if the query
// uses no syntax that is known here.
[[nodiscard]] std::string_view dialect_hint(std::string_view message, std::string_view sql);

}  // namespace moldau::sql::internal
