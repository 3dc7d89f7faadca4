// The schemas that a schema refers to, also through others.
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "serde/internal/errors.h"
#include "serde/schema.h"

namespace moldau::serde::internal {

// The nearest first, and each once for each of its names. All are of the class `Of`, which has
// references().
template <class Of>
Result<std::vector<const Reference*>> reachable_from(std::span<const Reference> direct) {
  std::vector<const Reference*> all;
  std::set<std::pair<std::string_view, const Schema*>> seen;
  const auto add = [&](std::span<const Reference> references) {
    for (const Reference& reference : references) {
      if (seen.emplace(reference.name, reference.schema.get()).second) all.push_back(&reference);
    }
  };
  add(direct);
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all.size() > kReferencesMax) {
      return errors::refuse("The schema refers to more than {} others.", kReferencesMax);
    }
    add(static_cast<const Of&>(*all[i]->schema).references());
  }
  return all;
}

}  // namespace moldau::serde::internal
