// Opening SQLite, and reading its errors.
#include "sql/internal/database.h"

#include "base/result.h"

namespace moldau::sql::internal {

Result<Database> open_database() {
  // Counting allocations takes a lock for each, and JSON functions allocate for each row.
  [[maybe_unused]] static const int configured = sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2(
      "", &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, nullptr);
  Database database(opened);
  if (code != SQLITE_OK) return last_error(opened, ErrorKind::kFailed);
  TRY(execute(opened,
              "PRAGMA journal_mode = OFF; PRAGMA secure_delete = OFF; PRAGMA cache_size = -" +
                  std::to_string(kCacheKilobytes)));
  return database;
}

Result<void> execute(sqlite3* database, const std::string& sql) {
  if (sqlite3_exec(database, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK) return {};
  return last_error(database, ErrorKind::kFailed);
}

Result<Statement> prepare(sqlite3* database, std::string_view sql) {
  sqlite3_stmt* prepared = nullptr;
  const std::string text(sql);
  if (sqlite3_prepare_v2(database, text.c_str(), -1, &prepared, nullptr) != SQLITE_OK) {
    return last_error(database, ErrorKind::kQuery);
  }
  return Statement(prepared);
}

std::unexpected<Error> last_error(sqlite3* database, ErrorKind kind) {
  const std::string message = sqlite3_errmsg(database);
  switch (sqlite3_errcode(database)) {
    case SQLITE_ERROR:
    case SQLITE_TOOBIG:
    case SQLITE_MISMATCH:
      return fail(kind, message);
    case SQLITE_INTERRUPT:
      return cancelled();
    case SQLITE_FULL:
    case SQLITE_IOERR:
    case SQLITE_CANTOPEN:
      return fail(ErrorKind::kFailed, "the query's temporary files: " + message +
                                          "; set TMPDIR to a folder that has room");
    default:
      return fail(ErrorKind::kFailed, message);
  }
}

std::optional<base::Bytes> column_bytes(sqlite3_stmt* statement, int column) {
  if (sqlite3_column_type(statement, column) == SQLITE_NULL) return std::nullopt;
  const auto* data = static_cast<const std::byte*>(sqlite3_column_blob(statement, column));
  return base::Bytes(data, static_cast<std::size_t>(sqlite3_column_bytes(statement, column)));
}

std::string_view column_text(sqlite3_stmt* statement, int column) {
  const base::Bytes bytes = column_bytes(statement, column).value_or(base::Bytes());
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

void bind_bytes(sqlite3_stmt* statement, int parameter, const std::optional<base::Bytes>& bytes) {
  if (!bytes) {
    sqlite3_bind_null(statement, parameter);
  } else if (bytes->empty()) {
    sqlite3_bind_zeroblob(statement, parameter, 0);
  } else {
    sqlite3_bind_blob64(statement, parameter, bytes->data(), bytes->size(), SQLITE_STATIC);
  }
}

}  // namespace moldau::sql::internal
