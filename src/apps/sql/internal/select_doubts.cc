// The doubts about the shape of a SELECT: where other databases refuse it, SQLite picks a row.
#include <algorithm>
#include <span>

#include "sql/internal/doubts.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

using Phrase = std::span<const Token>;

const Token* past(Phrase phrase) { return phrase.data() + phrase.size(); }

const Token* past_brackets(const Token* open) {
  const Token* at = open + 1;
  while (at->depth > open->depth) ++at;
  return at + 1;
}

std::vector<Phrase> listed_in(Phrase list) {
  std::vector<Phrase> parts;
  const Token* first = list.data();
  for (const Token& token : list) {
    if (!token.is(",") || token.depth != list[0].depth) continue;
    parts.emplace_back(std::exchange(first, &token + 1), &token);
  }
  if (!list.empty()) parts.emplace_back(first, past(list));
  return parts;
}

bool is_users_name(const Token& token) {
  if (token.kind != Token::Kind::kWord) return token.kind == Token::Kind::kQuotedName;
  return token.names_column() ||
         (sqlite3_keyword_check(token.text.data(), static_cast<int>(token.text.size())) == 0 &&
          !token.is_one_of({"true", "false"}));
}

bool begins_subquery(const Token* at) { return at->is("(") && at[1].is_one_of({"SELECT", "WITH"}); }

// Null unless an aggregate begins here.
const Token* past_aggregate(const Token* at) {
  if (!at[1].is("(") || !at->is_one_of({"count",
                                        "sum",
                                        "total",
                                        "avg",
                                        "min",
                                        "max",
                                        "group_concat",
                                        "string_agg",
                                        "json_group_array",
                                        "json_group_object",
                                        "median",
                                        "percentile",
                                        "percentile_cont",
                                        "percentile_disc",
                                        "stddev",
                                        "stddev_samp",
                                        "stddev_pop",
                                        "variance",
                                        "var_samp",
                                        "var_pop"})) {
    return nullptr;
  }
  const Token* end = past_brackets(at + 1);
  if (at->is_one_of({"min", "max"}) && listed_in({at + 2, end - 1}).size() > 1) return nullptr;
  if (end->is("FILTER") && end[1].is("(")) end = past_brackets(end + 1);
  return end->is("OVER") ? nullptr : end;
}

// Null unless the phrase stands here. One of the two may leave out a table's name.
const Token* past_same(const Token* at, Phrase phrase) {
  for (const Token* wanted = phrase.data(); wanted < past(phrase); ++wanted, ++at) {
    if (at->kind == Token::Kind::kEnd) return nullptr;
    if (at[1].is(".") != wanted[1].is(".")) (at[1].is(".") ? at : wanted) += 2;
    if (at->text != wanted->text && !at->has_name_of(*wanted)) return nullptr;
  }
  return at;
}

class SelectShape {
 public:
  explicit SelectShape(const Token* select) : select_(select), end_(select) {
    while (
        end_->kind != Token::Kind::kEnd && end_->depth >= select->depth &&
        (end_->depth > select->depth || !end_->is_one_of({"UNION", "EXCEPT", "INTERSECT", ";"}))) {
      ++end_;
    }
    for (const Phrase column : listed_in(clause("SELECT"))) add_column(column);
    for (const Phrase term : listed_in(clause("GROUP"))) add_group(term);
    for (const ResultColumn& column : columns_) search(column.expression, false);
    search(clause("HAVING"), true);
    // Behind a UNION, ORDER BY names columns of the result.
    if (!groups_.empty() && !follows_another()) search(clause("ORDER"), true);
  }

  // Null if there is none. Beside a single min() or max() it is of the row that has that value.
  [[nodiscard]] const Token* bare_column() const {
    if (aggregates_.empty()) return groups_.empty() ? nullptr : bare_;
    const Phrase first = aggregates_[0];
    const auto is_first = [&](Phrase one) { return past_same(one.data(), first) == past(one); };
    const bool picks =
        first[0].is_one_of({"min", "max"}) && std::ranges::all_of(aggregates_, is_first);
    return picks ? nullptr : bare_;
  }

