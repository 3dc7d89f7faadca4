// The partitions of a session, as a sorted set.
#include "share/session.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace moldau::share {
namespace {

Partitions as_set(Partitions partitions) {
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  return partitions;
}

Partitions without(const Partitions& all, const Partitions& some) {
  Partitions rest;
  std::ranges::set_difference(all, some, std::back_inserter(rest));
  return rest;
}

}  // namespace

Partitions Session::update(Partitions named, Partitions forgotten) {
  named.insert(named.end(), partitions_.begin(), partitions_.end());
  return replace(without(as_set(std::move(named)), as_set(std::move(forgotten))));
}

Partitions Session::replace(Partitions named) {
  const Partitions before = std::exchange(partitions_, as_set(std::move(named)));
  return without(partitions_, before);
}

}  // namespace moldau::share
