// The pool behind reused_memory.h.
#include "base/block_pool.h"

#include <new>
#include <utility>

#include "base/reused_memory.h"

namespace moldau::base {
namespace {

BlockPool*& pool_of_thread() {
  thread_local BlockPool* pool = nullptr;
  return pool;
}

constexpr bool is_pooled(std::size_t bytes) {
  return bytes - 1 < BlockPool::kBlockBytesMax;  // 0 wraps around
}
constexpr std::size_t list_for(std::size_t bytes) { return (bytes - 1) / BlockPool::kSizeStep; }
constexpr std::size_t bytes_in_list(std::size_t list) { return (list + 1) * BlockPool::kSizeStep; }
void*& next_kept(void* block) { return *static_cast<void**>(block); }

}  // namespace

void BlockPool::use(BlockPool* pool) { pool_of_thread() = pool; }

[[gnu::noinline]] void BlockPool::clear() {
  for (std::size_t list = 0; list < first_.size(); ++list) {
    while (void* block = first_[list]) {
      first_[list] = next_kept(block);
      ::operator delete(block, bytes_in_list(list));
    }
  }
  kept_bytes_ = 0;
}

[[gnu::noinline]] void* take_reused(std::size_t bytes) {
  if (!is_pooled(bytes)) return ::operator new(bytes);
  const std::size_t list = list_for(bytes);
  BlockPool* const pool = pool_of_thread();
  // The size is rounded up without a pool too, because the block may end in one.
  if (pool == nullptr || pool->first_[list] == nullptr) return ::operator new(bytes_in_list(list));
  void* const block = pool->first_[list];
  pool->first_[list] = next_kept(block);
  pool->kept_bytes_ -= bytes_in_list(list);
  return block;
}

[[gnu::noinline]] void give_back_reused(void* block, std::size_t bytes) noexcept {
  if (!is_pooled(bytes)) return ::operator delete(block, bytes);
  const std::size_t list = list_for(bytes);
  BlockPool* const pool = pool_of_thread();
  if (pool == nullptr) return ::operator delete(block, bytes_in_list(list));
  next_kept(block) = std::exchange(pool->first_[list], block);
  pool->kept_bytes_ += bytes_in_list(list);
  if (pool->kept_bytes_ > pool->kept_bytes_max_) pool->clear();
}

}  // namespace moldau::base
