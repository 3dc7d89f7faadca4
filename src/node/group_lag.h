// GroupLagReader tells how far the groups of this node are behind: it lists their offsets, of share
// groups the start offsets, on the loops of the coordinators, and asks the loops of the partitions
// for their ends and for the time of the first record that was not read. A group that is at the
// end, or has not moved since the last time, costs no look into a log; one that keeps up is
// answered from the tail cache; one that is far behind costs one read of batch headers. The leaders
// of other partitions are asked (remote_lags.h). It looks at all offsets, and reports
// `offsets_max` of them: first the worst of each group. Lives on loop 0.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coord/group_coordinator.h"
#include "node/admin.h"
#include "rt/task.h"

namespace moldau::broker {

class Broker;
struct LagPosition;
struct LeaderChannels;

// The groups that a reading covers, by the numbers of their coordinators. Share groups have
// their offsets elsewhere, and belong to the range that reaches the end.
struct GroupRange {
  static constexpr std::size_t kEnd = std::numeric_limits<std::size_t>::max();
  std::size_t first = 0;
  std::size_t last = kEnd;
  bool unasked = false;  // as in LagPosition
};

struct CoordinatedLag {
  std::size_t coordinator = 0;  // as in GroupRange
  GroupLag lag;
};

class GroupLagReader {
 public:
  explicit GroupLagReader(Broker& broker, std::size_t offsets_max = kGroupLagsMax)
      : broker_(&broker), offsets_max_(offsets_max) {}

  // With so many offsets that it takes seconds, it stops, and the next call continues there. The
  // other groups keep the lags of the call before.
  rt::Task<GroupLags> read();
  // For samples that nobody has asked for. Each call reads the next groups in turn, and `offsets`
  // offsets on average. It wakes no partition of this node, and leaves out an age that only tiered
  // storage knows.
  rt::Task<GroupLags> read_next(std::size_t offsets, LeaderChannels* channels);

 private:
  using Key = std::pair<base::GroupId, base::TopicPartition>;
  // The first record that a group has not read, and its time: neither changes while the group does
  // not move, unless the topic is compacted.
  struct Oldest {
    base::TopicId topic_id;
    base::Offset committed;
    base::Offset offset;
    std::optional<base::Timestamp> time;  // none at the end, and while the record may be aborted
    std::uint64_t pass = 0;
  };

  rt::Task<std::vector<CoordinatedLag>> read_range(GroupRange range, LeaderChannels* channels);
  void remember(Key key, const LagPosition& standing);
  void end_range(GroupRange range, std::size_t offsets);

  Broker* broker_;
  std::size_t offsets_max_;
  std::map<Key, Oldest> known_;        // of this pass over all groups, and of the last one
  std::vector<CoordinatedLag> worst_;  // of read(), while it has to leave some out
  std::size_t resume_at_ = 0;          // the coordinator with which read() begins
  std::size_t share_offsets_ = 0;      // as last listed
  std::uint64_t pass_ = 0;
  std::size_t next_coordinator_ = 0;
  std::size_t offsets_ahead_ = 0;  // what read_next() has read beyond its average
};

}  // namespace moldau::broker
