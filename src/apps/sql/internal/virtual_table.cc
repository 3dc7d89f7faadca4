// The callbacks of SQLite's interface for virtual tables: plans, passes, columns.
#include "sql/internal/virtual_table.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include <fmt/core.h>

#include "base/result.h"

namespace moldau::sql::internal {
namespace {

enum Column : std::uint8_t { kPartition, kOffset, kTimestamp, kKey, kValue, kHeaders };
constexpr const char* kTableSchema =
    R"(CREATE TABLE x("partition" INTEGER, "offset" INTEGER, timestamp INTEGER, "key" TEXT, )"
    R"(value TEXT, headers TEXT, PRIMARY KEY ("partition", "offset")) WITHOUT ROWID)";

struct TableHandle : sqlite3_vtab {
  VirtualTables* all = nullptr;
  Table* table = nullptr;
};

struct PassHandle : sqlite3_vtab_cursor {
  std::unique_ptr<Rows> rows;
  const Row* row = nullptr;

  [[nodiscard]] TableHandle& owner() const { return *static_cast<TableHandle*>(pVtab); }
};

int report(TableHandle& handle, const Error& error) {
  handle.all->failure = error;
  sqlite3_free(handle.zErrMsg);
  handle.zErrMsg = sqlite3_mprintf("%s", error.message.c_str());
  return SQLITE_ERROR;
}

// --- Plans --------------------------------------------------------------------------------------
// A plan is two characters for each condition that it uses: the column's digit and the comparison.

char comparison_of(unsigned char operation) {
  switch (operation) {
    case SQLITE_INDEX_CONSTRAINT_EQ:
      return '=';
    case SQLITE_INDEX_CONSTRAINT_GT:
      return '>';
    case SQLITE_INDEX_CONSTRAINT_GE:
      return ']';
    case SQLITE_INDEX_CONSTRAINT_LT:
      return '<';
    case SQLITE_INDEX_CONSTRAINT_LE:
      return '[';
    default:
      return 0;
  }
}

Result<bool> narrows(Table& table, sqlite3_index_info* info, int index) {
  const auto& condition = info->aConstraint[index];
  const char comparison = comparison_of(condition.op);
  const int column = condition.iColumn;
  if (condition.usable == 0 || comparison == 0 || column < kPartition || column > kKey)
    return false;
  // SQLite makes a pass for each value of an IN list.
  const bool list = sqlite3_vtab_in(info, index, -1) != 0;
  // Nothing narrows a stream, but filter_of() looks at what its times are compared with.
  if (table.kind() == Table::Kind::kStream && column != kTimestamp) return false;
  if (column == kKey) {
    if (comparison != '=' || sqlite3_stricmp(sqlite3_vtab_collation(info, index), "BINARY") != 0) {
      return false;
    }
    return !list || table.kind() == Table::Kind::kLatest || TRY(table.indexed());
  }
  if (column == kTimestamp) return !list;
  // Which record of a key is the newest does not depend on the conditions.
  return table.kind() == Table::Kind::kRecords;
}

int plan_pass(sqlite3_vtab* vtab, sqlite3_index_info* info) {
  auto& handle = *static_cast<TableHandle*>(vtab);
  Table& table = *handle.table;
  const bool stream = table.kind() == Table::Kind::kStream;
  std::string plan;
  // The floor keeps a lookup cheaper than a pass over a table that is still empty.
  double rows = stream ? 1 : std::max(1000.0, static_cast<double>(table.size()));
  for (int i = 0; i < info->nConstraint; ++i) {
    const Result<bool> used = narrows(table, info, i);
    if (!used) return report(handle, used.error());
    if (!*used) continue;
    const int column = info->aConstraint[i].iColumn;
    const char comparison = comparison_of(info->aConstraint[i].op);
    plan += {static_cast<char>('0' + column), comparison};
    info->aConstraintUsage[i].argvIndex = static_cast<int>(plan.size() / 2);
    const auto partitions = static_cast<double>(std::max<std::size_t>(table.ends().size(), 2));
    if (column == kKey) {
      rows = 1;
    } else if (comparison == '=' && column != kTimestamp) {
      rows = column == kOffset ? std::min(rows, partitions) : rows / partitions;
    } else {
      rows *= 0.7;
    }
  }
  info->estimatedRows = static_cast<sqlite3_int64>(std::max(rows, 1.0));
  info->estimatedCost = stream ? 1 : 10 + rows;
  if (stream) plan += kStreamPlan;
  info->idxStr = sqlite3_mprintf("%s", plan.c_str());
  info->needToFreeIdxStr = 1;
  return info->idxStr != nullptr ? SQLITE_OK : SQLITE_NOMEM;
}

// False for a value that is no number.
bool narrow(Interval& interval, char comparison, sqlite3_value* value) {
  const int type = sqlite3_value_numeric_type(value);
  if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) return false;
  // Beyond every offset and time, and far enough from an overflow.
  constexpr double kFar = 9e18;
  const double real = sqlite3_value_double(value);
  if (std::abs(real) > kFar) return true;
  const bool whole = type == SQLITE_INTEGER;
  const std::int64_t down =
      whole ? sqlite3_value_int64(value) : static_cast<std::int64_t>(std::floor(real));
  const std::int64_t up = whole ? down : static_cast<std::int64_t>(std::ceil(real));
  if (comparison != '<' && comparison != '[') {
    interval.low = std::max(interval.low, comparison == '>' ? down + 1 : up);
  }
  if (comparison != '>' && comparison != ']') {
    interval.high = std::min(interval.high, comparison == '<' ? up - 1 : down);
  }
  return true;
}

Result<Filter> filter_of(std::string_view plan, std::span<sqlite3_value*> values) {
  Filter filter;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const int column = plan[2 * i] - '0';
    const char comparison = plan[2 * i + 1];
    sqlite3_value* value = values[i];
    if (sqlite3_value_type(value) == SQLITE_NULL) return Filter{.partition = {.low = 1, .high = 0}};
    if (column == kKey) {
      const void* bytes = sqlite3_value_type(value) == SQLITE_BLOB ? sqlite3_value_blob(value)
                                                                   : sqlite3_value_text(value);
      filter.key = std::string_view(static_cast<const char*>(bytes),
                                    static_cast<std::size_t>(sqlite3_value_bytes(value)));
    } else if (column != kTimestamp) {
      narrow(column == kPartition ? filter.partition : filter.offset, comparison, value);
    } else if (!narrow(filter.timestamp, comparison, value)) {
      // To SQLite each text is greater than each number: the result would be wrong, and look right.
      return fail(ErrorKind::kQuery,
                  "the column timestamp counts milliseconds since 1970 and is compared with text; "
                  "write, for example, unixepoch('2026-01-31 12:00') * 1000");
    }
  }
  return filter;
}

