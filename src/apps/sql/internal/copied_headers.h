// When a continuous query copies a key or value unchanged to its output, this finds the record
// header that names its schema. SQLite passes on nothing but the bytes, so they are compared with
// the keys and values that SQLite has read from the topics for the current input record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/database.h"
#include "sql/internal/rows.h"

namespace moldau::sql::internal {

// How many headers are kept in memory for one input record. Further ones go to a temporary file.
inline constexpr std::size_t kCopiedHeadersMax = 65'536;

class CopiedHeaders {
 public:
  // Notes which result columns of the statement come straight from a table's column.
  void open(sqlite3_stmt* statement);
  void begin_record() {
    given_.clear();
    spill_.reset();
  }
  // Remembers the schema header of the row's key or value. Call it for each one that SQLite reads.
  [[nodiscard]] Result<void> note(const base::TopicName& topic, const Row& row, Column part);

  // Returns the schema header that came with `bytes`, or nullopt if none did. The bytes are from
  // result column `column`, and become the `part` (key or value) of an output record. Fails if the
  // same bytes came with different headers.
  [[nodiscard]] Result<std::optional<std::string>> header_of(std::size_t column, Column part,
                                                             base::Bytes bytes) const;
  // Whether a key or value that is no JSON object came with this header.
  [[nodiscard]] Result<bool> describes_binary(std::string_view header) const;

 private:
  struct Place {
    std::string topic;
    Column part = kKey;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  struct Given {
    std::int64_t hash = 0;  // the hash of the key or value
    Place place;
    std::string header;
    bool binary = false;
    friend auto operator<=>(const Given&, const Given&) = default;
  };
  struct Spill {
    Database database;
    Statement insert;
    Statement by_hash;
    Statement binary_by_header;
  };

  [[nodiscard]] Result<void> spill(const Given& given);
  [[nodiscard]] Result<std::vector<Given>> given_with(std::int64_t hash) const;

  // The table column behind each result column; nullopt for an expression.
  std::vector<std::optional<Place>> origins_;
  std::set<Given> given_;
  std::unique_ptr<Spill> spill_;  // null while given_ has room
};

}  // namespace moldau::sql::internal
