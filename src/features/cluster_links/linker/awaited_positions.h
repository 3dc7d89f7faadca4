// AwaitedPositions tracks the offsets and leader epochs beyond the end of a mirror partition that
// consumers have requested. Such a consumer may have read ahead in the source cluster before it was
// redirected here. Its position is therefore invalid only if the mirror has caught up with the
// source since the consumer's first request. The first such request attaches the object to the
// partition. It is used on the partition's event loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <variant>

#include "base/ids.h"
#include "base/time.h"
#include "replication/partition_feature.h"

namespace moldau::linker {

class AwaitedPositions final : public broker::PartitionObserver {
 public:
  using Position = std::variant<base::Offset, base::LeaderEpoch>;

  // Records that the mirror has everything the source had in the fetch response received at `at`.
  void caught_up(base::Instant at) {
    caught_up_at_ = at;
    ++responses_;
  }

  // Records a request for `position`, and returns whether the mirror may still reach it. Returns
  // false once the mirror has caught up twice since the first such request, the last time at least
  // `patience` after it.
  [[nodiscard]] bool may_come(Position position, base::Instant now, base::Duration patience) {
    std::erase_if(awaited_, [&](const auto& one) { return now - one.second.last > kKept; });
    if (awaited_.size() >= kPositionsMax && !awaited_.contains(position)) return true;
    Asked& asked = awaited_.try_emplace(position, Asked{now, now, responses_}).first->second;
    asked.last = now;
    // Two responses are needed, since the first may have been sent before the consumer's request.
    return responses_ < asked.responses + 2 || caught_up_at_ < asked.first + patience;
  }

 private:
  // The most positions that are tracked. Consumers at further positions wait until a slot is free.
  static constexpr std::size_t kPositionsMax = 64;
  // A position is forgotten when no consumer has requested it for this long.
  static constexpr base::Duration kKept = std::chrono::seconds(30);

  struct Asked {
    base::Instant first;
    base::Instant last;
    // The value of `responses_` at the first request for the position.
    std::uint64_t responses;
  };

  std::map<Position, Asked> awaited_;
  base::Instant caught_up_at_;
  std::uint64_t responses_ = 0;
};

}  // namespace moldau::linker
