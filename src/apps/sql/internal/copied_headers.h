// Finds the schema header of a key or value that a continuous query only copies. SQLite hands on
// bytes alone, so they are compared with those that the tables have given for this record.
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

// Of one record of the stream. Further ones go to a temporary file.
inline constexpr std::size_t kCopiedHeadersMax = 65'536;

class CopiedHeaders {
 public:
  // Notes which columns of the result are a table's own.
  void open(sqlite3_stmt* statement);
  void begin_record() {
    given_.clear();
    spill_.reset();
  }
  // For each key or value that SQLite gets.
  [[nodiscard]] Result<void> note(const base::TopicName& topic, const Row& row, Column part);

  // Of the bytes in a column of the result, which become `part` of a record.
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
    std::int64_t hash = 0;  // of the bytes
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

  std::vector<std::optional<Place>> origins_;  // by column; nothing for an expression
  std::set<Given> given_;
  std::unique_ptr<Spill> spill_;  // null while given_ has room
};

}  // namespace moldau::sql::internal
