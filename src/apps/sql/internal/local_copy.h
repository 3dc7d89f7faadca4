// A topic's records in a temporary file, for a table that a query reads again and again. SQLite
// makes no index of a virtual table by itself. Memory stays within kCacheKilobytes.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <vector>

#include "sql/internal/database.h"
#include "sql/internal/rows.h"

namespace moldau::sql::internal {

class LocalCopy {
 public:
  // With `latest` its rows are the newest record of each key that is not deleted.
  [[nodiscard]] static Result<std::unique_ptr<LocalCopy>> create(bool latest, std::size_t probes);

  // Each partition's in the order of their offsets; not while a pass is under way. It has a hash
  // for each probe.
  [[nodiscard]] Result<void> add(const Row& row, std::span<const std::optional<ProbeHash>> hashes);
  // Removes the partition's records below that offset; not while a pass is under way.
  [[nodiscard]] Result<void> drop_below(std::size_t partition, base::Offset start);
  // It outlives the rows.
  [[nodiscard]] Result<std::unique_ptr<Rows>> open(const Filter& filter);

 private:
  // kByProbe is followed by one for each further probe.
  enum Access : std::uint8_t { kAll, kByKey, kByPlace, kByProbe };
  class CopiedRows;

  LocalCopy(Database database, bool latest) : database_(std::move(database)), latest_(latest) {}
  [[nodiscard]] Result<Statement> statement_for(std::size_t access);

  Database database_;
  bool latest_;
  Statement insert_;
  std::map<std::size_t, std::vector<Statement>> idle_;  // by access
};

}  // namespace moldau::sql::internal
