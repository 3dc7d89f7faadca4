// The parser behind rewrite.h. It resolves names as SQLite does, to learn what each column holds,
// and spells them so that SQLite has no choice: each column of a result gets a name of its own, and
// *, USING and named windows are written out.
#pragma once

#include <map>
#include <optional>

#include "sql/internal/rewrite.h"
#include "sql/internal/terms.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal {

class Rewriter {
 public:
  Rewriter(std::string_view sql, std::span<const base::TopicName> topics)
      : tokens_(tokens_of(sql)), at_(&tokens_[1]), topics_(topics) {}

  [[nodiscard]] Result<Rewritten> query();
  // Of operators that bind at least so strongly.
  [[nodiscard]] Result<Term> expression(int strength = 0);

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
    std::optional<Term> merged;  // what the bare name means behind a RIGHT or FULL JOIN with USING
    bool joined = false;         // by USING: the bare name means that of an earlier table
    bool hidden = false;         // from *
  };
  struct FromTable {
    std::string schema;
    std::string name;
    std::vector<TableColumn> columns;
    // Its arguments and ON may name later tables and the result's columns, so they are read last.
    std::string before_arguments;
    const Token* arguments = nullptr;
    std::string before_on;
    const Token* on = nullptr;
  };
  // A column of a result.
  struct Item {
    Term term;
    std::string name;
    std::string_view written;
    std::string label;     // its name in the new query
    bool aliased = false;  // or of a *
    bool named = false;    // by its label or number, so it has to be stored as stored() says
    bool watched = false;  // ORDER BY has its number, and leaves open where NULL goes
  };
  // A SELECT or VALUES, without what UNION and its kin add.
  struct Core {
    Core* outer = nullptr;
    std::vector<FromTable> tables;
    std::vector<Item> items;
    std::map<std::string, const Token*> windows;
    std::string before_items;
    std::string behind_items;
  };
  struct Select {
    std::string sql;
    std::vector<Term> columns;  // by their labels
  };
  struct CommonTable {
    const Token* name = nullptr;
    std::vector<std::string> column_names;
    std::string hint;
    const Token* body = nullptr;
    bool begun = false;
    bool recursive = false;
    Select select;
  };
  struct With {
    With* outer = nullptr;
    Core* core = nullptr;
    std::vector<CommonTable> tables;
  };
  struct Ordering {
    Term term;
    std::string direction;
  };
  struct Window {
    std::string partition;
    std::vector<Ordering> order;
    std::span<const Token> frame;
  };

  // Tokens (rewrite.cc).
  const Token& next() { return at_->kind == Token::Kind::kEnd ? *at_ : *at_++; }
  bool take(std::string_view word) { return at_->is(word) && next().is(word); }
  [[nodiscard]] Result<void> expect(std::string_view word);
  [[nodiscard]] std::unexpected<Error> not_understood() const;
  void skip();  // a token, or a bracket with all in it
  [[nodiscard]] bool at_clause() const;
  [[nodiscard]] bool at_subquery() const;

  // Queries (rewrite.cc).
  [[nodiscard]] Result<Select> subquery(CommonTable* defined = nullptr);
  [[nodiscard]] Result<Select> select(CommonTable* defined, bool outermost);
  [[nodiscard]] Result<void> read_core(Core& core);
  [[nodiscard]] Result<void> read_values(Core& core);
  [[nodiscard]] Result<std::vector<Item>> items();
  [[nodiscard]] Result<std::string> group_by();
  [[nodiscard]] Result<std::string> order_by(Core& core);
  [[nodiscard]] Result<std::string> compound_order_by(std::span<Core> cores,
                                                      std::span<const Term> columns);
  [[nodiscard]] std::optional<std::size_t> take_item(const Core& core, bool by_alias);
  [[nodiscard]] std::string direction();
  [[nodiscard]] Result<std::string> limit();
  [[nodiscard]] std::string new_label() { return "moldau_" + std::to_string(++labels_); }
  // The column that holds each of these terms, and a term as that column holds it.
  [[nodiscard]] static Term column_for(std::span<const Term> terms, bool in_box = false);
  [[nodiscard]] static std::string stored(const Term& term, const Term& column);
  [[nodiscard]] Result<std::vector<Term>> columns_of(std::span<const Core> cores,
                                                     bool in_box) const;

  // Tables and their columns (rewrite_tables.cc).
  [[nodiscard]] Result<void> read_with(With& with);
  [[nodiscard]] Result<std::vector<std::string>> names_in_brackets();
  [[nodiscard]] Result<void> read_tables(Core& core);
  [[nodiscard]] Result<FromTable> table();
  [[nodiscard]] Result<std::vector<Term>> columns_of_common_table(const std::string& name);
  [[nodiscard]] Result<void> read_named_table(FromTable& table, std::string& qualifier);
  void join_by_names(FromTable& table, std::span<const std::string> names, const std::string& join);
  [[nodiscard]] Result<std::string> from_clause();
  [[nodiscard]] bool at_join() const;
  [[nodiscard]] Result<Term> column();

  // Expressions (rewrite_terms.cc).
  [[nodiscard]] Result<void> afford(const Term& term, std::size_t copies = 1);
  [[nodiscard]] Result<std::vector<Term>> expressions();
  [[nodiscard]] Result<Term> operand();
  [[nodiscard]] Result<Term> prefixed();
  [[nodiscard]] Result<Term> bracket();
  [[nodiscard]] Result<Term> operation(Term left, int strength);
  [[nodiscard]] Result<Term> predicate(const Term& left);
  [[nodiscard]] Result<Term> membership(const Term& left, const std::string& negation);
  [[nodiscard]] Result<Term> case_of();
  [[nodiscard]] Result<Term> cast();
  [[nodiscard]] Result<Term> call();
  [[nodiscard]] Result<std::vector<Ordering>> orderings();
  [[nodiscard]] Result<void> read_window(Window& window);
  [[nodiscard]] Result<std::string> over();

  std::vector<Token> tokens_;
  const Token* at_;
  std::span<const base::TopicName> topics_;
  Core* core_ = nullptr;
  With* with_ = nullptr;
  // Those named so far in this subquery. The first within an expression holds for all of it.
  std::vector<std::string> collations_;
  std::size_t work_bytes_ = 0;
  int depth_ = 0;
  int labels_ = 0;
};

}  // namespace moldau::sql::internal
