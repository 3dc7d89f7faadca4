// What the records of the partition add up to: the groups and their committed offsets. It changes
// only by replay(). Each uncommitted change is kept until it is settled or undone, by number: the
// changes below next_change() that are not settled can be taken back one by one. Offsets of open
// transactions are kept beside the committed ones until their marker comes. One owner; one loop.
// Source: OffsetMetadataManager.java, GroupMetadataManager.java, replay() (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/consumer_group.h"
#include "coord/internal/record.h"
#include "coord/internal/streams_group.h"
#include "coord/timeline.h"

namespace moldau::coord {

struct CommittedOffset {
  base::Offset offset;
  base::LeaderEpoch leader_epoch{-1};
  bool copied = false;       // by a link, from its source
  bool unconfirmed = false;  // commit_timestamp is of a clock that may have been behind
  base::ProducerEpoch producer_epoch = base::kNoProducerEpoch;
  std::string metadata;
  base::Timestamp commit_timestamp;
  base::Timestamp expire_timestamp{-1};                // -1: the broker's retention counts
  base::TopicId topic_id;                              // zero in records of older versions
  std::uint64_t order = 0;                             // of its record in the log
  base::ProducerId producer_id = base::kNoProducerId;  // whose transaction has committed it

  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

// Of a transaction whose marker has not come.
struct TransactionalOffset {
  base::ProducerId producer_id;
  CommittedOffset offset;

  friend bool operator==(const TransactionalOffset&, const TransactionalOffset&) = default;
};

// At least one of the two is there.
struct PartitionOffsets {
  std::optional<CommittedOffset> committed;
  std::vector<TransactionalOffset> transactional;

  friend bool operator==(const PartitionOffsets&, const PartitionOffsets&) = default;
};

struct StoredGroup {
  GroupType type = GroupType::kClassic;
  // Of a classic group; null when it only holds offsets and nobody ever joined (a simple group).
  GroupMetadata metadata;
};

struct GroupEntry {
  using Partitions = std::map<base::PartitionIndex, Timeline<PartitionOffsets>>;
  using Topics = std::map<base::TopicName, Partitions>;

  // What clients are told of: the latest state, once the group's first record is committed. A
  // group that is being deleted is still there.
  [[nodiscard]] const StoredGroup* shown() const {
    const StoredGroup* known = group.committed();
    return known != nullptr && group.latest() != nullptr ? group.latest() : known;
  }
  // The latest state; empty when there are no such records.
  [[nodiscard]] const ConsumerGroup& consumer_state() const;
  [[nodiscard]] const StreamsGroup& streams_state() const;

  Timeline<StoredGroup> group;
  Topics topics;
  std::unique_ptr<ConsumerGroup> consumers;
  std::unique_ptr<StreamsGroup> streams;
  std::size_t consumer_changes = 0;  // of these two, that are not settled
};

// The producer of a record's batch.
struct Author {
  base::ProducerId id = base::kNoProducerId;
  base::ProducerEpoch epoch = base::kNoProducerEpoch;
};

class DurableState {
 public:
  using Groups = std::map<base::GroupId, GroupEntry>;

  // Also of groups that are gone but still have offsets, or changes that are not settled.
  [[nodiscard]] const Groups& groups() const [[clang::lifetimebound]] { return groups_; }
  // The latest state; null when there is no such group.
  [[nodiscard]] const StoredGroup* group(const base::GroupId& id) const [[clang::lifetimebound]];
  [[nodiscard]] const GroupEntry* entry(const base::GroupId& id) const [[clang::lifetimebound]];
  // The latest state of one partition; null when it has no offset.
  [[nodiscard]] const PartitionOffsets* offsets(const base::GroupId& id,
                                                const base::TopicName& topic,
                                                base::PartitionIndex partition) const
      [[clang::lifetimebound]];
  // Partitions that have a committed offset.
  [[nodiscard]] std::uint64_t offset_count() const { return offset_count_; }
  // Of the latest state, estimated.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // The part of bytes() that is there without any member.
  [[nodiscard]] std::size_t resting_bytes() const;

  // Of the latest state; the same for the same records on each build.
  [[nodiscard]] std::uint64_t digest() const;

  // `committed`: for good, and only while there are no changes that are not settled.
  void replay(const Record& record, const Author& author, bool committed);
  void replay_marker(base::ProducerId producer_id, bool commit, bool committed);

  [[nodiscard]] std::uint64_t next_change() const { return first_change_ + changes_.size(); }
  [[nodiscard]] bool settled() const { return changes_.empty(); }
  // All changes below `end`.
  void settle(std::uint64_t end);
  // All changes from `begin` on, the newest first.
  void undo(std::uint64_t begin);

 private:
  struct OffsetPlace {
    GroupEntry::Topics::iterator topic;
    GroupEntry::Partitions::iterator partition;
  };
  // A timeline with a change that is not settled is not vacant, so its places stay valid.
  struct Change {
    Groups::iterator group;
    // With neither it is of the group itself.
    std::optional<OffsetPlace> offset;
    // By a record of a group with heartbeats.
    std::optional<std::pair<std::string, std::variant<ConsumerValue, StreamsValue>>> replaced;
  };
  using OffsetKey = std::tuple<base::GroupId, base::TopicName, base::PartitionIndex>;

  void apply(const GroupRecord& record, const Author& author, bool committed);
  void apply(const OffsetRecord& record, const Author& author, bool committed);
  void apply(const ConsumerRecord& record, const Author& author, bool committed);
  void apply(const StreamsRecord& record, const Author& author, bool committed);
  // `Epoch`: the value whose tombstone ends the group.
  template <class Epoch, class PartRecord>
  void apply_part(const PartRecord& record, GroupType type, bool committed);
  void set_group(Groups::iterator group, std::optional<StoredGroup> value, bool committed);
  void set_offsets(Groups::iterator group, const OffsetPlace& place, PartitionOffsets value,
                   bool committed);
  void finish_offset(const OffsetKey& key, base::ProducerId producer_id, bool commit,
                     bool committed);
  ConsumerValue exchange(GroupEntry& entry, const std::string& name, ConsumerValue value);
  StreamsValue exchange(GroupEntry& entry, const std::string& name, StreamsValue value);
  void count(Groups::iterator group, const OffsetPlace& place, const PartitionOffsets* before,
             const PartitionOffsets* after);
  void forget_if_vacant(const Change& change);

  Groups groups_;
  std::uint64_t offset_count_ = 0;
  std::size_t bytes_ = 0;
  std::size_t offset_bytes_ = 0;  // of bytes_
  std::uint64_t order_ = 0;       // of the next record
  std::deque<Change> changes_;
  std::uint64_t first_change_ = 0;
  // Where each open transaction has offsets.
  std::map<base::ProducerId, std::set<OffsetKey>> open_transactions_;
};

}  // namespace moldau::coord
