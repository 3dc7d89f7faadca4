#include "sql/internal/probes.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/digits.h"
#include "sql/internal/instant.h"
#include "sql/internal/rewrite.h"
#include "sql/internal/tokens.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {
namespace {

using Tokens = std::span<const Token>;

// What an operand may consist of. Nothing here binds less than =, compares, or has an affinity that
// a parameter in place of the column would change.
bool is_of_operand(const Token& token, bool nested) {
  if (token.kind == Token::Kind::kSymbol) {
    return token.is_one_of({"+", "-", "*", "/", "%", "||", "->", "->>", "."}) ||
           (nested && token.is_one_of({",", "(", ")"}));
  }
  if (token.kind != Token::Kind::kWord) return token.kind != Token::Kind::kEnd;
  if (token.is_one_of({"random", "randomblob"})) return false;
  return token.names_column() || token.is_one_of({"CAST", "replace"}) ||
         (nested && token.is("AS")) ||
         sqlite3_keyword_check(token.text.data(), static_cast<int>(token.text.size())) == 0;
}

// The first token on that side of the operator that is not of its operand.
const Token* beyond_operand(const Token* sign, std::ptrdiff_t direction) {
  const Token* at = sign + direction;
  while (at->depth >= sign->depth &&
         is_of_operand(*at, at->depth > sign->depth || at->is_one_of({"(", ")"}))) {
    at += direction;
  }
  return at;
}

std::string_view text_of(Tokens tokens) {
  return {tokens.front().text.begin(), tokens.back().text.end()};
}

struct Operand {
  std::string_view text;
  bool has_names = false;
  // If it is computed from one column of a topic and nothing else.
  Tokens column;
  std::string expression;
};

Operand operand_of(Tokens tokens) {
  Operand operand{.text = text_of(tokens)};
  bool usable = true;
  const char* copied = operand.text.begin();
  for (const Token* at = tokens.data(); at != tokens.data() + tokens.size(); ++at) {
    const bool name = at->kind == Token::Kind::kWord || at->kind == Token::Kind::kQuotedName;
    if (!name || at->is("AS") || at[-1].is("AS") || at[1].is_one_of({"(", "."})) continue;
    operand.has_names = true;
    const Token* first = at;
    while (first - tokens.data() >= 2 && first[-1].is(".")) first -= 2;
    const Tokens column(first, at + 1);
    usable = usable && at->names_column() &&
             (operand.column.empty() || text_of(operand.column) == text_of(column));
    operand.column = column;
    operand.expression.append(copied, first->text.begin()).append(" ?1 ");
    copied = at->text.end();
  }
  operand.expression.append(copied, operand.text.end());
  if (!usable) operand.column = {};
  return operand;
}

// X = Y, where `AND 1` behind it changes nothing.
struct Equality {
  Tokens left;
  Tokens right;
  const Token* joined = nullptr;  // the name before ON, within that clause
};

std::vector<Equality> equalities_in(const std::vector<Token>& tokens) {
  std::vector<Equality> found;
  std::map<int, const Token*> joined;  // by depth
  std::set<int> in_between;            // depths at which a BETWEEN waits for its AND
  const Token* between_and = nullptr;
  for (const Token& token : tokens) {
    const int depth = token.depth;
    if (token.is("(")) joined[depth + 1] = joined[depth];
    if (token.is("ON")) joined[depth] = &token - 1;
    if (token.is_one_of({"SELECT", "WHERE", "JOIN"})) joined[depth] = nullptr;
    if (token.is("BETWEEN")) in_between.insert(depth);
    if (token.is("AND") && in_between.erase(depth) > 0) between_and = &token;
    if (!token.is_one_of({"=", "=="})) continue;
    const Token* before = beyond_operand(&token, -1);
    const Token* after = beyond_operand(&token, 1);
    const bool begins = before->is_one_of({"ON", "WHERE", "AND", "OR", "("}) &&
                        before->depth <= depth && before != between_and;
    const bool ends =
        after->kind == Token::Kind::kEnd ||
        after->is_one_of({"AND",    "OR",        "WHERE",   "JOIN",  "LEFT",  "RIGHT", "FULL",
                          "INNER",  "CROSS",     "NATURAL", "GROUP", "ORDER", "LIMIT", "UNION",
                          "EXCEPT", "INTERSECT", "WINDOW",  ")",     ",",     ";"});
    if (!begins || !ends || after->depth > depth || before + 1 == &token || after - 1 == &token) {
      continue;
    }
    found.push_back({{before + 1, &token}, {&token + 1, after}, joined[depth]});
  }
  return found;
}

std::string spelling_for_mark(double real) {
  const bool whole = real == std::floor(real) && real >= -0x1p63 && real < 0x1p63;
  // So many digits has a real that is compared as text.
  return whole ? std::to_string(static_cast<std::int64_t>(real)) : fmt::format("{:.15g}", real);
}

// Empty for a value that has only one spelling.
std::string spelling_for_mark(const Typed& value) {
  if (value.kind == Kind::kInteger) return std::to_string(value.integer);
  if (value.kind == Kind::kReal) return spelling_for_mark(value.real);
  std::string key;
  if (const auto instant = instant_of(value.text)) append_sort_key(key, *instant);
  const Digits digits = Digits::of(value.text);
  if (!digits.complete) return key;
  const auto integer = digits.is_whole() ? digits.truncated() : std::nullopt;
  return integer ? std::to_string(*integer) : spelling_for_mark(beside_integers(digits));
}

}  // namespace

