// Whether a query can run on one record at a time. It is read off the program that SQLite compiles,
// where a subquery, a view or a renamed function cannot hide anything.
#pragma once

#include <string_view>

#include "base/ids.h"
#include "sql/internal/database.h"

namespace moldau::sql::internal {

// Fails, and says why, when a row depends on more than one record of the stream.
[[nodiscard]] Result<void> check_stateless(sqlite3* database, std::string_view sql,
                                           const base::TopicName& stream);

}  // namespace moldau::sql::internal