// --- Passes -------------------------------------------------------------------------------------

int next_row(sqlite3_vtab_cursor* cursor) {
  auto& pass = *static_cast<PassHandle*>(cursor);
  const Result<const Row*> row = pass.rows->next();
  pass.row = row.value_or(nullptr);
  return row ? SQLITE_OK : report(pass.owner(), row.error());
}

int begin_pass(sqlite3_vtab_cursor* cursor, int, const char* plan, int count,
               sqlite3_value** values) {
  auto& pass = *static_cast<PassHandle*>(cursor);
  pass.row = nullptr;
  pass.rows.reset();
  const Result<Filter> filter = filter_of(plan, {values, static_cast<std::size_t>(count)});
  if (!filter) return report(pass.owner(), filter.error());
  Result<std::unique_ptr<Rows>> rows = pass.owner().table->open(*filter);
  if (!rows) return report(pass.owner(), rows.error());
  pass.rows = std::move(*rows);
  return next_row(cursor);
}

int open_pass(sqlite3_vtab* vtab, sqlite3_vtab_cursor** cursor) {
  static_cast<TableHandle*>(vtab)->all->stopped.clear();
  *cursor = std::make_unique<PassHandle>().release();
  return SQLITE_OK;
}

int close_pass(sqlite3_vtab_cursor* cursor) {
  const std::unique_ptr<PassHandle> pass(static_cast<PassHandle*>(cursor));
  if (pass->row == nullptr) return SQLITE_OK;
  pass->owner().all->stopped.push_back(
      {.table = pass->owner().table, .row = pass->row, .owner = std::move(pass->rows)});
  return SQLITE_OK;
}

