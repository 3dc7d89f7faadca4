// Searches in text, which also look into blobs and at the meaning of JSON; and functions of text
// that SQLite 3.40 lacks or has for ASCII alone.
#include <algorithm>
#include <clocale>
#include <cstring>
#include <cwctype>
#include <memory>

#include "base/json_escapes.h"
#include "base/result.h"
#include "base/utf8.h"
#include "pattern/search.h"
#include "sql/internal/functions.h"
#include "sql/internal/json_walk.h"

namespace moldau::sql::internal {
namespace {

// As in SQLite.
constexpr std::size_t kLikePatternBytesMax = 50'000;
// Of the compiled ones that a query keeps, at up to 4 MiB each.
constexpr std::size_t kKeptExpressionsMax = 32;

// With U+FFFD for each byte that is none of text.
std::string as_searchable(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t size = bytes[0] == 0 ? 0 : base::utf8_character_bytes(bytes);
    text += size == 0 ? base::kUtf8Replacement : bytes.substr(0, size);
    bytes.remove_prefix(std::max(size, 1UZ));
  }
  return text;
}

// Nothing unless the bytes are JSON with escapes.
std::optional<std::string> meaning_of(std::string_view bytes) {
  const std::string_view json = json_text_in(bytes);
  if (json.empty() || (json[0] != '{' && json[0] != '[' && json[0] != '"')) return std::nullopt;
  if (!json.contains('\\') || !walk_json(json)) return std::nullopt;
  std::string meaning;
  base::append_json_unescaped(meaning, json);
  return is_text(base::as_bytes(meaning)) ? meaning : as_searchable(meaning);
}

// Whether the argument matches as it is written, or by its meaning. A zero byte follows each text.
template <class Matches>
bool any_reading(const Call& call, std::size_t argument, const Matches& matches) {
  const bool blob = sqlite3_value_type(call.arguments[argument]) == SQLITE_BLOB;
  const std::string_view bytes = call.text(argument);
  if (!blob && matches(bytes)) return true;
  // One look for a zero byte and a backslash.
  if (!blob && ::strchrnul(bytes.data(), '\\') == bytes.data() + bytes.size()) return false;
  if ((blob || bytes.contains('\0')) &&
      matches(as_searchable(bytes.starts_with('\0') ? json_text_in(bytes) : bytes))) {
    return true;
  }
  const std::optional<std::string> meaning = meaning_of(bytes);
  return meaning && matches(*meaning);
}

Result<void> check_like_pattern(std::string_view pattern) {
  if (pattern.size() <= kLikePatternBytesMax) return {};
  return fail(ErrorKind::kRecord, "LIKE or GLOB pattern too complex");
}

// GLOB is LIKE that counts case.
std::string glob_for(std::string_view like, std::string_view escape) {
  std::string glob;
  for (; !like.empty(); like.remove_prefix(1)) {
    const bool escaped = like.size() > escape.size() && like.starts_with(escape);
    if (escaped) like.remove_prefix(escape.size());
    const char one = like[0];
    if (one == '*' || one == '?' || one == '[') {
      glob += {'[', one, ']'};
    } else {
      glob += escaped ? one : one == '%' ? '*' : one == '_' ? '?' : one;
    }
  }
  return glob;
}

void warn_of_case(Functions& functions, const Call& call, std::string_view escape) {
  if (functions.has_warned("like")) return;
  const std::string glob = glob_for(call.text(0), escape);
  const auto matches = [&](std::string_view text) {
    return sqlite3_strglob(glob.c_str(), text.data()) == 0;
  };
  if (any_reading(call, 1, matches)) return;
  functions.warn("like", "LIKE " + excerpt_of(call.text(0)) +
                             " has matched only because it ignores case; GLOB counts case, and "
                             "lower() on both sides says that this is meant");
}

Result<void> match_like(Functions& functions, const Call& call) {
  if (call.has_null()) return {};
  const std::string_view pattern = call.text(0);
  TRY(check_like_pattern(pattern));
  constexpr std::string_view kNoEscape("\0", 1);
  const std::string_view escape = call.arguments.size() > 2 ? call.text(2) : kNoEscape;
  const bool simple = escape.size() == 1 && escape != "%" && escape != "_";
  sqlite3_stmt* own = simple ? nullptr : TRY(functions.builtin("like(?, ?, ?)"));
  Result<std::optional<std::string>> said;
  const bool found = any_reading(call, 1, [&](std::string_view text) {
    if (simple) {
      return sqlite3_strlike(pattern.data(), text.data(), static_cast<unsigned char>(escape[0])) ==
             0;
    }
    sqlite3_bind_text(own, 1, pattern.data(), -1, SQLITE_STATIC);
    sqlite3_bind_text(own, 2, text.data(), -1, SQLITE_STATIC);
    sqlite3_bind_text(own, 3, escape.data(), -1, SQLITE_STATIC);
    said = functions.text_of_builtin(own);
    return said && *said == "1";
  });
  if (!said) return fail(ErrorKind::kQuery, said.error().message);
  if (found) warn_of_case(functions, call, escape);
  sqlite3_result_int(call.result, found ? 1 : 0);
  return {};
}

Result<void> match_glob(const Call& call) {
  if (call.has_null()) return {};
  const std::string_view pattern = call.text(0);
  TRY(check_like_pattern(pattern));
  const bool found = any_reading(call, 1, [&](std::string_view text) {
    return sqlite3_strglob(pattern.data(), text.data()) == 0;
  });
  sqlite3_result_int(call.result, found ? 1 : 0);
  return {};
}

Result<void> find_position(Functions& functions, const Call& call) {
  if (call.has_null()) return {};
  const bool in_bytes = sqlite3_value_type(call.arguments[0]) == SQLITE_BLOB &&
                        sqlite3_value_type(call.arguments[1]) == SQLITE_BLOB;
  const std::string_view text = call.text(0);
  const std::size_t at = text.find(call.text(1));
  if (at != text.npos) {
    const std::size_t before = in_bytes ? at : base::utf8_length(text.substr(0, at));
    sqlite3_result_int64(call.result, static_cast<std::int64_t>(before) + 1);
    return {};
  }
  sqlite3_result_int(call.result, 0);
  if (!functions.has_warned("instr") && meaning_of(text).value_or("").contains(call.text(1))) {
    functions.warn("instr", "instr() misses " + excerpt_of(call.text(1)) +
                                " in JSON that has it with escapes; LIKE and REGEXP find it");
  }
  return {};
}

std::unexpected<Error> made_too_much(std::string_view function) {
  return fail(ErrorKind::kRecord, "the result of " + std::string(function) + "() is over " +
                                      std::to_string(kMadeTextBytesMax) + " bytes");
}

class Expressions {
 public:
  Result<void> match(const Call& call) {
    if (call.has_null()) return {};
    const pattern::Search* search = TRY(compiled(call.text(0)));
    const bool found =
        any_reading(call, 1, [&](std::string_view text) { return search->occurs_in(text); });
    sqlite3_result_int(call.result, found ? 1 : 0);
    return {};
  }