Mark with_value(Mark mark, sqlite3_value* value) {
  const Typed given = Typed::plain(value);
  const std::string spelling = spelling_for_mark(given);
  const std::string_view bytes = spelling.empty() ? given.text : spelling;
  const std::uint64_t mixed =
      static_cast<std::uint64_t>(mark) * 31 + std::hash<std::string_view>()(bytes);
  return static_cast<Mark>(mixed | 1);
}

Result<void> Probes::install() {
  TRY(number_of(" ?1 "));
  return {};
}

Result<std::size_t> Probes::number_of(const std::string& expression) {
  const auto known = std::ranges::find(expressions_, expression);
  if (known != expressions_.end()) return static_cast<std::size_t>(known - expressions_.begin());
  if (expressions_.size() == kProbedExpressionsMax) return fail(ErrorKind::kQuery, "too many");
  // WHERE refuses an aggregate.
  TRY(prepare(functions_->database(), "SELECT 1 WHERE " + expression));
  const std::string computed = exact ? TRY(rewrite_expression(expression)) : expression;
  Statement statement = TRY(prepare(functions_->database(), "SELECT " + computed));
  const std::string name = fmt::format("{}{}", kProbeFunction, expressions_.size());
  TRY(functions_->define(name.c_str(), 2, [](const Call& call) -> Result<void> {
    sqlite3_result_int(call.result, 1);
    return {};
  }));
  statements_.push_back(std::move(statement));
  expressions_.push_back(expression);
  return expressions_.size() - 1;
}

std::string Probes::added_to(std::string_view sql) {
  const std::vector<Token> tokens = tokens_of(sql);
  const auto has = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(tokens, [&](const Token& one) { return one.is_one_of(words); });
  };
  if (has({"COLLATE"})) return std::string(sql);
  const bool outer_join = has({"LEFT", "RIGHT", "FULL"});
  std::string probed;
  const char* copied = sql.begin();
  for (const Equality& equality : equalities_in(tokens)) {
    const Operand left = operand_of(equality.left);
    const Operand right = operand_of(equality.right);
    probed.append(copied, right.text.end());
    copied = right.text.end();
    for (const auto& [ours, other] : {std::pair(&left, &right), std::pair(&right, &left)}) {
      if (ours->column.empty() || !other->has_names) continue;
      // SQLite would let a function in the ON of an outer join narrow a table that comes before it.
      if (outer_join && equality.joined != nullptr &&
          (ours->column.size() < 3 || !ours->column.end()[-3].has_name_of(*equality.joined))) {
        continue;
      }
      if (const Result<std::size_t> number = number_of(ours->expression)) {
        probed += fmt::format(" AND {}{}({}, {}) ", kProbeFunction, *number, text_of(ours->column),
                              other->text);
      }
    }
  }
  return probed.append(copied, sql.end());
}

Result<void> Probes::bind(sqlite3_stmt* statement, const base::TopicName& topic, const Row& row,
                          Column column) {
  const record::RecordView& record = row.record;
  if (column == kHeaders) {
    sqlite3_bind_text(statement, 1, headers_json(record).c_str(), -1, SQLITE_TRANSIENT);
  } else if (column != kKey && column != kValue) {
    sqlite3_bind_int64(statement, 1, integer_in(row, column));
  } else {
    const std::optional<base::Bytes>& bytes = column == kKey ? record.key : record.value;
    if (bytes) TRY(decoding_->note(topic, row, column));
    if (bytes && is_text(*bytes)) {
      sqlite3_bind_text64(statement, 1, bytes->empty() ? "" : base::as_text(*bytes).data(),
                          bytes->size(), SQLITE_STATIC, SQLITE_UTF8);
    } else {
      bind_bytes(statement, 1, bytes);
    }
  }
  return {};
}

Result<std::optional<Mark>> Probes::mark_of(const base::TopicName& topic, const Row& row,
                                            const Probe& probe) {
  Mark mark = 0;
  for (const ProbePart& part : probe) {
    sqlite3_stmt* statement = statements_[part.expression].get();
    TRY(bind(statement, topic, row, part.column));
    const bool has_value =
        sqlite3_step(statement) == SQLITE_ROW && sqlite3_column_type(statement, 0) != SQLITE_NULL;
    if (has_value) mark = with_value(mark, sqlite3_column_value(statement, 0));
    if (sqlite3_reset(statement) == SQLITE_OK) {
      if (has_value) continue;
      return std::nullopt;
    }
    const Error error =
        std::exchange(functions_->failure, std::nullopt)
            .value_or(last_error(functions_->database(), ErrorKind::kRecord).error());
    if (error.kind == ErrorKind::kTransient || error.kind == ErrorKind::kCancelled) {
      return std::unexpected(error);
    }
    // The query itself fails for this row, unless another condition leaves it out.
    functions_->culprit.reset();
    return kAlwaysGiven;
  }
  return mark;
}

}  // namespace moldau::sql::internal
