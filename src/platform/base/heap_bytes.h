// What values take on the heap, told by their size alone: for metrics, which must not look at each
// of them. Estimates, after tcmalloc's size classes and libstdc++'s containers: what a value holds
// elsewhere (a long text, a list) is not in them.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace moldau::base {

// One allocation: in steps of 16 bytes, or of an eighth of the power of two below it.
[[nodiscard]] constexpr std::size_t heap_bytes(std::size_t size) {
  const std::size_t step = std::max<std::size_t>(16, std::bit_floor(size) / 8);
  return (size + step - 1) / step * step;
}

// An entry of a std::map: beside it a colour and three links.
template <class Map>
[[nodiscard]] constexpr std::size_t map_entry_bytes() {
  return heap_bytes(4 * sizeof(void*) + sizeof(typename Map::value_type));
}

// An entry of a std::list: beside it two links.
template <class List>
[[nodiscard]] constexpr std::size_t list_entry_bytes() {
  return heap_bytes(2 * sizeof(void*) + sizeof(typename List::value_type));
}

}  // namespace moldau::base
