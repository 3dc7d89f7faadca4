// A Term is one expression of a rewritten query (rewrite.h). The functions below combine terms as
// SQL's operators and functions do. A term gives out its SQL only in a Form (typed.h), so each use
// has to say what it needs of the value. A "box" is typed.h's text encoding of a value whose type
// SQLite lacks, and a "loose" value is one in Form::kLoose. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/typed.h"

namespace moldau::sql::internal {

struct Term {
  // Which values the expression can have. Each kind also allows NULL.
  enum class Holds : std::uint8_t {
    kInteger,
    kBytes,  // a key, a value or other text that equals only the same bytes
    kPlain,  // any value of a type that SQLite itself has
    kTyped,
  };
  // The type affinity that SQLite would give the original expression. A function's result has none.
  enum class Affinity : std::uint8_t { kNone, kBlob, kText, kNumeric };
  // Where the values come from, as far as the query's text shows.
  enum class Origin : std::uint8_t {
    kOther,
    kLiteral,
    kValue,     // a record's whole value
    kText,      // the result of || or of a text function
    kTimeText,  // the result of a date function
  };
  // The unit of a number that is a point in time.
  enum class Unit : std::uint8_t {
    kNone,
    kSeconds,
    kMilliseconds,
    kJulianDays,
    kDerived,  // computed from a time, like timestamp / 60000
  };

  Holds holds = Holds::kPlain;
  // The SQL of the expression. If `maker` is set, this holds only the arguments of the SQL function
  // `maker`, without the first one, which says in which Form (typed.h) the result is wanted.
  std::string sql;
  // The name of the SQL function that computes the value. It is empty if `sql` itself gives the
  // value, in Form::kLoose (typed.h).
  std::string_view maker;
  // Replaces `sql` if the term has a division and the query rounds the result.
  std::string to_round;
  int chained = 0;          // the number of operators in `sql`, if `maker` does arithmetic
  bool boxed = false;       // `sql` gives the value in Form::kBoxed (typed.h)
  bool small = false;       // the term is a literal NULL, boolean, or integer below 2^52
  bool quoted = false;      // the term is a text or blob literal
  bool canonical = false;   // equal values have equal bytes, which sort as the values do
  bool cuts = false;        // the term is a call that warns if it drops the fraction of a second
  bool whole_time = false;  // the term is a time that has no fraction of a second
  Affinity affinity = Affinity::kNone;
  std::string collation;  // the collation that the query names, or empty
  // True if COLLATE is written in this expression itself, and not in a subquery that it comes from.
  bool collates = false;
  std::string name;  // the column's name, if the term is a bare column
  // The next fields serve Comparisons, which watches the values that a query compares.
  std::string_view written;  // the original text in the query
  std::size_t seen = 0;      // the term's entry in Comparisons; 0 until it is watched
  bool notes = false;        // the term's SQL reports each value to that entry
  Origin origin = Origin::kOther;
  Unit unit = Unit::kNone;
  bool constant = false;        // the term is computed from literals alone, or is the current time
  bool may_be_numeric = false;  // some part of the term's UNION has numeric affinity
  std::string_view divisor;     // the divisor's original text, if the last operator is /
  // For a row value like (a, b): its elements, and the subquery that they are columns of, if any.
  std::vector<Term> parts;
  std::string parts_from;

  [[nodiscard]] static Term integer(std::string sql) {
    return {.holds = Holds::kInteger, .sql = std::move(sql)};
  }
  [[nodiscard]] static Term plain(std::string sql) {
    return {.holds = Holds::kPlain, .sql = std::move(sql)};
  }
  [[nodiscard]] static Term loose(std::string sql) {
    return {.holds = Holds::kTyped, .sql = std::move(sql)};
  }
  [[nodiscard]] static Term literal(std::string_view text);

  [[nodiscard]] bool is_typed() const { return holds == Holds::kTyped; }
  [[nodiscard]] std::string in(Form form) const;
  // Returns the SQL for an operand of an operation that is not known to be exact. That SQL warns if
  // the value is a decimal or a point in time.
  [[nodiscard]] std::string inexact(std::string_view operation) const;
  [[nodiscard]] std::string ordered() const;
  [[nodiscard]] std::string grouped() const;
  // These two return SQL for the value itself, for SQLite to compare. in_box() gives it in
  // Form::kBoxed (typed.h) with kBoxCollation, and collated() with the collation that the query
  // names.
  [[nodiscard]] std::string in_box() const;
  [[nodiscard]] std::string collated() const;
  [[nodiscard]] Term bracketed() const;
  // Returns the term without the warning that it drops the fraction of a second (see `cuts`), for a
  // use in which that fraction does not matter.
  [[nodiscard]] Term cut_as_meant() const;
  // If the term's last operator is /, returns the term without the warning that this division drops
  // a remainder. Any other term is returned unchanged.
  [[nodiscard]] Term whole_as_meant() const;
  [[nodiscard]] bool has_whole_seconds() const;
  // Takes over the origin and the unit on which all the terms agree. Terms that are the literal
  // NULL are ignored.
  void inherit_from(std::span<const Term> terms);
};

// --- Comparisons ---------------------------------------------------------------------------------
// Each of these registers the terms that it compares in `comparisons` (comparisons.h), which judges
// whether the two sides hold mismatched kinds of values.

enum class Asked : std::uint8_t { kEquality, kOrder, kDifference };
// The SQL of two operands, in a form in which SQLite's own comparison gives the right result.
struct Sides {
  std::string left;
  std::string right;
};
[[nodiscard]] Sides sides_of(Comparisons& comparisons, const Term& left, const Term& right,
                             Asked asked);
// Returns the SQL of left = right, written so that SQLite can still use an index for a join.
[[nodiscard]] std::string equality_of(Comparisons& comparisons, const Term& left,
                                      const Term& right);
// Returns the operands for comparing `left` with each of `others`, as IN, BETWEEN and CASE do.
// Where possible, all pairs have the same left side.
[[nodiscard]] std::vector<Sides> sides_of(Comparisons& comparisons, const Term& left,
                                          std::span<const Term> others, Asked asked);
[[nodiscard]] bool have_one_left(std::span<const Sides> all);

// --- Operators and functions (term_calls.cc) -----------------------------------------------------

struct TermCall {
  std::string name;  // in lower case
  std::vector<Term> arguments;
  bool distinct = false;
  // The SQL after the arguments: ORDER BY, the closing bracket, FILTER and OVER.
  std::string end = ")";
};

[[nodiscard]] Term computed_term(const Term& left, char operation, const Term& right);
// Returns the term for text that `sql` computes from `sources`. If one of the sources compares byte
// by byte (Holds::kBytes) and is not a literal, so does the result.
[[nodiscard]] Term text_term(std::string sql, std::span<const Term> sources);
[[nodiscard]] Term field_term(const Term& document, const Term& path);
// Returns the term for the value of `sql`, which may be JSON with the marks of counted times
// (counted_time.h). It is typed, so that each use but another path loses the marks.
[[nodiscard]] Term marked_term(std::string sql);
// Returns the term for a CAST. `type` is in lower case, and `sizes` are the numbers in brackets
// after it.
[[nodiscard]] Term cast_term(const Term& value, const std::string& type,
                             std::span<const Term> sizes);
[[nodiscard]] Term called_term(Comparisons& comparisons, const TermCall& call);
// Returns the term for an expression that yields one of `choices` unchanged, as CASE does. `around`
// has the SQL before each choice, and then the SQL after the last.
[[nodiscard]] Term chosen_term(std::span<const Term> choices, std::span<const std::string> around);

}  // namespace moldau::sql::internal
