// Shows Tables to SQLite, as the virtual tables of one connection.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/database.h"
#include "sql/internal/table.h"

namespace moldau::sql::internal {

// Ends the plan that a program of SQLite shows where it begins a pass over a stream.
inline constexpr std::string_view kStreamPlan = "stream";

// It outlives the connection.
struct VirtualTables {
  // A pass that was not at its end when SQLite closed it.
  struct Stopped {
    const Table* table = nullptr;
    const Row* row = nullptr;
    std::unique_ptr<Rows> owner;
  };

  [[nodiscard]] Result<void> install(sqlite3* database);
  [[nodiscard]] Result<void> add(sqlite3* database, std::string_view schema,
                                 std::unique_ptr<Table> table);

  std::vector<std::unique_ptr<Table>> tables;
  // SQLite closes all passes before it reports an error: these are the records that it was at.
  std::vector<Stopped> stopped;
  // What a table has reported to SQLite, which keeps only the text.
  std::optional<Error> failure;
  std::string scratch;
};

}  // namespace moldau::sql::internal
