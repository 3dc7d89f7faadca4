// Rewrites SELECT and its clauses.
#include "sql/internal/rewrite.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/null_order.h"
#include "sql/internal/rewriter.h"

namespace moldau::sql::internal {
namespace {

bool have_same_words(std::string_view a, std::string_view b) {
  return std::ranges::equal(tokens_of(a), tokens_of(b), [](const Token& x, const Token& y) {
    return x.text == y.text || x.has_name_of(y);
  });
}

// 0 for any other literal.
std::int64_t integer_of_literal(std::string_view text) {
  if (!text.starts_with("0x") && !text.starts_with("0X")) return Typed::number(text).integer;
  return std::strtoll(std::string(text).c_str(), nullptr, 16);
}

}  // namespace

Result<Rewritten> rewrite_query(std::string_view sql, std::span<const base::TopicName> topics) {
  return Rewriter(sql, topics).query();
}

Result<std::string> rewrite_expression(std::string_view sql) {
  return TRY(Rewriter(sql, {}).expression()).in(Form::kPlain);
}

// --- Tokens -------------------------------------------------------------------------------------

std::unexpected<Error> Rewriter::not_understood() const {
  return fail(ErrorKind::kQuery,
              "near " + excerpt_of({at_[-1].text.data(), tokens_.back().text.data()}));
}

Result<void> Rewriter::expect(std::string_view word) {
  if (!take(word)) return not_understood();
  return {};
}

void Rewriter::skip() {
  const Token& first = next();
  if (!first.is("(")) return;
  while (at_->kind != Token::Kind::kEnd && at_->depth > first.depth) next();
  next();
}

bool Rewriter::at_clause() const {
  if (at_->is("FROM")) return !at_[-1].is("DISTINCT");
  if (at_->is("WINDOW")) return !at_[1].name().empty() && at_[2].is("AS");
  return at_->kind == Token::Kind::kEnd ||
         at_->is_one_of({")", ";", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT", "UNION", "EXCEPT",
                         "INTERSECT"});
}

bool Rewriter::at_subquery() const {
  return at_->is("(") && at_[1].is_one_of({"SELECT", "WITH", "VALUES"});
}

// --- The columns of a result --------------------------------------------------------------------

Term Rewriter::column_for(std::span<const Term> terms, bool in_box) {
  Term column{.holds = terms[0].holds, .affinity = terms[0].affinity};
  for (bool first = true; const Term& term : terms) {
    if (term.sql == "null") continue;
    if (std::exchange(first, false)) column.holds = term.holds;
    if (term.holds != column.holds) column.holds = Term::Holds::kPlain;
    if (column.collation.empty() && term.holds != Term::Holds::kInteger)
      column.collation = term.collation;
  }
  if (in_box) column.collation.clear();
  column.collates = !column.collation.empty() && terms.back().collates;
  if (!in_box && column.holds < Term::Holds::kPlain) return column;
  column.boxed = column.collation.empty();
  column.holds = column.boxed ? Term::Holds::kTyped : Term::Holds::kPlain;
  const auto differs = [&](const Term& one) {
    return one.affinity != column.affinity && one.sql != "null";
  };
  if (std::ranges::any_of(terms, differs)) column.affinity = Term::Affinity::kNone;
  return column;
}

std::string Rewriter::stored(const Term& term, const Term& column) {
  return column.boxed ? term.in_box() : column.is_typed() ? term.in(Form::kLoose) : term.collated();
}

Result<std::vector<Term>> Rewriter::columns_of(std::span<const Core> cores, bool in_box) const {
  std::vector<Term> columns;
  for (std::size_t i = 0; i < cores[0].items.size(); ++i) {
    std::vector<Term> terms;
    for (const Core& core : cores) {
      if (core.items.size() != cores[0].items.size()) return not_understood();
      terms.push_back(core.items[i].term);
    }
    Term& column = columns.emplace_back(column_for(terms, in_box));
    column.sql = cores[0].items[i].label;
    column.name = cores[0].items[i].name;
    for (const Core& core : cores) {
      const Term own = column_for({&core.items[i].term, 1});
      if (own.boxed != column.boxed && (core.items[i].named || !own.collation.empty()))
        return not_understood();
    }
  }
  return columns;
}

Result<std::vector<Rewriter::Item>> Rewriter::items() {
  std::vector<Item> found;
  do {
    const bool of_table = !at_->name().empty() && at_[1].is(".") && at_[2].is("*");
    const std::string table_name = of_table ? std::exchange(at_, at_ + 2)->name() : "";
    if (take("*")) {
      for (const FromTable& table : core_->tables) {
        for (const TableColumn& one : table.columns) {
          if (one.hidden || (of_table ? table.name != table_name : one.joined)) continue;
          found.push_back({.term = one.merged.value_or(one.term),
                           .name = one.term.name,
                           .label = new_label(),
                           .aliased = true});
        }
      }
      continue;
    }
    const char* begin = at_->text.data();
    Item item{.term = TRY(expression())};
    item.written = {begin, at_[-1].text.end()};
    item.label = new_label();
    item.aliased = take("AS") || (!at_->is(",") && !at_clause());
    item.name = item.aliased ? next().name() : item.term.name;
    if (item.name.empty()) item.name = Token{Token::Kind::kWord, item.written}.name();
    found.push_back(std::move(item));
  } while (take(","));
  if (found.empty() || !at_clause()) return not_understood();
  return found;
}

// --- Clauses ------------------------------------------------------------------------------------

// The column of the result that a whole term of GROUP BY or ORDER BY names.
std::optional<std::size_t> Rewriter::take_item(const Core& core, bool by_alias) {
  const Token* begin = at_;
  // SQLite has refused a negative number, so the signs before one cancel out.
  while (at_->is_one_of({"(", "+", "-"})) by_alias = next().is("(") && by_alias;
  const Token& word = next();
  while (at_->depth >= begin->depth && take(")")) {
  }
  const Token* end = at_;
  if (take("COLLATE")) next();
  const bool whole = at_->depth <= begin->depth && end[-1].depth == begin->depth &&
                     (at_clause() || at_->is_one_of({",", "ASC", "DESC", "NULLS"}));
  at_ = end;
  for (std::size_t i = 0; whole && i < core.items.size(); ++i) {
    const Item& item = core.items[i];
    if (word.kind == Token::Kind::kLiteral ? std::cmp_equal(integer_of_literal(word.text), i + 1)
                                           : by_alias && item.aliased && item.name == word.name()) {
      return i;
    }
  }
  at_ = begin;
  return std::nullopt;
}

std::string Rewriter::direction() {
  std::string words;
  while (at_->is_one_of({"ASC", "DESC", "NULLS", "FIRST", "LAST"}))
    words.append(" ").append(next().text);
  return words;
}

Result<std::string> Rewriter::group_by() {
  TRY(expect("BY"));
  std::string list;
  do {
    const std::optional<std::size_t> index = take_item(*core_, false);
    Term term = index ? core_->items[*index].term : TRY(expression());
    TRY(afford(term));
    if (take("COLLATE")) term.collation = next().text;
    // SQLite would take a constant for the number of a column.
    append_listed(list, term.small ? "NULL" : term.grouped());
  } while (take(","));
  return " GROUP BY " + list;
}

Result<std::string> Rewriter::order_by(Core& core) {
  const Meanwhile within(core_, &core);
  std::string list;
  do {
    const std::optional<std::size_t> index = take_item(core, true);
    Term term = index ? core.items[*index].term : TRY(expression());
    TRY(afford(term));
    if (take("COLLATE")) term.collation = next().text;
    const std::string way = direction();
    const std::string key = term.small ? "NULL" : term.ordered();
    // A key sorts faster than a box, but computes the value once more.
    if (index && term.collation.empty() && (key.contains("random") || key.contains("SELECT"))) {
      core.items[*index].named = true;
      core.items[*index].watched = leaves_null_order_open(way);
      append_listed(list, fmt::format("{} COLLATE {}{}", *index + 1, kBoxCollation, way));
    } else {
      append_listed(list, ordering_by(key, way));
    }
  } while (take(","));
  return list;
}

Result<std::string> Rewriter::compound_order_by(std::span<Core> cores,
                                                std::span<const Term> columns) {
  std::string list;
  do {
    std::optional<std::size_t> index = take_item(cores[0], true);
    const Token* begin = at_;
    while (!at_clause() && !at_->is_one_of({",", "COLLATE", "ASC", "DESC", "NULLS"})) skip();
    const std::string_view written(begin->text.data(), at_->text.data());
    for (const Core& core : cores) {
      for (std::size_t i = 0; !index && i < core.items.size(); ++i) {
        const Item& item = core.items[i];
        if ((at_ == begin + 1 && item.name == begin->name()) ||
            have_same_words(item.written, written))
          index = i;
      }
    }
    if (!index || (at_->is("COLLATE") && columns[*index].boxed)) return not_understood();
    append_listed(list, std::to_string(*index + 1));
    if (take("COLLATE")) {
      list.append(" COLLATE ").append(next().text);
    } else if (columns[*index].holds == Term::Holds::kBytes && columns[*index].collation.empty()) {
      list.append(" COLLATE ").append(kBoxCollation);
    }
    const std::string way = direction();
    list += way;
    for (Core& core : cores) {
      const bool adds_rows = !tokens_of(core.before_items)[1].is_one_of({"EXCEPT", "INTERSECT"});
      core.items[*index].watched = adds_rows && leaves_null_order_open(way);
    }
  } while (take(","));
  return list;
}

Result<std::string> Rewriter::limit() {
  std::string sql;
  while (sql.empty() ? at_->is("LIMIT") : at_->is_one_of({"OFFSET", ","})) {
    sql += fmt::format(" {} ", next().text);
    sql += TRY(expression()).in(Form::kPlain);
  }
  return sql;
}

// --- Queries ------------------------------------------------------------------------------------

Result<void> Rewriter::read_values(Core& core) {
  std::vector<std::vector<Term>> columns;
  do {
    TRY(expect("("));
    std::vector<Term> row = TRY(expressions());
    TRY(expect(")"));
    if (columns.empty()) columns.resize(row.size());
    if (row.size() != columns.size()) return not_understood();
    for (std::size_t i = 0; i < row.size(); ++i) columns[i].push_back(std::move(row[i]));
  } while (take(","));
  std::vector<std::string> rows(columns[0].size());
  for (const std::vector<Term>& terms : columns) {
    Term column = column_for(terms);
    column.sql = fmt::format("column{}", core.items.size() + 1);
    // VALUES would name the column after a bare one in its first row.
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const std::string value = stored(terms[i], column);
      append_listed(rows[i], terms[i].name.empty() ? value : "+" + value);
    }
    core.items.push_back({.term = column, .name = column.sql, .label = new_label()});
  }
  std::string list;
  for (const std::string& row : rows) append_listed(list, "(" + row + ")");
  core.behind_items = " FROM (VALUES " + list + ")";
  return {};
}

