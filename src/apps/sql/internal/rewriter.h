// Implements rewrite.h by walking a query's syntax tree. It resolves names as SQLite does, to learn
// what each column holds, and writes the new query so that no name is ambiguous: each column of a
// result gets a name of its own, and *, USING and named windows are written out.
#pragma once

#include <optional>

#include "sql/internal/comparisons.h"
#include "sql/internal/rewrite.h"

namespace moldau::sql::internal {

class Rewriter {
 public:
  using Expr = syntax::Expr;

  Rewriter(std::span<const base::TopicName> topics, Comparisons& comparisons,
           bool all_latest = false)
      : topics_(topics), comparisons_(&comparisons), all_latest_(all_latest) {}

  [[nodiscard]] Result<Rewritten> query(const syntax::Select& written);
  [[nodiscard]] Result<Term> expression(const Expr& whole);

 private:
  // Sets a variable until the end of a block.
  template <class T>
  class Meanwhile {
   public:
    Meanwhile(T& variable, T value)
        : variable_(&variable), before_(std::exchange(variable, std::move(value))) {}
    Meanwhile(const Meanwhile&) = delete;
    ~Meanwhile() { *variable_ = std::move(before_); }

   private:
    T* variable_;
    T before_;
  };

  struct TableColumn {
    Term term;
    // What the unqualified name means after a RIGHT or FULL JOIN with USING.
    std::optional<Term> merged;
    // The column is in USING, so its unqualified name means an earlier table's column.
    bool joined = false;
    bool hidden = false;  // * does not include the column
  };
  struct FromTable {
    const syntax::Source* written = nullptr;
    std::string schema;
    std::string name;
    std::vector<TableColumn> columns;
    // The SQL that precedes the table's arguments, and that which precedes its ON. The arguments
    // and ON may name later tables and result columns, so they are rewritten last.
    std::string before_arguments;
    std::string before_on;
  };
  // A column of a result.
  struct Item {
    Term term;
    std::string name;
    const Expr* written = nullptr;  // the original expression; null for a column of * or of VALUES
    std::string label;              // its name in the new query
    bool aliased = false;           // the column has an alias, or comes from a *
    // True if the new query refers to this column by its label or number. The column's SQL must
    // then come from stored().
    bool named = false;
    // True if ORDER BY names this column by its number and does not say where NULL goes.
    bool watched = false;
  };
  struct Core {
    const syntax::Core* written = nullptr;
    Core* outer = nullptr;
    std::vector<FromTable> tables;
    std::vector<Item> items;
    std::string behind_items;
  };
  struct Select {
    std::string sql;
    std::vector<Term> columns;  // the result columns, whose SQL is their label
  };
  struct CommonTable {
    const syntax::CommonTable* written = nullptr;
    bool begun = false;
    bool recursive = false;
    Select select;
  };
  struct With {
    With* outer = nullptr;
    Core* core = nullptr;
    std::vector<CommonTable> tables;
  };
  // One complete term of GROUP BY or ORDER BY.
  struct Key {
    Term term;
    Item* item = nullptr;  // the column of the result that it names, if any
  };

