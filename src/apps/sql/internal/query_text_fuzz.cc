// The text of a query: the parser survives any, and so does all that reads its tree.
#include <array>

#include "sql/internal/comparisons.h"
#include "sql/internal/query_checks.h"
#include "sql/internal/rewrite.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace sql = moldau::sql::internal;
  const std::string text(data, data + size);
  const auto tree = sql::syntax::parse_query(text);
  if (!tree) return 0;
  sql::Comparisons comparisons;
  std::ignore = sql::rewrite_query(*tree, std::array{moldau::base::TopicName("t")}, comparisons);
  std::ignore = sql::check_precedence(*tree);
  std::ignore = sql::warnings_about(*tree);
  std::ignore = sql::mistake_in(*tree);
  std::ignore = sql::bare_column_in(*tree);
  return 0;
}