  Result<void> extract(const Call& call) {
    if (call.has_null()) return {};
    const pattern::Search* search = TRY(compiled(call.text(1)));
    const std::int64_t group =
        call.arguments.size() > 2 ? sqlite3_value_int64(call.arguments[2]) : 0;
    if (group < 0 || std::cmp_greater(group, search->groups()) ||
        (call.arguments.size() > 2 && !is_numeric(call.text(2)))) {
      return fail(ErrorKind::kQuery, "the regular expression " + excerpt_of(call.text(1)) +
                                         " has no group with the number " +
                                         excerpt_of(call.text(2)));
    }
    any_reading(call, 0, [&](std::string_view text) {
      const auto part = search->first_in(text, static_cast<std::size_t>(group));
      if (part) give_text(call.result, *part);
      return part.has_value();
    });
    return {};
  }

  Result<void> replace(const Call& call) {
    if (call.has_null()) return {};
    const std::string_view flags = call.arguments.size() > 3 ? call.text(3) : "";
    if (flags.find_first_not_of("gi") != flags.npos) {
      return fail(ErrorKind::kQuery,
                  "the flags of regexp_replace() are g, for every match, and i, to ignore case");
    }
    const std::string expression = (flags.contains('i') ? "(?i)" : "") + std::string(call.text(1));
    const pattern::Search* search = TRY(compiled(expression));
    if (const auto why = search->why_no_replacement(call.text(2))) {
      return fail(ErrorKind::kQuery, "the replacement " + excerpt_of(call.text(2)) + " " + *why);
    }
    const auto text = search->replaced(
        call.text(0), call.text(2), {.all = flags.contains('g'), .bytes_max = kMadeTextBytesMax});
    if (!text) return made_too_much("regexp_replace");
    give_text(call.result, *text);
    return {};
  }

