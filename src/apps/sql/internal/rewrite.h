// SQLite's operators cannot be replaced, so a query is written anew: with calls that compute
// exactly, with keys that sort decimals and instants, and with a warning around the operands of
// everything else. Its tables, joins and conditions on bare columns stay as they are. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "sql/internal/syntax.h"
#include "sql/internal/terms.h"
#include "sql/query.h"

namespace moldau::sql::internal {

// The size limit of one rewritten expression, with each alias replaced by what it stands for.
inline constexpr std::size_t kRewrittenBytesMax = std::size_t{16} << 20;
// The size limit of all expressions that are built while one query is rewritten. An alias, IN,
// BETWEEN and CASE each repeat an expression, and they can be nested.
inline constexpr std::size_t kRewriteWorkBytesMax = std::size_t{128} << 20;

struct Rewritten {
  std::string sql;
  // For each result column, whether its values must be read with Typed::unboxed(). The columns of
  // `sql` do not have their original names.
  std::vector<bool> loose;
  std::vector<ColumnForm> forms;
  std::optional<std::string> mistake;  // a name means something else than it seems to
};

// Rewrites a query that SQLite has already accepted. The error says which part of the query the
// rewriter does not understand. `all_latest` says that each topic but the first has only one row
// for each key.
[[nodiscard]] Result<Rewritten> rewrite_query(const syntax::Tree& tree,
                                              std::span<const base::TopicName> topics,
                                              Comparisons& comparisons, bool all_latest = false);
// Parses and rewrites a single expression that names no column.
[[nodiscard]] Result<Term> rewrite_expression(std::string_view sql, Comparisons& comparisons);

}  // namespace moldau::sql::internal
