// What the functions that we add to one connection of SQLite share: how they are defined, warn and
// fail, and how they call the function of SQLite that they replace. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "sql/internal/database.h"
#include "sql/source.h"

namespace moldau::sql::internal {

// The subtype by which SQLite's functions know JSON from text.
inline constexpr unsigned kJsonSubtype = 'J';
// SQLITE_RESULT_SUBTYPE, which SQLite demands since 3.45 and ignored before.
inline constexpr int kGivesSubtype = 0x1000000;
// Of one query.
inline constexpr std::size_t kWarningsMax = 20;
// Of a text that one of our functions makes.
inline constexpr std::size_t kMadeTextBytesMax = std::size_t{256} << 20;

class Comparisons;

// Whose fault a wrong result is. A continuous query can set a record aside, and ends for its own.
enum class Blame : std::uint8_t {
  kQuery,
  kRecord,
  kRecordUnlessFirst,  // with the first record of a new group, it is the query's
};

struct Mistake {
  Blame blame = Blame::kQuery;
  std::string text;
};

struct Call {
  sqlite3_context* result = nullptr;
  std::span<sqlite3_value*> arguments;

  [[nodiscard]] bool has_null() const {
    return std::ranges::any_of(
        arguments, [](sqlite3_value* value) { return sqlite3_value_type(value) == SQLITE_NULL; });
  }
  // A number as its digits. A zero byte follows it.
  [[nodiscard]] std::string_view text(std::size_t argument) const {
    sqlite3_value* value = arguments[argument];
    const auto* letters = reinterpret_cast<const char*>(sqlite3_value_text(value));
    if (letters == nullptr) return "";
    return {letters, static_cast<std::size_t>(sqlite3_value_bytes(value))};
  }
};

void give_text(sqlite3_context* result, std::string_view text);
// The start of a user's text, for a message.
[[nodiscard]] std::string excerpt_of(std::string_view text);
// "true" or "false", in any case.
[[nodiscard]] bool is_truth_text(std::string_view text);
// A text that is a number and nothing else.
[[nodiscard]] bool is_numeric(std::string_view text);

// It outlives the connection.
class Functions {
 public:
  using Body = std::function<Result<void>(const Call&)>;

  explicit Functions(Observer& observer) : observer_(&observer) {}

  [[nodiscard]] Result<void> open(sqlite3* database);
  [[nodiscard]] sqlite3* database() const { return database_; }
  // `count` is that of the arguments, or -1 for any.
  [[nodiscard]] Result<void> define(const char* name, int count, Body body);

  // For a result that is known to be wrong. The query fails before it gives its next row.
  void reject(Blame blame, std::string text);
  // For a result that a correct query can have too. Once for each subject.
  void warn(std::string_view subject, const std::string& text);
  [[nodiscard]] bool has_warned(std::string_view subject) const { return said_.contains(subject); }
  void report(sqlite3_context* result, const Error& error);
  [[nodiscard]] int report(sqlite3_vtab& table, const Error& error);

  // "SELECT expression" on a connection where no function is replaced; to be bound and run.
  [[nodiscard]] Result<sqlite3_stmt*> builtin(std::string_view expression);
  // Runs it. True unless the result is NULL.
  [[nodiscard]] Result<bool> give_builtin(sqlite3_stmt* statement, sqlite3_context* result);
  [[nodiscard]] Result<std::optional<std::string>> text_of_builtin(sqlite3_stmt* statement);

  // What was reported to SQLite, which keeps only the text, unless it is a record's fault.
  std::optional<Error> failure;
  // What reject() was told since the last row.
  std::optional<Mistake> mistake;
  // The query asks whether a function of dates is NULL, so it expects what is no time.
  bool expects_no_times = false;
  // The bytes for which a function failed last. They tell the record, also behind a sort.
  std::optional<std::string> culprit;
  // Where the values that a rewritten query compares are noted. Null without such a query.
  Comparisons* comparisons = nullptr;

 private:
  struct Defined {
    Functions* all;
    Body body;
  };

  Observer* observer_;
  sqlite3* database_ = nullptr;
  std::deque<Defined> defined_;
  std::set<std::string, std::less<>> said_;
  Database plain_;
  std::map<std::string, Statement, std::less<>> builtins_;
};

// LIKE, GLOB, REGEXP and their kin, lower, upper and concat.
[[nodiscard]] Result<void> install_text_functions(Functions& functions);
// group_concat(DISTINCT x) and json_group_array(DISTINCT x) of a rewritten query.
[[nodiscard]] Result<void> install_distinct_lists(Functions& functions);
// The checks of a column that is not grouped, and of a subquery that stands for one value.
[[nodiscard]] Result<void> install_single_value(Functions& functions);
// SQLite's functions of dates, for milliseconds too, and time_bucket.
[[nodiscard]] Result<void> install_time_functions(Functions& functions);

}  // namespace moldau::sql::internal
