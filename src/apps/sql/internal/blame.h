// Decides which errors of a running query are the fault of the query's text. Any other error is
// blamed on the record, so that no record can stop a correct query that has a dead-letter topic.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/syntax.h"

namespace moldau::sql::internal {

// The SQLite errors that one query's text causes, whatever the record holds. include() tests
// whether an error message is one of them. SQLite finds such a mistake only when it runs the SQL
// function that has it, and inside a CASE that may happen for only a few records.
class OwnErrors {
 public:
  OwnErrors() = default;
  explicit OwnErrors(const syntax::Tree& tree);

  [[nodiscard]] bool include(std::string_view message) const;

 private:
  // Whether the query computes a JSON path; assumed if there is no syntax tree.
  bool computes_path_ = true;
  // The beginnings of the error messages that the query's literals cause.
  std::vector<std::string> of_literals_;
};

}  // namespace moldau::sql::internal
