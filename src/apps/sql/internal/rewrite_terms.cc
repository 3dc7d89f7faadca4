// Rewrites expressions.
#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "sql/internal/null_order.h"
#include "sql/internal/query_checks.h"
#include "sql/internal/rewriter.h"

namespace moldau::sql::internal {
namespace {

bool begins_with_year(std::string_view text) {
  return text.find_first_not_of("0123456789") == 4 && text[4] == '-';
}

Term comparison_term(const Sides& sides, std::string_view sign) {
  return Term::integer(fmt::format("{} {} {}", sides.left, sign, sides.right));
}

// Against a whole second, < and >= come out the same with the fraction and without.
Term order_term(Comparisons& comparisons, const Term& left, std::string_view sign,
                const Term& right) {
  const bool less = sign == "<" || sign == ">=";
  const Term a = less && right.has_whole_seconds() ? left.cut_as_meant() : left;
  const Term b = !less && left.has_whole_seconds() ? right.cut_as_meant() : right;
  return comparison_term(sides_of(comparisons, a, b, Asked::kOrder), sign);
}

Term between_term(Comparisons& comparisons, Term left, const std::string& sign,
                  std::span<const Term> limits) {
  // It gives its own warning, or else it would be computed once for each limit.
  left.cuts = false;
  const std::vector<Sides> ends = sides_of(comparisons, left, limits, Asked::kOrder);
  if (have_one_left(ends))
    return Term::integer(comparison_term(ends[0], sign).sql + " AND " + ends[1].right);
  return Term::integer(fmt::format("({}(({}) >= ({}) AND ({}) <= ({})))",
                                   sign == "between" ? "" : "NOT ", ends[0].left, ends[0].right,
                                   ends[1].left, ends[1].right));
}

}  // namespace

Result<void> Rewriter::afford(const Term& term, std::size_t copies) {
  for (const Term& part : term.parts) TRY(afford(part, copies));
  work_bytes_ += (term.sql.size() + term.parts_from.size()) * copies;
  if (work_bytes_ > kRewriteWorkBytesMax) return fail(ErrorKind::kQuery, "it is too long");
  return {};
}

// A chain like a + b + c is a loop here, so its length takes no stack.
Result<Term> Rewriter::expression(const Expr& whole) {
  const Meanwhile deeper(depth_, depth_ + 1);
  if (depth_ > syntax::kDepthMax) return not_understood(whole.text);
  const std::size_t collations_before = collations_.size();
  std::vector<const Expr*> chain{&whole};
  while (chain.back()->has_left()) chain.push_back(chain.back()->operands[0]);
  Term term;
  for (; !chain.empty(); chain.pop_back()) {
    const Expr& expr = *chain.back();
    // As in key = "ann" and value ->> "stake".
    const bool takes_text =
        expr.has_left() && !term.constant &&
        !expr.is(Expr::Kind::kOperator, {"+", "-", "*", "/", "%", "||", "and", "or"});
    term = TRY(expr.has_left() ? operation(expr, std::move(term)) : operand(expr));
    for (std::size_t i = 1; takes_text && i < expr.operands.size() && !quoted_names_.empty(); ++i)
      std::erase(quoted_names_, expr.operands[i]);
    term.written = expr.text;
    if (term.sql.size() > kRewrittenBytesMax) return not_understood(expr.text);
    if (!term.collates && collations_.size() > collations_before) {
      term.collation = collations_[collations_before];
      term.collates = true;
    }
  }
  TRY(afford(term));
  return term;
}

Result<std::vector<Term>> Rewriter::expressions(std::span<const Expr* const> list) {
  std::vector<Term> terms;
  for (const Expr* one : list) terms.push_back(TRY(expression(*one)));
  return terms;
}

// --- Operators ----------------------------------------------------------------------------------

Result<Term> Rewriter::operation(const Expr& expr, Term left) {
  if (expr.kind == Expr::Kind::kIn) return membership(expr, left);
  const std::vector<Term> rest = TRY(expressions(std::span(expr.operands).subspan(1)));
  switch (expr.kind) {
    case Expr::Kind::kCollate:
      left.collation = collations_.emplace_back(expr.name.text);
      left.collates = true;
      return left;
    case Expr::Kind::kNullTest:
      return Term::integer(left.in(Form::kPlain) + " " + expr.word);
    case Expr::Kind::kBetween:
      return between_term(*comparisons_, left, expr.word, rest);
    case Expr::Kind::kMatch:
      // A pattern like '2026-01%' matches the digits of no count, so it means a counted time's
      // text.
      if (comparisons_->may_meet_times && left.is_typed() && rest[0].quoted &&
          begins_with_year(std::string_view(rest[0].sql).substr(1))) {
        left = marked_term(left.in(Form::kTime));
      }
      return Term::integer(
          fmt::format("{} {} {}{}", left.in(Form::kSearched), expr.word, rest[0].in(Form::kText),
                      rest.size() > 1 ? " ESCAPE " + rest[1].in(Form::kText) : ""));
    default:
      return binary(expr.word, left, rest[0]);
  }
}

Result<Term> Rewriter::binary(const std::string& sign, const Term& left, const Term& right) {
  const auto is = [&](std::initializer_list<std::string_view> signs) {
    return std::ranges::count(signs, sign) > 0;
  };
  const auto both_in = [&](Form form) {
    return fmt::format("{} {} {}", left.in(form), sign, right.in(form));
  };
  const bool of_fields = comparisons_->may_meet_times && !left.constant && !right.constant;
  if (sign == "-" &&
      (left.unit != Term::Unit::kNone || right.unit != Term::Unit::kNone || of_fields)) {
    const Term later = comparisons_->watched(comparisons_->counted(left, right.sql));
    const Term earlier = comparisons_->watched(comparisons_->counted(right, left.sql));
    comparisons_->add(later, earlier, Asked::kDifference);
    return computed_term(later, '-', earlier);
  }
  if (is({"+", "-", "*", "/", "%"})) {
    return computed_term(comparisons_->counted(left, right.sql), sign[0],
                         comparisons_->counted(right, left.sql));
  }
  if (is({"&", "|", "<<", ">>"})) return Term::integer(both_in(Form::kWhole));
  if (is({"<", "<=", ">", ">="})) return order_term(*comparisons_, left, sign, right);
  if (is({"=", "=="})) return Term::integer(equality_of(*comparisons_, left, right));
  if (sign == "||") return text_term(both_in(Form::kText), std::array{left, right});
  if (sign == "->>") return field_term(left, right);
  if (sign == "->" && comparisons_->may_meet_times && left.is_typed())
    return marked_term(left.in(Form::kDocument) + " -> " + right.in(Form::kText));
  if (sign == "->") return Term::plain(both_in(Form::kText));
  if (is({"and", "or"}) ||
      (sign.starts_with("is") && (right.sql == "true" || right.sql == "false")))
    return Term::integer(both_in(Form::kTruth));
  return comparison_term(sides_of(*comparisons_, left, right, Asked::kEquality), sign);
}

Result<Term> Rewriter::membership(const Expr& expr, const Term& left) {
  if (expr.select != nullptr || !expr.table.empty()) {
    Select rows{.sql = std::string(expr.name.text)};
    if (expr.select != nullptr) {
      rows = TRY(subquery(*expr.select));
    } else if (expr.schema.empty()) {
      rows.columns = TRY(columns_of_common_table(expr.table));
    }
    if (rows.columns.empty()) return not_understood(expr.text);
    const Term right{.parts = rows.columns, .parts_from = rows.sql};
    return comparison_term(sides_of(*comparisons_, left, right, Asked::kEquality), expr.word);
  }
  if (expr.operands.size() == 1) return Term::integer("(NULL " + expr.word + " ())");
  std::vector<Term> elements = TRY(expressions(std::span(expr.operands).subspan(1)));
  for (Term& element : elements) element.affinity = Term::Affinity::kNone;
  TRY(afford(left, elements.size()));
  const std::vector<Sides> all = sides_of(*comparisons_, left, elements, Asked::kEquality);
  if (!have_one_left(all)) return not_understood(expr.text);
  std::string list;
  for (const Sides& one : all) base::append_listed(list, one.right);
  return comparison_term({all[0].left, "(" + list + ")"}, expr.word);
}

Result<Term> Rewriter::prefixed(const Expr& expr) {
  Term term = TRY(expression(*expr.operands[0]));
  if (expr.word == "not") return Term::integer("(NOT " + term.in(Form::kTruth) + ")");
  if (expr.word == "~") return Term::integer("~" + term.in(Form::kWhole));
  if (expr.word == "-" && !term.small) return computed_term(Term::literal("0"), '-', term);
  // The space keeps two signs from beginning a comment.
  if (!term.is_typed()) term.sql = fmt::format(" {}{}", expr.word, term.sql);
  term.affinity = Term::Affinity::kNone;
  term.name.clear();
  return term;
}

// --- Operands -----------------------------------------------------------------------------------

Result<Term> Rewriter::operand(const Expr& expr) {
  switch (expr.kind) {
    case Expr::Kind::kLiteral:
      return comparisons_->literal(expr.text, expr.word);
    case Expr::Kind::kNull:
      return Term{.holds = Term::Holds::kInteger, .sql = "null", .small = true};
    case Expr::Kind::kParameter:
      return Term::plain(std::string(expr.text));
    case Expr::Kind::kColumn:
      return column(expr);
    case Expr::Kind::kPrefix:
      return prefixed(expr);
    case Expr::Kind::kCase:
      return case_of(expr);
    case Expr::Kind::kCall:
      return call(expr);
    default:
      break;
  }
  if (expr.select != nullptr) return subquery_term(expr);
  std::vector<Term> parts = TRY(expressions(expr.operands));
  if (expr.kind == Expr::Kind::kCast)
    return cast_term(parts[0], expr.word, std::span(parts).subspan(1));
  return parts.size() == 1 ? parts[0].bracketed() : Term{.parts = std::move(parts)};
}

Result<Term> Rewriter::subquery_term(const Expr& expr) {
  const bool exists = expr.kind == Expr::Kind::kExists;
  const Meanwhile within(tested_, exists ? expr.select : nullptr);
  Select inner = TRY(subquery(*expr.select));
  if (exists) return Term::integer("EXISTS " + inner.sql);
  if (inner.columns.size() > 1) return Term{.parts = inner.columns, .parts_from = inner.sql};
  const Term& only = inner.columns[0];
  if (takes_first_of_many(*expr.select, all_latest_)) {
    // The check of single_value.cc. A bare column keeps its affinity.
    inner.sql = fmt::format(
        "(SELECT {0} FROM (SELECT {0}, moldau_varies({0}) AS moldau_several FROM {1}) WHERE "
        "moldau_one_row(moldau_several))",
        only.sql, inner.sql);
  }
  return Term{.holds = only.holds,
              .sql = inner.sql,
              .affinity = only.affinity,
              .seen = only.seen,
              .origin = only.origin,
              .unit = only.unit,
              .may_be_numeric = only.may_be_numeric};
}

Result<Term> Rewriter::case_of(const Expr& expr) {
  const std::vector<Term> parts = TRY(expressions(expr.operands));
  const bool compares = !expr.word.empty();
  std::vector<Term> tests;
  std::vector<Term> choices;
  for (std::size_t i = compares ? 1 : 0; i < parts.size(); ++i) {
    const bool is_test = tests.size() == choices.size() && i + 1 < parts.size();
    (is_test ? tests : choices).push_back(parts[i]);
  }
  if (compares) TRY(afford(parts[0], tests.size()));
  const auto sides =
      compares ? sides_of(*comparisons_, parts[0], tests, Asked::kEquality) : std::vector<Sides>();
  const bool once = compares && have_one_left(sides);
  std::vector<std::string> around;
  for (std::size_t i = 0; i < tests.size(); ++i) {
    const std::string test = once       ? sides[i].right
                             : compares ? fmt::format("({}) = ({})", sides[i].left, sides[i].right)
                                        : tests[i].in(Form::kTruth);
    around.push_back(" WHEN " + test + " THEN ");
  }
  around[0].insert(0, "CASE " + (once ? sides[0].left : ""));
  if (choices.size() > tests.size()) around.emplace_back(" ELSE ");
  around.emplace_back(" END");
  return chosen_term(choices, around);
}

Result<Term> Rewriter::call(const Expr& expr) {
  TermCall made{.name = expr.word, .distinct = expr.distinct};
  made.arguments = TRY(expressions(expr.operands));
  if (expr.is(Expr::Kind::kCall, {"sum", "total", "avg", "median"}) && !made.arguments.empty())
    made.arguments[0] = comparisons_->counted(made.arguments[0], {});
  const Meanwhile apart(collations_, {});
  std::string list;
  for (const syntax::Ordering& one : expr.order) {
    const Term key = comparisons_->among_itself(TRY(expression(*one.key)), Asked::kOrder);
    base::append_listed(list, ordering_by(key.ordered(), one.direction));
  }
  if (!list.empty()) made.end.insert(0, " ORDER BY " + list);
  if (expr.filter != nullptr) made.end += TRY(clause("FILTER (WHERE", expr.filter)) + ")";
  if (expr.window != nullptr) made.end += TRY(over(*expr.window));
  return called_term(*comparisons_, made);
}

Result<std::string> Rewriter::over(syntax::Window window) {
  for (int steps = 0; !window.base.empty(); ++steps) {
    if (core_ == nullptr || !core_->written->windows.contains(window.base) ||
        steps > syntax::kDepthMax) {
      return not_understood(window.base);
    }
    const syntax::Window& named = *core_->written->windows.at(window.base);
    window.base = named.base;
    if (window.partition.empty()) window.partition = named.partition;
    if (window.order.empty()) window.order = named.order;
    if (window.frame.empty()) window.frame = named.frame;
  }
  std::string partition;
  for (const Expr* one : window.partition) {
    const Term key = comparisons_->among_itself(TRY(expression(*one)), Asked::kEquality);
    base::append_listed(partition, key.grouped());
  }
  std::string frame;
  bool measures = false;
  bool whole = true;
  for (const Token& token : window.frame) {
    frame.append(" ").append(token.text);
    if (token.kind != Token::Kind::kLiteral || !window.frame[0].is("RANGE")) continue;
    measures = true;
    whole = whole && Term::literal(token.text).holds == Term::Holds::kInteger;
  }
  std::string order;
  for (const syntax::Ordering& one : window.order) {
    const Term term = comparisons_->among_itself(TRY(expression(*one.key)), Asked::kOrder);
    const std::string key = !measures ? term.ordered()
                            : whole   ? term.in(Form::kDistance)
                                      : term.inexact("a RANGE");
    base::append_listed(order, ordering_by(key, one.direction));
  }
  return fmt::format(" OVER ({}{}{}{}{})", partition.empty() ? "" : "PARTITION BY ", partition,
                     order.empty() ? "" : " ORDER BY ", order, frame);
}

}  // namespace moldau::sql::internal
