// Where a query takes one value from several rows, SQLite picks any. With these functions the
// rewritten query fails unless all of those rows have the same value.
#include <memory>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {
namespace {

struct FirstValue {
  Kind kind = Kind::kNull;
  std::string text;
  std::int64_t integer = 0;
  double real = 0;
  bool varies = false;
};

void add_to_first_value(sqlite3_context* context, int, sqlite3_value** arguments) {
  auto* slot = static_cast<FirstValue**>(sqlite3_aggregate_context(context, sizeof(void*)));
  if (slot == nullptr) return sqlite3_result_error_nomem(context);
  const Typed value = Typed::plain(arguments[0]);
  if (*slot == nullptr) {
    *slot =
        std::make_unique<FirstValue>(value.kind, std::string(value.text), value.integer, value.real)
            .release();
  }
  FirstValue& first = **slot;
  first.varies = first.varies || value.kind != first.kind || value.text != first.text ||
                 value.integer != first.integer || value.real != first.real;
}

void give_whether_it_varies(sqlite3_context* context) {
  auto* slot = static_cast<FirstValue**>(sqlite3_aggregate_context(context, 0));
  const std::unique_ptr<FirstValue> first(slot != nullptr ? *slot : nullptr);
  sqlite3_result_int(context, first != nullptr && first->varies ? 1 : 0);
}

}  // namespace

Result<void> install_single_value(Functions& functions) {
  if (sqlite3_create_function(functions.database(), "moldau_varies", 1,
                              SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr, nullptr,
                              &add_to_first_value, &give_whether_it_varies) != SQLITE_OK) {
    return last_error(functions.database(), ErrorKind::kFailed);
  }
  // These two are conditions that always hold. Their first argument is that of moldau_varies().
  TRY(functions.define("moldau_grouped", 2, [&functions](const Call& call) -> Result<void> {
    if (sqlite3_value_int(call.arguments[0]) != 0) {
      functions.reject(Blame::kRecord,
                       fmt::format("{} is neither grouped nor aggregated, and has several values "
                                   "in one group; add it to GROUP BY, or put max() around it",
                                   call.text(1)));
    }
    sqlite3_result_int(call.result, 1);
    return {};
  }));
  return functions.define("moldau_one_row", 1, [&functions](const Call& call) -> Result<void> {
    if (sqlite3_value_int(call.arguments[0]) != 0) {
      functions.reject(Blame::kRecord,
                       "a subquery that stands for one value has found several; read latest.TOPIC "
                       "by its key, aggregate, or write LIMIT 1 to say that the first is meant");
    }
    sqlite3_result_int(call.result, 1);
    return {};
  });
}

}  // namespace moldau::sql::internal
