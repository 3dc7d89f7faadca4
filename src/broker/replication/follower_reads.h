// FollowerReads serves the fetches of followers for the partitions that one loop leads. It keeps
// this loop's slice of each follower's fetch session: the session's partitions that live here. A
// partition notifies its slices when it has changed, so a fetch costs what changed and not the size
// of the session. A partition is in one slice for each follower at most: that bounds the memory,
// whatever followers ask for. One loop.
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

// Identifies a follower's fetch session on all loops. A key is never used again.
struct FollowerSessionKey {
  std::size_t home_loop = 0;  // The loop that serves the follower's connection.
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
  bool incomplete = false;   // The follower's log has lost records.
  bool lacks_space = false;  // The follower's disk is full.
  // Where the follower's file ends within a disk block (aligned_records.h).
  std::optional<std::uint16_t> block_place;
};

// What one fetch of a follower asks of one loop.
struct FollowerFetch {
  FollowerSessionKey session;
  bool first = false;  // The loop has no slice of the session yet.
  bool last = false;   // The slice ends with this fetch.
  base::BrokerId follower{-1};
  base::BrokerEpoch broker_epoch{-1};
  base::ReusedVector<FollowerTarget> changed;
  // Summaries of the follower's logs, for some of the partitions in `changed`.
  std::map<base::TopicIdPartition, replica::LogClaim> claims;
  std::vector<base::TopicIdPartition> forgotten;
  base::Instant deadline;
  std::size_t bytes_max = 0;
};

// One loop's part of the response to a follower's fetch.
struct FollowerNews {
  struct Item {
    base::TopicId topic_id;
    wire::FetchResponse::PartitionData data;
    std::optional<std::uint16_t> block_place;
  };
  base::ReusedVector<Item> items;
  // The session is gone, so the follower has to begin with a full fetch.
  bool session_lost = false;
  base::Duration waited{0};
};

class FollowerReads {
 public:
  explicit FollowerReads(ReplicaManager& replicas);
  ~FollowerReads();

  // Returns when there are records or an error, at the deadline, or after end_wait(). A session may
  // have one call at a time. A partition that got an error leaves the session.
  rt::Task<FollowerNews> fetch(FollowerFetch asked);
  // Makes the session's waiting fetch() return.
  void end_wait(const FollowerSessionKey& session);
  // Returns how often fetches have examined a partition.
  [[nodiscard]] std::uint64_t looks() const { return looks_; }

 private:
  void drop_idle();

  ReplicaManager* replicas_;
  std::uint64_t looks_ = 0;
  std::map<FollowerSessionKey, std::unique_ptr<FollowerSlice>> slices_;
};

}  // namespace moldau::broker
