// Turns a stream of CSV into records: a JSON object for each row, with the header's names. It
// buffers only the text that has not become a record yet. An input that is ambiguous gives an error
// or a warning with its line. The results do not depend on the pieces in which the text arrives.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cmd/moldau/records/csv_dialect.h"
#include "cmd/moldau/records/csv_json.h"
#include "cmd/moldau/records/csv_row.h"

namespace moldau::cmd::csv {

struct ReaderOptions {
  std::string name;  // of the input, for messages
  std::optional<std::string> key_column;
  Dialect dialect = Dialect::kUnknown;
  Typing key;  // how keys are encoded; without a schema the key is the field's plain text, not JSON
  Typing value;
};

struct Record {
  std::optional<std::string_view> key;
  std::string_view value;
};

struct Warning {
  std::string place;
  std::string text;
};

class Reader {
 public:
  explicit Reader(ReaderOptions options) : options_(std::move(options)) {}

  // Takes the next piece of the input, which is UTF-8.
  void append(std::string_view text);
  // Says that the input has ended.
  void finish() {
    is_complete_ = true;
    lacks_line_end_ = false;
  }
  // Returns the next record, which is valid until the next call. Returns nullopt if more input is
  // needed, and at the end. An error message begins with the input's name and line, and ends the
  // reading.
  [[nodiscard]] std::expected<std::optional<Record>, std::string> next();
  // Returns the warnings since the last call. Each kind of warning is given once per input.
  [[nodiscard]] std::vector<Warning> take_warnings() { return std::exchange(warnings_, {}); }
  // Returns where the row of the last record begins, for example "orders.csv, line 17".
  [[nodiscard]] std::string place() const { return place_of(line_); }
  [[nodiscard]] std::uint64_t line() const { return line_; }
  [[nodiscard]] bool is_at_row() const { return header_line_ > 0 && line_ > header_line_; }

 private:
  template <class T>
  using Result = std::expected<T, std::string>;

  enum class WarningKind : std::uint8_t {
    kTitle,
    kOneColumn,
    kRepeatedHeader,
    kSecondHeader,
    kNoHeader,
    kEmptyRow,
    kTotal,
    kRounded,
    kZoneless,
    kThousands,
    kCutOff,
    kNoRows,
  };

  [[nodiscard]] Text rest() const { return {std::string_view(text_).substr(at_), is_complete_}; }
  [[nodiscard]] std::string place_of(std::uint64_t line) const;
  [[nodiscard]] std::unexpected<std::string> fail(std::string_view why) const;
  void warn(WarningKind kind, std::uint64_t line, std::string text);
  void pass_row();

  [[nodiscard]] bool guesses() const { return options_.dialect == Dialect::kUnknown; }
  [[nodiscard]] std::string escape_advice() const;

  [[nodiscard]] Result<std::optional<Record>> read_record();
  [[nodiscard]] Result<bool> pass_titles();
  [[nodiscard]] bool skips_empty_row();
  [[nodiscard]] Result<void> take_header();
  [[nodiscard]] Result<void> check_header();
  [[nodiscard]] Result<bool> repeats_header();
  [[nodiscard]] Result<void> take_fields();
  void warn_of_doubts(const JsonWriter& writer);
  void warn_of_fields();
  [[nodiscard]] Result<Record> make_record();
  [[nodiscard]] Result<void> check_end();

  ReaderOptions options_;
  std::string text_;
  std::size_t at_ = 0;  // how many bytes of `text_` have been read
  bool is_complete_ = false;
  // No row can have become whole since the last attempt. Without this, a long row would be split
  // again for each piece.
  bool lacks_line_end_ = false;
  std::uint64_t line_ = 1;
  std::uint64_t next_line_ = 1;  // the number of the line at `at_`

  std::string separators_{kSeparators};
  bool has_declared_separator_ = false;
  Conventions conventions_{options_.dialect};
  std::uint64_t header_line_ = 0;    // 0 until the header is found
  std::vector<std::string> header_;  // all column names, including empty ones
  std::vector<std::string> names_;   // the column names that are not empty
  std::set<std::string, std::less<>> known_names_;
  std::optional<std::size_t> key_at_;  // the index of the key column in `names_`
  std::optional<JsonWriter> key_writer_;
  std::optional<JsonWriter> value_writer_;

  Row row_;
  std::vector<std::string> fields_;  // one for each of `names_`
  std::vector<Given> given_;         // likewise
  std::uint64_t records_ = 0;
  // The first record's fields, kept until the second record is read.
  std::vector<std::string> first_fields_;
  std::uint64_t first_line_ = 0;
  std::set<WarningKind> warned_;
  std::vector<Warning> warnings_;
};

}  // namespace moldau::cmd::csv
