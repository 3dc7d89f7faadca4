// Incremental fetch sessions (KIP-227): a client names its partitions once and then sends and
// receives only what changed. A session belongs to the loop whose connection made it; its id says
// nothing to another loop, which answers FETCH_SESSION_ID_NOT_FOUND so that the client starts a
// full fetch. The cache has a fixed number of slots and of bytes; a session that was idle for
// kSessionEvictableAfter gives way to a new one, and when all are busy the client gets no session,
// which is always allowed. One loop. Source: server/.../FetchManager.java, FetchSession.java (4.4).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/pool_reserve.h"
#include "base/rng.h"
#include "base/time.h"
#include "replication/watched_partitions.h"
#include "rt/net.h"
#include "wire/error_code.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {

inline constexpr base::Duration kSessionEvictableAfter = std::chrono::seconds(120);
inline constexpr std::int32_t kInitialSessionEpoch = 0;
inline constexpr std::int32_t kFinalSessionEpoch = -1;

[[nodiscard]] constexpr std::int32_t next_session_epoch(std::int32_t epoch) {
  return epoch == INT32_MAX ? 1 : epoch + 1;
}

// One partition that a fetch asks for. Names or ids are filled as the request's version has them.
struct FetchTarget {
  base::TopicName topic;
  base::TopicId topic_id;
  base::PartitionIndex partition;
  base::LeaderEpoch current_leader_epoch{-1};
  base::Offset fetch_offset;
  base::LeaderEpoch last_fetched_epoch{-1};
  base::Offset log_start_offset{-1};
  std::int32_t bytes_max = 0;

  [[nodiscard]] ConsumerPosition position() const {
    return {.current_leader_epoch = current_leader_epoch,
            .fetch_offset = fetch_offset,
            .last_fetched_epoch = last_fetched_epoch};
  }
};

// For fewer partitions on one loop, a look at each costs less than having them watched.
inline constexpr std::size_t kQuietSessionPartitionsMin = 16;

class FetchSession {
 public:
  // A partition of the session and what the client last heard of it.
  struct Entry {
    FetchTarget target;
    base::Offset high_watermark{-1};
    base::Offset log_start_offset{-1};
    bool quiet = false;
  };
  using Entries = std::list<Entry>;

  [[nodiscard]] std::int32_t id() const { return id_; }
  [[nodiscard]] std::size_t size() const { return by_key_.size(); }
  // Of the partitions that are not quiet.
  [[nodiscard]] std::vector<FetchTarget> targets() const;
  // Estimated by the number of its partitions and the length of their names.
  [[nodiscard]] std::size_t memory_bytes() const { return bytes_; }

  // Whether the answer for this partition says something new; remembers that it was said. A
  // partition that yields records moves to the end, so that all get their turn under a byte limit.
  bool is_news(const base::TopicName& topic, const base::TopicId& topic_id,
               const wire::FetchResponse::PartitionData& data);
  // The same for an answer that may not be sent: remembers nothing.
  [[nodiscard]] bool would_be_news(const base::TopicName& topic, const base::TopicId& topic_id,
                                   const wire::FetchResponse::PartitionData& data) const;

  // A later fetch may have replaced those of a fetch that is still under way.
  [[nodiscard]] const WatchedPartitions* watched() const { return watched_.get(); }
  // The partition is quiet in watched(), and the client knows all of it: fetches leave it out until
  // wake(), or until a request names it.
  void let_rest(const SessionPlace& place);
  // Null unless the partition was left out.
  [[nodiscard]] const FetchTarget* wake(const SessionPlace& place);
  [[nodiscard]] SessionPlace key_of(const base::TopicName& topic, const base::TopicId& topic_id,
                                    base::PartitionIndex partition) const;

 private:
  friend class FetchSessionCache;
  using Key = SessionPlace;

  void activate(Entries::iterator entry);
  void wake_all();
  [[nodiscard]] static std::size_t bytes_of(const base::TopicName& topic);
  void put(FetchTarget target);
  void forget(const wire::FetchRequest& request);

  std::int32_t id_ = 0;
  base::PoolOwner owner_{};
  std::int32_t next_epoch_ = 1;
  bool uses_topic_ids_ = false;
  base::Instant last_used_;
  std::size_t bytes_ = 0;
  Entries entries_;
  Entries quiet_;
  std::shared_ptr<WatchedPartitions> watched_;
  std::map<Key, Entries::iterator> by_key_;
};

// What a fetch request is about: all partitions to read, and the session to answer in, if any.
struct FetchPlan {
  std::vector<FetchTarget> targets;
  // The session whose answers leave out what is not news; 0: answer everything. Look it up anew
  // after an await: it may be gone.
  std::int32_t incremental = 0;
  // A full fetch that asks for a session.
  bool wants_session = false;
  // The session's quiet partitions are not among `targets`.
  bool leaves_out_quiet = false;
  // A session always has them. While a plan holds them, no other fetch gets them.
  std::shared_ptr<WatchedPartitions> watched;
};

class FetchSessionCache {
 public:
  FetchSessionCache(std::size_t slots, base::Rng rng, std::size_t bytes_max = SIZE_MAX)
      : slots_(slots), bytes_max_(bytes_max), rng_(rng) {}

  [[nodiscard]] std::expected<FetchPlan, wire::ErrorCode> plan(const wire::FetchRequest& request,
                                                               std::int16_t version,
                                                               base::Instant now);
  // Makes a session of a full fetch's partitions and what was answered; 0 when there is no room.
  std::int32_t create(const FetchPlan& plan, const wire::FetchResponse& response,
                      std::int16_t version, base::Instant now, base::PoolOwner owner = {});
  [[nodiscard]] FetchSession* find(std::int32_t id);
  // For a full fetch of so many partitions: what the earlier ones of its connection have left. Null
  // for the connection's first fetch, which may be its last, and when there is no room.
  [[nodiscard]] std::shared_ptr<WatchedPartitions> watched_for(const rt::Endpoint& peer,
                                                               std::size_t partitions,
                                                               base::Instant now);
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  // Returns how many sessions have made way for new ones.
  [[nodiscard]] std::uint64_t evictions() const { return evictions_; }
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  // A connection that sends full fetches.
  struct Sessionless {
    std::shared_ptr<WatchedPartitions> watched;
    std::size_t bytes = 0;
    base::Instant last_used;
  };

  void drop_idle_connections(base::Instant now);
  [[nodiscard]] bool make_room(base::PoolOwner owner, std::size_t bytes, base::Instant now);
  void erase(std::int32_t id);

  std::size_t slots_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;  // of the partitions of all sessions
  std::uint64_t evictions_ = 0;
  base::PoolReserve slot_reserve_;
  base::PoolReserve byte_reserve_;
  base::Rng rng_;
  std::map<std::int32_t, FetchSession> sessions_;
  // By a hash of the peer. Two connections may share one: a fetch takes only what fits it.
  std::map<std::size_t, Sessionless> connections_;
  std::size_t connection_bytes_ = 0;
  base::Instant connections_swept_;
};

// The partitions that a request names itself.
[[nodiscard]] std::vector<FetchTarget> targets_of(const wire::FetchRequest& request);
// From this version on topics are named by id.
inline constexpr std::int16_t kFetchTopicIdVersion = 13;

}  // namespace moldau::broker
