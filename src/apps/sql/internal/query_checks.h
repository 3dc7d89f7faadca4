// The checks that need only the syntax tree of a query. They find the places where SQLite reads the
// query differently than its author may expect, or picks one of several rows where other databases
// reject the query. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/syntax.h"

namespace moldau::sql::internal {

// Returns what a correct query may have too.
[[nodiscard]] std::vector<std::string> warnings_about(const syntax::Tree& tree);
// Returns why the result would be wrong, whatever the records hold.
[[nodiscard]] std::optional<std::string> mistake_in(const syntax::Tree& tree);
// Whether the query asks if a function of dates is NULL, or gives it a default.
[[nodiscard]] bool tests_for_no_time(const syntax::Tree& tree);
// For a name in double quotes that is no column.
[[nodiscard]] std::string quoted_name_advice(std::string_view name);

// The parts of a condition that AND joins, in the order in which to test them. A test of the kind
// of a record, like value ->> 'type' = 'bet', moves before the comparisons of that value's other
// fields, so that these are not judged by records of another kind. Empty if nothing moves.
[[nodiscard]] std::vector<const syntax::Expr*> with_kinds_first(const syntax::Expr& condition);

// Whether an aggregate stands in the expression, outside its subqueries.
[[nodiscard]] bool has_aggregate(const syntax::Expr& expr);

// A part of a SELECT that is neither grouped nor aggregated, and so comes from any one row of a
// group. The rewritten query checks that all of them agree.
struct Ungrouped {
  const syntax::Expr* expr = nullptr;
  bool in_having = false;
};
[[nodiscard]] std::vector<Ungrouped> ungrouped_in(const syntax::Select& select,
                                                  const syntax::Core& core);
// For a query that cannot be rewritten: says which column is neither grouped nor aggregated.
[[nodiscard]] std::optional<std::string> bare_column_in(const syntax::Tree& tree);
// Of a subquery that stands for one value: it may have several rows, and does not say which it
// means. `all_latest` says that each topic that it may read has only one row for each key.
[[nodiscard]] bool takes_first_of_many(const syntax::Select& select, bool all_latest);

// Fails if, by SQL's precedence, another operator is applied before ->> and so spoils the JSON
// document on its left.
[[nodiscard]] Result<void> check_precedence(const syntax::Tree& tree);

}  // namespace moldau::sql::internal
