// Asks the processor for an object that will be used soon, and does not wait for it. Asked for many
// objects in a row, it fetches them side by side. A hint only. Any thread.
#pragma once

#include <cstddef>

namespace moldau::base {

inline constexpr std::size_t kCacheLineBytes = 64;

template <class T>
void prefetch(const T* object) {
  if (object == nullptr) return;
  const auto* bytes = reinterpret_cast<const std::byte*>(object);
  for (std::size_t at = 0; at < sizeof(T); at += kCacheLineBytes) __builtin_prefetch(bytes + at);
  __builtin_prefetch(bytes + sizeof(T) - 1);
}

}  // namespace moldau::base
