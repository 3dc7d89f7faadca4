#include "sql/internal/null_order.h"

#include <fmt/core.h>

#include "sql/internal/tokens.h"

namespace moldau::sql::internal {

bool leaves_null_order_open(std::string_view direction) {
  return std::ranges::none_of(tokens_of(direction),
                              [](const Token& word) { return word.is_one_of({"DESC", "NULLS"}); });
}

// Not a counter: SQLite sorts once for windows that are spelled alike.
std::string watched_for_null(std::string_view key, std::string_view sort) {
  return fmt::format("moldau_sorted({}, {})", key,
                     static_cast<std::uint16_t>(std::hash<std::string_view>()(sort)));
}

std::string ordering_by(const std::string& key, const std::string& direction) {
  return (leaves_null_order_open(direction) ? watched_for_null(key, key) : key) + direction;
}

Result<void> install_null_order(Functions& functions) {
  auto watch = [&functions, began_with_null = std::map<std::uint16_t, bool>()](
                   const Call& call) mutable -> Result<void> {
    sqlite3_result_value(call.result, call.arguments[0]);
    const bool null = sqlite3_value_type(call.arguments[0]) == SQLITE_NULL;
    const auto sort = static_cast<std::uint16_t>(sqlite3_value_int(call.arguments[1]));
    if (began_with_null.try_emplace(sort, null).first->second != null &&
        !functions.has_warned("null order")) {
      functions.warn("null order",
                     "ORDER BY puts NULL before all values, where DuckDB and "
                     "PostgreSQL put it last; write NULLS LAST or NULLS FIRST");
    }
    return {};
  };
  return functions.define("moldau_sorted", 2, std::move(watch));
}

}  // namespace moldau::sql::internal
