#include "sql/internal/query_names.h"

#include <algorithm>
#include <vector>

#include "sql/internal/tokens.h"

namespace moldau::sql::internal {
namespace {

void add_steps_of(std::string_view path, serde::Reading& reading) {
  reading.names.emplace(path);
  while (!path.empty()) {
    const bool quoted = path.starts_with('"');
    if (quoted) path.remove_prefix(1);
    const std::string_view step = path.substr(0, path.find_first_of(quoted ? "\"" : ".[]"));
    if (!step.empty()) reading.names.emplace(step);
    path.remove_prefix(std::min(step.size() + 1, path.size()));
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
  return reading;
}

}  // namespace moldau::sql::internal
