// FollowerSessions holds the fetch sessions of the followers whose connections one loop serves. It
// knows a session's epoch and which loops have partitions of it; those loops keep the partitions,
// each in a slice (follower_reads.h). The sessions of consumers cannot displace these. One loop.
#pragma once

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

struct FollowerSession {
  std::int32_t id = 0;  // The id is 0 if the session lasts for one fetch only.
  FollowerSessionKey key;
  base::BrokerId follower{-1};
  std::int32_t next_epoch = 1;
  std::vector<bool> has_slice;  // For each loop, whether it holds a slice of the session.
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
