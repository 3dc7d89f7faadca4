// The share sessions that the connections of one loop have opened. A session ends with its
// connection, and its locks are released then. As in Kafka a member has one session on a broker,
// which any of its connections may use. That of a routed connection is the connection's own: the
// gateway checks the client's epochs, and names all partitions in each fetch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "share/session.h"
#include "wire/error_code.h"

namespace moldau::broker::share_leader {

// Of all sessions of a node.
inline constexpr std::size_t kPartitionsInSessionsMax = 250'000;
// Apart from those: partitions that did not exist or could not be read when they were named. They
// stay in their session, since a client does not name them again when the metadata has caught up.
inline constexpr std::size_t kStraysInSessionsMax = 50'000;

class LoopShares;

// What a request does to its session.
struct SessionStep {
  base::GroupId group;
  std::string member;
  base::PoolOwner owner{};
  std::int32_t epoch = 0;
  bool fetches = false;  // otherwise it is a ShareAcknowledge
  bool routed = false;
  rt::StopToken closed;  // of the connection
  share::Partitions named{};
  share::Partitions strays{};  // of those, ascending
  share::Partitions forgotten{};
};

// The session after the step.
struct SessionView {
  std::uint64_t id = 0;  // of its locks; a member that opens its session anew keeps it
  share::Partitions partitions{};
  share::Partitions added{};
};

class Sessions {
 public:
  using Result = std::expected<SessionView, wire::ErrorCode>;

  explicit Sessions(LoopShares& shares);
  ~Sessions();

  // The final epoch removes the session. Its locks are then the caller's to release.
  rt::Task<Result> take_step(const SessionStep* step);

 private:
  struct Key {
    base::GroupId group;
    std::string member;
    const rt::StopSource* connection = nullptr;  // of a routed one

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry;
  using Entries = std::map<Key, std::unique_ptr<Entry>>;

  [[nodiscard]] Result open(Key key, const SessionStep& step, std::optional<std::uint64_t> id);
  // Nothing when this loop does not have the session. The opening epoch removes it.
  rt::Task<std::optional<Result>> step_here(const Key* key, const SessionStep* step);
  [[nodiscard]] Result update(Entries::iterator place, const SessionStep& step);
  SessionView remove(Entries::iterator place);

  LoopShares* shares_;
  Entries entries_;
  std::uint64_t opened_ = 0;
};

}  // namespace moldau::broker::share_leader
