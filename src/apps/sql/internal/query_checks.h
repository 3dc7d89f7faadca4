// The checks that need only the syntax tree of a query. They find the places where SQLite reads the
// query differently than its author may expect, or picks one of several rows where other databases
// reject the query. Pure.
#pragma once

#include <string>
#include <vector>

#include "sql/internal/syntax.h"

namespace moldau::sql::internal {

// Returns the warnings about a query. `all_latest` says that each table that a subquery may read
// has only one row for each key.
[[nodiscard]] std::vector<std::string> warnings_about(const syntax::Tree& tree, bool all_latest);
// Fails if, by SQL's precedence, another operator is applied before ->> and so spoils the JSON
// document on its left.
[[nodiscard]] Result<void> check_precedence(const syntax::Tree& tree);

}  // namespace moldau::sql::internal
