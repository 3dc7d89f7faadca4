// Finds the loop over the stream in a program of SQLite, and what outlasts one turn of it. The
// opcodes are no stable interface: query_test.cc has a query for each rule.
#include "sql/internal/stateless.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "sql/internal/virtual_table.h"

namespace moldau::sql::internal {
namespace {

struct Instruction {
  std::string opcode;
  int cursor = 0;  // P1
  int jump = 0;    // P2
  bool begins_stream = false;
};

Result<std::vector<Instruction>> program_of(sqlite3* database, std::string_view sql) {
  const Statement listing = TRY(prepare(database, "EXPLAIN " + std::string(sql)));
  sqlite3_stmt* line = listing.get();
  std::vector<Instruction> program;
  while (sqlite3_step(line) == SQLITE_ROW) {
    Instruction one{.opcode = std::string(column_text(line, 1)),
                    .cursor = sqlite3_column_int(line, 2),
                    .jump = sqlite3_column_int(line, 3)};
    one.begins_stream = one.opcode == "VFilter" && column_text(line, 5).ends_with(kStreamPlan);
    program.push_back(std::move(one));
  }
  if (sqlite3_reset(line) != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
  return program;
}

// Empty when there is none.
std::string state_in(const std::vector<Instruction>& program, const base::TopicName& stream) {
  const auto passes = std::ranges::count_if(program, &Instruction::begins_stream);
  if (passes > 1) return "it reads " + stream.value() + " more than once";
  const auto begin = std::ranges::find_if(program, &Instruction::begins_stream);
  const auto end = std::find_if(begin, program.end(), [&](const Instruction& one) {
    return one.opcode == "VNext" && one.cursor == begin->cursor;
  });
  if (end == program.end()) return "its rows do not come from " + stream.value();
  std::set<int> outlasting;  // cursors of temporary tables
  for (auto one = program.begin(); one != program.end(); ++one) {
    const bool inside = one > begin && one < end;
    if (one->opcode == "OpenEphemeral" && one < begin) outlasting.insert(one->cursor);
    if (one->opcode == "ResultRow" && !inside) {
      return "it aggregates, groups, sorts or unites the rows of " + stream.value();
    }
  }
  for (auto one = begin; one != end; ++one) {
    if (one->opcode == "DecrJumpZero" && one->jump > end - program.begin()) return "it has a LIMIT";
    if (one->opcode == "IdxInsert" && outlasting.contains(one->cursor)) {
      return "it has a DISTINCT, a RIGHT JOIN or a FULL JOIN";
    }
  }
  return {};
}

}  // namespace

Result<void> check_stateless(sqlite3* database, std::string_view sql,
                             const base::TopicName& stream) {
  const std::string state = state_in(TRY(program_of(database, sql)), stream);
  if (state.empty()) return {};
  return fail(ErrorKind::kQuery,
              "a continuous query sees one record at a time, and this one needs state across "
              "records: " +
                  state +
                  ". Run it once, without --follow and --into, or use Kafka Streams, Spark or "
                  "Flink: see docs/using/patterns.md and examples/analytics");
}

}  // namespace moldau::sql::internal
