// A short cut for the operator ->>, in which a scan spends most of its time: SQLite builds a tree
// of each document, and this walks over the text. Whatever is not a plain path into well-formed
// JSON goes to SQLite's own operator, so results and errors are the same.
#pragma once

#include "sql/internal/database.h"

namespace moldau::sql::internal {

[[nodiscard]] Result<void> install_json_field(sqlite3* database);

}  // namespace moldau::sql::internal
