// Tables whose keys are small structs without padding. One thread.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <unordered_map>

namespace moldau::sim::search {

struct HashOfBytes {
  template <class Key>
  std::size_t operator()(const Key& key) const {
    static_assert(std::has_unique_object_representations_v<Key>);
    const auto bytes = std::bit_cast<std::array<char, sizeof(Key)>>(key);
    return std::hash<std::string_view>()({bytes.data(), bytes.size()});
  }
};

// Remembers the results of a pure function, and forgets them all when it is full.
template <class Key, class Value>
class Memo {
 public:
  template <class Compute>
  Value get(const Key& key, Compute compute) {
    if (const auto known = results_.find(key); known != results_.end()) return known->second;
    const Value value = compute();
    if (results_.size() == kResultsMax) results_.clear();
    results_.emplace(key, value);
    return value;
  }

 private:
  static constexpr std::size_t kResultsMax = 2'000'000;

  std::unordered_map<Key, Value, HashOfBytes> results_;
};

}  // namespace moldau::sim::search