// Always a copy: max() and others keep a value beyond its row.
void give_bytes(const std::optional<base::Bytes>& bytes, std::string& scratch,
                sqlite3_context* result) {
  if (!bytes) return;
  if (!is_text(*bytes)) {
    sqlite3_result_blob64(result, bytes->data(), bytes->size(), SQLITE_TRANSIENT);
    return;
  }
  // With its zero at the end, or each function that reads it would allocate to add one.
  scratch.assign(base::as_text(*bytes));
  sqlite3_result_text(result, scratch.c_str(), -1, SQLITE_TRANSIENT);
}

int give_column(sqlite3_vtab_cursor* cursor, sqlite3_context* result, int column) {
  const auto& pass = *static_cast<PassHandle*>(cursor);
  if (pass.row == nullptr) return SQLITE_OK;
  const record::RecordView& record = pass.row->record;
  switch (column) {
    case kPartition:
      sqlite3_result_int(result, pass.row->partition.value());
      break;
    case kOffset:
      sqlite3_result_int64(result, record.offset.value());
      break;
    case kTimestamp:
      sqlite3_result_int64(result, record.timestamp.value());
      break;
    case kHeaders:
      sqlite3_result_text(result, headers_json(record).c_str(), -1, SQLITE_TRANSIENT);
      break;
    default:
      give_bytes(column == kKey ? record.key : record.value, pass.owner().all->scratch, result);
  }
  return SQLITE_OK;
}

// --- Tables -------------------------------------------------------------------------------------

// The one argument, after the three names that SQLite passes, is the table's number.
int connect_table(sqlite3* database, void* tables, int count, const char* const* arguments,
                  sqlite3_vtab** vtab, char**) {
  auto* all = static_cast<VirtualTables*>(tables);
  const std::size_t number = count == 4 ? std::strtoul(arguments[3], nullptr, 10) : SIZE_MAX;
  if (number >= all->tables.size()) return SQLITE_ERROR;
  if (const int code = sqlite3_declare_vtab(database, kTableSchema); code != SQLITE_OK) return code;
  auto handle = std::make_unique<TableHandle>();
  handle->all = all;
  handle->table = all->tables[number].get();
  *vtab = handle.release();
  return SQLITE_OK;
}

int disconnect_table(sqlite3_vtab* vtab) {
  const std::unique_ptr<TableHandle> handle(static_cast<TableHandle*>(vtab));
  sqlite3_free(handle->zErrMsg);
  return SQLITE_OK;
}

// The name of the module is one that no topic can have: SQLite takes it for a table's, too.
constexpr const char* kModuleName = "kafka topic";
constexpr sqlite3_module kTopicModule{
    .iVersion = 1,
    .xCreate = &connect_table,
    .xConnect = &connect_table,
    .xBestIndex = &plan_pass,
    .xDisconnect = &disconnect_table,
    .xDestroy = &disconnect_table,
    .xOpen = &open_pass,
    .xClose = &close_pass,
    .xFilter = &begin_pass,
    .xNext = &next_row,
    .xEof = [](sqlite3_vtab_cursor* cursor) -> int {
      return static_cast<PassHandle*>(cursor)->row == nullptr;
    },
    .xColumn = &give_column,
};

}  // namespace

Result<void> VirtualTables::install(sqlite3* database) {
  if (sqlite3_create_module(database, kModuleName, &kTopicModule, this) == SQLITE_OK) return {};
  return last_error(database, ErrorKind::kFailed);
}

Result<void> VirtualTables::add(sqlite3* database, std::string_view schema,
                                std::unique_ptr<Table> table) {
  std::string name;
  for (const char letter : table->topic().view()) name.append(letter == '"' ? 2 : 1, letter);
  tables.push_back(std::move(table));
  return execute(database, fmt::format(R"(CREATE VIRTUAL TABLE {}."{}" USING "{}"({}))", schema,
                                       name, kModuleName, tables.size() - 1));
}

}  // namespace moldau::sql::internal
