#include "sql/internal/tokens.h"

#include <algorithm>
#include <cctype>
#include <sqlite3.h>

#include "base/text.h"

namespace moldau::sql::internal {
namespace {

bool same_word(std::string_view a, std::string_view b) {
  return a.size() == b.size() &&
         sqlite3_strnicmp(a.data(), b.data(), static_cast<int>(a.size())) == 0;
}

bool is_of_word(char letter) {
  return (letter & 0x80) != 0 || std::isalnum(letter) != 0 || letter == '_' || letter == '$';
}

std::size_t bytes_through(std::string_view text, std::size_t from, std::string_view end) {
  const std::size_t at = text.find(end, from);
  return at == text.npos ? text.size() : at + end.size();
}

std::size_t bytes_of_space(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) return 3;  // a byte order mark
  if (text.starts_with("--")) return bytes_through(text, 2, "\n");
  if (text.starts_with("/*")) return bytes_through(text, 2, "*/");
  return std::string_view(" \t\n\f\r").contains(text[0]) ? 1 : 0;
}

std::size_t bytes_of_number(std::string_view text) {
  std::size_t size = text.starts_with('.') ? 1 : 0;
  if (size == text.size() || text[size] < '0' || text[size] > '9') return 0;
  const bool hexadecimal = text.starts_with("0x") || text.starts_with("0X");
  for (++size; size < text.size(); ++size) {
    const bool of_exponent = !hexadecimal && (text[size] == '+' || text[size] == '-') &&
                             (text[size - 1] == 'e' || text[size - 1] == 'E');
    if (!is_of_word(text[size]) && text[size] != '.' && !of_exponent) break;
  }
  return size;
}

// As ?1, :name, or Tcl's $space::name(any).
std::size_t bytes_of_parameter(std::string_view text) {
  if (text[0] == '?') return std::min(text.find_first_not_of("0123456789", 1), text.size());
  if (!std::string_view(":@$#").contains(text[0])) return 0;
  std::size_t size = 1;
  while (size < text.size() && (is_of_word(text[size]) || text[size] == ':')) ++size;
  return text.substr(size).starts_with('(') ? bytes_through(text, size, ")") : size;
}

Token first_token_of(std::string_view text) {
  using enum Token::Kind;
  if (text[0] == '[') return {kQuotedName, text.substr(0, bytes_through(text, 1, "]"))};
  const std::size_t quote = text.starts_with("x'") || text.starts_with("X'") ? 1 : 0;
  if (std::string_view("'\"`").contains(text[quote])) {
    std::size_t size = quote;
    // Two quotes stand for one.
    while (size < text.size() && text[size] == text[quote]) {
      size = bytes_through(text, size + 1, text.substr(quote, 1));
    }
    return {text[quote] == '\'' ? kLiteral : kQuotedName, text.substr(0, size)};
  }
  if (const std::size_t size = bytes_of_number(text)) return {kLiteral, text.substr(0, size)};
  if (const std::size_t size = bytes_of_parameter(text)) return {kSymbol, text.substr(0, size)};
  if (is_of_word(text[0]))
    return {kWord, {text.begin(), std::ranges::find_if_not(text, is_of_word)}};
  for (const std::string_view symbol :
       {"->>", "->", "||", "==", "!=", "<>", "<=", ">=", "<<", ">>"}) {
    if (text.starts_with(symbol)) return {kSymbol, text.substr(0, symbol.size())};
  }
  return {kSymbol, text.substr(0, 1)};
}

}  // namespace

bool Token::is(std::string_view word) const {
  return (kind == Kind::kWord || kind == Kind::kSymbol) && same_word(text, word);
}

bool Token::is_one_of(std::initializer_list<std::string_view> words) const {
  return std::ranges::any_of(words, [this](std::string_view word) { return is(word); });
}

std::string Token::unquoted() const {
  const bool quoted = kind == Kind::kQuotedName || (kind == Kind::kLiteral && text[0] == '\'');
  if (!quoted && kind != Kind::kWord) return {};
  std::string found;
  const std::string_view letters = quoted ? text.substr(1, text.size() - 2) : text;
  for (std::size_t at = 0; at < letters.size(); ++at) {
    found += letters[at];
    if (quoted && letters[at] == text.back()) ++at;
  }
  return found;
}

std::string Token::name() const { return base::lower(unquoted()); }

std::vector<Token> tokens_of(std::string_view sql) {
  std::vector<Token> tokens{{.text = sql.substr(0, 0)}};
  for (int depth = 0; !sql.empty();) {
    if (const std::size_t space = bytes_of_space(sql); space > 0) {
      sql.remove_prefix(space);
      continue;
    }
    Token token = first_token_of(sql);
    sql.remove_prefix(token.text.size());
    if (token.is(")")) --depth;
    token.depth = depth;
    if (token.is("(")) ++depth;
    tokens.push_back(token);
  }
  tokens.push_back({.text = sql});
  return tokens;
}

}  // namespace moldau::sql::internal
