#include "sql/internal/functions.h"

#include <algorithm>
#include <charconv>

#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "sql/internal/short_decimal.h"

namespace moldau::sql::internal {
namespace {

constexpr std::size_t kBuiltinStatementsMax = 256;
constexpr std::size_t kExcerptBytesMax = 60;

}  // namespace

void give_text(sqlite3_context* result, std::string_view text) {
  sqlite3_result_text64(result, text.empty() ? "" : text.data(), text.size(), SQLITE_TRANSIENT,
                        SQLITE_UTF8);
}

std::string excerpt_of(std::string_view text) {
  const std::size_t size =
      base::utf8_prefix(text, std::min(text.find('\0'), kExcerptBytesMax)).size();
  return "'" + std::string(text.substr(0, size)) + (size < text.size() ? "...'" : "'");
}

bool is_truth_text(std::string_view text) {
  return (text.size() == 4 || text.size() == 5) &&
         (base::same_in_any_case(text, "true") || base::same_in_any_case(text, "false"));
}

bool is_numeric(std::string_view text) {
  const std::size_t sign = text.starts_with('-') ? 1 : 0;
  if (text.size() == sign || text[sign] < '0' || text[sign] > '9') return false;
  if (ShortDecimal::of(text)) return true;
  double number = 0;
  const char* end = text.data() + text.size();
  return std::from_chars(text.data(), end, number).ptr == end;
}

Result<void> Functions::open(sqlite3* database) {
  database_ = database;
  plain_ = TRY(open_database());
  return {};
}

Result<void> Functions::define(const char* name, int count, Body body) {
  const auto call = [](sqlite3_context* result, int given, sqlite3_value** arguments) {
    const auto& defined = *static_cast<Defined*>(sqlite3_user_data(result));
    const Result<void> done = defined.body({result, {arguments, static_cast<std::size_t>(given)}});
    if (!done) defined.all->report(result, done.error());
  };
  const int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE | kGivesSubtype;
  Defined& defined = defined_.emplace_back(this, std::move(body));
  const int code =
      sqlite3_create_function(database_, name, count, flags, &defined, call, nullptr, nullptr);
  if (code != SQLITE_OK) return last_error(database_, ErrorKind::kFailed);
  return {};
}

void Functions::reject(Blame blame, std::string text) {
  if (!mistake) mistake = {.blame = blame, .text = std::move(text)};
}

void Functions::warn(std::string_view subject, const std::string& text) {
  if (said_.size() >= kWarningsMax || !said_.emplace(subject).second) return;
  observer_->notice("warning: " + text);
}

void Functions::report(sqlite3_context* result, const Error& error) {
  if (error.kind != ErrorKind::kRecord) failure = error;
  sqlite3_result_error(result, error.message.c_str(), -1);
}

int Functions::report(sqlite3_vtab& table, const Error& error) {
  if (error.kind != ErrorKind::kRecord) failure = error;
  sqlite3_free(table.zErrMsg);
  table.zErrMsg = sqlite3_mprintf("%s", error.message.c_str());
  return SQLITE_ERROR;
}

Result<sqlite3_stmt*> Functions::builtin(std::string_view expression) {
  if (const auto known = builtins_.find(expression); known != builtins_.end()) {
    return known->second.get();
  }
  if (builtins_.size() >= kBuiltinStatementsMax) builtins_.clear();
  Statement statement = TRY(prepare(plain_.get(), "SELECT " + std::string(expression)));
  return builtins_.emplace(expression, std::move(statement)).first->second.get();
}

Result<bool> Functions::give_builtin(sqlite3_stmt* statement, sqlite3_context* result) {
  bool given = false;
  if (sqlite3_step(statement) == SQLITE_ROW) {
    given = sqlite3_column_type(statement, 0) != SQLITE_NULL;
    sqlite3_result_value(result, sqlite3_column_value(statement, 0));
  }
  if (sqlite3_reset(statement) != SQLITE_OK) return last_error(plain_.get(), ErrorKind::kRecord);
  return given;
}

Result<std::optional<std::string>> Functions::text_of_builtin(sqlite3_stmt* statement) {
  std::optional<std::string> text;
  if (sqlite3_step(statement) == SQLITE_ROW && sqlite3_column_type(statement, 0) != SQLITE_NULL) {
    text = column_text(statement, 0);
  }
  if (sqlite3_reset(statement) != SQLITE_OK) return last_error(plain_.get(), ErrorKind::kRecord);
  return text;
}

}  // namespace moldau::sql::internal
