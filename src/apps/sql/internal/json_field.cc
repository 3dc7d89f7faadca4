// Walks over JSON (RFC 8259). Texts end with a zero byte, which nothing here steps over. Each
// function yields what follows its part, or null when that is malformed.
#include "sql/internal/json_field.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>

#include "base/result.h"

namespace moldau::sql::internal {
namespace {

constexpr int kJsonDepthMax = 64;
constexpr std::size_t kSafeIntegerBytes = 18;

bool is_digit(char letter) { return letter >= '0' && letter <= '9'; }

const char* after_space(const char* at) {
  while (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r') ++at;
  return at;
}

const char* after_string(const char* at) {
  if (*at != '"') return nullptr;
  for (++at; *at != '"'; ++at) {
    if (static_cast<unsigned char>(*at) < ' ') return nullptr;
    if (*at != '\\') continue;
    if (*++at == 'u') {
      if (std::strspn(at + 1, "0123456789abcdefABCDEF") < 4) return nullptr;
    } else if (!std::string_view("\"\\/bfnrt").contains(*at)) {
      return nullptr;
    }
  }
  return at + 1;
}

const char* after_digits(const char* at) {
  if (!is_digit(*at)) return nullptr;
  while (is_digit(*at)) ++at;
  return at;
}

const char* after_number(const char* at) {
  if (*at == '-') ++at;
  at = *at == '0' ? at + 1 : after_digits(at);
  if (at != nullptr && *at == '.') at = after_digits(at + 1);
  if (at == nullptr || (*at != 'e' && *at != 'E')) return at;
  return after_digits(at + (at[1] == '+' || at[1] == '-' ? 2 : 1));
}

const char* after_word(const char* at, std::string_view word) {
  for (const char letter : word) {
    if (*at++ != letter) return nullptr;
  }
  return at;
}

const char* after_value(const char* at, int depth) {
  if (*at == '"') return after_string(at);
  if (*at == 't') return after_word(at, "true");
  if (*at == 'f') return after_word(at, "false");
  if (*at == 'n') return after_word(at, "null");
  if (*at != '{' && *at != '[') return after_number(at);
  if (depth == kJsonDepthMax) return nullptr;
  const char close = *at == '{' ? '}' : ']';
  at = after_space(at + 1);
  if (*at == close) return at + 1;
  for (;;) {
    if (close == '}') {
      at = after_string(at);
      if (at == nullptr || *(at = after_space(at)) != ':') return nullptr;
      at = after_space(at + 1);
    }
    at = after_value(at, depth + 1);
    if (at == nullptr) return nullptr;
    at = after_space(at);
    if (*at != ',') return *at == close ? at + 1 : nullptr;
    at = after_space(at + 1);
  }
}

// "a.b" for $.a.b, and "a" for a. Empty for each other form.
std::string_view plain_path(std::string_view path) {
  const bool rooted = path.starts_with("$.");
  if (rooted) path.remove_prefix(2);
  char before = '.';
  for (const char letter : path) {
    const bool begins = letter == '_' || ((letter | ' ') >= 'a' && (letter | ' ') <= 'z');
    if (!begins && (before == '.' || !(is_digit(letter) || (rooted && letter == '.')))) return {};
    before = letter;
  }
  return before == '.' ? std::string_view() : path;
}

// In a document that is well-formed. "null" when it has no such member; empty when a name has
// escapes, which versions of SQLite compare in different ways.
std::string_view member_at(const char* at, std::string_view path) {
  while (!path.empty()) {
    const std::string_view wanted = path.substr(0, path.find('.'));
    path.remove_prefix(std::min(wanted.size() + 1, path.size()));
    if (*at != '{') return "null";
    for (;; at = after_space(after_value(at, 0))) {
      if (*at == '}' || *(at = after_space(at + 1)) == '}') return "null";
      const std::string_view name(at + 1, after_string(at) - 1);
      at = after_space(after_space(name.data() + name.size() + 1) + 1);
      if (name == wanted) break;
      if (std::ranges::count(name, '\\') > 0) return {};
    }
  }
  return {at, after_value(at, 0)};
}

std::string_view text_in(sqlite3_value* value) {
  if (sqlite3_value_type(value) != SQLITE_TEXT) return {};
  const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
  if (text == nullptr) return {};
  return {text, static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

class JsonField {
 public:
  JsonField(Database database, Statement own)
      : database_(std::move(database)), sqlites_own_(std::move(own)) {}

  void compute(sqlite3_context* result, sqlite3_value* json, sqlite3_value* path) {
    const std::string_view document = text_in(json);
    const std::string_view names = plain_path(text_in(path));
    const bool plain = !document.empty() && !names.empty() && is_well_formed(document);
    const std::string_view found = plain ? member_at(after_space(document.data()), names) : "";
    if (!found.empty() && give_simple(result, found)) return;
    sqlite3_stmt* own = sqlites_own_.get();
    if (found.empty()) {
      sqlite3_bind_value(own, 1, json);
      sqlite3_bind_value(own, 2, path);
    } else {
      sqlite3_bind_text64(own, 1, found.data(), found.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
      sqlite3_bind_text(own, 2, "$", -1, SQLITE_STATIC);
    }
    if (const int code = sqlite3_step(own); code == SQLITE_ROW) {
      sqlite3_result_value(result, sqlite3_column_value(own, 0));
    } else {
      sqlite3_result_error(result, sqlite3_errmsg(database_.get()), -1);
      sqlite3_result_error_code(result, code);
    }
    sqlite3_reset(own);
  }

 private:
  // A row mostly takes several fields from each of a few documents.
  bool is_well_formed(std::string_view document) {
    if (std::ranges::find(checked_, document) != checked_.end()) return true;
    const char* end = after_value(after_space(document.data()), 0);
    if (end == nullptr || after_space(end) != document.data() + document.size()) return false;
    checked_[next_++ % checked_.size()] = document;
    return true;
  }

  static bool give_simple(sqlite3_context* result, std::string_view json) {
    if (json[0] == 'n') return true;
    if (json[0] == '"') {
      if (json.contains('\\')) return false;
      sqlite3_result_text64(result, json.data() + 1, json.size() - 2, SQLITE_TRANSIENT,
                            SQLITE_UTF8);
      return true;
    }
    std::int64_t number = json[0] == 't' ? 1 : 0;
    const char* end = json.data() + json.size();
    const bool whole =
        json[0] == 't' || json[0] == 'f' ||
        (json.size() <= kSafeIntegerBytes && std::from_chars(json.data(), end, number).ptr == end);
    if (whole) sqlite3_result_int64(result, number);
    return whole;
  }

  Database database_;  // where the operator is not replaced
  Statement sqlites_own_;
  std::array<std::string, 4> checked_;
  std::size_t next_ = 0;
};

}  // namespace

Result<void> install_json_field(sqlite3* database) {
  Database other = TRY(open_database());
  Statement own = TRY(prepare(other.get(), "SELECT ? ->> ?"));
  const auto compute = [](sqlite3_context* result, int, sqlite3_value** arguments) {
    static_cast<JsonField*>(sqlite3_user_data(result))->compute(result, arguments[0], arguments[1]);
  };
  const auto destroy = [](void* state) {
    const std::unique_ptr<JsonField> owner(static_cast<JsonField*>(state));
  };
  const int code = sqlite3_create_function_v2(
      database, "->>", 2, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
      std::make_unique<JsonField>(std::move(other), std::move(own)).release(), compute, nullptr,
      nullptr, destroy);
  if (code != SQLITE_OK) return last_error(database, ErrorKind::kFailed);
  return {};
}

}  // namespace moldau::sql::internal