  // Whether it stands for one value, and nothing in it says which record of a topic gives that.
  [[nodiscard]] bool takes_first_of_many() const {
    if (!select_[-1].is("(") || !clause("LIMIT").empty() || !clause("ORDER").empty() ||
        !stands_for_value()) {
      return false;
    }
    if (!groups_.empty()) return clause("WHERE").empty() && clause("HAVING").empty();
    const Phrase from = clause("FROM");
    const Phrase where = clause("WHERE");
    return aggregates_.empty() && !from.empty() && !has(from, "(") && !has(where, "offset") &&
           !(has(from, "latest") && has(where, "key")) &&
           std::ranges::any_of(columns_[0].expression, &Token::names_column);
  }

  [[nodiscard]] bool is_intersected_late() const {
    return follows_another() && !select_[-1].is("INTERSECT") && end_->is("INTERSECT");
  }

 private:
  struct ResultColumn {
    Phrase expression;
    Token alias;
  };

  static bool has(Phrase phrase, std::string_view word) {
    return std::ranges::any_of(phrase, [&](const Token& one) { return one.is(word); });
  }

  [[nodiscard]] bool follows_another() const {
    return select_[-1].is_one_of({"UNION", "ALL", "EXCEPT", "INTERSECT"});
  }

  [[nodiscard]] bool stands_for_value() const {
    const Token* at = select_ - 2;
    if (at->is_one_of({"IN", "EXISTS", "AS", "MATERIALIZED", "JOIN", "FROM"})) return false;
    if (!at->is(",")) return true;
    const int depth = at->depth;
    while (at->kind != Token::Kind::kEnd && at->depth >= depth &&
           (at->depth > depth || !at->is_one_of({"SELECT", "FROM", "BY"}))) {
      --at;
    }
    return !at->is("FROM");
  }

