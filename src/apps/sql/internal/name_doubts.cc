// The doubts that only the words of a query show.
#include <algorithm>

#include <fmt/core.h>

#include "sql/internal/doubts.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

// Whether the SELECT that has this alias groups by the bare name.
bool groups_by(const std::vector<Token>& tokens, std::size_t alias) {
  const int depth = tokens[alias].depth;
  bool grouping = false;
  for (std::size_t at = alias + 1; at + 1 < tokens.size() && tokens[at].depth >= depth; ++at) {
    const Token& token = tokens[at];
    if (token.depth > depth) continue;
    if (token.is_one_of({"SELECT", "HAVING", "ORDER", "LIMIT", "WINDOW"})) return false;
    grouping = grouping || token.is("GROUP");
    const bool whole_term =
        tokens[at - 1].is_one_of({"BY", ","}) &&
        (tokens[at + 1].kind != Token::Kind::kSymbol || tokens[at + 1].is_one_of({",", ")", ";"}));
    if (grouping && whole_term && token.has_name_of(tokens[alias])) return true;
  }
  return false;
}

// SQLite knows a type by a part of its name, and takes any other for a number.
bool means_what_it_says(const Token& type) {
  const std::string name(type.text);
  const auto fits = [&](const char* part) { return sqlite3_strlike(part, name.c_str(), 0) == 0; };
  const auto parts = {"%INT%",  "%CHAR%", "%LOB%", "%TEXT%", "%REAL%", "%FLOA%",
                      "%DOUB%", "%DEC%",  "%NUM%", "LONG",   "%SIGNED"};
  return !type.is("INTERVAL") && std::ranges::any_of(parts, fits);
}

// The token behind the name, the call or the brackets that begin here.
const Token* past_primary(const Token* at) {
  const int depth = at->depth;
  if (at->kind == Token::Kind::kWord || at->kind == Token::Kind::kQuotedName) {
    for (++at; at->is(".");) at += 2;
  }
  if (!at->is("(")) return at;
  for (++at; at->depth > depth;) ++at;
  return at + 1;
}

bool is_minus_sign(const Token* at) {
  if (!at->is("-")) return false;
  if (at[-1].kind == Token::Kind::kSymbol) return !at[-1].is(")");
  return at[-1].is_one_of({"SELECT", "DISTINCT", "ALL", "WHERE", "ON", "HAVING", "BY", "CASE",
                           "WHEN", "THEN", "ELSE", "AND", "OR", "NOT", "IS", "BETWEEN"});
}

std::optional<Doubt> doubt_about_casts(const std::vector<Token>& tokens) {
  for (std::size_t at = 1; at + 2 < tokens.size(); ++at) {
    if (!tokens[at].is("CAST") || !tokens[at + 1].is("(")) continue;
    const auto as = std::find_if(
        tokens.begin() + static_cast<std::ptrdiff_t>(at), tokens.end() - 1,
        [&](const Token& one) { return one.is("AS") && one.depth == tokens[at].depth + 1; });
    if (as != tokens.end() - 1 && !means_what_it_says(as[1])) {
      return Doubt{.warning = fmt::format("SQLite has no type {}, and this CAST gives a number; "
                                          "write CAST(x AS TEXT), date(x), datetime(x) or x <> 0",
                                          as[1].text)};
    }
  }
  return std::nullopt;
}

// An operator that SQLite applies before the -> or ->> behind its operand.
struct EarlyOperator {
  std::string advice;
  bool may_be_meant = false;
};

std::optional<EarlyOperator> early_operator_at(const Token* sign) {
  if (!sign->is("||") && !is_minus_sign(sign)) return std::nullopt;
  const Token* arrow = past_primary(sign + 1);
  // An empty text before a document leaves it one.
  if (!arrow->is_one_of({"->", "->>"}) || (sign[-1].text == "''" && !sign[-2].is("||"))) {
    return std::nullopt;
  }
  const std::string_view operand(sign[1].text.begin(), arrow[-1].text.end());
  // Pieces may join to a document, but a record holds a whole one. A number has no path but '$'.
  const bool is_whole = arrow[-1].names_column() || sign[1].is("decode");
  return EarlyOperator{
      .advice = fmt::format("SQLite applies {0} to {1} before {2} takes the field; put parentheses "
                            "around the field: {0} ({1} {2} {3})",
                            sign->text, operand, arrow->text, arrow[1].text),
      .may_be_meant = sign->is("||") ? !is_whole : arrow[1].text == "'$'"};
}

}  // namespace

Result<std::string> check_precedence(std::string_view sql) {
  std::string advice;
  for (const Token& token : tokens_of(sql)) {
    const auto early = early_operator_at(&token);
    if (early && !early->may_be_meant) return fail(ErrorKind::kQuery, early->advice);
    if (early && advice.empty()) advice = early->advice;
  }
  return advice;
}

std::vector<Doubt> doubts_about_names(sqlite3* database, std::string_view sql) {
  std::vector<Doubt> doubts;
  const std::vector<Token> tokens = tokens_of(sql);
  if (auto cast = doubt_about_casts(tokens)) doubts.push_back(std::move(*cast));
  for (std::size_t at = 1; at < tokens.size() && doubts.size() < kWarningsMax; ++at) {
    if (const auto early = early_operator_at(&tokens[at]))
      doubts.push_back({.warning = early->advice});
  }
  for (std::size_t at = 2; at < tokens.size() && doubts.size() < kWarningsMax; ++at) {
    const Token& alias = tokens[at];
    if (!tokens[at - 1].is("AS") || !alias.names_column() || tokens[at - 2].has_name_of(alias) ||
        !groups_by(tokens, at)) {
      continue;
    }
    // A column of the result cannot use an alias, so this compiles only if a table has the name.
    std::string trial(sql);
    trial.insert(static_cast<std::size_t>(tokens[at - 1].text.data() - sql.data()),
                 fmt::format(" || {} ", alias.text));
    if (!prepare(database, trial)) continue;
    doubts.push_back(
        {.warning = fmt::format("GROUP BY {0} means the table's column, and not what the query "
                                "calls AS {0}; group by the column's number, or rename it",
                                alias.text)});
  }
  return doubts;
}

}  // namespace moldau::sql::internal
