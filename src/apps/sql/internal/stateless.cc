// Finds the loop over the stream in a program of SQLite, and what outlasts one turn of it.
#include "sql/internal/stateless.h"

#include <algorithm>
#include <set>
#include <string>

#include "base/result.h"
#include "sql/internal/program.h"

namespace moldau::sql::internal {
namespace {

// Empty when there is none.
std::string state_in(const Program& program, const base::TopicName& stream) {
  const auto begins_stream = [](const Instruction& one) { return one.begins(kStreamPlan); };
  const auto passes = std::ranges::count_if(program, begins_stream);
  if (passes > 1) return "it reads " + stream.value() + " more than once";
  const auto begin = std::ranges::find_if(program, begins_stream);
  const auto end = std::find_if(begin, program.end(), [&](const Instruction& one) {
    return one.opcode == "VNext" && one.p1 == begin->p1;
  });
  if (end == program.end()) return "its rows do not come from " + stream.value();
  std::set<int> outlasting;  // cursors of temporary tables
  for (auto one = program.begin(); one != program.end(); ++one) {
    const bool inside = one > begin && one < end;
    if (one->opcode == "OpenEphemeral" && one < begin) outlasting.insert(one->p1);
    if (one->opcode == "ResultRow" && !inside) {
      return "it aggregates, groups, sorts or unites the rows of " + stream.value();
    }
  }
  for (auto one = begin; one != end; ++one) {
    if (one->opcode == "DecrJumpZero" && one->p2 > end - program.begin()) return "it has a LIMIT";
    if (one->opcode == "IdxInsert" && outlasting.contains(one->p1)) {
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
                  "Flink: see `moldau help docs/using/applications.md`");
}

}  // namespace moldau::sql::internal
