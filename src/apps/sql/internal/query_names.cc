#include "sql/internal/query_names.h"

#include <algorithm>
#include <vector>

#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

std::vector<std::string_view> steps_in_path(std::string_view path) {
  std::vector<std::string_view> steps;
  while (!path.empty()) {
    const bool quoted = path.starts_with('"');
    if (quoted) path.remove_prefix(1);
    const std::string_view step = path.substr(0, path.find_first_of(quoted ? "\"" : ".[]"));
    if (!step.empty()) steps.push_back(step);
    path.remove_prefix(std::min(step.size() + 1, path.size()));
  }
  return steps;
}

void add_steps_of(std::string_view path, serde::Reading& reading) {
  reading.names.emplace(path);
  for (const std::string_view step : steps_in_path(path)) reading.names.emplace(step);
}

// A chain of arrows is one path.
void add_order_of_steps(const std::vector<Token>& tokens, serde::Reading& reading) {
  std::string_view before;
  for (const Token& token : tokens) {
    if (!token.text.starts_with('\'')) {
      if (!token.is_one_of({"->", "->>"})) before = {};
      continue;
    }
    const std::string_view text = token.text.substr(1, token.text.size() - 2);
    if (!reading.names.contains(text)) continue;
    for (const auto step :
         text.starts_with('$') ? steps_in_path(text.substr(1)) : std::vector{text}) {
      reading.steps.emplace(before, step);
      before = step;
    }
  }
}

}  // namespace

serde::Reading reading_for(std::string_view sql, std::span<const std::string> paths) {
  const std::vector<Token> tokens = tokens_of(sql);
  // Any string may be a name where names become values, or where a path is computed.
  const bool any_string = std::ranges::any_of(tokens, [](const Token& token) {
    return token.is_one_of({"json_each", "json_tree", "json_type", "json_patch"}) ||
           (token.is_one_of({"->", "->>"}) && (&token + 1)->kind != Token::Kind::kLiteral);
  });
  serde::Reading reading;
  for (const std::string& path : paths) {
    if (!path.starts_with("$.[")) add_steps_of(path, reading);  // not kDecodedField and its kin
  }
  for (const Token& token : tokens) {
    if (!token.text.starts_with('\'')) continue;
    const std::string_view text = token.text.substr(1, token.text.size() - 2);
    reading.texts.emplace(text);
    if (any_string || text.starts_with('$')) add_steps_of(text, reading);
  }
  add_order_of_steps(tokens, reading);
  return reading;
}

}  // namespace moldau::sql::internal
