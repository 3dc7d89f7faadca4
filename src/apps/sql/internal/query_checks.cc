#include "sql/internal/query_checks.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <sqlite3.h>

#include <fmt/core.h>

#include "sql/internal/functions.h"
#include "sql/internal/probes.h"

namespace moldau::sql::internal {
namespace {

using syntax::Expr;

// SQLite knows a type by a part of its name, and takes any other for a number.
bool means_what_it_says(const Token& type) {
  const std::string name(type.text);
  const auto fits = [&](const char* part) { return sqlite3_strlike(part, name.c_str(), 0) == 0; };
  const auto parts = {"%INT%",  "%CHAR%", "%LOB%", "%TEXT%", "%REAL%", "%FLOA%",
                      "%DOUB%", "%DEC%",  "%NUM%", "LONG",   "%SIGNED"};
  return !type.is("INTERVAL") && std::ranges::any_of(parts, fits);
}

// Advice if SQLite applies an operator before the -> or ->> behind its operand.
std::optional<std::string> early_operator_of(const Expr& arrow) {
  using enum Expr::Kind;
  if (!arrow.is_arrow()) return std::nullopt;
  const Expr* early = arrow.operands[0];
  if (early->is(kOperator, {"||"}) && early->operands[1]->kind == kPrefix)
    early = early->operands[1];
  if (!early->is(kOperator, {"||"}) && !early->is(kPrefix, {"-"})) return std::nullopt;
  const Expr& document = *early->operands.back();
  // An empty text before a document leaves it one.
  if (document.kind == kLiteral || early->operands[0]->text == "''") return std::nullopt;
  return fmt::format(
      "SQLite applies {0} to {1} before {2} takes the field; put parentheses around the field: "
      "{0} ({1} {2} {3}). If {0} is meant to make the document, put them around that",
      early->word, document.text, arrow.word, arrow.operands[1]->text);
}

bool is_aggregate(const Expr& call) {
  if (call.kind != Expr::Kind::kCall || call.window != nullptr) return false;
  if (call.word == "min" || call.word == "max") return call.operands.size() == 1;
  const auto begins = [&](const char* start) { return call.word.starts_with(start); };
  return std::ranges::any_of(std::array{"percentile", "stddev", "var", "json_group_"}, begins) ||
         call.is(Expr::Kind::kCall,
                 {"count", "sum", "total", "avg", "median", "group_concat", "string_agg"});
}

// Finds the parts of one SELECT that are neither grouped nor aggregated.
class Grouping {
 public:
  Grouping(const syntax::Select& select, const syntax::Core& core) : core_(&core) {
    for (const Expr* group : core.groups) add_group(group->unbracketed());
    for (const syntax::Item& item : core.items) add(*item.expr, Clause::kItems);
    if (core.having != nullptr) add(*core.having, Clause::kHaving);
    // Behind a UNION, ORDER BY names columns of the result.
    if (groups_.empty() || select.cores.size() > 1) return;
    for (const syntax::Ordering& one : select.order) add(*one.key, Clause::kOrder);
  }

  [[nodiscard]] bool aggregates() const { return !aggregates_.empty(); }

  // Beside a single min() or max() such a part is of the row that has that value.
  [[nodiscard]] std::vector<Ungrouped> ungrouped() const {
    if (aggregates_.empty()) return groups_.empty() ? std::vector<Ungrouped>() : ungrouped_;
    const auto is_first = [&](const Expr* one) { return same_expression(*one, *aggregates_[0]); };
    const bool picks = aggregates_[0]->is(Expr::Kind::kCall, {"min", "max"}) &&
                       std::ranges::all_of(aggregates_, is_first);
    return picks ? std::vector<Ungrouped>() : ungrouped_;
  }

 private:
  enum class Clause : std::uint8_t { kItems, kHaving, kOrder };
  enum class Varies : std::uint8_t {
    kNever,    // within a group
    kByRow,    // and each row can compute it
    kByGroup,  // it needs the whole group, or is no single value
  };

  static bool is_alias_of(const Expr& column, const syntax::Item& item) {
    return column.kind == Expr::Kind::kColumn && column.table.empty() &&
           column.word == item.alias.name();
  }

  void add_group(const Expr& group) {
    if (group.kind == Expr::Kind::kCollate) return add_group(group.operands[0]->unbracketed());
    groups_.push_back(&group);
    for (std::size_t number = 0; const syntax::Item& item : core_->items) {
      if (group.text == std::to_string(++number) || is_alias_of(group, item))
        groups_.push_back(item.expr);
    }
  }