Result<void> Rewriter::read_core(Core& core) {
  const Meanwhile within(core_, &core);
  core.before_items += "SELECT ";
  if (take("VALUES")) return read_values(core);
  TRY(expect("SELECT"));
  const bool distinct = !take("ALL") && take("DISTINCT");
  if (distinct) core.before_items += "DISTINCT ";
  // The columns come first, but need the tables and the windows.
  const Token* first_item = at_;
  while (!at_clause()) skip();
  if (take("FROM")) TRY(read_tables(core));
  const Token* conditions = at_;
  while (!at_clause() || at_->is_one_of({"WHERE", "GROUP", "HAVING"})) skip();
  const Token* windows = at_;
  while (take("WINDOW") || take(",")) {
    const std::string name = next().name();
    TRY(expect("AS"));
    core.windows[name] = at_;
    skip();
  }
  const Token* end = std::exchange(at_, first_item);
  core.items = TRY(items());
  core.behind_items = TRY(from_clause());
  at_ = conditions;
  if (take("WHERE")) core.behind_items += " WHERE " + TRY(expression()).in(Form::kPlain);
  if (take("GROUP")) core.behind_items += TRY(group_by());
  if (take("HAVING")) core.behind_items += " HAVING " + TRY(expression()).in(Form::kPlain);
  if (at_ != windows) return not_understood();
  at_ = end;
  return {};
}