 private:
  Result<const pattern::Search*> compiled(std::string_view text) {
    if (const auto known = kept_.find(text); known != kept_.end()) return &known->second;
    auto search = pattern::Search::compile(text);
    if (!search) {
      return fail(ErrorKind::kQuery,
                  excerpt_of(text) + " is no regular expression of RE2: " + search.error());
    }
    if (kept_.size() >= kKeptExpressionsMax) kept_.clear();
    return &kept_.emplace(text, std::move(*search)).first->second;
  }

  std::map<std::string, pattern::Search, std::less<>> kept_;
};

// NULLs are left out, as in SQLite 3.44 and PostgreSQL.
Result<void> concatenate(bool separated, const Call& call) {
  if (call.arguments.size() < (separated ? 2U : 1U)) {
    return fail(ErrorKind::kQuery, "concat() needs a text, and concat_ws() a separator before it");
  }
  if (separated && sqlite3_value_type(call.arguments[0]) == SQLITE_NULL) return {};
  std::string text;
  bool first = true;
  for (std::size_t i = separated ? 1 : 0; i < call.arguments.size(); ++i) {
    if (sqlite3_value_type(call.arguments[i]) == SQLITE_NULL) continue;
    if (separated && !std::exchange(first, false)) text += call.text(0);
    text += call.text(i);
    if (text.size() > kMadeTextBytesMax) return made_too_much("concat");
  }
  give_text(call.result, text);
  return {};
}

// `letter` is one character of UTF-8 beyond ASCII.
void append_in_case(std::string& out, std::string_view letter, bool upper) {
  static const locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  wint_t code = base::code_point(letter);
  if (unicode != nullptr) code = upper ? ::towupper_l(code, unicode) : ::towlower_l(code, unicode);
  base::append_utf8(out, code);
}

Result<void> change_case(bool upper, const Call& call) {
  if (call.has_null()) return {};
  std::string changed;
  std::string_view text = call.text(0);
  changed.reserve(text.size());
  const char first = upper ? 'a' : 'A';
  while (!text.empty()) {
    const std::size_t size = (text[0] & 0x80) == 0 ? 1 : base::utf8_character_bytes(text);
    if (size > 1) {
      append_in_case(changed, text.substr(0, size), upper);
    } else {
      changed +=
          text[0] >= first && text[0] < first + 26 ? static_cast<char>(text[0] ^ ' ') : text[0];
    }
    text.remove_prefix(std::max(size, 1UZ));
  }
  give_text(call.result, changed);
  return {};
}

}  // namespace

Result<void> install_text_functions(Functions& functions) {
  const auto expressions = std::make_shared<Expressions>();
  for (const int count : {2, 3}) {
    TRY(functions.define("like", count, std::bind_front(&match_like, std::ref(functions))));
    TRY(functions.define("regexp_extract", count,
                         std::bind_front(&Expressions::extract, expressions)));
    TRY(functions.define("regexp_replace", count + 1,
                         std::bind_front(&Expressions::replace, expressions)));
  }
  TRY(functions.define("regexp", 2, std::bind_front(&Expressions::match, expressions)));
  TRY(functions.define("glob", 2, &match_glob));
  TRY(functions.define("instr", 2, std::bind_front(&find_position, std::ref(functions))));
  TRY(functions.define("concat", -1, std::bind_front(&concatenate, false)));
  TRY(functions.define("concat_ws", -1, std::bind_front(&concatenate, true)));
  TRY(functions.define("lower", 1, std::bind_front(&change_case, false)));
  return functions.define("upper", 1, std::bind_front(&change_case, true));
}

}  // namespace moldau::sql::internal