  // `table` is empty for a column that names none.
  [[nodiscard]] bool has_one_row_a_group(const std::string& table) const {
    const auto grouped = [&](const char* name) {
      const Expr column{.kind = Expr::Kind::kColumn, .word = name, .table = table};
      return std::ranges::any_of(groups_,
                                 [&](const Expr* one) { return same_expression(*one, column); });
    };
    const auto source = std::ranges::find_if(core_->sources, [&](const syntax::Source& one) {
      return table.empty() || one.own_name().name() == table;
    });
    // The table is one of an outer query.
    if (source == core_->sources.end()) return true;
    return (grouped("partition") && grouped("offset")) ||
           (source->schema == "latest" && grouped("key"));
  }

  void add(const Expr& expr, Clause clause) {
    if (search(expr, clause) == Varies::kByRow)
      ungrouped_.push_back({.expr = &expr, .in_having = clause == Clause::kHaving});
  }

  // Keeps the largest parts that vary by row: date(timestamp) may be the same where timestamp is
  // not.
  Varies search(const Expr& expr, Clause clause) {
    if (is_aggregate(expr)) {
      aggregates_.push_back(&expr);
      return Varies::kByGroup;
    }
    if (std::ranges::any_of(groups_, [&](const Expr* one) { return same_expression(*one, expr); }))
      return Varies::kNever;
    if (expr.kind == Expr::Kind::kColumn || expr.kind == Expr::Kind::kStar) {
      const auto is_alias = [&](const syntax::Item& item) { return is_alias_of(expr, item); };
      if (clause != Clause::kItems && std::ranges::any_of(core_->items, is_alias))
        return Varies::kByGroup;
      const bool same =
          expr.is(Expr::Kind::kColumn, {"true", "false"}) || has_one_row_a_group(expr.table);
      return same ? Varies::kNever : Varies::kByRow;
    }
    const bool is_row = expr.kind == Expr::Kind::kBracket && expr.operands.size() > 1;
    Varies most = expr.window != nullptr || is_row ? Varies::kByGroup : Varies::kNever;
    std::vector<const Expr*> by_row;
    for (const Expr* child : expr.children()) {
      const Varies own = search(*child, clause);
      if (own == Varies::kByRow) by_row.push_back(child);
      most = std::max(most, own);
    }
    if (most != Varies::kByGroup) return most;
    for (const Expr* child : by_row)
      ungrouped_.push_back({.expr = child, .in_having = clause == Clause::kHaving});
    return most;
  }

