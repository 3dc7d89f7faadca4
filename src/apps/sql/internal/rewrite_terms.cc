// Reads expressions, with the precedence of SQLite's grammar.
#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/null_order.h"
#include "sql/internal/rewriter.h"

namespace moldau::sql::internal {
namespace {

enum Binds : std::int8_t {
  kBindsNothing = -1,
  kBindsAsOr,
  kBindsAsAnd,
  kBindsAsEqual,
  kBindsAsLess,
  kBindsAsBits,
  kBindsAsSum,
  kBindsAsProduct,
  kBindsAsArrow,
  kBindsAsCollate,
  kBindsAsSign,
};

// Of a token behind an operand.
Binds strength_of(const Token& token) {
  if (token.is("OR")) return kBindsAsOr;
  if (token.is("AND")) return kBindsAsAnd;
  if (token.is_one_of({"=", "==", "<>", "!=", "IS", "IN", "NOT", "BETWEEN", "LIKE", "GLOB",
                       "REGEXP", "MATCH", "ISNULL", "NOTNULL"})) {
    return kBindsAsEqual;
  }
  if (token.is_one_of({"<", "<=", ">", ">="})) return kBindsAsLess;
  if (token.is_one_of({"&", "|", "<<", ">>"})) return kBindsAsBits;
  if (token.is_one_of({"+", "-"})) return kBindsAsSum;
  if (token.is_one_of({"*", "/", "%"})) return kBindsAsProduct;
  if (token.is_one_of({"||", "->", "->>"})) return kBindsAsArrow;
  return token.is("COLLATE") ? kBindsAsCollate : kBindsNothing;
}

Term comparison_term(const Sides& sides, std::string_view sign) {
  return Term::integer(fmt::format("{} {} {}", sides.left, sign, sides.right));
}

// Against a whole second, < and >= come out the same with the fraction and without.
Term order_term(const Term& left, std::string_view sign, const Term& right) {
  const bool less = sign == "<" || sign == ">=";
  const Term a = less && right.has_whole_seconds() ? left.cut_as_meant() : left;
  const Term b = !less && left.has_whole_seconds() ? right.cut_as_meant() : right;
  return comparison_term(sides_of(a, b, Asked::kOrder), sign);
}

}  // namespace

Result<void> Rewriter::afford(const Term& term, std::size_t copies) {
  for (const Term& part : term.parts) TRY(afford(part, copies));
  work_bytes_ += (term.sql.size() + term.parts_from.size()) * copies;
  if (work_bytes_ > kRewriteWorkBytesMax) return not_understood();
  return {};
}

Result<Term> Rewriter::expression(int strength) {
  const Meanwhile deeper(depth_, depth_ + 1);
  if (depth_ > kRewriteDepthMax) return not_understood();
  const std::size_t collations_before = collations_.size();
  Term term = TRY(operand());
  for (;;) {
    if (term.sql.size() > kRewrittenBytesMax) return not_understood();
    if (!term.collates && collations_.size() > collations_before) {
      term.collation = collations_[collations_before];
      term.collates = true;
    }
    const Binds binds = strength_of(*at_);
    if (binds < strength) break;
    term = TRY(binds == kBindsAsEqual ? predicate(term) : operation(std::move(term), binds));
  }
  TRY(afford(term));
  return term;
}

Result<std::vector<Term>> Rewriter::expressions() {
  std::vector<Term> terms;
  do {
    terms.push_back(TRY(expression()));
  } while (take(","));
  return terms;
}

// --- Operators ----------------------------------------------------------------------------------

Result<Term> Rewriter::operation(Term left, int strength) {
  const std::string_view sign = next().text;
  if (strength == kBindsAsCollate) {
    left.collation = collations_.emplace_back(next().text);
    left.collates = true;
    return left;
  }
  const Term right = TRY(expression(strength + 1));
  const auto both_in = [&](Form form) {
    return fmt::format("{} {} {}", left.in(form), sign, right.in(form));
  };
  switch (strength) {
    case kBindsAsLess:
      return order_term(left, sign, right);
    case kBindsAsBits:
      return Term::integer(both_in(Form::kWhole));
    case kBindsAsSum:
    case kBindsAsProduct:
      return computed_term(left, sign[0], right);
    case kBindsAsArrow:
      if (sign == "||") return text_term(both_in(Form::kText), std::array{left, right});
      return sign == "->>" ? field_term(left, right) : Term::plain(both_in(Form::kText));
    default:
      return Term::integer(both_in(Form::kPlain));
  }
}

Result<Term> Rewriter::predicate(const Term& left) {
  const std::string negation = take("NOT") ? " NOT " : " ";
  const Token& word = next();
  std::string sign = negation + std::string(word.text);
  if (word.is_one_of({"NULL", "ISNULL", "NOTNULL"}))
    return Term::integer(left.in(Form::kPlain) + sign);
  if (word.is("IN")) return membership(left, negation);
  for (const char* part : {"NOT", "DISTINCT", "FROM"}) {
    if (word.is("IS") && take(part)) sign.append(" ").append(part);
  }
  const Term right = TRY(expression(word.is("BETWEEN") ? kBindsAsEqual : kBindsAsLess));
  if (word.is("BETWEEN")) {
    TRY(expect("AND"));
    const Term high = TRY(expression(kBindsAsLess));
    const std::vector<Sides> ends = sides_of(left, std::array{right, high}, Asked::kOrder);
    if (have_one_left(ends))
      return Term::integer(comparison_term(ends[0], sign).sql + " AND " + ends[1].right);
    return Term::integer(fmt::format("({}(({}) >= ({}) AND ({}) <= ({})))", negation, ends[0].left,
                                     ends[0].right, ends[1].left, ends[1].right));
  }
  if (word.is("IS") && (right.sql == "true" || right.sql == "false")) {
    return comparison_term({left.in(Form::kPlain), right.sql}, sign);
  }
  if (word.is_one_of({"=", "=="})) return Term::integer(equality_of(left, right));
  if (word.kind == Token::Kind::kSymbol || word.is("IS")) {
    return comparison_term(sides_of(left, right, Asked::kEquality), sign);
  }
  Term term = comparison_term({left.in(Form::kSearched), right.in(Form::kText)}, sign);
  if (take("ESCAPE")) term.sql += " ESCAPE " + TRY(expression(kBindsAsLess)).in(Form::kText);
  return term;
}

Result<Term> Rewriter::membership(const Term& left, const std::string& negation) {
  const std::string sign = negation + "IN";
  // A subquery in two brackets is still all of its rows. SQLite 3.40 would take the first.
  if (at_->is("(") && at_[1].is("(") && at_[2].is_one_of({"SELECT", "WITH", "VALUES"})) {
    const Token* inner = ++at_;
    skip();
    if (std::exchange(at_, inner)->is(")")) {
      Term term = TRY(membership(left, negation));
      next();
      return term;
    }
    --at_;
  }
  if (at_subquery() || !at_->is("(")) {
    Select rows{.sql = std::string(at_->text)};
    if (at_subquery()) {
      rows = TRY(subquery());
    } else {
      rows.columns = TRY(columns_of_common_table(next().name()));
    }
    if (rows.columns.empty()) return not_understood();
    const Term right{.parts = rows.columns, .parts_from = rows.sql};
    return comparison_term(sides_of(left, right, Asked::kEquality), sign);
  }
  next();
  if (take(")")) return Term::integer("NULL" + sign + " ()").bracketed();
  std::vector<Term> elements = TRY(expressions());
  TRY(expect(")"));
  for (Term& element : elements) element.affinity = Term::Affinity::kNone;
  TRY(afford(left, elements.size()));
  const std::vector<Sides> all = sides_of(left, elements, Asked::kEquality);
  if (!have_one_left(all)) return not_understood();
  std::string list;
  for (const Sides& one : all) append_listed(list, one.right);
  return comparison_term({all[0].left, "(" + list + ")"}, sign);
}

Result<Term> Rewriter::prefixed() {
  const Token& sign = next();
  Term term = TRY(expression(sign.is("NOT") ? kBindsAsEqual : kBindsAsSign));
  if (sign.is("NOT")) return Term::integer("(NOT " + term.in(Form::kPlain) + ")");
  if (sign.is("~")) return Term::integer("~" + term.in(Form::kWhole));
  if (sign.is("-") && !term.small) return computed_term(Term::literal("0"), '-', term);
  // The space keeps two signs from beginning a comment.
  if (!term.is_typed()) term.sql = fmt::format(" {}{}", sign.text, term.sql);
  term.affinity = Term::Affinity::kNone;
  term.name.clear();
  return term;
}

// --- Operands -----------------------------------------------------------------------------------

Result<Term> Rewriter::operand() {
  if (at_->is_one_of({"NOT", "-", "+", "~"})) return prefixed();
  if (at_->is("(")) return bracket();
  if (at_->text.starts_with('?') ||
      at_->is_one_of({"CURRENT_DATE", "CURRENT_TIME", "CURRENT_TIMESTAMP"})) {
    return Term::plain(std::string(next().text));
  }
  if (at_->kind == Token::Kind::kEnd || at_->kind == Token::Kind::kSymbol) return not_understood();
  if (at_->kind == Token::Kind::kLiteral && !at_[1].is(".")) return Term::literal(next().text);
  if (take("NULL")) return Term{.holds = Term::Holds::kInteger, .sql = "null", .small = true};
  if (take("CASE")) return case_of();
  if (take("EXISTS")) return Term::integer("EXISTS " + TRY(subquery()).sql);
  if (!at_[1].is("(")) return column();
  return take("CAST") ? cast() : call();
}

Result<Term> Rewriter::bracket() {
  if (at_subquery()) {
    const Select inner = TRY(subquery());
    if (inner.columns.size() > 1) return Term{.parts = inner.columns, .parts_from = inner.sql};
    const Term& column = inner.columns[0];
    return Term{.holds = column.holds, .sql = inner.sql, .affinity = column.affinity};
  }
  next();
  std::vector<Term> parts = TRY(expressions());
  TRY(expect(")"));
  return parts.size() == 1 ? parts[0].bracketed() : Term{.parts = std::move(parts)};
}

Result<Term> Rewriter::case_of() {
  const bool compares = !at_->is("WHEN");
  const Term subject = compares ? TRY(expression()) : Term();
  std::vector<Term> tests;
  std::vector<Term> choices;
  do {
    TRY(expect("WHEN"));
    tests.push_back(TRY(expression()));
    TRY(expect("THEN"));
    choices.push_back(TRY(expression()));
  } while (at_->is("WHEN"));
  TRY(afford(subject, tests.size()));
  const auto sides = compares ? sides_of(subject, tests, Asked::kEquality) : std::vector<Sides>();
  const bool once = compares && have_one_left(sides);
  std::vector<std::string> around;
  for (std::size_t i = 0; i < tests.size(); ++i) {
    const std::string test = once       ? sides[i].right
                             : compares ? fmt::format("({}) = ({})", sides[i].left, sides[i].right)
                                        : tests[i].in(Form::kPlain);
    around.push_back(" WHEN " + test + " THEN ");
  }
  around[0].insert(0, "CASE " + (once ? sides[0].left : ""));
  if (take("ELSE")) {
    around.emplace_back(" ELSE ");
    choices.push_back(TRY(expression()));
  }
  TRY(expect("END"));
  around.emplace_back(" END");
  return chosen_term(choices, around);
}

Result<Term> Rewriter::cast() {
  next();
  const Term value = TRY(expression());
  TRY(expect("AS"));
  std::string type;
  while (!at_->name().empty()) type += next().name() + " ";
  std::vector<Term> sizes;
  if (take("(")) {
    sizes = TRY(expressions());
    TRY(expect(")"));
  }
  TRY(expect(")"));
  return cast_term(value, type, sizes);
}

Result<Term> Rewriter::call() {
  TermCall made{.name = next().name()};
  next();
  made.distinct = !take("ALL") && take("DISTINCT");
  if (!take("*") && !at_->is(")")) made.arguments = TRY(expressions());
  const Meanwhile apart(collations_, {});
  const std::vector<Ordering> order = TRY(orderings());
  std::string list;
  for (const Ordering& one : order)
    append_listed(list, ordering_by(one.term.ordered(), one.direction));
  if (!list.empty()) made.end.insert(0, " ORDER BY " + list);
  TRY(expect(")"));
  // Both words may also be an alias.
  if (at_->is("FILTER") && at_[1].is("(")) {
    at_ += 2;
    TRY(expect("WHERE"));
    made.end += " FILTER (WHERE " + TRY(expression()).in(Form::kPlain) + ")";
    TRY(expect(")"));
  }
  if (at_->is("OVER") && core_ != nullptr &&
      (at_[1].is("(") || core_->windows.contains(at_[1].name()))) {
    made.end += TRY(over());
  }
  return called_term(made);
}

// --- Windows ------------------------------------------------------------------------------------

Result<std::vector<Rewriter::Ordering>> Rewriter::orderings() {
  std::vector<Ordering> order;
  while (order.empty() ? take("ORDER") && take("BY") : take(",")) {
    Term term = TRY(expression());
    order.push_back({std::move(term), direction()});
  }
  return order;
}

Result<void> Rewriter::read_window(Window& window) {
  const bool defined = take("(");
  const bool partitions = at_->is("PARTITION") && at_[1].is("BY");
  if (const auto base = core_->windows.find(at_->name());
      base != core_->windows.end() && !partitions) {
    next();
    const Meanwhile place(at_, base->second);
    const Meanwhile deeper(depth_, depth_ + 1);
    if (depth_ > kRewriteDepthMax) return not_understood();
    TRY(read_window(window));
  }
  if (!defined) return {};
  if (take("PARTITION") && take("BY")) {
    const std::vector<Term> terms = TRY(expressions());
    for (const Term& term : terms) append_listed(window.partition, term.grouped());
  }
  if (at_->is("ORDER")) window.order = TRY(orderings());
  const Token* frame = at_;
  while (!at_clause() || at_->is("GROUP")) skip();
  if (at_ != frame) window.frame = {frame, at_};
  return expect(")");
}

Result<std::string> Rewriter::over() {
  next();
  Window window;
  TRY(read_window(window));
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
  for (const auto& [term, way] : window.order) {
    const std::string key = !measures ? term.ordered()
                            : whole   ? term.in(Form::kDistance)
                                      : term.inexact("a RANGE");
    append_listed(order, ordering_by(key, way));
  }
  return fmt::format(" OVER ({}{}{}{}{})", window.partition.empty() ? "" : "PARTITION BY ",
                     window.partition, order.empty() ? "" : " ORDER BY ", order, frame);
}

}  // namespace moldau::sql::internal
