// Matches the names of a source cluster's topics or groups against a link's regular expression.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

// Returns for each of `names` whether it matches `pattern`. An empty or invalid pattern matches
// nothing. The strings that `names` refers to must outlive the call.
rt::Task<std::vector<bool>> chosen_by(rt::Loop* loop, std::string pattern,
                                      std::vector<std::string_view> names);

// Removes from `by_name` the entries whose keys do not match `pattern`.
template <class Map>
rt::Task<> keep_chosen(rt::Loop* loop, std::string pattern, Map* by_name) {
  std::vector<std::string_view> names;
  for (const auto& [name, value] : *by_name) names.push_back(name.view());
  const std::vector<bool> chosen = co_await chosen_by(loop, std::move(pattern), std::move(names));
  auto at = by_name->begin();
  for (const bool stays : chosen) at = stays ? std::next(at) : by_name->erase(at);
}

}  // namespace moldau::linker
