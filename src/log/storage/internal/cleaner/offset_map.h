// OffsetMap knows the newest offset of each key in a part of a log, in memory of a fixed size: 24
// bytes a key, as Kafka's SkimpyOffsetMap. A key is known by its hash of 128 bits, under a secret
// that is new for each map: nobody can choose two keys that are taken for one. It takes no more
// than its limit; what lies behind is left for another pass. One owner. Source:
// storage/.../log/SkimpyOffsetMap.java (behaviour).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/sip_hash.h"

namespace moldau::storage::internal {

class OffsetMap {
 public:
  static constexpr std::size_t kEntryBytes = 24;

  // `keys_max`: how many keys it takes; the memory is taken at once and has a tenth more slots.
  OffsetMap(std::size_t keys_max, base::SipKey secret);

  [[nodiscard]] static std::size_t keys_in(std::size_t bytes, double load_factor);
  // What a map for so many takes.
  [[nodiscard]] static std::size_t bytes_for(std::size_t keys_max) {
    return slots_for(keys_max) * kEntryBytes;
  }

  // False when it is full and does not know the key.
  [[nodiscard]] bool put(base::Bytes key, base::Offset offset);
  [[nodiscard]] std::optional<base::Offset> find(base::Bytes key) const;
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  [[nodiscard]] static std::size_t slots_for(std::size_t keys_max) {
    return keys_max + keys_max / 10 + 1;
  }

  struct Entry {
    base::Hash128 hash;
    std::int64_t next_offset = 0;  // 0: free
  };
  static_assert(sizeof(Entry) == kEntryBytes);

  // Where the key is or would be.
  [[nodiscard]] std::size_t place_of(const base::Hash128& hash) const;

  std::vector<Entry> entries_;
  std::size_t keys_max_;
  std::size_t size_ = 0;
  base::SipKey secret_;
};

}  // namespace moldau::storage::internal
