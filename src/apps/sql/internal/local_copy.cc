// The table and the indexes of a local copy.
#include "sql/internal/local_copy.h"

#include <fmt/core.h>

#include "base/result.h"

namespace moldau::sql::internal {

class LocalCopy::CopiedRows final : public Rows {
 public:
  CopiedRows(Statement statement, std::vector<Statement>& idle)
      : statement_(std::move(statement)), idle_(&idle) {}
  ~CopiedRows() override {
    sqlite3_reset(statement_.get());
    idle_->push_back(std::move(statement_));
  }

  Result<const Row*> next() override {
    sqlite3_stmt* from = statement_.get();
    const int code = sqlite3_step(from);
    if (code == SQLITE_DONE) return nullptr;
    if (code != SQLITE_ROW) return last_error(sqlite3_db_handle(from), ErrorKind::kFailed);
    row_ = {.partition = base::PartitionIndex(sqlite3_column_int(from, 0)),
            .record = {.offset = base::Offset(sqlite3_column_int64(from, 1)),
                       .timestamp = base::Timestamp(sqlite3_column_int64(from, 2)),
                       .key = column_bytes(from, 3),
                       .value = column_bytes(from, 4),
                       .header_count = sqlite3_column_int(from, 5),
                       .header_bytes = column_bytes(from, 6).value_or(base::Bytes())}};
    return &row_;
  }

 private:
  Statement statement_;
  std::vector<Statement>* idle_;
  Row row_;
};

Result<std::unique_ptr<LocalCopy>> LocalCopy::create(bool latest, std::size_t probes) {
  std::unique_ptr<LocalCopy> copy(new LocalCopy(TRY(open_database()), latest));
  sqlite3* database = copy->database_.get();
  // One transaction that never ends: nothing here has to outlast the process.
  TRY(execute(database, "BEGIN; CREATE TABLE r(p, o, t, k, v, header_count, headers)"));
  if (latest) TRY(execute(database, "CREATE UNIQUE INDEX by_key ON r(k, p)"));
  std::string insert = "REPLACE INTO r VALUES (?, ?, ?, ?, ?, ?, ?";
  for (std::size_t i = 0; i < probes; ++i) {
    TRY(execute(database,
                fmt::format("ALTER TABLE r ADD m{0}; CREATE INDEX by_m{0} ON r(m{0})", i)));
    insert += ", ?";
  }
  copy->insert_ = TRY(prepare(database, insert + ")"));
  if (!latest)
    TRY(execute(database, "CREATE INDEX by_key ON r(k); CREATE INDEX by_place ON r(p, o)"));
  return copy;
}

Result<void> LocalCopy::add(const Row& row, std::span<const std::optional<ProbeHash>> hashes) {
  const record::RecordView& record = row.record;
  if (latest_ && !record.key) return {};
  sqlite3_stmt* insert = insert_.get();
  sqlite3_bind_int(insert, 1, row.partition.value());
  sqlite3_bind_int64(insert, 2, record.offset.value());
  sqlite3_bind_int64(insert, 3, record.timestamp.value());
  bind_bytes(insert, 4, record.key);
  bind_bytes(insert, 5, record.value);
  sqlite3_bind_int(insert, 6, record.header_count);
  bind_bytes(insert, 7, record.header_bytes);
  for (int at = 8; const std::optional<ProbeHash>& hash : hashes) {
    hash ? sqlite3_bind_int64(insert, at++, *hash) : sqlite3_bind_null(insert, at++);
  }
  sqlite3_step(insert);
  if (sqlite3_reset(insert) != SQLITE_OK) return last_error(database_.get(), ErrorKind::kFailed);
  return {};
}

Result<void> LocalCopy::drop_below(std::size_t partition, base::Offset start) {
  const std::string sql = "DELETE FROM r WHERE p = " + std::to_string(partition) + " AND o < " +
                          std::to_string(start.value());
  return execute(database_.get(), sql);
}

Result<Statement> LocalCopy::statement_for(std::size_t access) {
  if (std::vector<Statement>& idle = idle_[access]; !idle.empty()) {
    Statement statement = std::move(idle.back());
    idle.pop_back();
    return statement;
  }
  std::string sql = "SELECT * FROM r WHERE ";
  sql += access == kByKey ? "k = ?1" : access == kByPlace ? "p = ?1 AND o BETWEEN ?2 AND ?3" : "1";
  if (access >= kByProbe)
    sql += fmt::format(" AND m{} IN (?1, {})", access - kByProbe, kAlwaysGiven);
  if (latest_) {
    // Offsets do not compare between partitions. This is the rule of the brokers' key index.
    sql +=
        " AND v IS NOT NULL AND NOT EXISTS (SELECT 1 FROM r AS other WHERE other.k = r.k"
        " AND other.p <> r.p AND (other.t, other.p) > (r.t, r.p))";
  }
  return prepare(database_.get(), sql);
}

Result<std::unique_ptr<Rows>> LocalCopy::open(const Filter& filter) {
  const bool by_place = !latest_ && filter.partition.low == filter.partition.high;
  const std::size_t access = filter.key     ? kByKey
                             : filter.probe ? kByProbe + *filter.probe
                             : by_place     ? kByPlace
                                            : kAll;
  Statement statement = TRY(statement_for(access));
  if (filter.key) {
    sqlite3_bind_blob64(statement.get(), 1, filter.key->data(), filter.key->size(),
                        SQLITE_TRANSIENT);
  } else if (filter.probe) {
    sqlite3_bind_int64(statement.get(), 1, filter.hash);
  } else if (by_place) {
    sqlite3_bind_int64(statement.get(), 1, filter.partition.low);
    sqlite3_bind_int64(statement.get(), 2, filter.offset.low);
    sqlite3_bind_int64(statement.get(), 3, filter.offset.high);
  }
  return std::make_unique<CopiedRows>(std::move(statement), idle_[access]);
}

}  // namespace moldau::sql::internal
