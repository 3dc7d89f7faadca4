// FollowerSessions has the fetch sessions of the followers whose connections one loop serves. It
// knows a session's epoch and which loops hold a slice of it; the partitions are in those slices
// (follower_reads.h). The sessions of consumers cannot displace these. One loop.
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

// A follower has a session for each of its cores. Beyond the limit the longest unused one goes.
inline constexpr std::size_t kFollowerSessionsMax = 4096;

struct FollowerSession {
  std::int32_t id = 0;  // 0: it lasts for one fetch
  FollowerSessionKey key;
  base::BrokerId follower{-1};
  std::int32_t next_epoch = 1;
  std::vector<bool> has_slice;  // by loop
  bool busy = false;
  base::Instant used_at;
};

class FollowerSessions {
 public:
  FollowerSessions(std::size_t loop, std::size_t loops, base::Rng rng)
      : loop_(loop), loops_(loops), rng_(rng) {}

  // The session of the request, new for a full fetch. It is busy until end_fetch().
  [[nodiscard]] std::expected<std::shared_ptr<FollowerSession>, wire::ErrorCode> begin_fetch(
      const wire::FetchRequest& request, base::BrokerId follower, base::Instant now);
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
