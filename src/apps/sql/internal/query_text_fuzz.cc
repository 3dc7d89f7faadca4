// The text of a query: the rewriter survives any, and the doubts each that SQLite accepts.
#include <array>

#include "base/assert.h"
#include "sql/internal/doubts.h"
#include "sql/internal/rewrite.h"
#include "sql/internal/tokens.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace sql = moldau::sql::internal;
  static const sql::Database database = [] {
    sql::Database opened = *sql::open_database();
    const auto made = sql::execute(
        opened.get(), "CREATE TABLE t(partition, offset, timestamp, key, value, headers)");
    ASSERT(made.has_value());
    return opened;
  }();
  const std::string text(data, data + size);
  std::ignore = sql::rewrite_query(text, std::array{moldau::base::TopicName("t")});
  // A PRAGMA takes effect when it is prepared.
  if (!sql::tokens_of(text)[1].is_one_of({"SELECT", "WITH", "VALUES"})) return 0;
  const auto statement = sql::prepare(database.get(), text);
  if (!statement || sqlite3_stmt_readonly(statement->get()) == 0) return 0;
  const std::string_view query = sqlite3_sql(statement->get());
  std::ignore = sql::check_precedence(query);
  std::ignore = sql::doubts_about_names(database.get(), query);
  std::ignore = sql::doubts_about_selects(query, false);
  return 0;
}
