// FollowerSessions holds the fetch sessions of the followers whose connections one loop serves. It
// knows a session's epoch and which loops have partitions of it; those loops keep the partitions,
// each in a slice (follower_reads.h). The sessions of consumers cannot displace these. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "replication/follower_reads.h"
#include "wire/error_code.h"
#include "wire/fetch_request.h"

namespace moldau::broker {

// The limit of sessions on one loop; a follower has a session for each of its cores. Beyond the
// limit, the least recently used session is dropped.
inline constexpr std::size_t kFollowerSessionsMax = 4096;

// A session that was not used for so long is dropped: its follower has died or connected anew.
inline constexpr base::Duration kFollowerSessionIdleMax = std::chrono::seconds(60);

struct FollowerSession {
  // What the session knows of one loop.
  struct Loop {
    bool has_slice = false;
    bool is_noted = false;    // Its slice has changes that can wait.
    std::uint64_t fetch = 0;  // The last fetch that had a part for the loop.
    std::size_t part = 0;     // Which of that fetch's parts it is.
  };

  std::int32_t id = 0;  // The id is 0 if the session lasts for one fetch only.
  FollowerSessionKey key;
  base::BrokerId follower{-1};
  std::int32_t next_epoch = 1;
  std::uint64_t fetches = 0;
  std::vector<Loop> loops;
  std::size_t slices = 0;
  std::vector<std::size_t> due;  // The loops that the next fetch has to visit.
  base::Instant notes_read_at;
  std::shared_ptr<SliceBell> bell = std::make_shared<SliceBell>();
  bool busy = false;
  base::Instant used_at;
};

class FollowerSessions {
 public:
  FollowerSessions(std::size_t loop, std::size_t loops, base::Rng rng)
      : loop_(loop), loops_(loops), rng_(rng) {}

  // Returns the request's session, which is a new one for a full fetch. It is busy, and refuses
  // other fetches, until end_fetch().
  [[nodiscard]] std::expected<std::shared_ptr<FollowerSession>, wire::ErrorCode> begin_fetch(
      const wire::FetchRequest& request, base::BrokerId follower, base::Instant now);
  // With `lost`, also drops the session, because a loop no longer has its slice.
  void end_fetch(FollowerSession& session, bool lost, base::Instant now);
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }

 private:
  void make_room(base::Instant now);

  std::size_t loop_;
  std::size_t loops_;
  base::Rng rng_;
  std::uint64_t serial_ = 0;
  std::map<std::int32_t, std::shared_ptr<FollowerSession>> sessions_;
};

}  // namespace moldau::broker
