// The operator ->> with its short cut and without, for tests that compare the two.
#pragma once

#include <string>

#include "base/assert.h"
#include "sql/internal/json_field.h"

namespace moldau::sql::testing {

class JsonOperator {
 public:
  explicit JsonOperator(bool short_cut) : database_(*internal::open_database()) {
    ASSERT(!short_cut || internal::install_json_field(database_.get()).has_value());
    // json_array() shows whether the result counts as JSON or as text.
    statement_ = *internal::prepare(database_.get(),
                                    "SELECT quote(?1 ->> ?2) || ' ' || json_array(?1 ->> ?2)");
  }

  std::string operator()(const std::string& document, const std::string& path) {
    sqlite3_stmt* statement = statement_.get();
    sqlite3_bind_text64(statement, 1, document.data(), document.size(), SQLITE_STATIC, SQLITE_UTF8);
    sqlite3_bind_text64(statement, 2, path.data(), path.size(), SQLITE_STATIC, SQLITE_UTF8);
    const std::string result(sqlite3_step(statement) == SQLITE_ROW
                                 ? internal::column_text(statement, 0)
                                 : sqlite3_errmsg(database_.get()));
    sqlite3_reset(statement);
    return result;
  }

 private:
  internal::Database database_;
  internal::Statement statement_;
};

}  // namespace moldau::sql::testing
