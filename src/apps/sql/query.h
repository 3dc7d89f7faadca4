// Query is one SELECT of SQLite in which each topic is a table with the columns partition, offset,
// timestamp, key, value and headers. `latest.TOPIC` has only the newest record of each key. One
// thread; the Source and the Observer outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/source.h"

namespace moldau::sql {

namespace internal {
class CopiedHeaders;
}  // namespace internal

struct Value {
  enum class Type : std::uint8_t {
    kNull,
    kInteger,
    kReal,
    kText,
    kBlob,
    kDecimal,  // a number of JSON that is no integer of 64 bits
    kJson,     // a field that is true, false, an array or an object
  };
  Type type = Type::kNull;
  std::int64_t integer = 0;
  double real = 0;
  std::string_view bytes;  // of the last four; text need not be UTF-8
};

// What the query's text tells of a column, unless it is NULL.
enum class ColumnForm : std::uint8_t { kAny, kText, kLiteral };

// Takes the first statement, with its semicolon, from the text; nothing while it is incomplete.
[[nodiscard]] std::optional<std::string> take_statement(std::string& text);

class Query {
 public:
  enum class Mode : std::uint8_t {
    kOnce,  // over the records that the topics have when it is prepared
    // For one record of the first table, the stream, at a time. Other tables are `latest`.
    kContinuous,
  };

  // Null for a text that has only comments.
  [[nodiscard]] static Result<std::unique_ptr<Query>> prepare(Source& source, Observer& observer,
                                                              std::string_view sql, Mode mode);
  ~Query();

  [[nodiscard]] const std::vector<std::string>& columns() const;
  [[nodiscard]] const Progress& progress() const;
  // All that it reads, each once.
  [[nodiscard]] std::vector<base::TopicName> topics() const;
  // False after the last row. The error names the records that the query was at. No row is
  // given once the result is known to be wrong.
  [[nodiscard]] Result<bool> step();
  // Both are valid until the next step(). bytes() gives a number with all its digits.
  [[nodiscard]] Value value(std::size_t column) const;
  [[nodiscard]] std::optional<base::Bytes> bytes(std::size_t column) const;
  // Tells the Observer, once for each subject.
  void warn(std::string_view subject, const std::string& text);

  // Of a continuous query.
  [[nodiscard]] const base::TopicName& stream() const;
  // Before the rows of a chunk: tables then hold all that was committed before those were fetched.
  // To be called with an empty chunk too, now and then.
  [[nodiscard]] Result<void> prepare_for(const Chunk& chunk);
  // The next steps give the rows that this record makes.
  void begin(const Row& row);
  // After the last record: gives the warnings that were waiting for more records.
  void finish();
  [[nodiscard]] internal::CopiedHeaders& copied_headers();
  // While true, it is the query's error and not the record's to take bytes for JSON that decode()
  // could read, or to compare values that cannot agree.
  void suspect_query(bool suspected);
  [[nodiscard]] ColumnForm form_of(std::size_t column) const;

 private:
  struct State;
  explicit Query(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace moldau::sql
