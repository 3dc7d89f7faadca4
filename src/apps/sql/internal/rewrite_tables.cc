// Rewrites WITH and FROM, and finds the column that a name means.
#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"
#include "sql/internal/rewriter.h"

namespace moldau::sql::internal {

Result<std::vector<std::string>> Rewriter::names_in_brackets() {
  std::vector<std::string> names;
  while (take(names.empty() ? "(" : ",")) names.push_back(next().name());
  TRY(expect(")"));
  return names;
}

// A body is read at its first use: it may name a later one, and SQLite checks none that is unused.
Result<void> Rewriter::read_with(With& with) {
  take("RECURSIVE");
  do {
    CommonTable table{.name = &next()};
    if (at_->is("(")) table.column_names = TRY(names_in_brackets());
    TRY(expect("AS"));
    while (at_->is_one_of({"NOT", "MATERIALIZED"})) table.hint.append(next().text).append(" ");
    table.body = at_;
    skip();
    with.tables.push_back(std::move(table));
  } while (take(","));
  return {};
}

// Empty if no WITH defines it.
Result<std::vector<Term>> Rewriter::columns_of_common_table(const std::string& name) {
  for (With* with = with_; with != nullptr; with = with->outer) {
    for (CommonTable& table : with->tables) {
      if (table.name->name() != name) continue;
      if (!std::exchange(table.begun, true)) {
        const Meanwhile place(at_, table.body);
        const Meanwhile tables(with_, with);
        const Meanwhile names(core_, with->core);
        table.select = TRY(subquery(&table));
      }
      table.recursive = table.recursive || table.select.sql.empty();
      std::vector<Term> columns = table.select.columns;
      if (columns.empty() || columns.size() < table.column_names.size()) return not_understood();
      for (std::size_t i = 0; i < table.column_names.size(); ++i)
        columns[i].name = table.column_names[i];
      return columns;
    }
  }
  return std::vector<Term>();
}

Result<void> Rewriter::read_named_table(FromTable& table, std::string& qualifier) {
  const Token* name = &next();
  if (take(".")) table.schema = std::exchange(name, &next())->name();
  table.name = name->name();
  qualifier = name->text;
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
    return {};
  }
  if (table.name != "json_each" && table.name != "json_tree") return not_understood();
  add({"key"}, Term::Holds::kPlain, Term::Affinity::kBlob);
  add({"value"}, Term::Holds::kTyped, Term::Affinity::kBlob);
  add({"type"}, Term::Holds::kPlain, Term::Affinity::kBlob);
  add({"atom"}, Term::Holds::kTyped, Term::Affinity::kBlob);
  add({"id", "parent"}, Term::Holds::kInteger, Term::Affinity::kBlob);
  add({"fullkey", "path", "json", "root"}, Term::Holds::kBytes, Term::Affinity::kBlob);
  add({"rowid"}, Term::Holds::kInteger, Term::Affinity::kNumeric);
  for (TableColumn& column : std::span(table.columns).last(3)) column.hidden = true;
  if (at_->is("(")) {
    table.arguments = at_ + 1;
    skip();
  }
  return {};
}

Result<Rewriter::FromTable> Rewriter::table() {
  FromTable table;
  std::string qualifier;
  if (at_subquery()) {
    const Meanwhile apart(core_, core_->outer);
    const Select inner = TRY(subquery());
    table.before_arguments = inner.sql;
    for (const Term& column : inner.columns) table.columns.push_back({.term = column});
  } else {
    TRY(read_named_table(table, qualifier));
  }
  if (take("AS") ||
      (!at_clause() && !at_join() && !at_->is_one_of({"ON", "USING", "NOT", "INDEXED"}))) {
    table.name = at_->name();
    qualifier = next().text;
    table.before_on = " AS " + qualifier;
  }
  std::map<std::string, int> seen;
  for (TableColumn& column : table.columns) {
    column.term.collates = false;
    if (!qualifier.empty()) column.term.sql = qualifier + "." + column.term.sql;
    // So SQLite tells a subquery's columns of one name apart.
    if (const int before = seen[column.term.name]++) column.term.name += fmt::format(":{}", before);
  }
  return table;
}

