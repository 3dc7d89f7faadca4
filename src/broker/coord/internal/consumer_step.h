// What one step does to one consumer group: the moves that heartbeats, classic requests and timers
// share. Each record is replayed as it is written, so that the next move sees it; a request is
// therefore checked before its first move. Pure; one loop. Source: GroupMetadataManager.java (4.4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coord/internal/consumer_group.h"
#include "coord/internal/group_error.h"
#include "coord/internal/live_consumers.h"
#include "coord/internal/step.h"
#include "metadata/image.h"

namespace moldau::coord {

struct Shard;

[[nodiscard]] GroupError group_is_full(std::int32_t size_max);
[[nodiscard]] GroupError groups_lack_memory();

// The value of a key among those stored for a group or a broker, within this broker's bounds.
[[nodiscard]] base::Milliseconds32 time_in(const metadata::ConfigValues& values,
                                           std::string_view key, const BoundedTime& broker);

// The value stored for this broker, or else for all, or else the file's.
[[nodiscard]] base::Milliseconds32 brokers_time(const Shard& shard, std::string_view key,
                                                BoundedTime from_file);
// Nothing when it is not set, or no number.
[[nodiscard]] std::optional<std::int64_t> number_in(const metadata::ConfigValues& values,
                                                    std::string_view key);

// The broker's settings, or the group's own.
struct ConsumerTimes {
  base::Milliseconds32 session_timeout{0};
  base::Milliseconds32 heartbeat_interval{0};
};

// What a regular expression matches now, where that is news.
using FreshMatch = std::optional<std::vector<base::TopicName>>;

class ConsumerStep {
 public:
  // `id` outlives this.
  ConsumerStep(Shard& shard, Step& step, const base::GroupId& id);

  [[nodiscard]] Shard& shard() const { return *shard_; }
  [[nodiscard]] Step& step() const { return *step_; }
  [[nodiscard]] const base::GroupId& id() const { return *id_; }
  [[nodiscard]] const ConsumerTimes& times() const { return times_; }
  // Without records it is empty. Valid until the next write().
  [[nodiscard]] const ConsumerGroup& group() const;
  [[nodiscard]] LiveConsumerGroup& live() const;

  void write(std::string name, ConsumerValue value);
  // At once, unless it rests on records that are not committed.
  void respond(Token token, Response response);

  // kGroupMaxSizeReached or kCoordinatorNotAvailable when there is no room for what the member
  // brings. `before`: the member that it is or replaces; null for a new one.
  [[nodiscard]] std::optional<GroupError> check_room(const Caller& caller,
                                                     const ConsumerMember* before,
                                                     std::size_t bytes) const;
  // A static member goes on under a new id, with its target and its partitions.
  void replace_member(const std::string& old_id, const std::string& new_id);
  // Stores what a member says and what its regular expression matches, and raises the group's epoch
  // if the assignment has to change. `next`: null when it says nothing new. Returns whether the
  // member's topics have changed.
  bool subscribe(const std::string& member_id, Stored<Subscription> next, FreshMatch match);
  // Raises the epoch if subscribed topics have come, gone or grown.
  void check_topics();
  // Computes the target, if the group's epoch is ahead of it and the interval allows it. Without
  // memory for a larger one, the members keep what they have and each heartbeat tries again.
  void assign_if_due(const Caller& caller);
  void reconcile(const std::string& member_id, const Places* owned, bool topics_changed);
  // The group may be a classic one afterwards.
  void remove_members(const std::vector<std::string>& member_ids, std::string_view reason);

  void set_deadline(const std::string& member_id, base::Instant LiveConsumer::* which,
                    base::Milliseconds32 timeout);
  void restart_session(const std::string& member_id);
  // Gives each member of the records its deadlines, and drops those of others.
  void watch_members();

 private:
  [[nodiscard]] bool has_room_for_target(const Caller& caller) const;
  void raise_epoch(std::string_view reason);
  void erase_member(const std::string& member_id);
  void forget_unused_matches();

  Shard* shard_;
  Step* step_;
  const base::GroupId* id_;
  ConsumerTimes times_;
  bool wrote_ = false;
};

// The latest state; null unless the group is of the consumer protocol.
[[nodiscard]] const ConsumerGroup* consumer_group(const Shard& shard, const base::GroupId& id);
[[nodiscard]] std::string_view assignor_of(const Shard& shard, const ConsumerGroup& group);
// The tombstones of all records of the group, in the order in which Kafka can replay them.
void forget_consumer_group(Shard& shard, Step& step, const base::GroupId& id);
// Of the group that wakes first.
void run_consumer_timers(Shard& shard, Step& step);

}  // namespace moldau::coord
