#include "sql/internal/terms.h"

#include <algorithm>
#include <cmath>

#include <fmt/core.h>

#include "base/text.h"
#include "sql/internal/arithmetic.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/digits.h"
#include "sql/internal/instant.h"

namespace moldau::sql::internal {
namespace {

using Holds = Term::Holds;
using Affinity = Term::Affinity;

// Whether SQLite's own value already has the form.
bool has_form(Holds holds, Form form) {
  switch (form) {
    case Form::kBoxed:
    case Form::kSortKey:
      return false;
    case Form::kJson:
      return holds != Holds::kPlain;
    case Form::kPlain:
    case Form::kTruth:
    case Form::kText:
    case Form::kTime:
    case Form::kDocument:
    case Form::kBesideInteger:
    case Form::kDouble:
    case Form::kSearched:
    case Form::kBesideBytes:
    case Form::kBesideText:
      return true;
    default:
      return holds == Holds::kInteger;
  }
}

// What SQLite makes of a value before it compares it with one of that affinity.
Term converted(const Term& term, Affinity other) {
  if (other == Affinity::kNumeric && term.affinity != Affinity::kNumeric) {
    return Term::loose(term.in(Form::kNumeric));
  }
  if (other != Affinity::kText || term.affinity != Affinity::kNone) return term;
  return Term::plain(fmt::format("moldau_text({})", term.in(Form::kText)));
}

// What SQLite can compare with `own` as it is, so that a column still narrows a pass and an index
// still serves it. Empty if there is no such thing.
std::string beside_own(const Term& own, const Term& other, Asked asked) {
  if (own.holds == Holds::kInteger) {
    if (other.is_typed() && other.affinity == Affinity::kText) return {};
    return other.in(own.small ? Form::kPlain : Form::kBesideInteger);
  }
  if (own.holds != Holds::kBytes || asked == Asked::kOrder) return {};
  // A collation within an expression holds for all of it.
  const auto by_bytes = [](const std::string& sql) {
    return sql.contains(kBoxCollation) ? "(" + sql + ") COLLATE BINARY" : sql;
  };
  if (!other.is_typed()) return by_bytes(other.in(Form::kPlain));
  if (other.affinity == Affinity::kNumeric) return {};
  // Form::kBesideText warns that an instant counts as text.
  if (own.affinity != Affinity::kText)
    return by_bytes(other.in(own.quoted ? Form::kPlain : Form::kBesideText));
  // No text equals a number of json_each(), and none its box.
  if (other.affinity == Affinity::kBlob)
    return Term::plain(other.in(Form::kPlain)).in(Form::kBoxed);
  return by_bytes(other.in(Form::kBesideBytes));
}

std::string with_affinity(const Term& term) {
  const std::string sql = term.in(Form::kDouble);
  const bool lost = term.is_typed() && term.affinity == Affinity::kNumeric;
  return lost ? "CAST(" + sql + " AS NUMERIC)" : sql;
}

std::string row_of(const Term& row, const std::string& parts) {
  if (row.parts_from.empty()) return "(" + parts + ")";
  return fmt::format("(SELECT {} FROM {})", parts, row.parts_from);
}

// The fraction that datetime() drops changes an order only within that second. moldau_order() gives
// the warning in that case, in place of the call.
bool defer_cut(Term& term) {
  if (!term.cuts) return false;
  const std::size_t name = term.sql.find_first_not_of("( +");
  if (!std::string_view(term.sql).substr(name).starts_with("datetime(")) return false;
  term.sql.insert(name, "moldau_ordered_");
  return true;
}

// Whether `time` may be a counted time (counted_time.h), and `other` a time of another form. Only
// the collation sees both values, and so can tell.
bool may_differ_as_times(const Term& time, const Term& other, Asked asked) {
  if (!time.is_typed() || time.origin == Term::Origin::kLiteral ||
      time.affinity > Affinity::kBlob || other.affinity > Affinity::kBlob) {
    return false;
  }
  if (!other.quoted) {
    const Holds least = asked == Asked::kOrder ? Holds::kBytes : Holds::kPlain;
    return other.holds >= least && other.origin != Term::Origin::kLiteral;
  }
  return asked == Asked::kOrder || other.holds != Holds::kBytes || other.sql.contains(':') ||
         other.sql.ends_with("infinity'");
}

// Whether `time` may be a counted time, which `key` may spell as its count or as text.
bool may_spell_time(const Term& key, const Term& time) {
  return key.holds == Holds::kBytes && key.affinity == Affinity::kText && time.is_typed() &&
         time.affinity == Affinity::kNone && time.origin != Term::Origin::kLiteral;
}

std::string compared_as_key(const Term& term) {
  return fmt::format("({}) COLLATE {}", term.is_typed() ? term.in(Form::kBesideBytes) : term.sql,
                     kKeyCollation);
}

// `uniform`: by sort keys, whatever the right side holds.
Sides spelled(const Term& left, const Term& right, Asked asked, bool uniform) {
  if (!left.collation.empty() || !right.collation.empty()) {
    // A column has a collation even if it names none.
    const bool by_left =
        left.collates || (!right.collates && (!left.collation.empty() || !left.name.empty()));
    const std::string& collation = (by_left ? left : right).collation;
    return {fmt::format("({}) COLLATE {}", with_affinity(left),
                        collation.empty() ? "BINARY" : collation),
            with_affinity(right)};
  }
  if (!uniform) {
    if (auto other = beside_own(left, right, asked); !other.empty()) return {left.sql, other};
    if (auto other = beside_own(right, left, asked); !other.empty()) return {other, right.sql};
  }
  Term a = converted(left, right.affinity);
  Term b = converted(right, left.affinity);
  if (asked == Asked::kOrder && int{defer_cut(a)} + int{defer_cut(b)} > 0)
    return {fmt::format("moldau_order({}, {})", a.in(Form::kSortKey), b.in(Form::kSortKey)), "0"};
  // SQLite can index a subquery's column only as it is.
  if (!uniform && asked == Asked::kEquality && (a.boxed || b.boxed))
    return {a.in_box(), b.in_box()};
  return {a.in(Form::kSortKey), b.in(Form::kSortKey)};
}

// Every operator that compares two terms comes through here.
Sides compared(Comparisons& comparisons, const Term& left, const Term& right, Asked asked,
               bool uniform) {
  if (right.parts.empty()) {
    const Term a = comparisons.watched_beside(left, {&right, 1}, asked);
    const Term b = comparisons.watched_beside(right, {&left, 1}, asked);
    comparisons.add(a, b, asked);
    if (comparisons.may_meet_times && a.collation.empty() && b.collation.empty()) {
      if (may_differ_as_times(a, b, asked) || may_differ_as_times(b, a, asked) ||
          (uniform && a.affinity <= Affinity::kBlob)) {
        return {a.in_box(), b.in_box()};
      }
      if (!uniform && asked == Asked::kEquality && (may_spell_time(a, b) || may_spell_time(b, a)))
        return {compared_as_key(a), compared_as_key(b)};
    }
    return spelled(a, b, asked, uniform);
  }
  Sides all;
  const auto lefts = left.parts.empty() ? std::span(&left, 1) : std::span(left.parts);
  for (std::size_t i = 0; i < std::min(lefts.size(), right.parts.size()); ++i) {
    const Sides one = compared(comparisons, lefts[i], right.parts[i], asked, uniform);
    base::append_listed(all.left, one.left);
    base::append_listed(all.right, one.right);
  }
  return {row_of(left, all.left), row_of(right, all.right)};
}

Term literal_term(std::string_view text) {
  std::string sql(text);
  if (text.ends_with('\'') || text.ends_with('"')) {
    return {.holds = may_be_instant(text.substr(1)) ? Holds::kPlain : Holds::kBytes,
            .sql = sql,
            .quoted = true};
  }
  std::erase(sql, '_');
  const Digits digits = Digits::of(sql);
  // In hexadecimal.
  if (!digits.complete) return {.holds = Holds::kInteger, .sql = sql, .small = sql.size() <= 15};
  if (digits.integer && digits.truncated()) {
    return {.holds = Holds::kInteger, .sql = sql, .small = digits.magnitude <= kDoubleDigits};
  }
  if (std::isinf(digits.nearest())) return Term::plain(sql);
  if (digits.fits_double() && !digits.integer) {
    sql = text_of_real(digits.nearest());
  } else {
    // As JSON spells it.
    sql.erase(0, sql.find_first_not_of('0'));
    if (sql.starts_with('.')) sql.insert(0, "0");
    const std::size_t end = std::min(sql.find_first_of("eE"), sql.size());
    if (sql[end - 1] == '.') sql.insert(end, "0");
  }
  return Term::loose(std::string{'\'', kBoxMark, static_cast<char>(Kind::kFraction)} + sql + "'");
}

}  // namespace

Term Term::literal(std::string_view text) {
  Term term = literal_term(text);
  term.origin = Origin::kLiteral;
  term.constant = true;
  return term;
}

std::string Term::in(Form form) const {
  const auto through = [&](std::string_view function, Form given) {
    return fmt::format("{}({}, {})", function, Use(given, notes ? seen : 0).code(), sql);
  };
  if (!is_typed()) {
    if (!has_form(holds, form)) return through("moldau_from", form);
    // A call would take the affinity from a column, and with it the use of an index.
    const bool free = holds == Holds::kPlain && affinity == Affinity::kNone && name.empty();
    return notes && free ? through("moldau_from", Form::kPlain) : sql;
  }
  if (maker == "moldau_from" && form == Form::kDocument && !notes) return "(" + sql + ")";
  if (!maker.empty()) return through(maker, form);
  const bool has_it = form == Form::kLoose || (form == Form::kBoxed && boxed);
  return has_it && !notes ? sql : through("moldau_as", form);
}

std::string Term::inexact(std::string_view operation) const {
  return small ? sql : fmt::format("moldau_inexact('{}', {})", operation, in(Form::kLoose));
}

std::string Term::ordered() const {
  if (!collation.empty()) return collated();
  return holds == Holds::kInteger || canonical ? sql : in(Form::kSortKey);
}

std::string Term::grouped() const {
  return holds == Holds::kBytes && collation.empty() ? sql : ordered();
}

std::string Term::in_box() const {
  return fmt::format("{} COLLATE {}", in(Form::kBoxed), kBoxCollation);
}

std::string Term::collated() const {
  if (collation.empty()) return with_affinity(*this);
  return fmt::format("({}) COLLATE {}", with_affinity(*this), collation);
}

// The SQL of a typed term needs no brackets: it is a call, a name, or a CASE.
Term Term::bracketed() const {
  Term term = *this;
  if (!is_typed()) term.sql = "(" + sql + ")";
  return term;
}

Term Term::cut_as_meant() const {
  Term term = *this;
  if (cuts) term.sql.insert(sql.find_first_not_of("( +"), "moldau_");
  term.cuts = false;
  return term;
}

Term Term::whole_as_meant() const {
  Term term = *this;
  if (divisor.empty() || maker.empty()) return term;
  term.sql.replace(sql.rfind(' ') + 1, sql.npos, std::to_string('/' + kMeansWhole));
  term.to_round = term.sql;
  return term;
}

void Term::inherit_from(std::span<const Term> terms) {
  for (bool first = true; const Term& term : terms) {
    if (term.sql == "null") continue;
    origin = first || origin == term.origin ? term.origin : Origin::kOther;
    unit = first || unit == term.unit ? term.unit : Unit::kNone;
    first = false;
  }
}

bool Term::has_whole_seconds() const {
  return whole_time || holds == Holds::kInteger || (quoted && sql.find_first_of(".,") == sql.npos);
}

Sides sides_of(Comparisons& comparisons, const Term& left, const Term& right, Asked asked) {
  return compared(comparisons, left, right, asked, false);
}

// SQLite can index a column only as it is, so a box and what is in none are compared both ways.
std::string equality_of(Comparisons& comparisons, const Term& left, const Term& right) {
  const Sides sides = sides_of(comparisons, left, right, Asked::kEquality);
  std::string plain = sides.left + " = " + sides.right;
  const Term& box = left.boxed ? left : right;
  const Term& own = left.boxed ? right : left;
  const bool converts = box.affinity == Affinity::kText || own.affinity == Affinity::kText ||
                        (own.affinity == Affinity::kNumeric && box.affinity != own.affinity);
  const bool literal = own.small || own.quoted;
  const bool collates = !box.collation.empty() || !own.collation.empty();
  if (!box.boxed || literal || converts) return plain;
  if (collates && box.affinity != Affinity::kNumeric) {
    return fmt::format("({} COLLATE {} = {} AND {})", box.sql, kCoarseBoxCollation,
                       own.in(Form::kBoxed), plain);
  }
  if (own.holds > Holds::kBytes || collates) return plain;
  const std::string boxes = left.in_box() + " = " + right.in_box();
  if (own.holds == Holds::kInteger && own.name.empty()) return boxes;
  return fmt::format("({} AND {})", boxes, plain);
}

bool have_one_left(std::span<const Sides> all) {
  return std::ranges::all_of(all, [&](const Sides& one) { return one.left == all[0].left; });
}

std::vector<Sides> sides_of(Comparisons& comparisons, const Term& left,
                            std::span<const Term> others, Asked asked) {
  Term side = left.parts.empty() ? comparisons.watched_beside(left, others, asked) : left;
  for (std::size_t i = 0; i < side.parts.size(); ++i) {
    std::vector<Term> column;
    for (const Term& other : others) {
      if (i < other.parts.size()) column.push_back(other.parts[i]);
    }
    side.parts[i] = comparisons.watched_beside(side.parts[i], column, asked);
  }
  std::vector<Sides> all;
  for (const Term& other : others) all.push_back(compared(comparisons, side, other, asked, false));
  const auto has_affinity = [](const Term& one) { return one.affinity != Affinity::kNone; };
  if (have_one_left(all) || std::ranges::any_of(others, has_affinity)) return all;
  all.clear();
  for (const Term& other : others) all.push_back(compared(comparisons, side, other, asked, true));
  return all;
}

}  // namespace moldau::sql::internal