  const syntax::Core* core_;
  std::vector<const Expr*> groups_;
  std::vector<const Expr*> aggregates_;
  std::vector<Ungrouped> ungrouped_;
};

// Whether the condition holds for only one key of the table.
bool picks_one_key(const Expr* condition, const syntax::Source& table) {
  if (condition == nullptr) return false;
  const Expr& expr = condition->unbracketed();
  if (expr.is(Expr::Kind::kOperator, {"and"}))
    return picks_one_key(expr.operands[0], table) || picks_one_key(expr.operands[1], table);
  return expr.is(Expr::Kind::kOperator, {"=", "=="}) &&
         std::ranges::any_of(expr.operands, [&](const Expr* side) {
           return side->is(Expr::Kind::kColumn, {"key"}) &&
                  (side->table.empty() || side->table == table.own_name().name());
         });
}

void add_conjuncts(const Expr& condition, std::vector<const Expr*>& parts) {
  const Expr& expr = condition.unbracketed();
  if (!expr.is(Expr::Kind::kOperator, {"and"})) return parts.push_back(&expr);
  for (const Expr* part : expr.operands) add_conjuncts(*part, parts);
}

bool is_comparison(const Expr& expr) {
  return expr.kind == Expr::Kind::kBetween || expr.kind == Expr::Kind::kIn ||
         expr.is(Expr::Kind::kOperator, {"=", "==", "<>", "!=", "<", "<=", ">", ">="});
}

// The field or column that the condition compares with words alone; null for any other condition.
const Expr* tested_for_kind(const Expr& expr) {
  const auto is_word = [](const Expr* one) {
    return one->is_string() && one->word.find_first_of("0123456789") != 0;
  };
  const bool tests =
      expr.kind == Expr::Kind::kIn || expr.is(Expr::Kind::kOperator, {"=", "==", "<>", "!="});
  if (!tests || expr.operands.size() < 2 ||
      !std::all_of(expr.operands.begin() + 1, expr.operands.end(), is_word)) {
    return nullptr;
  }
  const Expr& tested = expr.operands[0]->unbracketed();
  const bool is_field = tested.is_arrow() && tested.operands[1]->is_string();
  return is_field || tested.kind == Expr::Kind::kColumn ? &tested : nullptr;
}

// Whether the comparison reads what the test reads, and so cannot be there to keep the test from
// failing. A probe (probes.h) always holds.
bool reads_the_same(const Expr& comparison, const Expr& tested) {
  if (comparison.kind == Expr::Kind::kCall) return comparison.word.starts_with(kProbeFunction);
  if (!is_comparison(comparison) || tested_for_kind(comparison) != nullptr) return false;
  return std::ranges::any_of(comparison.operands, [&](const Expr* operand) {
    const Expr& side = operand->unbracketed();
    if (!tested.is_arrow())
      return side.kind == Expr::Kind::kColumn && !side.is_topic_column() &&
             !tested.is_topic_column();
    return side.is_arrow() && (same_expression(*side.operands[0], *tested.operands[0]) ||
                               tested.operands[0]->is(Expr::Kind::kColumn, {"headers"}));
  });
}

bool is_order(const Expr& expr) { return expr.is(Expr::Kind::kOperator, {"<", "<=", ">", ">="}); }

bool is_date_without_quotes(const Expr& expr) {
  return expr.is(Expr::Kind::kOperator, {"-"}) &&
         sqlite3_strglob("[12][09][0-9][0-9]-[01][0-9]-[0-3][0-9]",
                         std::string(expr.text).c_str()) == 0;
}

std::string constant_advice(const Expr& text) {
  return fmt::format(
      "{0} is a text, which is the same in each row; a field of JSON is value ->> {0}", text.text);
}

// What SQLite runs, and nobody means.
std::optional<std::string> slip_in(const Expr& expr) {
  using enum Expr::Kind;
  if (expr.operands.empty()) return std::nullopt;
  const Expr& first = *expr.operands.front();
  const Expr& last = *expr.operands.back();
  if (expr.is(kOperator, {"=", "==", "<>", "!="}) && (first.kind == kNull || last.kind == kNull))
    return fmt::format("{} NULL holds for no row; write IS NULL or IS NOT NULL", expr.word);
  if (is_order(expr) && is_order(first)) {
    return fmt::format("SQLite compares the 0 or 1 of {} with {}; write a < x AND x < b",
                       first.text, last.text);
  }
  if (expr.is(kOperator, {"and", "or"}) && last.kind == kLiteral && last.text != "0" &&
      last.text != "1") {
    return fmt::format(
        "{} stands alone as a condition; for one of several values, write x IN (a, b)", last.text);
  }
  if (is_date_without_quotes(expr))
    return fmt::format("{0} is a subtraction; a date has quotes: '{0}'", expr.text);
  if (expr.is(kCall, {"strftime"}) && first.is_string() && !first.word.contains('%')) {
    return fmt::format(
        "strftime() takes its format first, and {} has no %; write strftime('%Y-%m-%d %H:%M', x)",
        first.text);
  }
  if (expr.is(kCall, {"sum", "total", "avg"}) && first.is_string() && !is_numeric(first.word))
    return constant_advice(first);
  return std::nullopt;
}

// A text that stands where a column is meant. One that the result has too is a label.
const Expr* constant_key_of(const syntax::Select& select) {
  std::vector<const Expr*> keys;
  for (const syntax::Ordering& one : select.order) keys.push_back(one.key);
  for (const syntax::Core& core : select.cores)
    keys.insert(keys.end(), core.groups.begin(), core.groups.end());
  for (const syntax::Core& core : select.cores) {
    for (const syntax::Item& item : core.items)
      std::erase_if(keys, [&](const Expr* key) { return same_expression(*key, *item.expr); });
  }
  const auto found = std::ranges::find_if(keys, &Expr::is_string);
  return found == keys.end() ? nullptr : *found;
}

}  // namespace

std::vector<const Expr*> with_kinds_first(const Expr& condition) {
  std::vector<const Expr*> parts;
  add_conjuncts(condition, parts);
  bool moved = false;
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const Expr* tested = tested_for_kind(*parts[i]);
    for (std::size_t at = i; tested != nullptr && at > 0 && reads_the_same(*parts[at - 1], *tested);
         --at) {
      std::swap(parts[at - 1], parts[at]);
      moved = true;
    }
  }
  return moved ? parts : std::vector<const Expr*>();
}

