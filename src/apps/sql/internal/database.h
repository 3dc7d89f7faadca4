// Owners of SQLite's connections and statements, and its errors as ours. One thread.
#pragma once

#include <memory>
#include <optional>
#include <sqlite3.h>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "sql/error.h"

namespace moldau::sql::internal {

struct CloseSqlite {
  void operator()(sqlite3* database) const { sqlite3_close(database); }
  void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using Database = std::unique_ptr<sqlite3, CloseSqlite>;
using Statement = std::unique_ptr<sqlite3_stmt, CloseSqlite>;

// What a connection keeps in memory of each table, index or sort; the rest is in temporary files.
inline constexpr int kCacheKilobytes = 16 << 10;

// Empty, and gone with its connection.
[[nodiscard]] Result<Database> open_database();
[[nodiscard]] Result<void> execute(sqlite3* database, const std::string& sql);
[[nodiscard]] Result<Statement> prepare(sqlite3* database, std::string_view sql);
// The connection's last error. It has this kind unless it is one of the machine or a cancellation.
[[nodiscard]] std::unexpected<Error> last_error(sqlite3* database, ErrorKind kind);

// A number as its digits. Valid until the statement moves on; nothing for NULL.
[[nodiscard]] std::optional<base::Bytes> column_bytes(sqlite3_stmt* statement, int column);
[[nodiscard]] std::string_view column_text(sqlite3_stmt* statement, int column);
// Not copied.
void bind_bytes(sqlite3_stmt* statement, int parameter, const std::optional<base::Bytes>& bytes);

}  // namespace moldau::sql::internal
