// Warns of sorts in which the place of NULL may surprise. SQLite sorts NULL before all values, and
// DuckDB and PostgreSQL after them. A sort that does not say which it wants gets a warning once it
// meets a NULL.
#pragma once

#include <string>
#include <string_view>

#include "sql/internal/functions.h"

namespace moldau::sql::internal {

// Whether a sort needs the warning: it is ascending, and has neither NULLS FIRST nor NULLS LAST.
// `direction` has the words after a term of ORDER BY, in lower case.
[[nodiscard]] bool leaves_null_order_open(std::string_view direction);
// Returns an SQL expression that has the value of `key`, and warns if that value is NULL.
[[nodiscard]] std::string watched_for_null(std::string_view key);
// Wraps a call of max(a, b) or min(a, b) so that it warns if its result is NULL.
[[nodiscard]] std::string watched_extreme(std::string_view call);
// Returns a complete term of ORDER BY, with the warning for NULL if `direction` needs it.
[[nodiscard]] std::string ordering_by(const std::string& key, const std::string& direction);

[[nodiscard]] Result<void> install_null_order(Functions& functions);

}  // namespace moldau::sql::internal
