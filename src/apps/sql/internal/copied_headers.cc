#include "sql/internal/copied_headers.h"

#include <algorithm>

#include "base/result.h"
#include "sql/internal/decoding.h"

namespace moldau::sql::internal {

void CopiedHeaders::open(sqlite3_stmt* statement) {
  for (int i = 0; i < sqlite3_column_count(statement); ++i) {
    const char* table = sqlite3_column_table_name(statement, i);
    const char* column = sqlite3_column_origin_name(statement, i);
    std::optional<Place>& origin = origins_.emplace_back();
    if (table == nullptr || column == nullptr) continue;
    origin = Place{.topic = table, .part = std::string_view(column) == "key" ? kKey : kValue};
  }
}

Result<void> CopiedHeaders::note(const base::TopicName& topic, const Row& row, Column part) {
  const std::optional<base::Bytes> header = schema_header_of(row, part);
  const std::optional<base::Bytes> bytes = part == kKey ? row.record.key : row.record.value;
  if (!header || !bytes) return {};
  const std::string_view text = base::as_text(*bytes);
  Given given{.hash = hash_of_bytes(text),
              .place = {.topic = topic.value(), .part = part},
              .header = std::string(base::as_text(*header)),
              .binary = !text.starts_with('{') || !is_text(*bytes)};
  if (given_.size() >= kCopiedHeadersMax) return spill(given);
  given_.insert(std::move(given));
  return {};
}

Result<void> CopiedHeaders::spill(const Given& given) {
  if (spill_ == nullptr) {
    auto made = std::make_unique<Spill>();
    made->database = TRY(open_database());
    sqlite3* database = made->database.get();
    TRY(execute(database,
                "BEGIN; CREATE TABLE g(hash, topic, part, header, is_binary, "
                "UNIQUE (hash, topic, part, header)); CREATE INDEX b ON g(header, is_binary)"));
    made->insert = TRY(prepare(database, "INSERT OR IGNORE INTO g VALUES (?, ?, ?, ?, ?)"));
    made->by_hash =
        TRY(prepare(database, "SELECT topic, part, header, is_binary FROM g WHERE hash = ?"));
    made->binary_by_header =
        TRY(prepare(database, "SELECT 1 FROM g WHERE header = ? AND is_binary = 1"));
    spill_ = std::move(made);
  }
  sqlite3_stmt* insert = spill_->insert.get();
  sqlite3_bind_int64(insert, 1, given.hash);
  bind_bytes(insert, 2, base::as_bytes(given.place.topic));
  sqlite3_bind_int(insert, 3, given.place.part);
  bind_bytes(insert, 4, base::as_bytes(given.header));
  sqlite3_bind_int(insert, 5, given.binary ? 1 : 0);
  sqlite3_step(insert);
  if (sqlite3_reset(insert) == SQLITE_OK) return {};
  return last_error(spill_->database.get(), ErrorKind::kFailed);
}

Result<std::vector<CopiedHeaders::Given>> CopiedHeaders::given_with(std::int64_t hash) const {
  std::vector<Given> found;
  for (auto at = given_.lower_bound({.hash = hash}); at != given_.end() && at->hash == hash; ++at) {
    found.push_back(*at);
  }
  if (spill_ == nullptr) return found;
  sqlite3_stmt* select = spill_->by_hash.get();
  sqlite3_bind_int64(select, 1, hash);
  while (sqlite3_step(select) == SQLITE_ROW) {
    found.push_back({.hash = hash,
                     .place = {.topic = std::string(column_text(select, 0)),
                               .part = static_cast<Column>(sqlite3_column_int(select, 1))},
                     .header = std::string(column_text(select, 2)),
                     .binary = sqlite3_column_int(select, 3) != 0});
  }
  if (sqlite3_reset(select) == SQLITE_OK) return found;
  return last_error(spill_->database.get(), ErrorKind::kFailed);
}

Result<std::optional<std::string>> CopiedHeaders::header_of(std::size_t column, Column part,
                                                            base::Bytes bytes) const {
  std::optional<std::string> header;
  if (given_.empty()) return header;
  const std::vector<Given> alike = TRY(given_with(hash_of_bytes(base::as_text(bytes))));
  const std::optional<Place>& origin = origins_[column];
  for (const Given& one : alike) {
    // Text that is computed for a key may equal a value by chance.
    if (origin ? one.place != *origin : one.place.part != part && is_text(bytes)) continue;
    if (header && *header != one.header) {
      return fail(ErrorKind::kRecord,
                  "an expression copies bytes that two keys or values have, under different schema "
                  "headers; select one of those columns by itself");
    }
    header = one.header;
  }
  return header;
}

Result<bool> CopiedHeaders::describes_binary(std::string_view header) const {
  bool found = std::ranges::any_of(
      given_, [header](const Given& one) { return one.binary && one.header == header; });
  if (found || spill_ == nullptr) return found;
  sqlite3_stmt* select = spill_->binary_by_header.get();
  bind_bytes(select, 1, base::as_bytes(header));
  found = sqlite3_step(select) == SQLITE_ROW;
  if (sqlite3_reset(select) == SQLITE_OK) return found;
  return last_error(spill_->database.get(), ErrorKind::kFailed);
}

}  // namespace moldau::sql::internal
