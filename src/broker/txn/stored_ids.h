// StoredIds maps each transactional id that was evicted from memory to the offset of its last
// record in the transaction log. In place of the id it keeps a keyed 64-bit hash. Among a million
// ids, a new one collides with another with a chance of 1 in 10^13. A plain value; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/sip_hash.h"

namespace moldau::txn {

// The memory that one id takes here, including its share of a block's overhead.
inline constexpr std::size_t kStoredIdBytes = 18;

struct StoredId {
  base::Offset offset{0};
  // These two preserve the fields of a Transaction that its log record does not hold: whether
  // `last_epoch` equals epoch_before() rather than being unset, and `aborted_by_producer`.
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
  // Returns the offsets of all stored ids, in ascending order.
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
  // The slots, in sorted blocks. A block's key is the highest hash that it may hold. A hash table
  // is not used because it would need spare slots, and twice its memory while it grows.
  std::map<std::uint64_t, Block> blocks_;
  std::size_t size_ = 0;
};

}  // namespace moldau::txn
