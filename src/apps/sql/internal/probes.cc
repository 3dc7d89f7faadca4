#include "sql/internal/probes.h"

#include <algorithm>
#include <array>
#include <cmath>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/counted_time.h"
#include "sql/internal/digits.h"
#include "sql/internal/instant.h"
#include "sql/internal/rewrite.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {
namespace {

// Collects the columns of an operand. False if it has more than columns, literals, arithmetic and
// plain calls: nothing may compare, or have an affinity that a parameter would change.
bool collect_columns(const syntax::Expr& expr, std::vector<const syntax::Expr*>& columns) {
  using enum syntax::Expr::Kind;
  if (expr.kind == kColumn) columns.push_back(&expr);
  const bool plain_call = expr.kind == kCall && !expr.distinct && expr.filter == nullptr &&
                          expr.window == nullptr && !expr.word.starts_with("random");
  const bool allowed = plain_call || expr.kind == kColumn || expr.kind == kLiteral ||
                       expr.kind == kNull || expr.kind == kCast ||
                       (expr.kind == kBracket && expr.operands.size() == 1) ||
                       expr.is(kPrefix, {"+", "-"}) ||
                       expr.is(kOperator, {"+", "-", "*", "/", "%", "||", "->", "->>"});
  return allowed && std::ranges::all_of(expr.operands, [&](const syntax::Expr* one) {
           return collect_columns(*one, columns);
         });
}

// The operand with ?1 for its column. Empty unless it has one column of a topic, and no other.
std::string with_parameter(const syntax::Expr& operand,
                           std::span<const syntax::Expr* const> columns) {
  std::string expression;
  const char* copied = operand.text.begin();
  for (const syntax::Expr* column : columns) {
    if (!column->is_topic_column() || column->text != columns[0]->text) return {};
    expression.append(copied, column->text.begin()).append(" ?1 ");
    copied = column->text.end();
  }
  return expression.append(copied, operand.text.end());
}

std::string spelling_for_hash(double real) {
  const bool whole = real == std::floor(real) && real >= -0x1p63 && real < 0x1p63;
  // So many digits has a real that is compared as text.
  return whole ? std::to_string(static_cast<std::int64_t>(real)) : fmt::format("{:.15g}", real);
}

// The count of the coarsest unit that holds the instant, if any does.
std::string spelling_for_hash(const Instant& instant) {
  const std::size_t places = (instant.fraction.size() + 2) / 3 * 3;
  if (places <= 9) {
    __int128_t count = instant.seconds;
    for (std::size_t i = 0; i < places; ++i) count *= 10;
    return fmt::format("{}", count + instant.ticks(places));
  }
  std::string key;
  append_sort_key(key, instant);
  return key;
}

// Empty for a value that has only one spelling.
std::string spelling_for_hash(const Typed& value) {
  if (value.kind == Kind::kInteger) return std::to_string(value.integer);
  if (value.kind == Kind::kReal) return spelling_for_hash(value.real);
  if (const auto instant = instant_of(value.text)) return spelling_for_hash(*instant);
  if (may_be_time_of_day(value.text)) {
    const std::string dated = std::string(kDateOfTimesOfDay).append(value.text);
    if (const auto instant = instant_of(dated)) return spelling_for_hash(*instant);
  }
  // PostgreSQL's driver has these counts for the two, and Debezium stores them in any unit.
  if (value.text == "infinity") return "9223372036825200000";
  if (value.text == "-infinity") return "-9223372036832400000";
  const Digits digits = Digits::of(value.text);
  if (!digits.complete) return {};
  const auto integer = digits.is_whole() ? digits.truncated() : std::nullopt;
  return integer ? std::to_string(*integer) : spelling_for_hash(beside_integers(digits));
}

// A counted time equals both its bare count and that time in other units, so a hash cannot go by
// the unit. Units differ by the factors 1000 = 2^3 * 5^3 and 86400 = 2^7 * 3^3 * 5^2, and this is
// what neither changes. Few other numbers have it in common: 7 and 7000 do, 7 and 70 do not.
std::string without_unit(std::int64_t count) {
  const auto take_factors = [&count](int prime) {
    int taken = 0;
    for (; count != 0 && count % prime == 0; count /= prime) ++taken;
    return taken;
  };
  const int twos = take_factors(2);
  const int threes = take_factors(3);
  const int fives = take_factors(5);
  const int days = threes / 3;
  return fmt::format("{} {} {} {}", count, threes % 3, twos - fives - 5 * days, (fives + days) % 3);
}

}  // namespace

