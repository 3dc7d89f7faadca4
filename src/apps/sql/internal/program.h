// The program that SQLite compiles of a query, in which no subquery, view or alias hides anything.
// Its opcodes are no stable interface: each rule that reads them has a query in a test.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/database.h"

namespace moldau::sql::internal {

// Each ends the plan that a program shows where it begins a pass over a topic.
inline constexpr std::string_view kStreamPlan = "stream";
inline constexpr std::string_view kWholePlan = "whole";  // no index narrows it

struct Instruction {
  std::string opcode;
  int p1 = 0;
  int p2 = 0;
  int p3 = 0;
  std::string p4;
  int p5 = 0;

  [[nodiscard]] bool begins(std::string_view plan) const {
    return opcode == "VFilter" && p4.ends_with(plan);
  }
};
using Program = std::vector<Instruction>;

[[nodiscard]] Result<Program> program_of(sqlite3* database, std::string_view sql);

struct PlanSummary {
  int whole_passes = 0;
  int repeated_passes = 0;  // those of them that run for each row of another table
  int automatic_indexes = 0;
};
[[nodiscard]] Result<PlanSummary> plan_of(sqlite3* database, std::string_view sql);

}  // namespace moldau::sql::internal
