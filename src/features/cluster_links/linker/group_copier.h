// GroupCopier gives the groups of this cluster the offsets that they have committed at the source,
// no further than the mirrors and the link's cut reach. It knows for each topic how far it has come
// with that. An error of one topic holds up no other. Loop 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "linker/cut_keeper.h"
#include "linker/group_offsets.h"
#include "links/description.h"

namespace moldau::linker {

struct MirroredTopic {
  base::TopicId id;
  base::Timestamp since;  // links::TopicState::since
  links::Offsets ends;    // -1 for a partition whose leader has not reported
  links::Offsets starts;  // below these the mirror lacks records
  bool last = false;      // it is promoted after this copy

  friend bool operator==(const MirroredTopic&, const MirroredTopic&) = default;
};

using MirroredTopics = std::map<base::TopicName, MirroredTopic>;

class GroupCopier {
 public:
  GroupCopier(Home& home, CutKeeper& cuts) : home_(&home), cuts_(&cuts) {}

  // A topic's groups as of the latest copy that had the topic.
  struct Standing {
    // Every group has its offsets, or is in `left`.
    bool complete = false;
    std::string problem;
    bool lasting = false;  // the problem will not pass by itself
    std::map<base::GroupId, std::string> left;
    // What was committed at the source before this is here.
    std::optional<base::Instant> as_of;
    // A later reading, which holds once the mirror reaches its offsets.
    std::optional<base::Instant> read_at;
    links::Offsets read_up_to;
  };

  // A source whose offsets and ends stand still is read less often, the more it has to tell.
  // `busy`: a switchover waits for the round.
  [[nodiscard]] bool is_due(const std::string& groups, const MirroredTopics& topics,
                            base::Instant now, bool busy) const;
  // `groups`: the link's pattern. Yields what has gone wrong for more than single topics.
  rt::Task<std::string> copy(client::Cluster* source, client::Cluster* own, std::string groups,
                             MirroredTopics topics);
  // A copy has no members that keep it from expiring, so this commits it again from time to time,
  // until the source is known to lack its original. It needs no source.
  rt::Task<> renew(links::LinkSpec link);
  // Null before the topic's first copy.
  [[nodiscard]] const Standing* standing_of(const base::TopicName& topic) const;
  void tell(links::TopicNote& note, base::Instant now) const;
  // Forgets the topics that `keeps` is false for.
  template <class Keeps>
  void keep_only(Keeps keeps) {
    std::erase_if(standings_, [&](const auto& one) { return !keeps(one.first); });
    std::erase_if(topics_, [&](const auto& one) { return !keeps(one.first); });
  }

 private:
  struct Known {
    links::GroupOffset wanted;
    bool settled = false;  // it need not be looked at again while the source's stays
    std::string left;      // why the group keeps its own
  };
  using KnownOffsets = std::map<base::GroupId, std::map<base::TopicPartition, Known>>;
  struct Pass;
  // The source's offsets of one copy.
  struct Reading {
    [[nodiscard]] const links::GroupOffset* find(const base::GroupId& group,
                                                 const base::TopicPartition& id) const;

    decltype(ReadOffsets::offsets) offsets;
    MirroredTopics topics;
    std::optional<base::Instant> as_of;  // nothing when groups may be missing
  };

  // Replaces the offsets that transactions have committed by the stored cut's, and the others by
  // those of `covered_`.
  void keep_to_cut(Pass& pass, ReadOffsets& at_source);
  void take_awaited(const Pass& pass, const Reading& present);
  [[nodiscard]] bool is_living_copy(const links::LocalTopic& mirror, const base::GroupId& group,
                                    const base::TopicPartition& id,
                                    const links::OffsetHere& here) const;
  void take_source(Pass& pass, ReadOffsets at_source) const;
  rt::Task<> settle(client::Cluster* own, Pass* pass) const;
  // Before a promotion: the offsets here that came from the source, and that it does not tell now.
  rt::Task<> name_untold(client::Cluster* own, Pass* pass) const;
  GroupOffsets judge(Pass& pass, const base::GroupId& group, const ReadOffsets& here) const;
  [[nodiscard]] const Known* known(const base::GroupId& group,
                                   const base::TopicPartition& id) const;
  void finish(Pass& pass);

  Home* home_;
  CutKeeper* cuts_;
  std::string groups_;
  MirroredTopics topics_;
  KnownOffsets known_;
  ToldGroups told_;
  Reading covered_;                 // the mirrors have all that the source had when it was read
  std::optional<Reading> awaited_;  // the next of that kind
  base::Instant renew_at_;
  std::map<base::TopicName, Standing> standings_;
  base::Instant read_;
  base::Instant changed_;
  base::Instant rechecked_;
  base::Duration pause_{0};
};

// Moves the offsets of the cluster's groups back that lie behind these ends. Yields, for each
// topic in which some group may still be behind them, why.
rt::Task<std::map<base::TopicName, std::string>> cap_group_offsets(client::Cluster* own,
                                                                   links::EndsByTopic ends);

}  // namespace moldau::linker
