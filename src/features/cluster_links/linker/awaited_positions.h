// The positions beyond a mirror's log at which consumers wait. Such a consumer may come from the
// source, so its position is wrong only if the mirror has had all of its source since it first
// asked. Attached to a partition by the first such consumer; on the partition's loop.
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

  // The link has all that its source had in a response of that time.
  void caught_up(base::Instant at) {
    caught_up_at_ = at;
    ++responses_;
  }

  [[nodiscard]] bool may_come(Position position, base::Instant now, base::Duration patience) {
    std::erase_if(awaited_, [&](const auto& one) { return now - one.second.last > kKept; });
    if (awaited_.size() >= kPositionsMax && !awaited_.contains(position)) return true;
    Asked& asked = awaited_.try_emplace(position, Asked{now, now, responses_}).first->second;
    asked.last = now;
    // The first response may have been on its way already.
    return responses_ < asked.responses + 2 || caught_up_at_ < asked.first + patience;
  }

 private:
  // Further consumers wait for a place.
  static constexpr std::size_t kPositionsMax = 64;
  static constexpr base::Duration kKept = std::chrono::seconds(30);

  struct Asked {
    base::Instant first;
    base::Instant last;
    std::uint64_t responses;
  };

  std::map<Position, Asked> awaited_;
  base::Instant caught_up_at_;
  std::uint64_t responses_ = 0;
};

}  // namespace moldau::linker
