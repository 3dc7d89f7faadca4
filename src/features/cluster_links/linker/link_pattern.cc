#include "linker/link_pattern.h"

#include "apis/match_names.h"

namespace moldau::linker {

rt::Task<std::vector<bool>> chosen_by(rt::Loop* loop, std::string pattern,
                                      std::vector<std::string_view> names) {
  std::vector<bool> chosen(names.size(), false);
  if (pattern.empty() || names.empty()) co_return chosen;
  const auto found = co_await broker::match_names(
      loop, {.expression = pattern, .origin = pattern::Origin::kStoredLink, .names = names});
  if (!found) co_return chosen;
  for (const std::size_t i : *found) chosen[i] = true;
  co_return chosen;
}

}  // namespace moldau::linker
