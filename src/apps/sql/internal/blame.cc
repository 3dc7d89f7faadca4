#include "sql/internal/blame.h"

#include <algorithm>

#include "sql/internal/json_field.h"
#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

bool has_computed_path(const Token* function) {
  const std::string name = function->name();
  if (!name.starts_with("json") || !function[1].is("(")) return false;
  if (name.ends_with("_object") || name.ends_with("_array")) return false;
  const bool takes_pairs =
      name.ends_with("_set") || name.ends_with("_insert") || name.ends_with("_replace");
  int argument = 0;
  for (const Token* at = function + 2; at->depth > function->depth; ++at) {
    if (at->depth == function->depth + 1 && at->is(",")) {
      ++argument;
    } else if (at->kind != Token::Kind::kLiteral &&
               (takes_pairs ? argument % 2 == 1 : argument > 0)) {
      return true;
    }
  }
  return false;
}

}  // namespace

OwnErrors::OwnErrors(std::string_view sql) {
  const std::vector<Token> tokens = tokens_of(sql);
  for (const Token* at = &tokens[1]; at->kind != Token::Kind::kEnd; ++at) {
    computes_path_ = computes_path_ || has_computed_path(at);
    // As in 'value' ->> 'a'.
    if (at->text.starts_with('\'') && at[1].is_one_of({"->", "->>"}) &&
        !at[-1].is_one_of({"->", "->>", "||"})) {
      of_literals_.push_back(std::string(kMalformedJson) + " in " +
                             excerpt_of(at->text.substr(1, at->text.size() - 2)));
    }
  }
}

bool OwnErrors::include(std::string_view message) const {
  if (message.starts_with("JSON path error") || message.starts_with("bad JSON path")) {
    return !computes_path_;
  }
  return (message.starts_with("json") && message.contains("number of arguments")) ||
         std::ranges::any_of(
             of_literals_, [message](const std::string& own) { return message.starts_with(own); });
}

}  // namespace moldau::sql::internal
