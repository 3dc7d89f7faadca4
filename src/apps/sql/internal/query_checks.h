// The checks that need only the syntax tree of a query: where SQLite reads it otherwise than its
// author may think, or picks a row where other databases refuse the query. Pure.
#pragma once

#include <string>
#include <vector>

#include "sql/internal/syntax.h"

namespace moldau::sql::internal {

// Returns the warnings about a query. `all_latest` says that each table that a subquery may read
// has only one row for each key.
[[nodiscard]] std::vector<std::string> warnings_about(const syntax::Tree& tree, bool all_latest);
// Fails for a query in which another operator binds before ->> and so spoils the JSON document.
// Where that operator may be meant to build the document, the result is the advice to show if the
// document turns out not to be JSON.
[[nodiscard]] Result<std::string> check_precedence(const syntax::Tree& tree);

}  // namespace moldau::sql::internal
