// A topic's records in a temporary file, for a table that a query reads again and again. SQLite
// makes no index of a virtual table by itself. Memory stays within kCacheKilobytes.
#pragma once

#include <array>
#include <memory>
#include <vector>

#include "sql/internal/database.h"
#include "sql/internal/rows.h"

namespace moldau::sql::internal {

class LocalCopy {
 public:
  // With `latest` its rows are the newest record of each key that is not deleted.
  [[nodiscard]] static Result<std::unique_ptr<LocalCopy>> create(bool latest);

  // Each partition's in the order of their offsets; not while a pass is under way.
  [[nodiscard]] Result<void> add(const Row& row);
  // Removes the partition's records below that offset; not while a pass is under way.
  [[nodiscard]] Result<void> drop_below(std::size_t partition, base::Offset start);
  // It outlives the rows.
  [[nodiscard]] Result<std::unique_ptr<Rows>> open(const Filter& filter);

 private:
  enum Access : std::uint8_t { kAll, kByKey, kByPlace, kAccesses };
  class CopiedRows;

  LocalCopy(Database database, bool latest) : database_(std::move(database)), latest_(latest) {}
  [[nodiscard]] Result<Statement> statement_for(Access access);

  Database database_;
  bool latest_;
  Statement insert_;
  std::array<std::vector<Statement>, kAccesses> idle_;
};

}  // namespace moldau::sql::internal