bool has_aggregate(const Expr& expr) {
  return is_aggregate(expr) ||
         std::ranges::any_of(expr.children(), [](const Expr* one) { return has_aggregate(*one); });
}

std::vector<Ungrouped> ungrouped_in(const syntax::Select& select, const syntax::Core& core) {
  return Grouping(select, core).ungrouped();
}

std::optional<std::string> bare_column_in(const syntax::Tree& tree) {
  for (const syntax::Select& select : tree.selects) {
    for (const syntax::Core& core : select.cores) {
      const std::vector<Ungrouped> found = ungrouped_in(select, core);
      if (found.empty()) continue;
      return std::string(found[0].expr->text) +
             " is neither grouped nor aggregated; add it to GROUP BY, or put max() around it";
    }
  }
  return std::nullopt;
}

bool takes_first_of_many(const syntax::Select& select, bool all_latest) {
  const syntax::Core& core = select.cores[0];
  // The elements of an array have an order.
  const auto is_call = [](const syntax::Source& one) { return one.call != nullptr; };
  if (select.limit != nullptr || !select.order.empty() ||
      std::ranges::all_of(core.sources, is_call)) {
    return false;
  }
  if (select.cores.size() > 1 || !core.groups.empty()) return true;
  const syntax::Source& first = core.sources[0];
  const bool by_key = core.sources.size() == 1 && (all_latest || first.schema == "latest") &&
                      picks_one_key(core.where, first);
  return !by_key && core.items[0].expr->kind != Expr::Kind::kLiteral &&
         !Grouping(select, core).aggregates();
}

bool tests_for_no_time(const syntax::Tree& tree) {
  return std::ranges::any_of(tree.expressions, [](const Expr& expr) {
    const bool tests = expr.kind == Expr::Kind::kNullTest ||
                       expr.is(Expr::Kind::kOperator, {"is", "is not"}) ||
                       expr.is(Expr::Kind::kCall, {"coalesce", "ifnull"});
    return tests && !expr.operands.empty() &&
           expr.operands[0]->unbracketed().is(
               Expr::Kind::kCall,
               {"date", "time", "datetime", "unixepoch", "julianday", "strftime"});
  });
}

std::string quoted_name_advice(std::string_view name) {
  return fmt::format(
      "\"{0}\" is no column, and counts as the text '{0}'; a field of JSON is value ->> '{0}', and "
      "text has single quotes",
      name);
}

Result<void> check_precedence(const syntax::Tree& tree) {
  for (const Expr& expr : tree.expressions) {
    if (const auto advice = early_operator_of(expr)) return fail(ErrorKind::kQuery, *advice);
  }
  return {};
}

std::optional<std::string> mistake_in(const syntax::Tree& tree) {
  for (const syntax::Select& select : tree.selects) {
    if (const Expr* key = constant_key_of(select))
      return constant_advice(*key) + ", and the name of a column has no single quotes";
  }
  for (const Expr& expr : tree.expressions) {
    if (auto slip = slip_in(expr)) return slip;
    if (expr.kind == Expr::Kind::kCast && !means_what_it_says(expr.name)) {
      return fmt::format(
          "SQLite has no type {}, and this CAST would give a number; write CAST(x AS TEXT), "
          "date(x), datetime(x) or x <> 0",
          expr.name.text);
    }
    const auto joins = [](const Expr* one) { return one->is(Expr::Kind::kOperator, {"||"}); };
    if (expr.is(Expr::Kind::kOperator, {"+", "-", "*", "/", "%"}) &&
        std::ranges::any_of(expr.operands, joins)) {
      return "SQLite does || before arithmetic, and would compute with the joined text; put "
             "parentheses around the arithmetic, or CAST the text to a number";
    }
  }
  return std::nullopt;
}

std::vector<std::string> warnings_about(const syntax::Tree& tree) {
  std::vector<std::string> warnings;
  for (const syntax::Select& select : tree.selects) {
    for (std::string_view before; const syntax::Core& core : select.cores) {
      if (core.compound == "intersect" && !before.empty() && before != "intersect") {
        warnings.emplace_back(
            "SQLite does UNION and EXCEPT before an INTERSECT that follows them; put what is to "
            "come first into a subquery");
      }
      before = core.compound;
    }
  }
  return warnings;
}

}  // namespace moldau::sql::internal
