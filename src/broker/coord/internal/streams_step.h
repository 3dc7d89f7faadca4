// What one step does to one streams group: the moves that heartbeats and timers share. Each record
// is replayed as it is written, so that the next move sees it; a request is therefore checked
// before its first move. Pure; one loop. Source: GroupMetadataManager.java (4.4).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coord/internal/step.h"
#include "coord/internal/streams_group.h"
#include "coord/internal/streams_live.h"

namespace moldau::coord {

struct Shard;

// The broker's settings, or the group's own.
struct StreamsTerms {
  base::Milliseconds32 session_timeout{0};
  base::Milliseconds32 heartbeat_interval{0};
  base::Milliseconds32 assignment_interval{0};
  base::Milliseconds32 task_offset_interval{0};
  base::Milliseconds32 initial_delay{0};
  std::int32_t standbys = 0;
  std::int64_t acceptable_recovery_lag = 0;
  std::vector<std::string> rack_tags;
};

// Why the group's target is behind its epoch.
struct AssignmentDelay {
  std::string why;
  std::optional<base::Duration> left;  // nothing when it does not end by itself
};

class StreamsStep {
 public:
  // `id` outlives this.
  StreamsStep(Shard& shard, Step& step, const base::GroupId& id);

  [[nodiscard]] Shard& shard() const { return *shard_; }
  [[nodiscard]] Step& step() const { return *step_; }
  [[nodiscard]] const base::GroupId& id() const { return *id_; }
  [[nodiscard]] const StreamsTerms& terms() const { return terms_; }
  // Without records it is empty. Valid until the next write().
  [[nodiscard]] const StreamsGroup& group() const;
  [[nodiscard]] LiveStreamsGroup& live() const;

  void write(std::string name, StreamsValue value);

  // A static member goes on under a new id, with its target and its tasks.
  void replace_member(const std::string& old_id, const std::string& new_id);
  // Raises the group's epoch if there is a `reason`, or if the topics or the settings are not those
  // that the last epoch was for.
  void update_epoch(const StreamsLayout& layout, std::string reason);
  // Computes the target, if the group's epoch is ahead of it and nothing delays that.
  [[nodiscard]] std::optional<AssignmentDelay> assign_if_due(const Caller& caller,
                                                             const StreamsLayout& layout);
  void reconcile(const std::string& member_id, const TaskCopies* owned);
  void remove_members(const std::vector<std::string>& member_ids, std::string_view reason);
  // The members are to hear again which endpoint has which partitions.
  void note_endpoints_changed();

  void restart_session(const std::string& member_id);
  // Gives each member of the records its deadlines, and drops those of others.
  void watch_members();

 private:
  [[nodiscard]] std::string lack_of_room(const Caller& caller, const StreamsLayout& layout) const;
  void assign(const StreamsLayout& layout);
  void raise_epoch(StreamsEpoch next, std::string_view reason);
  void erase_member(const std::string& member_id);
  void set_deadline(const std::string& member_id, base::Instant LiveConsumer::* which,
                    base::Milliseconds32 timeout);

  Shard* shard_;
  Step* step_;
  const base::GroupId* id_;
  StreamsTerms terms_;
  bool wrote_ = false;
};

// The latest state; null unless it is a streams group.
[[nodiscard]] const StreamsGroup* streams_group(const Shard& shard, const base::GroupId& id);
// The tombstones of all records of the group, in the order in which Kafka can replay them.
void forget_streams_group(Shard& shard, Step& step, const base::GroupId& id);
// Of the group that wakes first.
void run_streams_timers(Shard& shard, Step& step);

}  // namespace moldau::coord
