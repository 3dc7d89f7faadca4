#include "sql/internal/copied_headers.h"

#include <algorithm>

#include "serde/framing.h"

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

void CopiedHeaders::note(const base::TopicName& topic, const Row& row, Column part) {
  if (row.record.header_count == 0) return;
  const std::string_view name = part == kKey ? serde::kKeySchemaHeader : serde::kValueSchemaHeader;
  std::optional<base::Bytes> last;
  for (const record::HeaderView& header : row.record.headers()) {
    if (header.key == name) last = header.value;
  }
  const std::optional<base::Bytes> bytes = part == kKey ? row.record.key : row.record.value;
  if (!last || !bytes) return;
  if (given_.size() >= kCopiedHeadersMax) given_.clear();
  const std::string_view text = base::as_text(*bytes);
  given_.insert({.hash = std::hash<std::string_view>()(text),
                 .place = {.topic = topic.value(), .part = part},
                 .header = std::string(base::as_text(*last)),
                 .binary = !text.starts_with('{') || !is_text(*bytes)});
}

Result<std::optional<std::string>> CopiedHeaders::header_of(std::size_t column, Column part,
                                                            base::Bytes bytes) const {
  std::optional<std::string> header;
  if (given_.empty()) return header;
  const std::size_t hash = std::hash<std::string_view>()(base::as_text(bytes));
  const std::optional<Place>& origin = origins_[column];
  for (auto at = given_.lower_bound({.hash = hash}); at != given_.end() && at->hash == hash; ++at) {
    // Text that is computed for a key may equal a value by chance.
    if (origin ? at->place != *origin : at->place.part != part && is_text(bytes)) continue;
    if (header && *header != at->header) {
      return fail(ErrorKind::kRecord,
                  "an expression copies bytes that two keys or values have, under different schema "
                  "headers; select one of those columns by itself");
    }
    header = at->header;
  }
  return header;
}

bool CopiedHeaders::describes_binary(std::string_view header) const {
  return std::ranges::any_of(
      given_, [header](const Given& one) { return one.binary && one.header == header; });
}

}  // namespace moldau::sql::internal