bool Rewriter::at_join() const {
  const Token* word = at_;
  while (word->is_one_of({"NATURAL", "LEFT", "RIGHT", "FULL", "OUTER", "INNER", "CROSS"})) ++word;
  return at_->is(",") || (word->is("JOIN") && !at_[-1].is("."));
}

// USING would compare a box with what is in none.
void Rewriter::join_by_names(FromTable& table, std::span<const std::string> names,
                             const std::string& join) {
  const char* word = " ON ";
  for (TableColumn& right : table.columns) {
    if (right.hidden || std::ranges::count(names, right.term.name) == 0) continue;
    for (FromTable& earlier : core_->tables) {
      for (TableColumn& left : earlier.columns) {
        if (left.hidden || left.term.name != right.term.name || std::exchange(right.joined, true))
          continue;
        const Term before = left.merged.value_or(left.term);
        table.before_on += std::exchange(word, " AND ") + equality_of(before, right.term);
        if (join.contains("right")) left.merged = right.term;
        if (join.contains("full")) {
          left.merged.emplace(called_term({"coalesce", {before, right.term}})).name = before.name;
        }
      }
    }
  }
}

Result<void> Rewriter::read_tables(Core& core) {
  std::string join = " FROM ";
  for (bool natural = false;;) {
    FromTable found = TRY(table());
    found.before_arguments.insert(0, join);
    std::vector<std::string> names;
    for (const TableColumn& column : found.columns) {
      if (natural) names.push_back(column.term.name);
    }
    if (take("USING")) names = TRY(names_in_brackets());
    join_by_names(found, names, join);
    if (take("ON")) {
      found.on = at_;
      while (!at_clause() && !at_join()) skip();
    }
    core.tables.push_back(std::move(found));
    if (!at_join()) return {};
    natural = false;
    for (join = " "; !at_->is_one_of({",", "JOIN"}); next()) {
      natural = natural || at_->is("NATURAL");
      if (!at_->is("NATURAL")) join += at_->name() + " ";
    }
    join.append(next().text).append(" ");
  }
}

Result<std::string> Rewriter::from_clause() {
  std::string sql;
  for (const FromTable& table : core_->tables) {
    sql += table.before_arguments;
    if (table.arguments != nullptr) {
      at_ = table.arguments;
      const std::vector<Term> arguments = TRY(expressions());
      TRY(expect(")"));
      std::string list;
      for (const Term& argument : arguments) append_listed(list, argument.in(Form::kText));
      sql += "(" + list + ")";
    }
    sql += table.before_on;
    if (table.on == nullptr) continue;
    at_ = table.on;
    sql += " ON " + TRY(expression()).in(Form::kPlain);
    if (!at_clause() && !at_join()) return not_understood();
  }
  return sql;
}

// From the innermost query outward: the columns of its tables, and then its aliases.
Result<Term> Rewriter::column() {
  const Token& first = next();
  std::string schema;
  std::string table_name;
  std::string name = first.name();
  while (take(".")) schema = std::exchange(table_name, std::exchange(name, next().name()));
  const bool bare = table_name.empty();
  for (Core* core = core_; core != nullptr; core = core->outer) {
    for (const FromTable& table : core->tables) {
      if ((!bare && table.name != table_name) || (!schema.empty() && table.schema != schema))
        continue;
      for (const TableColumn& one : table.columns) {
        if (one.term.name == name) return bare ? one.merged.value_or(one.term) : one.term;
      }
    }
    for (Item& item : core->items) {
      if (!bare || !item.aliased || item.name != name) continue;
      if (item.term.collates) collations_.push_back(item.term.collation);
      if (core == core_) return item.term.bracketed();
      // Within a subquery its expression could mean other tables, or aggregate other rows.
      item.named = true;
      Term term = column_for({&item.term, 1});
      term.sql = item.label;
      term.name = name;
      return term;
    }
  }
  if (bare && first.is_one_of({"TRUE", "FALSE"})) {
    return Term{.holds = Term::Holds::kInteger, .sql = name, .small = true};
  }
  if (bare && first.text.starts_with('"') && first.text.ends_with('"') && !name.contains(':')) {
    return Term::literal(first.text);
  }
  return not_understood();
}

}  // namespace moldau::sql::internal
