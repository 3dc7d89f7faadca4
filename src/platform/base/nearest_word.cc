#include "base/nearest_word.h"

#include <algorithm>
#include <vector>

namespace moldau::base {
namespace {

// Edit distance, or `limit` + 1 when it is more than that.
std::size_t edit_distance(std::string_view a, std::string_view b, std::size_t limit) {
  const std::size_t longer = std::max(a.size(), b.size());
  const std::size_t shorter = std::min(a.size(), b.size());
  if (longer - shorter > limit) return limit + 1;
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    std::size_t best = row[0];
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t above = row[j];
      const std::size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      row[j] = std::min({above + 1, row[j - 1] + 1, replaced});
      best = std::min(best, row[j]);
      diagonal = above;
    }
    if (best > limit) return limit + 1;
  }
  return row[b.size()];
}

}  // namespace

std::optional<std::string_view> nearest_word(std::string_view typed,
                                             std::span<const std::string_view> known) {
  // Further away it is a guess, not a typing error.
  std::size_t limit = std::max(std::min<std::size_t>(2, typed.size() / 2), typed.size() / 4);
  std::optional<std::string_view> nearest;
  for (const std::string_view word : known) {
    const std::size_t distance = edit_distance(typed, word, limit);
    if (distance > limit) continue;
    nearest = word;
    if (distance == 0) return nearest;
    limit = distance - 1;
  }
  return nearest;
}

}  // namespace moldau::base
