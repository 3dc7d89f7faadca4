#include "sql/internal/query_checks.h"

#include <algorithm>
#include <array>
#include <optional>
#include <sqlite3.h>

#include <fmt/core.h>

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

// Whether a column that passes the test stands in the expression, outside its subqueries.
bool mentions(const Expr* expr, const auto& test) {
  if (expr == nullptr) return false;
  if (expr->kind == Expr::Kind::kColumn) return test(*expr);
  for (const Expr* child : expr->children()) {
    if (mentions(child, test)) return true;
  }
  return false;
}

// Finds a column of one SELECT that is neither grouped nor aggregated.
class Grouping {
 public:
  Grouping(const syntax::Select& select, const syntax::Core& core) : core_(&core) {
    for (const Expr* group : core.groups) add_group(group->unbracketed());
    for (const syntax::Item& item : core.items) search(*item.expr, false);
    if (core.having != nullptr) search(*core.having, true);
    // Behind a UNION, ORDER BY names columns of the result.
    if (groups_.empty() || select.cores.size() > 1) return;
    for (const syntax::Ordering& one : select.order) search(*one.key, true);
  }

  [[nodiscard]] bool aggregates() const { return !aggregates_.empty(); }

  // As "the column key"; empty if there is none. Beside a single min() or max() such a column is of
  // the row that has that value.
  [[nodiscard]] std::string bare_column() const {
    if (aggregates_.empty()) return groups_.empty() ? "" : bare_;
    const auto is_first = [&](const Expr* one) { return same_expression(*one, *aggregates_[0]); };
    const bool picks = aggregates_[0]->is(Expr::Kind::kCall, {"min", "max"}) &&
                       std::ranges::all_of(aggregates_, is_first);
    return picks ? "" : bare_;
  }

 private:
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

  void search(const Expr& expr, bool sees_aliases) {
    if (is_aggregate(expr)) return aggregates_.push_back(&expr);
    if (std::ranges::any_of(groups_, [&](const Expr* one) { return same_expression(*one, expr); }))
      return;
    for (const Expr* child : expr.children()) search(*child, sees_aliases);
    if (expr.is_arrow() && bare_node_ != nullptr &&
        mentions(expr.operands[0], [&](const Expr& one) { return &one == bare_node_; })) {
      bare_ = fmt::format("the field {}", expr.operands[1]->text);
      bare_node_ = nullptr;
    }
    if ((expr.kind != Expr::Kind::kColumn && expr.kind != Expr::Kind::kStar) || !bare_.empty() ||
        expr.is(Expr::Kind::kColumn, {"true", "false"})) {
      return;
    }
    const auto is_alias = [&](const syntax::Item& item) { return is_alias_of(expr, item); };
    if ((sees_aliases && std::ranges::any_of(core_->items, is_alias)) ||
        has_one_row_a_group(expr.table)) {
      return;
    }
    bare_node_ = &expr;
    bare_ = fmt::format("the column {}", expr.text);
  }

  const syntax::Core* core_;
  std::vector<const Expr*> groups_;
  std::vector<const Expr*> aggregates_;
  const Expr* bare_node_ = nullptr;  // set while bare_ names a whole column
  std::string bare_;
};

// Of a subquery that stands for one value: nothing in it says which record of a topic gives that.
bool takes_first_of_many(const syntax::Select& select) {
  const syntax::Core& core = select.cores[0];
  if (select.limit != nullptr || !select.order.empty() || core.sources.empty()) return false;
  if (!core.groups.empty()) return core.where == nullptr && core.having == nullptr;
  const auto narrows_by = [&](const char* name) {
    return mentions(core.where, [name](const Expr& column) { return column.word == name; });
  };
  for (const syntax::Source& source : core.sources) {
    if (source.select != nullptr || source.call != nullptr) return false;
    if (source.schema == "latest" && narrows_by("key")) return false;
  }
  return !narrows_by("offset") && !Grouping(select, core).aggregates() &&
         mentions(core.items[0].expr, [](const Expr& column) { return column.is_topic_column(); });
}

}  // namespace

Result<void> check_precedence(const syntax::Tree& tree) {
  for (const Expr& expr : tree.expressions) {
    if (const auto advice = early_operator_of(expr)) return fail(ErrorKind::kQuery, *advice);
  }
  return {};
}

std::vector<std::string> warnings_about(const syntax::Tree& tree, bool all_latest) {
  std::vector<std::string> warnings;
  for (const Expr& expr : tree.expressions) {
    if (expr.kind == Expr::Kind::kCast && !means_what_it_says(expr.name)) {
      warnings.push_back(
          fmt::format("SQLite has no type {}, and this CAST gives a number; write "
                      "CAST(x AS TEXT), date(x), datetime(x) or x <> 0",
                      expr.name.text));
    }
    const auto joins = [](const Expr* one) { return one->is(Expr::Kind::kOperator, {"||"}); };
    if (expr.is(Expr::Kind::kOperator, {"+", "-", "*", "/", "%"}) &&
        std::ranges::any_of(expr.operands, joins)) {
      warnings.emplace_back(
          "SQLite does || before arithmetic, and computes with the joined text; put parentheses "
          "around the arithmetic, or CAST the text to a number");
    }
    if (expr.kind == Expr::Kind::kSubquery && !all_latest && takes_first_of_many(*expr.select)) {
      warnings.emplace_back(
          "a subquery that stands for one value gives its first row, also if it has more; read "
          "latest.TOPIC by its key, aggregate, or write LIMIT 1 to say that this is meant");
    }
  }
  for (const syntax::Select& select : tree.selects) {
    for (std::string_view before; const syntax::Core& core : select.cores) {
      if (const std::string bare = Grouping(select, core).bare_column(); !bare.empty()) {
        warnings.push_back(bare +
                           " is neither grouped nor aggregated, and comes from any one row; add it "
                           "to GROUP BY, or put max() around it");
      }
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