ProbeHash with_value(ProbeHash hash, sqlite3_value* value) {
  const Typed given = Typed::plain(value);
  std::string spelling = spelling_for_hash(given);
  if (const auto count = base::parse_integer(spelling)) spelling = without_unit(*count);
  const std::string_view bytes = spelling.empty() ? given.text : spelling;
  const std::uint64_t mixed =
      static_cast<std::uint64_t>(hash) * 31 + std::hash<std::string_view>()(bytes);
  return static_cast<ProbeHash>(mixed | 1);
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
  Term term = Term::plain(expression);
  if (exact && !expressions_.empty()) {
    Comparisons& comparisons = *functions_->comparisons;
    term = comparisons.watched(TRY(rewrite_expression(expression, comparisons)));
  }
  Statement statement = TRY(prepare(functions_->database(), "SELECT " + term.in(Form::kPlain)));
  const std::string name = fmt::format("{}{}", kProbeFunction, expressions_.size());
  TRY(functions_->define(name.c_str(), 2, [](const Call& call) -> Result<void> {
    sqlite3_result_int(call.result, 1);
    return {};
  }));
  statements_.push_back(std::move(statement));
  expressions_.push_back(expression);
  seen_.push_back(term.seen);
  return expressions_.size() - 1;
}

// `AND 1` changes nothing behind an equality that stands under AND, OR and brackets alone.
void Probes::add_to(const syntax::Expr* condition, const syntax::Source* outer_joined,
                    Additions& additions) {
  using enum syntax::Expr::Kind;
  if (condition == nullptr) return;
  const syntax::Expr& expr = condition->unbracketed();
  if (expr.is(kOperator, {"and", "or"})) {
    for (const syntax::Expr* part : expr.operands) add_to(part, outer_joined, additions);
  }
  if (!expr.is(kOperator, {"=", "=="})) return;
  std::array<std::vector<const syntax::Expr*>, 2> columns;
  for (std::size_t side = 0; side < 2; ++side) {
    if (!collect_columns(*expr.operands[side], columns[side]) || columns[side].empty()) return;
  }
  for (std::size_t side = 0; side < 2; ++side) {
    const syntax::Expr& column = *columns[side][0];
    // SQLite would let a function in the ON of an outer join narrow a table that comes before it.
    if (outer_joined != nullptr &&
        (column.table.empty() || column.table != outer_joined->own_name().name())) {
      continue;
    }
    const std::string expression = with_parameter(*expr.operands[side], columns[side]);
    if (expression.empty()) continue;
    if (const Result<std::size_t> number = number_of(expression)) {
      functions_->comparisons->add_values_of(expr.operands[side]->text, seen_[*number]);
      additions[expr.text.end()] += fmt::format(" AND {}{}({}, {}) ", kProbeFunction, *number,
                                                column.text, expr.operands[1 - side]->text);
    }
  }
}

std::string Probes::added_to(const syntax::Tree& tree) {
  if (tree.has(syntax::Expr::Kind::kCollate)) return std::string(tree.text);
  const bool outer_join = tree.has_join({"left", "right", "full"});
  Additions additions;
  for (const syntax::Select& select : tree.selects) {
    for (const syntax::Core& core : select.cores) {
      for (const syntax::Source& source : core.sources)
        add_to(source.on, outer_join ? &source : nullptr, additions);
      add_to(core.where, nullptr, additions);
    }
  }
  std::string probed;
  const char* copied = tree.text.begin();
  for (const auto& [place, addition] : additions)
    probed.append(std::exchange(copied, place), place).append(addition);
  return probed.append(copied, tree.text.end());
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

Result<std::optional<ProbeHash>> Probes::hash_of(const base::TopicName& topic, const Row& row,
                                                 const Probe& probe) {
  ProbeHash hash = 0;
  for (const ProbePart& part : probe) {
    sqlite3_stmt* statement = statements_[part.expression].get();
    TRY(bind(statement, topic, row, part.column));
    std::optional<Mistake> of_query = std::exchange(functions_->mistake, std::nullopt);
    const bool has_value =
        sqlite3_step(statement) == SQLITE_ROW && sqlite3_column_type(statement, 0) != SQLITE_NULL;
    const bool rejected = std::exchange(functions_->mistake, std::move(of_query)).has_value();
    if (has_value) hash = with_value(hash, sqlite3_column_value(statement, 0));
    if (sqlite3_reset(statement) == SQLITE_OK) {
      // The query itself rejects this row, unless another condition leaves it out.
      if (rejected) return kAlwaysGiven;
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
  return hash;
}

}  // namespace moldau::sql::internal
