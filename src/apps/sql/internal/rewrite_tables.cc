// Rewrites WITH and FROM, and finds the column that a name means.
#include <algorithm>
#include <map>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "sql/internal/rewriter.h"
#include "sql/internal/rows.h"

namespace moldau::sql::internal {

// Empty if no WITH defines it. A body is read at its first use: it may name a later one, and SQLite
// checks none that is unused.
Result<std::vector<Term>> Rewriter::columns_of_common_table(const std::string& name) {
  for (With* with = with_; with != nullptr; with = with->outer) {
    for (CommonTable& table : with->tables) {
      if (table.written->name.name() != name) continue;
      if (!std::exchange(table.begun, true)) {
        const Meanwhile tables(with_, with);
        const Meanwhile names(core_, with->core);
        table.select = TRY(subquery(*table.written->select, &table));
      }
      table.recursive = table.recursive || table.select.sql.empty();
      std::vector<Term> columns = table.select.columns;
      const std::vector<std::string>& renamed = table.written->column_names;
      if (columns.empty() || columns.size() < renamed.size()) return not_understood(name);
      for (std::size_t i = 0; i < renamed.size(); ++i) columns[i].name = renamed[i];
      return columns;
    }
  }
  return std::vector<Term>();
}

Result<void> Rewriter::read_named_table(FromTable& table, std::string& qualifier) {
  table.schema = table.written->schema;
  table.name = table.written->name.name();
  qualifier = table.written->name.text;
  table.before_arguments = table.schema.empty() ? qualifier : table.schema + "." + qualifier;
  if (table.schema.empty()) {
    const std::vector<Term> columns = TRY(columns_of_common_table(table.name));
    for (const Term& column : columns) table.columns.push_back({.term = column});
    if (!columns.empty()) return {};
  }
  const auto add = [&](std::initializer_list<const char*> names, Term::Holds holds,
                       Term::Affinity affinity) {
    for (const char* one : names) {
      const std::string sql =
          fmt::format("`{}{}`", holds == Term::Holds::kTyped ? "moldau_" : "", one);
      table.columns.push_back(
          {.term = {.holds = holds, .sql = sql, .affinity = affinity, .name = one}});
    }
  };
  const auto is_meant = [&](const base::TopicName& topic) {
    return Token{Token::Kind::kWord, table.name}.is(topic.view());
  };
  if (std::ranges::any_of(topics_, is_meant)) {
    if (table.schema.empty()) table.schema = "main";
    qualifier = table.schema + "." + qualifier;
    add({"partition", "offset", "timestamp"}, Term::Holds::kInteger, Term::Affinity::kNumeric);
    add({"key", "value", "headers"}, Term::Holds::kBytes, Term::Affinity::kText);
    table.columns[kTimestamp].term.unit = Term::Unit::kMilliseconds;
    table.columns[kValue].term.origin = Term::Origin::kValue;
    return {};
  }
  if (table.name != "json_each" && table.name != "json_tree") return not_understood(qualifier);
  add({"key"}, Term::Holds::kPlain, Term::Affinity::kBlob);
  add({"value"}, Term::Holds::kTyped, Term::Affinity::kBlob);
  add({"type"}, Term::Holds::kPlain, Term::Affinity::kBlob);
  add({"atom"}, Term::Holds::kTyped, Term::Affinity::kBlob);
  add({"id", "parent"}, Term::Holds::kInteger, Term::Affinity::kBlob);
  add({"fullkey", "path", "json", "root"}, Term::Holds::kBytes, Term::Affinity::kBlob);
  add({"rowid"}, Term::Holds::kInteger, Term::Affinity::kNumeric);
  for (TableColumn& column : std::span(table.columns).last(3)) column.hidden = true;
  return {};
}

Result<Rewriter::FromTable> Rewriter::table(const syntax::Source& written) {
  if (written.bracket) return fail(ErrorKind::kQuery, "it has a join in brackets");
  FromTable table{.written = &written};
  std::string qualifier;
  if (written.select != nullptr) {
    const Meanwhile apart(core_, core_->outer);
    const Select inner = TRY(subquery(*written.select));
    table.before_arguments = inner.sql;
    for (const Term& column : inner.columns) table.columns.push_back({.term = column});
  } else {
    TRY(read_named_table(table, qualifier));
  }
  if (written.alias.kind != Token::Kind::kEnd) {
    table.name = written.alias.name();
    qualifier = written.alias.text;
    table.before_on = " AS " + qualifier;
  }
  std::map<std::string, int> seen;
  for (TableColumn& column : table.columns) {
    column.term.collates = false;
    column.term.written = {};
    if (!qualifier.empty()) column.term.sql = qualifier + "." + column.term.sql;
    // So SQLite tells a subquery's columns of one name apart.
    if (const int before = seen[column.term.name]++) column.term.name += fmt::format(":{}", before);
  }
  return table;
}

// USING would compare a box with what is in none.
void Rewriter::join_by_names(FromTable& table, std::span<const std::string> names) {
  const std::string& join = table.written->join;
  const char* word = " ON ";
  for (TableColumn& right : table.columns) {
    if (right.hidden || std::ranges::count(names, right.term.name) == 0) continue;
    for (FromTable& earlier : core_->tables) {
      for (TableColumn& left : earlier.columns) {
        if (left.hidden || left.term.name != right.term.name || std::exchange(right.joined, true))
          continue;
        const Term before = left.merged.value_or(left.term);
        table.before_on +=
            std::exchange(word, " AND ") + equality_of(*comparisons_, before, right.term);
        if (join.contains("right")) left.merged = right.term;
        if (join.contains("full")) {
          left.merged.emplace(called_term(*comparisons_, {"coalesce", {before, right.term}})).name =
              before.name;
        }
      }
    }
  }
}

Result<void> Rewriter::read_tables(Core& core) {
  for (const syntax::Source& source : core.written->sources) {
    FromTable found = TRY(table(source));
    found.before_arguments.insert(0, core.tables.empty() ? " FROM " : " " + source.join + " ");
    std::vector<std::string> names = source.using_names;
    for (const TableColumn& column : found.columns) {
      if (source.natural) names.push_back(column.term.name);
    }
    join_by_names(found, names);
    core.tables.push_back(std::move(found));
  }
  return {};
}

Result<std::string> Rewriter::from_clause() {
  std::string sql;
  for (const FromTable& table : core_->tables) {
    sql += table.before_arguments;
    if (table.written->call != nullptr) {
      std::string list;
      for (const Expr* argument : table.written->call->operands)
        base::append_listed(list, TRY(expression(*argument)).in(Form::kDocument));
      sql += "(" + list + ")";
    }
    sql += table.before_on + TRY(clause("ON", table.written->on));
  }
  return sql;
}

const Rewriter::TableColumn* Rewriter::table_column(const Core& core, const Expr& column) {
  for (const FromTable& table : core.tables) {
    if ((!column.table.empty() && table.name != column.table) ||
        (!column.schema.empty() && table.schema != column.schema)) {
      continue;
    }
    for (const TableColumn& one : table.columns) {
      if (one.term.name == column.word) return &one;
    }
  }
  return nullptr;
}

// From the innermost query outward: the columns of its tables, and then its aliases.
Result<Term> Rewriter::column(const Expr& written) {
  const std::string& name = written.word;
  const bool bare = written.table.empty();
  for (Core* core = core_; core != nullptr; core = core->outer) {
    if (const TableColumn* one = table_column(*core, written))
      return bare ? one->merged.value_or(one->term) : one->term;
    for (Item& item : core->items) {
      if (!bare || !item.aliased || item.name != name) continue;
      if (item.term.collates) collations_.push_back(item.term.collation);
      if (core == core_) return item.term.bracketed();
      // Within a subquery its expression could mean other tables, or aggregate other rows.
      item.named = true;
      Term term = watched_column({&item.term, 1});
      term.sql = item.label;
      term.name = name;
      return term;
    }
  }
  if (Token{Token::Kind::kWord, written.text}.is_one_of({"TRUE", "FALSE"})) {
    return Term{.holds = Term::Holds::kInteger,
                .sql = name,
                .small = true,
                .origin = Term::Origin::kLiteral};
  }
  if (bare && written.text.starts_with('"') && written.text.ends_with('"') && !name.contains(':')) {
    // A path or a format is no name.
    if (!name.starts_with('$') && !name.contains('%')) quoted_names_.push_back(&written);
    return comparisons_->literal(written.text, name);
  }
  return not_understood(written.text);
}

}  // namespace moldau::sql::internal
