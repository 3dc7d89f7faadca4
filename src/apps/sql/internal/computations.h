// What a query's arithmetic, casts and functions make of their operands, and the doubts about that.
#pragma once

#include "sql/internal/comparisons.h"

namespace moldau::sql::internal {

class Computations {
 public:
  Computations(Findings& findings, Comparisons& comparisons)
      : findings_(&findings), comparisons_(&comparisons) {}

  // `operation` is the first letter of the opcode.
  Origin computed(char operation, const Origin& left, const Origin& right);
  Origin cast(const Origin& origin, int affinity);
  // `whole_name` is as the program has it, as in max(1); `a` and `b` are the first arguments.
  Origin called(const std::string& whole_name, const Origin& a, const Origin& b);
  void as_text(const Origin& origin);
  void tested(const Origin& condition);
  // `quoted`: it is read with ->.
  Origin field(const Origin& path, bool quoted);
  // At the program's end: only then is it known which quotients are meant to be whole.
  void doubt_divisions();

 private:
  struct Division {
    std::vector<Sign> signs;
    std::optional<double> divisor;
    bool meant = false;
  };

  Origin as_number(const Origin& origin);
  Origin called_for_time(const std::string& name, const Origin& a, const Origin& b);
  void doubt_duration(const Origin& left, const Origin& right);
  void mean_division(const Origin& origin);
  static Origin computed_time(char operation, const Origin& a, const Origin& b);

  Findings* findings_;
  Comparisons* comparisons_;
  std::vector<Division> divisions_;
};

}  // namespace moldau::sql::internal
