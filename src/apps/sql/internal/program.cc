#include "sql/internal/program.h"

#include <set>

#include "base/result.h"

namespace moldau::sql::internal {

Result<Program> program_of(sqlite3* database, std::string_view sql) {
  const Statement listing = TRY(prepare(database, "EXPLAIN " + std::string(sql)));
  sqlite3_stmt* line = listing.get();
  Program program;
  while (sqlite3_step(line) == SQLITE_ROW) {
    program.push_back({.opcode = std::string(column_text(line, 1)),
                       .p1 = sqlite3_column_int(line, 2),
                       .p2 = sqlite3_column_int(line, 3),
                       .p3 = sqlite3_column_int(line, 4),
                       .p4 = std::string(column_text(line, 5)),
                       .p5 = sqlite3_column_int(line, 6)});
  }
  if (sqlite3_reset(line) != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
  return program;
}

Result<PlanSummary> plan_of(sqlite3* database, std::string_view sql) {
  const Statement listing = TRY(prepare(database, "EXPLAIN QUERY PLAN " + std::string(sql)));
  sqlite3_stmt* line = listing.get();
  PlanSummary summary;
  std::set<int> looping;     // nodes under which a loop has begun
  std::set<int> correlated;  // nodes that run for each row of another
  while (sqlite3_step(line) == SQLITE_ROW) {
    const int parent = sqlite3_column_int(line, 1);
    const std::string_view detail = column_text(line, 3);
    if (detail.starts_with("CORRELATED") ||
        (correlated.contains(parent) && !detail.starts_with("MATERIALIZE"))) {
      correlated.insert(sqlite3_column_int(line, 0));
    }
    if (!detail.starts_with("SCAN") && !detail.starts_with("SEARCH")) continue;
    const bool inner = !looping.insert(parent).second || correlated.contains(parent);
    if (detail.contains("USING AUTOMATIC")) ++summary.automatic_indexes;
    if (!detail.contains("VIRTUAL TABLE") || !detail.contains(kWholePlan)) continue;
    ++summary.whole_passes;
    if (inner) ++summary.repeated_passes;
  }
  if (sqlite3_reset(line) != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
  return summary;
}

}  // namespace moldau::sql::internal
