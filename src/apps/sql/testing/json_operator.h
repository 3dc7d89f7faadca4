// Our functions that read JSON and SQLite's own, for tests that compare the two.
#pragma once

#include <string>

#include "base/assert.h"
#include "sql/internal/json_field.h"

namespace moldau::sql::testing {

class JsonOperator final : private Observer {
 public:
  explicit JsonOperator(bool ours) : database_(*internal::open_database()) {
    ASSERT(functions_.open(database_.get()).has_value());
    ASSERT(!ours || fields_.install().has_value());
    // json_array() shows whether a result counts as JSON or as text.
    statement_ = *internal::prepare(
        database_.get(),
        "SELECT json_array(?1 ->> ?2, ?1 -> ?2, json_extract(?1, ?2), json_extract(?1, ?2, '$.b'), "
        "json_type(?1, ?2), json_array_length(?1, ?2), json_valid(?1), json_remove(?1, '$.b.a'), "
        "json_set(?1, '$.b.a', ?2, '$.z', 1e20, '$.a', json('[ 1 ]')), json_set(?1, '$.b.z', "
        "NULL), "
        "(SELECT json_group_array(json_array(value, type, atom)) FROM json_each(?1, ?2)), "
        "(SELECT json_group_array(json_array(key, type, atom, fullkey, path)) FROM "
        "json_tree(?1)))");
  }

  // Nothing after an error.
  std::optional<std::string> operator()(const std::string& document, const std::string& path) {
    sqlite3_stmt* statement = statement_.get();
    sqlite3_bind_text64(statement, 1, document.data(), document.size(), SQLITE_STATIC, SQLITE_UTF8);
    sqlite3_bind_text64(statement, 2, path.data(), path.size(), SQLITE_STATIC, SQLITE_UTF8);
    std::optional<std::string> result;
    if (sqlite3_step(statement) == SQLITE_ROW) result = internal::column_text(statement, 0);
    sqlite3_reset(statement);
    return result;
  }

  // Where ours are meant to give what SQLite's give: they differ for escapes, for what may stand
  // around a document, and in which paths they take.
  static bool comparable(std::string_view document, std::string_view path) {
    const std::string both = std::string(document).append(path);
    return is_text(base::as_bytes(both)) && !both.contains('\\') &&
           !both.contains("\xEF\xBB\xBF") && !internal::json_text_in(document).empty() &&
           !path.contains("[-") &&
           (path == "$" || path.starts_with("$.") || path.starts_with("$[")) &&
           internal::JsonPath::parse(path).has_value();
  }

 private:
  void notice(const std::string&) override {}
  bool carry_on(const Progress&) override { return true; }

  internal::Functions functions_{*this};
  internal::JsonFields fields_{functions_, 1};
  internal::Database database_;
  internal::Statement statement_;
};

}  // namespace moldau::sql::testing
