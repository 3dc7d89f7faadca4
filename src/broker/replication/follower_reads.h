// FollowerReads serves the fetches of followers for the partitions that one loop leads. It keeps
// this loop's slice of each follower's fetch session. A partition tells its slices when it has
// changed, so a fetch costs what changed and not the size of the session. A partition is in one
// slice for each follower at most: that bounds the memory, whatever followers ask for. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/reused_memory.h"
#include "base/time.h"
#include "replica/log_claim.h"
#include "replication/fetch_session.h"
#include "rt/task.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class FollowerSlice;
class ReplicaManager;

// A session that was not used for so long is dropped: its follower has died or connected anew.
inline constexpr base::Duration kFollowerSessionIdleMax = std::chrono::seconds(60);

// Names a session on all loops, and is never used again.
struct FollowerSessionKey {
  std::size_t home_loop = 0;
  std::uint64_t serial = 0;

  friend auto operator<=>(const FollowerSessionKey&, const FollowerSessionKey&) = default;
};

// A partition that a follower's fetch names.
struct FollowerTarget {
  base::TopicIdPartition id;
  base::LeaderEpoch current_leader_epoch{-1};
  base::Offset fetch_offset;
  base::LeaderEpoch last_fetched_epoch{-1};
  base::Offset log_start_offset{-1};
  std::int32_t bytes_max = 0;
  bool incomplete = false;
  bool lacks_space = false;
  std::optional<std::uint16_t> block_place;  // aligned_records.h
};

// What one fetch of a follower asks of one loop.
struct FollowerFetch {
  FollowerSessionKey session;
  bool first = false;  // the loop has no slice of the session yet
  bool last = false;   // the slice ends with this fetch
  base::BrokerId follower{-1};
  base::BrokerEpoch broker_epoch{-1};
  base::ReusedVector<FollowerTarget> changed;
  std::map<base::TopicIdPartition, replica::LogClaim> claims;  // of some of those
  std::vector<base::TopicIdPartition> forgotten;
  base::Instant deadline;
  std::size_t bytes_max = 0;
};

struct FollowerNews {
  struct Item {
    base::TopicId topic_id;
    wire::FetchResponse::PartitionData data;
    std::optional<std::uint16_t> block_place;
  };
  base::ReusedVector<Item> items;
  bool session_lost = false;  // the follower has to begin with a full fetch
  base::Duration waited{0};
};

class FollowerReads {
 public:
  explicit FollowerReads(ReplicaManager& replicas);
  ~FollowerReads();

  // Returns with records or an error, at the deadline, or after end_wait(). One call at a time for
  // a session. A partition that got an error leaves the session.
  rt::Task<FollowerNews> fetch(FollowerFetch asked);
  void end_wait(const FollowerSessionKey& session);
  // How often a fetch has looked at a partition.
  [[nodiscard]] std::uint64_t looks() const { return looks_; }

 private:
  void drop_idle();

  ReplicaManager* replicas_;
  std::uint64_t looks_ = 0;
  std::map<FollowerSessionKey, std::unique_ptr<FollowerSlice>> slices_;
};

}  // namespace moldau::broker
