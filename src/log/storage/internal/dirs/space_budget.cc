#include "storage/internal/dirs/space_budget.h"

#include "base/planted.h"

namespace moldau::storage::internal {

std::uint64_t SpaceBudget::kept_from(SpaceUse use) const {
  switch (use) {
    case SpaceUse::kOptional:
      return enough_bytes();
    case SpaceUse::kRecords:
      return reserve_bytes_;
    case SpaceUse::kInternal:
      return reserve_bytes_ / 2;
    case SpaceUse::kMetadata:
      break;
  }
  return 0;
}

bool SpaceBudget::has(std::uint64_t bytes, SpaceUse use) const {
  if (use == SpaceUse::kMetadata) return true;
  if (use == SpaceUse::kRecords && full()) return false;
  return free_bytes() >= bytes + kept_from(use);
}

bool SpaceBudget::take(std::uint64_t bytes, SpaceUse use) {
  std::uint64_t taken = taken_.load(std::memory_order_relaxed);
  while (has(bytes, use)) {
    if (taken_.compare_exchange_weak(taken, taken + bytes, std::memory_order_relaxed)) return true;
  }
  if (use == SpaceUse::kRecords) full_.store(true, std::memory_order_relaxed);
  return false;
}

std::uint64_t SpaceBudget::free_bytes() const {
  const std::uint64_t taken = taken_.load(std::memory_order_relaxed);
  const std::uint64_t taken_max = taken_max_.load(std::memory_order_relaxed);
  return taken_max > taken ? taken_max - taken : 0;
}

void SpaceBudget::look(std::uint64_t free_bytes, std::uint64_t settled_before) {
  taken_max_.store(settled_before + free_bytes, std::memory_order_relaxed);
  const std::uint64_t left = this->free_bytes();
  if (left < reserve_bytes_) full_.store(true, std::memory_order_relaxed);
  const bool stays_full = base::planted(base::PlantedBug::kFullForEver) && full();
  if (left >= enough_bytes() && !stays_full) full_.store(false, std::memory_order_relaxed);
}

std::unexpected<Error> SpaceBudget::refusal(const std::string& directory) const {
  return std::unexpected(Error{.code = ErrorCode::kKafkaStorageError,
                               .message = directory + " has " + std::to_string(free_bytes()) +
                                          " bytes left, and " + std::to_string(reserve_bytes_) +
                                          " are its reserve; free some space",
                               .io = rt::IoError{.code = rt::IoErrorCode::kNoSpace}});
}

}  // namespace moldau::storage::internal
