// Finds comparisons whose two sides hold what SQLite cannot compare as its author means it.
//
// The rewriter adds each pair of terms that the query compares, by whatever operator. While the
// query runs, each side notes what kinds of values it has given, and judge() goes by those. A
// mismatch is a mistake, which fails the query, unless a correct query over a field of mixed values
// can have it too: that gets a warning. The operator itself stays SQLite's, so it still narrows a
// pass and uses an index. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/terms.h"

namespace moldau::sql::internal {

// What the values of one term have been so far.
struct Seen {
  std::uint32_t kinds = 0;
  // Of texts that have only digits and separators, with 0 for each digit: '9:00' is "0:00".
  std::vector<std::string> shapes;
  std::vector<std::size_t> parts;  // other entries whose values count too
  // The entries in which an index notes this side, also for rows that the query leaves out.
  std::vector<std::size_t> of_indexes;
  // What the literals that this side is to equal mean, each with the kinds of values that only look
  // like it: the text '7' for the number 7.
  std::map<std::string, std::uint32_t, std::less<>> sought;
  std::uint32_t suspects = 0;  // all of those kinds
  std::string meaning;         // of a literal
  // Of a side that is sorted or grouped. `quotes` has, by the hash of a number's digits, a bit for
  // "with quotes" and one for "without".
  bool sorted = false;
  bool grouped = false;
  std::vector<std::uint8_t> quotes;
  serde::CountOf unit = serde::CountOf::kNothing;  // of its first counted time
};

// One side of a comparison.
struct Operand {
  std::string label;  // for the message
  std::size_t seen = 0;
  Term::Origin origin = Term::Origin::kOther;
  Term::Unit unit = Term::Unit::kNone;
  Term::Affinity affinity = Term::Affinity::kNone;
  bool constant = false;
  bool typed = false;  // another record may give it another kind of value
};

enum class Sorting : std::uint8_t {
  kDecides,   // which rows or values the result has, or which come first
  kArranges,  // any order may do
};

// Which values the sides have held.
enum class Judged : std::uint8_t {
  kSoFar,
  kRecord,  // those up to the end of a record of a continuous query
  kAll,
};

class Comparisons {
 public:
  // The query calls decode(), so its fields may be counted times (counted_time.h).
  bool may_meet_times = false;

  // --- While a query is rewritten. Only the SQL of a term that these give notes its values. ------

  [[nodiscard]] Term literal(std::string_view text, std::string_view unquoted);
  [[nodiscard]] Term watched(Term term);
  // Like watched(), for a side that is compared with `others`. Where no index needs the term as it
  // is, it notes only the values that reach this comparison.
  [[nodiscard]] Term watched_beside(Term term, std::span<const Term> others, Asked asked);
  // For an operand of arithmetic, which is wrong for times in several units. `other` is the SQL of
  // the other operand.
  [[nodiscard]] Term counted(Term term, std::string_view other);
  // For Term::seen of the column that holds these watched terms.
  [[nodiscard]] std::size_t merged(std::span<const Term> terms);
  // Both terms are watched.
  void add(const Term& left, const Term& right, Asked asked);
  // The term's values are compared with each other: by a sort, a grouping, min() or max().
  [[nodiscard]] Term among_itself(Term term, Asked asked, Sorting sorting = Sorting::kDecides);
  // The same for a watched column of a result.
  void among_rows(const Term& column, Asked asked, Sorting sorting = Sorting::kDecides);
  // The entry `seen` notes more values of the side that is written so. An index computes a side for
  // all rows, and the comparison itself then sees only those that match.
  void add_values_of(std::string_view written, std::size_t seen);
  // Whether SQLite may compare a key as a number, so that '007' equals 7.
  [[nodiscard]] bool keys_as_numbers() const { return keys_as_numbers_; }

  // --- While it runs ----------------------------------------------------------------------------

  void note(std::size_t seen, const Typed& value);
  // The unit in which the sort keys of this entry count a time; kNothing if each keeps its own.
  [[nodiscard]] serde::CountOf unit_of_sort(std::size_t seen) const;
  // Rejects, or warns of, the comparisons that have gone wrong.
  void judge(Functions& functions, Judged judged);
  // After remember_start(), return_to_start() forgets what was noted since, except by indexes.
  void remember_start() { start_ = seen_; }
  void return_to_start();

 private:
  struct Pair {
    Operand left;
    Operand right;
    Asked asked = Asked::kEquality;
    bool alone = false;  // both are the same term
    Sorting sorting = Sorting::kDecides;
  };

  [[nodiscard]] Term watched_apart(Term term, std::string_view place);
  [[nodiscard]] bool has_twin(const Pair& pair) const;
  void judge(const Pair& pair, Functions& functions, Judged judged);

  std::vector<Seen> seen_{1};                   // the first stands for none
  std::map<std::size_t, std::size_t> by_hash_;  // of a term's SQL
  std::vector<Seen> start_;
  std::vector<Pair> pairs_;
  bool keys_as_numbers_ = false;
  bool news_ = true;
  bool undecided_ = false;  // the verdict on some pair waits for the end
};

}  // namespace moldau::sql::internal
