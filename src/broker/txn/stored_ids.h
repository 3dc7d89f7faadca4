// StoredIds knows where the log has the last record of each transactional id that has left memory.
// In place of an id it keeps 64 bits of a hash under a secret. Among a million ids, a new one takes
// the place of another with a chance of 1 in 10^13. A plain value; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/sip_hash.h"

namespace moldau::txn {

// What one id takes here, with its share of a block's overhead.
inline constexpr std::size_t kStoredIdBytes = 18;

struct StoredId {
  base::Offset offset{0};
  // What a Transaction knows beyond its record.
  bool has_last_epoch = false;
  bool aborted_by_producer = false;

  friend bool operator==(const StoredId&, const StoredId&) = default;
};

class StoredIds {
 public:
  explicit StoredIds(base::SipKey secret) : secret_(secret) {}

  [[nodiscard]] std::optional<StoredId> find(const base::TransactionalId& id) const;
  void put(const base::TransactionalId& id, StoredId stored);
  void erase(const base::TransactionalId& id);

  [[nodiscard]] std::size_t size() const { return size_; }
  // In ascending order.
  [[nodiscard]] std::vector<base::Offset> offsets() const;

 private:
  struct Slot {
    std::uint64_t hash;
    std::uint64_t offset : 62;
    bool has_last_epoch : 1;
    bool aborted_by_producer : 1;
  };
  static_assert(sizeof(Slot) == 16);
  using Block = std::vector<Slot>;

  [[nodiscard]] std::uint64_t hash_of(const base::TransactionalId& id) const;

  base::SipKey secret_;
  // Sorted blocks, by the highest hash that each may hold. A hash table would need spare slots, and
  // twice its memory while it grows.
  std::map<std::uint64_t, Block> blocks_;
  std::size_t size_ = 0;
};

}  // namespace moldau::txn
