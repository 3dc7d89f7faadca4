// What one step does to one share group: the moves that heartbeats, administrators and timers
// share. Each record is replayed as it is written, so a request is checked before its first move.
// Pure; one loop. Source: GroupMetadataManager.java (4.4).
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "coord/internal/consumer_step.h"
#include "coord/internal/share_groups.h"

namespace moldau::coord {

using ShareResult = std::expected<ShareOutcome, GroupError>;

class ShareStep {
 public:
  // `id` outlives this.
  ShareStep(Shard& shard, Step& step, const base::GroupId& id)
      : shard_(&shard), step_(&step), id_(&id) {}

  [[nodiscard]] Shard& shard() const { return *shard_; }
  [[nodiscard]] Step& step() const { return *step_; }
  [[nodiscard]] const base::GroupId& id() const { return *id_; }
  // Without records it is empty. Valid until the next write().
  [[nodiscard]] const ConsumerGroup& group() const;
  [[nodiscard]] LiveConsumerGroup& live() const;
  // The broker's settings, or the group's own.
  [[nodiscard]] ConsumerTimes times() const;

  // That it is a share group; or, with `creator`, that there is room for a new one.
  [[nodiscard]] std::expected<void, GroupError> check_group(const Caller* creator) const;
  // Refuses a request that needs so many bytes more than there are.
  [[nodiscard]] std::expected<void, GroupError> check_room(std::size_t bytes,
                                                           std::size_t bytes_left) const;
  void write(std::string name, ConsumerValue value);

  // Once in a step.
  void raise_epoch(std::string_view reason);
  // Raises the epoch if subscribed topics have come, gone, grown or got their state.
  void check_topics();
  // Computes the target, if the group's epoch is ahead of it and the interval allows it.
  void assign_if_due(const Caller& caller);
  // An empty group needs no target.
  void close_epoch_if_empty();
  void remove_members(const std::vector<std::string>& member_ids, std::string_view reason);
  void restart_session(const std::string& member_id);

  // Whether a driver is at work on the group's state.
  [[nodiscard]] bool works() const;
  // Stores the intent, and gives the work its ticket and epoch.
  void begin_work(ShareTopics intent, ShareWork& work);

 private:
  Shard* shard_;
  Step* step_;
  const base::GroupId* id_;
  bool wrote_ = false;
  bool raised_ = false;
};

// In share_heartbeat.cc.
[[nodiscard]] ShareResult serve_share(ShareStep& turn, const Caller& caller,
                                      const wire::ShareGroupHeartbeatRequest& request);
// In share_work.cc, as the next four.
[[nodiscard]] ShareResult serve_share(ShareStep& turn, const Caller& caller,
                                      const ShareReset& reset);
[[nodiscard]] ShareResult serve_share(ShareStep& turn, const Caller& caller,
                                      const ShareRemoval& removal);
[[nodiscard]] ShareResult serve_share(ShareStep& turn, const Caller& caller,
                                      const ShareWorkDone& done);
// For the subscribed partitions that have no state yet; empty while other work is under way.
[[nodiscard]] ShareWork initialize_subscribed(ShareStep& turn, const Caller& caller);

}  // namespace moldau::coord