  // Queries (rewrite.cc).
  [[nodiscard]] static std::unexpected<Error> not_understood(std::string_view text);
  [[nodiscard]] Result<Select> subquery(const syntax::Select& written,
                                        CommonTable* defined = nullptr);
  [[nodiscard]] Result<Select> select(const syntax::Select& written, CommonTable* defined,
                                      bool outermost);
  [[nodiscard]] Result<void> read_core(const syntax::Select& written, Core& core);
  [[nodiscard]] Result<void> read_values(Core& core);
  [[nodiscard]] Result<std::vector<Item>> items();
  [[nodiscard]] static std::optional<std::size_t> item_named(const Core& core, const Expr& key,
                                                             bool by_alias);
  [[nodiscard]] Result<Key> key_of(const Expr& key, bool by_alias);
  [[nodiscard]] Result<std::string> group_by();
  [[nodiscard]] static bool has_own_column(const Core& core, const Expr& expr);
  [[nodiscard]] Result<std::string> having(const syntax::Select& written);
  void compare_rows(std::span<const Core> cores, std::span<const Term> columns);
  [[nodiscard]] Result<std::string> order_by(const syntax::Select& written, Core& core);
  [[nodiscard]] Result<std::string> compound_order_by(const syntax::Select& written,
                                                      std::span<Core> cores,
                                                      std::span<const Term> columns);
  // Returns the keyword `word` and the rewritten expression, or an empty string if `expr` is null.
  [[nodiscard]] Result<std::string> clause(std::string_view word, const Expr* expr);
  [[nodiscard]] std::string new_label() { return "moldau_" + std::to_string(++labels_); }
  // column_for() returns a Term that describes a result column which can hold the value of any of
  // `terms`. stored() returns the SQL of `term` in the form in which `column` holds its values.
  [[nodiscard]] static Term column_for(std::span<const Term> terms, bool in_box = false);
  [[nodiscard]] static std::string stored(const Term& term, const Term& column);
  // Like column_for(), for a column that the query may compare. It changes the terms so that they
  // report their values to the column's entry in Comparisons (comparisons.h), which warns of
  // comparisons between mismatched kinds of values.
  [[nodiscard]] Term watched_column(std::span<Term> terms, bool in_box = false);
  // Returns the result columns of a SELECT, or of a compound of several. `watch` is false if only
  // the user reads the columns, and nothing compares them.
  [[nodiscard]] Result<std::vector<Term>> columns_of(std::span<Core> cores, bool in_box,
                                                     bool watch);

  // Tables and their columns (rewrite_tables.cc).
  [[nodiscard]] Result<void> read_tables(Core& core);
  [[nodiscard]] Result<FromTable> table(const syntax::Source& written);
  [[nodiscard]] Result<std::vector<Term>> columns_of_common_table(const std::string& name);
  [[nodiscard]] Result<void> read_named_table(FromTable& table, std::string& qualifier);
  void join_by_names(FromTable& table, std::span<const std::string> names);
  [[nodiscard]] Result<std::string> from_clause();
  [[nodiscard]] static const TableColumn* table_column(const Core& core, const Expr& column);
  [[nodiscard]] Result<Term> column(const Expr& written);

  // Expressions (rewrite_terms.cc).
  [[nodiscard]] Result<void> afford(const Term& term, std::size_t copies = 1);
  [[nodiscard]] Result<std::vector<Term>> expressions(std::span<const Expr* const> list);
  [[nodiscard]] Result<Term> operand(const Expr& expr);
  [[nodiscard]] Result<Term> subquery_term(const Expr& expr);
  [[nodiscard]] Result<Term> prefixed(const Expr& expr);
  // The next three take the first operand, already rewritten, as `left`.
  [[nodiscard]] Result<Term> operation(const Expr& expr, Term left);
  [[nodiscard]] Result<Term> binary(const std::string& sign, const Term& left, const Term& right);
  [[nodiscard]] Result<Term> membership(const Expr& expr, const Term& left);
  [[nodiscard]] Result<Term> case_of(const Expr& expr);
  [[nodiscard]] Result<Term> call(const Expr& expr);
  [[nodiscard]] Result<std::string> over(syntax::Window window);

  std::span<const base::TopicName> topics_;
  Comparisons* comparisons_;
  bool all_latest_;
  const syntax::Select* tested_ = nullptr;  // by the innermost EXISTS, which reads no column
  Core* core_ = nullptr;
  With* with_ = nullptr;
  // The collations named so far in this subquery. The first one within an expression applies to the
  // whole expression.
  std::vector<std::string> collations_;
  std::optional<std::string> mistake_;
  // The names in double quotes that are no columns, unless they stand where text is expected.
  std::vector<const Expr*> quoted_names_;
  std::size_t work_bytes_ = 0;
  int depth_ = 0;
  int labels_ = 0;
};

}  // namespace moldau::sql::internal
