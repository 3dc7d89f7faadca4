// Which names of its source a link's pattern chooses.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

// For each name whether it matches. The empty pattern matches nothing, and so does one that cannot
// be compiled. What `names` point to outlives the call.
rt::Task<std::vector<bool>> chosen_by(rt::Loop* loop, std::string pattern,
                                      std::vector<std::string_view> names);

// Removes the entries whose keys do not match.
template <class Map>
rt::Task<> keep_chosen(rt::Loop* loop, std::string pattern, Map* by_name) {
  std::vector<std::string_view> names;
  for (const auto& [name, value] : *by_name) names.push_back(name.view());
  const std::vector<bool> chosen = co_await chosen_by(loop, std::move(pattern), std::move(names));
  auto at = by_name->begin();
  for (const bool stays : chosen) at = stays ? std::next(at) : by_name->erase(at);
}

}  // namespace moldau::linker