Result<Rewriter::Select> Rewriter::select(CommonTable* defined, bool outermost) {
  With with{.outer = with_, .core = core_};
  const Meanwhile within(with_, &with);
  if (take("WITH")) TRY(read_with(with));
  std::vector<Core> cores;
  do {
    Core core{.outer = core_};
    while (at_->is_one_of({"UNION", "EXCEPT", "INTERSECT", "ALL"})) {
      core.before_items += fmt::format(" {} ", next().text);
    }
    TRY(read_core(core));
    cores.push_back(std::move(core));
    // What the later parts of a recursion will add is not known yet, and a box holds anything.
    if (defined != nullptr && cores.size() == 1) {
      defined->select.columns = columns_of(cores, true).value_or(std::vector<Term>());
    }
  } while (at_->is_one_of({"UNION", "EXCEPT", "INTERSECT"}));
  Select found{.columns = TRY(columns_of(cores, defined != nullptr && defined->recursive))};
  std::string end;
  if (take("ORDER") && take("BY")) {
    end = " ORDER BY " +
          TRY(cores.size() == 1 ? order_by(cores[0]) : compound_order_by(cores, found.columns));
  }
  end += TRY(limit());
  for (const CommonTable& table : with.tables) {
    if (!table.begun) continue;
    found.sql += fmt::format("{} {} AS {}{} ", found.sql.empty() ? "WITH RECURSIVE" : ",",
                             table.name->text, table.hint, table.select.sql);
  }
  const bool only_read =
      outermost && cores.size() == 1 && !cores[0].before_items.contains("DISTINCT");
  for (const Core& core : cores) {
    std::string list;
    for (std::size_t i = 0; i < core.items.size(); ++i) {
      const Item& item = core.items[i];
      if (only_read && !item.named) found.columns[i] = {.holds = item.term.holds};
      // Its name asks for whole seconds, and nothing compares or computes with them.
      const bool is_epoch = only_read && !item.named && item.term.sql.starts_with("unixepoch(");
      std::string value = stored(is_epoch ? item.term.cut_as_meant() : item.term, found.columns[i]);
      // A call would take the affinity from a column that an outer query compares as it is.
      if (item.watched && (outermost || found.columns[i].boxed)) {
        value = watched_for_null(value);
      }
      append_listed(list, value + " AS " + item.label);
    }
    found.sql += core.before_items + list + core.behind_items;
  }
  found.sql += end;
  return found;
}

Result<Rewriter::Select> Rewriter::subquery(CommonTable* defined) {
  const Meanwhile deeper(depth_, depth_ + 1);
  const Meanwhile apart(collations_, {});
  if (depth_ > kRewriteDepthMax) return not_understood();
  TRY(expect("("));
  Select found = TRY(select(defined, false));
  TRY(expect(")"));
  found.sql = "(" + found.sql + ")";
  return found;
}

Result<Rewritten> Rewriter::query() {
  Select found = TRY(select(nullptr, true));
  if (at_->kind != Token::Kind::kEnd && !at_->is(";")) return not_understood();
  Rewritten rewritten{.sql = std::move(found.sql)};
  for (const Term& column : found.columns) rewritten.loose.push_back(column.is_typed());
  return rewritten;
}

}  // namespace moldau::sql::internal
