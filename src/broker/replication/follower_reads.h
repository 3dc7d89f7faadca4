// FollowerReads serves the fetches of followers for the partitions that one loop leads. It keeps
// this loop's slice of each follower's fetch session: the session's partitions that live here. A
// partition notifies its slices when it has changed, so a fetch costs what changed and not the size
// of the session. A partition is in one slice for each follower at most: that bounds the memory,
// whatever followers ask for. Between visits a slice reports its changes to the session's bell, so
// that a fetch visits only the loops that have some. One loop.
#pragma once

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
#include "rt/bell.h"
#include "rt/task.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

class FollowerSlice;
class ReplicaManager;

// A loop whose slice has changed since its last visit. It rings when a waiting fetch should come
// at once, and else leaves a note; each at most once between two visits.
struct SliceChange {
  std::size_t loop = 0;
  bool urgent = false;
};
using SliceBell = rt::Bell<SliceChange>;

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
  bool ends_wait = false;  // The follower has to get it now.
  // The next fetch has to visit the loop, although its slice will not ring.
  bool wants_next = false;
  base::Instant deadline = base::kNever;  // The fetch must not wait longer.
  base::Duration waited{0};
};

// What one fetch of a follower asks of one loop, in one visit.
struct FollowerFetch {
  FollowerSessionKey session;
  std::uint64_t number = 0;  // of the fetch in its session
  // Set if the loop has no slice of the session yet. The slice may go once the bell has.
  std::shared_ptr<SliceBell> bell;
  bool last = false;  // The session ends with this fetch.
  // The session has no other slice, so the fetch waits on this loop.
  bool waits_here = false;
  FollowerNews news;  // of the earlier visits of this fetch
  base::BrokerId follower{-1};
  base::BrokerEpoch broker_epoch{-1};
  base::ReusedVector<FollowerTarget> changed;
  // Summaries of the follower's logs, for some of the partitions in `changed`.
  std::map<base::TopicIdPartition, replica::LogClaim> claims;
  std::vector<base::TopicIdPartition> forgotten;
  base::Instant deadline;
  std::size_t bytes_max = 0;
};

class FollowerReads {
 public:
  explicit FollowerReads(ReplicaManager& replicas);
  ~FollowerReads();

  // With `waits_here`, returns when there are records or an error, at the deadline, or after
  // end_wait(); else after one look at what has changed. A session may have one call at a time. A
  // partition that got an error leaves the session.
  rt::Task<FollowerNews> fetch(FollowerFetch asked);
  // Makes the session's waiting fetch() return.
  void end_wait(const FollowerSessionKey& session);
  // Returns how often fetches have examined a partition.
  [[nodiscard]] std::uint64_t looks() const { return looks_; }

 private:
  void drop_unused();

  ReplicaManager* replicas_;
  std::uint64_t looks_ = 0;
  std::map<FollowerSessionKey, std::unique_ptr<FollowerSlice>> slices_;
};

}  // namespace moldau::broker
