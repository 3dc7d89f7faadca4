// GroupCopier copies committed offsets from the consumer groups of a link's source cluster to the
// same groups in this cluster. A copied offset never exceeds the mirror's high watermark, or what
// the link's cut (the transactionally consistent point at which a failover ends) covers. Progress
// is tracked for each topic, so an error in one topic does not block another. The code runs on
// event loop 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "linker/cut_keeper.h"
#include "linker/group_offsets.h"
#include "links/description.h"

namespace moldau::linker {

// A mirror topic as the copiers of group state see it. The offset lists are indexed by partition.
struct MirroredTopic {
  base::TopicId id;
  // The time at which the topic became a mirror again, after a period in which clients wrote it in
  // this cluster; 0 if that never happened.
  base::Timestamp since;
  // The high watermarks of the mirror; -1 for a partition whose leader has not reported.
  links::Offsets ends;
  // The offsets below which the mirror has no records, or with `last` its source.
  links::Offsets starts;
  // True if the group offsets are being copied for the last time, after which the topic is promoted
  // (made writable).
  bool last = false;

  friend bool operator==(const MirroredTopic&, const MirroredTopic&) = default;
};

using MirroredTopics = std::map<base::TopicName, MirroredTopic>;

class GroupCopier {
 public:
  GroupCopier(LocalCluster& local_cluster, CutKeeper& cuts)
      : local_cluster_(&local_cluster), cuts_(&cuts) {}

  // The status of one topic's group offsets, as of the latest copy() that included the topic.
  struct TopicStatus {
    // True if every group either has its offsets from the source or is listed in `left`.
    bool complete = false;
    std::string problem;
    // True if `problem` will not go away by itself.
    bool lasting = false;
    // True if `problem` has kept the check before a switchover from comparing the groups, and no
    // copy has succeeded since.
    bool unchecked = false;
    // The groups that did not get the source's offsets, each with the reason.
    std::map<base::GroupId, std::string> left;
    // The groups whose copied offsets the source no longer had at the last copy of a switchover.
    std::set<base::GroupId> gone;
    // All offsets that were committed at the source before this time have been copied. Unset as
    // long as no such time is known.
    std::optional<base::Instant> as_of;
    // The time of a later read of the source's offsets. It becomes `as_of` once the mirror reaches
    // `read_up_to`, the highest offsets of that read.
    std::optional<base::Instant> read_at;
    links::Offsets read_up_to;
  };

  // Returns whether it is time for the next copy(). While the source's committed offsets and the
  // mirrors' ends do not move, the source is read less often the more offsets it has. `busy` means
  // that a switchover (a planned promotion of mirrors) is waiting for LinkManager's current round;
  // copies are then made less often.
  [[nodiscard]] bool is_due(const std::string& groups, const MirroredTopics& topics,
                            base::Instant now, bool busy) const;
  // Copies the offsets once. `groups` is the link's pattern of group ids, and `own` is a client of
  // this cluster. With `afresh` it also compares the offsets that have not changed at the source.
  // Returns an error that concerns more than single topics, or an empty string.
  rt::Task<std::string> copy(client::Cluster* source, client::Cluster* own, std::string groups,
                             MirroredTopics topics, bool afresh);
  // Commits copied offsets again from time to time. Their groups have no members here, so the
  // offsets would otherwise expire after offsets.retention.minutes. An offset is renewed until the
  // source is known not to have it any more. This works while the source is unreachable.
  rt::Task<> renew(links::LinkSpec link);
  // Returns the status of a topic, or null before its first copy().
  [[nodiscard]] const TopicStatus* status_of(const base::TopicName& topic) const;
  // Returns whether the status of one of these mirrors is `unchecked`, and may soon change.
  [[nodiscard]] bool awaits_check(const std::set<base::TopicId>& topics) const;
  // Writes the status of the topic that `note` names into `note`.
  void add_to_note(links::TopicNote& note, base::Instant now) const;
  // Forgets every topic for whose name `keeps` returns false.
  template <class Keeps>
  void keep_only(Keeps keeps) {
    std::erase_if(standings_, [&](const auto& one) { return !keeps(one.first); });
    std::erase_if(topics_, [&](const auto& one) { return !keeps(one.first); });
  }

 private:
  // What the copier knows about one group's offset in one partition.
  struct Known {
    links::GroupOffset wanted;
    // True if nothing needs to be done for this offset until it changes at the source.
    bool settled = false;
    // If `wanted` is the log start offset, the source's offset that has to wait.
    std::optional<base::Offset> stands_for;
    // Why the group keeps its own offset instead of the source's. Empty if it takes the source's.
    std::string left;
  };
  using KnownOffsets = std::map<base::GroupId, std::map<base::TopicPartition, Known>>;
  struct Pass;
  // The committed offsets that one copy() has read from the source.
  struct Reading {
    [[nodiscard]] const links::GroupOffset* find(const base::GroupId& group,
                                                 const base::TopicPartition& id) const;

    decltype(ReadOffsets::offsets) offsets;
    MirroredTopics topics;
    // When the read began. Unset if errors may have left groups out.
    std::optional<base::Instant> as_of;
  };

  // Holds back the offsets in `at_source` so that none is ahead of the link's cut, the point at
  // which a failover would end (cut_keeper.h). An offset that a transaction committed is replaced
  // by the one in the stored cut, and any other by the one in `covered_`. Without such an
  // offset a group gets the log start offset, since auto.offset.reset could make it skip records.
  void keep_to_cut(Pass& pass, ReadOffsets& at_source);
  void take_awaited(const Pass& pass, const Reading& present);
  [[nodiscard]] bool is_living_copy(const links::LocalTopic& mirror, const base::GroupId& group,
                                    const base::TopicPartition& id,
                                    const links::OffsetHere& here) const;
  void take_source(Pass& pass, ReadOffsets at_source) const;
  rt::Task<> settle(client::Cluster* own, Pass* pass) const;
  // Runs before mirrors are promoted (made writable). Lists in TopicStatus those groups whose
  // offsets in this cluster came from the source, but which the source has stopped reporting.
  rt::Task<> name_untold(client::Cluster* own, Pass* pass) const;
  GroupOffsets judge(Pass& pass, const base::GroupId& group, const ReadOffsets& here) const;
  [[nodiscard]] const Known* known(const base::GroupId& group,
                                   const base::TopicPartition& id) const;
  void finish(Pass& pass);

  LocalCluster* local_cluster_;
  CutKeeper* cuts_;
  std::string groups_;
  MirroredTopics topics_;
  KnownOffsets known_;
  CachedGroups told_;
  // The latest read of the source's committed offsets for which the mirrors have every record that
  // the source had at that time.
  Reading covered_;
  // A later read, which replaces `covered_` once the mirrors have caught up with it.
  std::optional<Reading> awaited_;
  base::Instant renew_at_;
  std::map<base::TopicName, TopicStatus> standings_;
  base::Instant read_;
  base::Instant changed_;
  base::Instant rechecked_;
  base::Duration pause_{0};
};

// Lowers every committed offset in this cluster that exceeds `ends` to that end. Returns an error
// message for each topic in which some group may still be beyond the end.
rt::Task<std::map<base::TopicName, std::string>> cap_group_offsets(client::Cluster* own,
                                                                   links::EndsByTopic ends);

}  // namespace moldau::linker
