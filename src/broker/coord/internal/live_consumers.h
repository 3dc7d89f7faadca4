// The soft state of the consumer groups: when each member must have done what, and which group
// wakes next. A heartbeat only moves its member's deadline; the group's place in the queue is put
// right when it wakes. One owner; one loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/memory.h"
#include "wire/last_rebalance.h"

namespace moldau::coord {

struct LiveConsumer {
  base::Instant session = base::kNever;
  base::Instant revocation = base::kNever;
  base::Instant join = base::kNever;  // this and the next: of a classic member
  base::Instant sync = base::kNever;
  bool unacknowledged = false;  // it has yet to say that it owns what is assigned to it

  [[nodiscard]] base::Instant first_deadline() const {
    return std::min({session, revocation, join, sync});
  }
};

// What only a share group has.
struct LiveShares {
  std::uint64_t ticket = 0;        // of the ShareWork that is under way
  base::Instant next_try;          // no heartbeat begins work before
  bool all_initialized = false;    // as last seen, of the subscribed partitions
  std::size_t places_vacated = 0;  // what the target had before members left
};

struct LiveConsumerGroup {
  struct Matching {
    std::uint64_t names_version = 0;
    base::Instant at;
  };

  std::map<std::string, LiveConsumer, std::less<>> members;
  std::uint64_t topics_version = 0;  // against which the hash was last checked
  std::map<std::string, Matching, std::less<>> matchings;  // the last of each regular expression
  std::optional<wire::LastRebalance> last_rebalance;
  // The partitions of members that have left stay charged until the others have them.
  std::shared_ptr<const MemoryCharge> vacated;
  bool lacks_room = false;  // for its next target
  LiveShares share;
  // Of a share group: topics that existed when it subscribed to them, and may have no state yet.
  std::set<base::TopicId> older_topics;
  base::Instant queued = base::kNever;
};

// `Group` has the member `queued`.
template <class Group>
class LiveTable {
 public:
  // Groups keep their place in memory.
  [[nodiscard]] Group& open(const base::GroupId& id) { return groups_[id]; }
  [[nodiscard]] const Group* find(const base::GroupId& id) const {
    const auto found = groups_.find(id);
    return found == groups_.end() ? nullptr : &found->second;
  }
  void drop(const base::GroupId& id) {
    const auto found = groups_.find(id);
    if (found == groups_.end()) return;
    queue_.erase({found->second.queued, id});
    groups_.erase(found);
  }

  void wake_by(const base::GroupId& id, Group& group, base::Instant at) {
    if (at >= group.queued) return;
    queue_.erase({group.queued, id});
    queue_.emplace(at, id);
    group.queued = at;
  }
  [[nodiscard]] base::Instant wake_at() const {
    return queue_.empty() ? base::kNever : queue_.begin()->first;
  }
  // Takes the group that wakes first out of the queue.
  [[nodiscard]] base::GroupId take_next() {
    base::GroupId id = queue_.begin()->second;
    queue_.erase(queue_.begin());
    open(id).queued = base::kNever;
    return id;
  }

 private:
  std::map<base::GroupId, Group> groups_;
  std::set<std::pair<base::Instant, base::GroupId>> queue_;
};

using LiveConsumers = LiveTable<LiveConsumerGroup>;

}  // namespace moldau::coord