  // Without its keywords.
  [[nodiscard]] Phrase clause(std::string_view keyword) const {
    const auto begins = [this](const Token& one) {
      return one.depth == select_->depth && !(&one)[-1].is("DISTINCT") &&
             (one.is_one_of({"SELECT", "FROM", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT"}) ||
              (one.is("WINDOW") && is_users_name((&one)[1]) && (&one)[2].is("AS")));
    };
    const Token* first = std::find_if(
        select_, end_, [&](const Token& one) { return one.is(keyword) && begins(one); });
    if (first == end_) return {};
    first += first[1].is_one_of({"BY", "DISTINCT", "ALL"}) ? 2 : 1;
    return {first, std::find_if(first, end_, begins)};
  }

  void add_column(Phrase column) {
    const Token& last = column.back();
    const Token& before = (&last)[-1];
    const bool ends_operand = before.kind == Token::Kind::kLiteral || is_users_name(before) ||
                              before.is_one_of({")", "END", "NULL", "true", "false"});
    const std::size_t words = before.is("AS") ? 2 : ends_operand && is_users_name(last) ? 1 : 0;
    columns_.push_back({column.first(column.size() - words), words > 0 ? last : Token()});
  }

  void add_group(Phrase term) {
    if (term.size() > 2 && term.end()[-2].is("COLLATE")) term = term.first(term.size() - 2);
    while (term[0].is("(") && past_brackets(term.data()) == past(term) &&
           !begins_subquery(term.data())) {
      term = term.subspan(1, term.size() - 2);
    }
    groups_.push_back(term);
    for (std::size_t i = 0; term.size() == 1 && i < columns_.size(); ++i) {
      if (term[0].text == std::to_string(i + 1) || term[0].has_name_of(columns_[i].alias)) {
        groups_.push_back(columns_[i].expression);
      }
    }
  }

  // `table` is null for a column that names none.
  [[nodiscard]] bool has_one_row_a_group(const Token* table) const {
    const auto grouped = [&](std::string_view column) {
      return std::ranges::any_of(groups_, [&](Phrase term) {
        return term.back().is(column) &&
               (term.size() == 1 || (term.size() == 3 && (!table || term[0].has_name_of(*table))));
      });
    };
    const Phrase from = clause("FROM");
    const auto named = std::ranges::find_if(
        from, [&](const Token& one) { return !table || one.has_name_of(*table); });
    // The table is one of an outer query.
    if (named == from.end()) return true;
    auto first = named;
    while (first != from.begin() && !first[-1].is_one_of({"JOIN", ","})) --first;
    return (grouped("partition") && grouped("offset")) || (first->is("latest") && grouped("key"));
  }

  // Null unless something begins here that has one value for a group.
  const Token* past_settled(const Token* at) {
    if (begins_subquery(at)) return past_brackets(at);
    if (const Token* end = past_aggregate(at)) return past(aggregates_.emplace_back(at, end));
    const Token* longest = at;
    for (const Phrase group : groups_) {
      if (const Token* end = past_same(at, group)) longest = std::max(longest, end);
    }
    // The type of a CAST.
    while (at->is("AS") && longest->depth >= at->depth && longest < end_) ++longest;
    return longest != at ? longest : nullptr;
  }

  void search(Phrase phrase, bool sees_aliases) {
    for (const Token* at = phrase.data(); at < past(phrase); ++at) {
      if (const Token* end = past_settled(at)) {
        at = end - 1;
        continue;
      }
      const Token* table = nullptr;
      for (; is_users_name(*at) && at[1].is("."); at += 2) table = at;
      const bool column = at->is("*") ? at + 1 == past(phrase)
                                      : is_users_name(*at) && !at[1].is_one_of({"(", "BY"}) &&
                                            !at[-1].is_one_of({"COLLATE", "OVER", "IN"});
      const auto is_alias = [&](const ResultColumn& one) { return one.alias.has_name_of(*at); };
      if (!column || (sees_aliases && !table && std::ranges::any_of(columns_, is_alias))) continue;
      if (bare_ == nullptr && !has_one_row_a_group(table)) bare_ = at;
    }
  }

  const Token* select_;
  const Token* end_;
  std::vector<ResultColumn> columns_;
  std::vector<Phrase> groups_;
  std::vector<Phrase> aggregates_;
  const Token* bare_ = nullptr;
};

}  // namespace

std::vector<Doubt> doubts_about_selects(std::string_view sql, bool all_latest) {
  std::vector<Doubt> doubts;
  for (const Token& token : tokens_of(sql)) {
    if (!token.is("SELECT") || doubts.size() >= kWarningsMax) continue;
    const SelectShape shape(&token);
    if (const Token* bare = shape.bare_column()) {
      const Token* last = bare[1].is(")") && bare[2].is_one_of({"->>", "->"}) ? bare + 1 : bare;
      const std::string what = last[1].is_one_of({"->>", "->"})
                                   ? "the field " + std::string(last[2].text)
                                   : "the column " + std::string(bare->text);
      doubts.push_back({.warning = what + " is neither grouped nor aggregated, and comes from any "
                                          "one row; add it to GROUP BY, or put max() around it"});
    }
    if (!all_latest && shape.takes_first_of_many()) {
      doubts.push_back({.warning = "a subquery that stands for one value gives its first row, also "
                                   "if it has more; read latest.TOPIC by its key, aggregate, or "
                                   "write LIMIT 1 to say that this is meant"});
    }
    if (shape.is_intersected_late()) {
      doubts.push_back({.warning = "SQLite does UNION and EXCEPT before an INTERSECT that follows "
                                   "them; put what is to come first into a subquery"});
    }
  }
  return doubts;
}

}  // namespace moldau::sql::internal
