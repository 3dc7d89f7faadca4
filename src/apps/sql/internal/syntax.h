// The syntax tree of a query. The rewriter, the checks of a query's shape and the indexes of joins
// all read this tree, and none of them reads the query's words again. Names are not resolved here.
// A tree points into the text that it was parsed from. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sql/error.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal::syntax {

// How deeply brackets, subqueries and operators may be nested.
inline constexpr int kDepthMax = 100;
// The limit on the height of the tree, which a chain like a + b + c also adds to. SQLite allows
// 1,000 without brackets.
inline constexpr int kHeightMax = 1200;

struct Expr;
struct Select;

struct Ordering {
  const Expr* key = nullptr;
  std::string direction;  // for example " desc nulls last"
};

struct Window {
  // The name of the window that this one refers to or extends.
  std::string base;
  std::vector<const Expr*> partition;
  std::vector<Ordering> order;
  std::vector<Token> frame;
};

struct Expr {
  enum class Kind : std::uint8_t {
    kLiteral,  // `word` has the text of a string
    kNull,
    kParameter,  // also CURRENT_DATE and similar keywords
    kColumn,
    kStar,
    kPrefix,
    kBracket,  // with several operands it is a row
    kSubquery,
    kExists,
    // The operands are in the order of the text. `word` is "of" for CASE x WHEN ..., where the
    // first operand is x.
    kCase,
    kCast,  // `word` is the type, and the further operands are its sizes
    kCall,
    // In the query's text, the kinds from here on begin with their first operand.
    kOperator,
    kCollate,
    kNullTest,
    kMatch,  // LIKE and similar operators; a third operand is the escape
    kBetween,
    kIn,  // the right side is the further operands, `select`, or `table`
  };

  Kind kind = Kind::kNull;
  std::string_view text;  // the expression as the query writes it
  std::string word;       // the name or the operator in lower case, as "sum", "<=" or "not in"
  std::string schema;
  std::string table;
  Token name;  // the name of a collation, a type or the table after IN, as written
  std::vector<const Expr*> operands;
  const Select* select = nullptr;
  // The next four are set only for a function call.
  bool distinct = false;
  std::vector<Ordering> order;
  const Expr* filter = nullptr;
  const Window* window = nullptr;

  [[nodiscard]] bool has_left() const { return kind >= Kind::kOperator; }
  [[nodiscard]] bool is(Kind wanted, std::initializer_list<std::string_view> words) const;
  [[nodiscard]] bool is_string() const { return kind == Kind::kLiteral && text.starts_with('\''); }
  [[nodiscard]] bool is_arrow() const { return is(Kind::kOperator, {"->", "->>"}); }
  // Whether this is a column whose name is one of the columns that every topic has.
  [[nodiscard]] bool is_topic_column() const;
  [[nodiscard]] const Expr& unbracketed() const;
  // Returns the operands, and the expressions of a call's ORDER BY, FILTER and OVER. It does not
  // descend into subqueries.
  [[nodiscard]] std::vector<const Expr*> children() const;
  // Returns the operands that are JSON paths, if this is ->, ->> or a JSON function.
  [[nodiscard]] std::vector<const Expr*> json_paths() const;
};

// Whether two expressions are equal, ignoring brackets, the case of names, and a table's name that
// one of them omits.
[[nodiscard]] bool same_expression(const Expr& left, const Expr& right);

// A column of a result.
struct Item {
  const Expr* expr = nullptr;
  Token alias;  // of the kind kEnd if there is none
};

// A table of FROM.
struct Source {
  // The join operator before the table, like "," or "left join"; empty for the first.
  std::string join;
  bool natural = false;
  // This entry stands for a join in brackets, whose tables come just before it.
  bool bracket = false;
  std::string schema;
  Token name;
  const Expr* call = nullptr;  // set for a table-valued function like json_each(b.value)
  const Select* select = nullptr;
  Token alias;
  const Expr* on = nullptr;
  std::vector<std::string> using_names;

  // Returns the name by which the query's columns refer to this table.
  [[nodiscard]] const Token& own_name() const {
    return alias.kind != Token::Kind::kEnd ? alias : name;
  }
};

// One SELECT or VALUES. UNION, INTERSECT and EXCEPT combine several of these.
struct Core {
  std::string compound;  // the operator before this part, like "union all"; empty for the first
  bool distinct = false;
  std::vector<std::vector<const Expr*>> rows;  // the rows of VALUES; empty for a SELECT
  std::vector<Item> items;
  std::vector<Source> sources;
  const Expr* where = nullptr;
  std::vector<const Expr*> groups;
  const Expr* having = nullptr;
  std::map<std::string, const Window*> windows;
};

struct CommonTable {
  Token name;
  std::vector<std::string> column_names;
  std::string hint;  // for example " not materialized"
  const Select* select = nullptr;
};

struct Select {
  std::vector<CommonTable> with;
  std::vector<Core> cores;
  std::vector<Ordering> order;
  const Expr* limit = nullptr;
  const Expr* offset = nullptr;
};

// The Tree owns all nodes, and stores each after the nodes that it contains. So a rule that needs
// no context is a plain loop.
struct Tree {
  Tree() = default;
  Tree(Tree&&) = default;
  Tree& operator=(Tree&&) = default;

  std::string_view text;
  std::deque<Expr> expressions;
  std::deque<Select> selects;
  std::deque<Window> windows;

  [[nodiscard]] bool has(Expr::Kind kind) const;
  [[nodiscard]] bool has_join(std::initializer_list<std::string_view> words) const;
};

// Parses a query, whose root is then the last of the tree's `selects`. The error says what is not
// understood.
[[nodiscard]] Result<Tree> parse_query(std::string_view sql);
// Parses an expression, whose root is then the last of the tree's `expressions`.
[[nodiscard]] Result<Tree> parse_expression(std::string_view sql);

}  // namespace moldau::sql::internal::syntax
