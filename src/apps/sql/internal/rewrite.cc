// Rewrites SELECT and its clauses.
#include "sql/internal/rewrite.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/result.h"
#include "base/text.h"
#include "sql/internal/null_order.h"
#include "sql/internal/query_checks.h"
#include "sql/internal/rewriter.h"

namespace moldau::sql::internal {
namespace {

// 0 for any other literal.
std::int64_t integer_of_literal(std::string_view text) {
  if (!text.starts_with("0x") && !text.starts_with("0X")) return Typed::number(text).integer;
  return std::strtoll(std::string(text).c_str(), nullptr, 16);
}

// Of a whole term of GROUP BY or ORDER BY; empty if it names none.
std::string_view collation_of(const syntax::Expr& key) {
  const syntax::Expr& inner = key.unbracketed();
  return inner.kind == syntax::Expr::Kind::kCollate ? inner.name.text : "";
}

const syntax::Expr& without_collation(const syntax::Expr& key) {
  const syntax::Expr& inner = key.unbracketed();
  return collation_of(inner).empty() ? inner : without_collation(*inner.operands[0]);
}

bool compares_rows(const syntax::Core& core) {
  return core.distinct || (!core.compound.empty() && core.compound != "union all");
}

// An ascending sort of all rows may only be there to make their order the same each time.
Sorting sorting_of(const syntax::Select& select, std::string_view direction) {
  return select.limit == nullptr && !direction.contains("desc") ? Sorting::kArranges
                                                                : Sorting::kDecides;
}

ColumnForm form_of_column(const Term& column) {
  if (column.origin == Term::Origin::kLiteral) return ColumnForm::kLiteral;
  const bool is_text = column.origin != Term::Origin::kOther || column.holds == Term::Holds::kBytes;
  return is_text ? ColumnForm::kText : ColumnForm::kAny;
}

}  // namespace

Result<Rewritten> rewrite_query(const syntax::Tree& tree, std::span<const base::TopicName> topics,
                                Comparisons& comparisons, bool all_latest) {
  return Rewriter(topics, comparisons, all_latest).query(tree.selects.back());
}

Result<Term> rewrite_expression(std::string_view sql, Comparisons& comparisons) {
  const syntax::Tree tree = TRY(syntax::parse_expression(sql));
  return Rewriter({}, comparisons).expression(tree.expressions.back());
}

std::unexpected<Error> Rewriter::not_understood(std::string_view text) {
  return fail(ErrorKind::kQuery, "near " + excerpt_of(text));
}

// --- The columns of a result --------------------------------------------------------------------

Term Rewriter::column_for(std::span<const Term> terms, bool in_box) {
  Term column{.holds = terms[0].holds, .affinity = terms[0].affinity, .written = terms[0].written};
  column.inherit_from(terms);
  for (bool first = true; const Term& term : terms) {
    if (term.sql == "null") continue;
    if (term.may_be_numeric || term.affinity == Term::Affinity::kNumeric)
      column.may_be_numeric = true;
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

Term Rewriter::watched_column(std::span<Term> terms, bool in_box) {
  Term column = column_for(terms, in_box);
  for (Term& term : terms) {
    term = comparisons_->watched(std::move(term));
    // A key beside a field gets a box, and can be seen on its way into it.
    if (column.boxed && term.holds == Term::Holds::kBytes && !term.quoted) term.notes = true;
  }
  column.seen = comparisons_->merged(terms);
  return column;
}

Result<std::vector<Term>> Rewriter::columns_of(std::span<Core> cores, bool in_box, bool watch) {
  std::vector<Term> columns;
  for (std::size_t i = 0; i < cores[0].items.size(); ++i) {
    std::vector<Term> terms;
    for (const Core& core : cores) {
      if (core.items.size() != cores[0].items.size()) return not_understood(core.written->compound);
      terms.push_back(core.items[i].term);
    }
    Term& column =
        columns.emplace_back(watch ? watched_column(terms, in_box) : column_for(terms, in_box));
    column.sql = cores[0].items[i].label;
    column.name = cores[0].items[i].name;
    for (std::size_t part = 0; Core & core : cores) {
      core.items[i].term = std::move(terms[part++]);
      const Term own = column_for({&core.items[i].term, 1});
      if (own.boxed != column.boxed && (core.items[i].named || !own.collation.empty()))
        return not_understood(core.items[i].name);
    }
  }
  return columns;
}

Result<std::vector<Rewriter::Item>> Rewriter::items() {
  std::vector<Item> found;
  for (const auto& [expr, alias] : core_->written->items) {
    if (expr->kind != Expr::Kind::kStar) {
      Item item{.term = TRY(expression(*expr)), .written = expr};
      item.label = new_label();
      item.aliased = alias.kind != Token::Kind::kEnd;
      item.name = item.aliased ? alias.name() : item.term.name;
      if (item.name.empty()) item.name = Token{Token::Kind::kWord, expr->text}.name();
      found.push_back(std::move(item));
      continue;
    }
    for (const FromTable& table : core_->tables) {
      for (const TableColumn& one : table.columns) {
        if (one.hidden || (expr->table.empty() ? one.joined : table.name != expr->table)) continue;
        found.push_back({.term = one.merged.value_or(one.term),
                         .name = one.term.name,
                         .label = new_label(),
                         .aliased = true});
      }
    }
  }
  if (found.empty()) return not_understood("*");
  return found;
}

// --- Clauses ------------------------------------------------------------------------------------

// The column of the result that a whole term of GROUP BY or ORDER BY names.
std::optional<std::size_t> Rewriter::item_named(const Core& core, const Expr& key, bool by_alias) {
  const Expr* word = &without_collation(key);
  // SQLite has refused a negative number, so the signs before one cancel out.
  for (; word->is(Expr::Kind::kPrefix, {"+", "-"}); by_alias = false)
    word = &word->operands[0]->unbracketed();
  by_alias = by_alias && word->kind == Expr::Kind::kColumn && word->table.empty();
  const std::int64_t number =
      word->kind == Expr::Kind::kLiteral ? integer_of_literal(word->text) : 0;
  for (std::size_t i = 0; i < core.items.size(); ++i) {
    const Item& item = core.items[i];
    if (std::cmp_equal(number, i + 1) || (by_alias && item.aliased && item.name == word->word))
      return i;
  }
  return std::nullopt;
}

Result<Rewriter::Key> Rewriter::key_of(const Expr& key, bool by_alias) {
  const std::optional<std::size_t> index = item_named(*core_, key, by_alias);
  if (!index) return Key{.term = TRY(expression(key))};
  Key found{.term = core_->items[*index].term, .item = &core_->items[*index]};
  TRY(afford(found.term));
  if (!collation_of(key).empty()) found.term.collation = collation_of(key);
  return found;
}

Result<std::string> Rewriter::group_by() {
  std::string list;
  for (const Expr* group : core_->written->groups) {
    const Term term = TRY(key_of(*group, false)).term;
    // SQLite would take a constant for the number of a column.
    base::append_listed(
        list, term.small ? "NULL" : comparisons_->among_itself(term, Asked::kEquality).grouped());
    const Expr& bare = without_collation(*group);
    if (!bare.is_topic_column() || !bare.table.empty() || table_column(*core_, bare) == nullptr)
      continue;
    for (const auto& [expr, alias] : core_->written->items) {
      // decode(key) has as many values as the key, and nobody groups by an aggregate.
      const Expr& meant = expr->is(Expr::Kind::kCall, {"decode"}) && !expr->operands.empty()
                              ? *expr->operands[0]
                              : *expr;
      if (alias.name() != bare.word || same_expression(meant, bare) || has_aggregate(*expr))
        continue;
      mistake_ = fmt::format(
          "GROUP BY {0} means the table's column, and not what the query calls AS {0}; group by "
          "the column's number, or rename it",
          alias.text);
    }
  }
  return list.empty() ? list : " GROUP BY " + list;
}

// SQLite would take an aggregate without such a column for one of an outer query.
bool Rewriter::has_own_column(const Core& core, const Expr& expr) {
  if (expr.kind == Expr::Kind::kColumn) return table_column(core, expr) != nullptr;
  return expr.kind == Expr::Kind::kStar ||
         std::ranges::any_of(expr.children(),
                             [&](const Expr* child) { return has_own_column(core, *child); });
}

// With the checks of single_value.cc. They see only the groups that the query keeps, unless that
// decision depends on them.
Result<std::string> Rewriter::having(const syntax::Select& written) {
  std::string before;
  std::string after;
  for (const auto& [expr, in_having] : ungrouped_in(written, *core_->written)) {
    if ((&written == tested_ && !in_having) || !has_own_column(*core_, *expr)) continue;
    const Meanwhile once_more(quoted_names_, {});
    std::vector<Term> terms;
    if (expr->kind != Expr::Kind::kStar) terms.push_back(TRY(expression(*expr)));
    for (const Item& item : core_->items) {
      if (expr->kind == Expr::Kind::kStar && item.written == nullptr) terms.push_back(item.term);
    }
    for (const Term& term : terms) {
      const std::string_view label = expr->kind == Expr::Kind::kStar ? term.name : expr->text;
      base::append_listed(in_having ? before : after,
                          fmt::format("moldau_grouped(moldau_varies({}), x'{}')", term.grouped(),
                                      base::to_hex(base::as_bytes(label))),
                          " AND ");
    }
  }
  if (before.empty() && after.empty()) return clause("HAVING", core_->written->having);
  if (core_->written->having != nullptr)
    base::append_listed(before, TRY(clause("(", core_->written->having)) + ")", " AND ");
  if (!after.empty()) base::append_listed(before, after, " AND ");
  return " HAVING " + before;
}

Result<std::string> Rewriter::order_by(const syntax::Select& written, Core& core) {
  const Meanwhile within(core_, &core);
  std::string list;
  for (const auto& [expr, way] : written.order) {
    const auto [term, item] = TRY(key_of(*expr, true));
    const Term sorted = comparisons_->among_itself(term, Asked::kOrder, sorting_of(written, way));
    const std::string key = term.small ? "NULL" : sorted.ordered();
    // A key sorts faster than a box, but computes the value once more.
    if (item != nullptr && term.collation.empty() &&
        (key.contains("random") || key.contains("SELECT"))) {
      item->term = sorted;
      item->named = true;
      item->watched = leaves_null_order_open(way);
      base::append_listed(
          list, fmt::format("{} COLLATE {}{}", item - core.items.data() + 1, kBoxCollation, way));
    } else {
      base::append_listed(list, ordering_by(key, way));
    }
  }
  return list;
}

Result<std::string> Rewriter::compound_order_by(const syntax::Select& written,
                                                std::span<Core> cores,
                                                std::span<const Term> columns) {
  std::string list;
  for (const auto& [expr, way] : written.order) {
    std::optional<std::size_t> index = item_named(cores[0], *expr, true);
    const Expr& key = without_collation(*expr);
    for (const Core& core : cores) {
      for (std::size_t i = 0; !index && i < core.items.size(); ++i) {
        const Item& item = core.items[i];
        if ((key.is(Expr::Kind::kColumn, {item.name}) && key.table.empty()) ||
            (item.written != nullptr && same_expression(*item.written, key))) {
          index = i;
        }
      }
    }
    std::string_view collation = collation_of(*expr);
    if (!index || (!collation.empty() && columns[*index].boxed)) return not_understood(expr->text);
    const Term& sorted = columns[*index];
    comparisons_->among_rows(sorted, Asked::kOrder, sorting_of(written, way));
    if (collation.empty() && sorted.holds == Term::Holds::kBytes && sorted.collation.empty())
      collation = kBoxCollation;
    base::append_listed(list, fmt::format("{}{}{}{}", *index + 1,
                                          collation.empty() ? "" : " COLLATE ", collation, way));
    for (Core& core : cores) {
      const std::string& compound = core.written->compound;
      core.items[*index].watched =
          compound != "except" && compound != "intersect" && leaves_null_order_open(way);
    }
  }
  return list;
}

Result<std::string> Rewriter::clause(std::string_view word, const Expr* expr) {
  if (expr == nullptr) return std::string();
  std::string sql;
  for (const Expr* part : with_kinds_first(*expr))
    base::append_listed(sql, "(" + TRY(expression(*part)).in(Form::kTruth) + ")", " AND ");
  if (sql.empty()) sql = TRY(expression(*expr)).in(Form::kTruth);
  return fmt::format(" {} {}", word, sql);
}

// --- Queries ------------------------------------------------------------------------------------

Result<void> Rewriter::read_values(Core& core) {
  std::vector<std::vector<Term>> columns(core.written->rows[0].size());
  for (const std::vector<const Expr*>& row : core.written->rows) {
    if (row.size() != columns.size()) return not_understood(row[0]->text);
    for (std::size_t i = 0; i < row.size(); ++i) columns[i].push_back(TRY(expression(*row[i])));
  }
  std::vector<std::string> rows(columns[0].size());
  for (std::vector<Term>& terms : columns) {
    Term column = watched_column(terms);
    column.sql = fmt::format("column{}", core.items.size() + 1);
    // VALUES would name the column after a bare one in its first row.
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const std::string value = stored(terms[i], column);
      base::append_listed(rows[i], terms[i].name.empty() ? value : "+" + value);
    }
    core.items.push_back({.term = column, .name = column.sql, .label = new_label()});
  }
  std::string list;
  for (const std::string& row : rows) base::append_listed(list, "(" + row + ")");
  core.behind_items = " FROM (VALUES " + list + ")";
  return {};
}

void Rewriter::compare_rows(std::span<const Core> cores, std::span<const Term> columns) {
  const auto without_affinity = [](Term term) {
    term.affinity = Term::Affinity::kNone;
    return term;
  };
  for (std::size_t i = 0; i < columns.size(); ++i) {
    comparisons_->among_rows(columns[i], Asked::kEquality);
    for (const Core& core : cores) {
      if (core.written->compound != "except" && core.written->compound != "intersect") continue;
      comparisons_->add(without_affinity(cores[0].items[i].term),
                        without_affinity(core.items[i].term), Asked::kEquality);
    }
  }
}

Result<void> Rewriter::read_core(const syntax::Select& written, Core& core) {
  const Meanwhile within(core_, &core);
  if (!core.written->rows.empty()) return read_values(core);
  TRY(read_tables(core));
  core.items = TRY(items());
  core.behind_items = TRY(from_clause());
  core.behind_items += TRY(clause("WHERE", core.written->where));
  core.behind_items += TRY(group_by());
  core.behind_items += TRY(having(written));
  return {};
}

Result<Rewriter::Select> Rewriter::select(const syntax::Select& written, CommonTable* defined,
                                          bool outermost) {
  With with{.outer = with_, .core = core_};
  const Meanwhile within(with_, &with);
  for (const syntax::CommonTable& one : written.with) with.tables.push_back({.written = &one});
  std::vector<Core> cores;
  for (const syntax::Core& one : written.cores) {
    Core core{.written = &one, .outer = core_};
    TRY(read_core(written, core));
    cores.push_back(std::move(core));
    // What the later parts of a recursion will add is not known yet, and a box holds anything.
    if (defined != nullptr && cores.size() == 1) {
      defined->select.columns = columns_of(cores, true, true).value_or(std::vector<Term>());
    }
  }
  const bool only_read = outermost && cores.size() == 1 && !written.cores[0].distinct;
  Select found{.columns =
                   TRY(columns_of(cores, defined != nullptr && defined->recursive, !only_read))};
  if (std::ranges::any_of(written.cores, compares_rows)) compare_rows(cores, found.columns);
  std::string end = TRY(cores.size() == 1 ? order_by(written, cores[0])
                                          : compound_order_by(written, cores, found.columns));
  if (!end.empty()) end.insert(0, " ORDER BY ");
  end += TRY(clause("LIMIT", written.limit));
  end += TRY(clause("OFFSET", written.offset));
  for (const CommonTable& table : with.tables) {
    if (!table.begun) continue;
    found.sql += fmt::format("{} {} AS{} {} ", found.sql.empty() ? "WITH RECURSIVE" : ",",
                             table.written->name.text, table.written->hint, table.select.sql);
  }
  for (const Core& core : cores) {
    std::string list;
    for (std::size_t i = 0; i < core.items.size(); ++i) {
      const Item& item = core.items[i];
      if (only_read && !item.named)
        found.columns[i] = {.holds = item.term.holds, .origin = item.term.origin};
      // Its name asks for whole seconds, and nothing compares or computes with them.
      const bool is_epoch = only_read && !item.named && item.term.sql.starts_with("unixepoch(");
      std::string value = stored(is_epoch ? item.term.cut_as_meant() : item.term, found.columns[i]);
      // A call would take the affinity from a column that an outer query compares as it is.
      if (item.watched && (outermost || found.columns[i].boxed)) {
        value = watched_for_null(value);
      }
      base::append_listed(list, value + " AS " + item.label);
    }
    if (&core != cores.data()) found.sql += " " + core.written->compound + " ";
    found.sql += (core.written->distinct ? "SELECT DISTINCT " : "SELECT ") + list;
    found.sql += core.behind_items;
  }
  found.sql += end;
  return found;
}

Result<Rewriter::Select> Rewriter::subquery(const syntax::Select& written, CommonTable* defined) {
  const Meanwhile deeper(depth_, depth_ + 1);
  const Meanwhile apart(collations_, {});
  if (depth_ > syntax::kDepthMax) return fail(ErrorKind::kQuery, "it nests too deeply");
  Select found = TRY(select(written, defined, false));
  found.sql = "(" + found.sql + ")";
  return found;
}

Result<Rewritten> Rewriter::query(const syntax::Select& written) {
  Select found = TRY(select(written, nullptr, true));
  if (!quoted_names_.empty()) {
    const std::string_view quoted = quoted_names_[0]->text;
    mistake_ = quoted_name_advice(quoted.substr(1, quoted.size() - 2));
  }
  Rewritten rewritten{.sql = std::move(found.sql), .mistake = std::move(mistake_)};
  for (const Term& column : found.columns) {
    rewritten.loose.push_back(column.is_typed());
    rewritten.forms.push_back(form_of_column(column));
  }
  return rewritten;
}

}  // namespace moldau::sql::internal
