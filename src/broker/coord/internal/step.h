// What one step of the coordinator has decided so far: records, answers, and what is to follow when
// the records are committed or turn out not to be. A plain value of one step; one loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "coord/internal/classic_group.h"
#include "coord/internal/live_groups.h"
#include "coord/internal/record.h"

namespace moldau::coord {

// The first record of a group: its first member comes, or its first offset.
struct GroupCreated {
  base::GroupId group;
};
// The record of a group whose last member has left.
struct GroupEmptied {
  base::GroupId group;
};
// The group's tombstone; what it was, for the case that it stays.
struct GroupDeleted {
  base::GroupId group;
  LiveGroups::Taken live;
};
// The leader's assignment of a generation.
struct AssignmentStored {
  base::GroupId group;
  GroupMetadata value;
};
// A static member that came back under a new id and keeps its assignment.
struct StaticMemberReplaced {
  base::GroupId group;
  std::int32_t generation = 0;
  std::string old_id;
  std::string new_id;
  std::string old_leader;
  std::vector<Protocol> old_protocols;
  base::Milliseconds32 old_rebalance_timeout{0};
  base::Milliseconds32 old_session_timeout{0};
};
// Records of a consumer group.
struct ConsumersChanged {
  base::GroupId group;
};
// Records of a share group.
struct SharesChanged {
  base::GroupId group;
  std::uint64_t ticket = 0;  // of the work that they begin
};
// Records of a streams group.
struct StreamsChanged {
  base::GroupId group;
};
// Tombstones of a slice of upkeep.
struct OffsetsRemoved {
  base::GroupId group;  // none: of many
  Sweep sweep = Sweep::kExpired;
};
using Sequel =
    std::variant<GroupCreated, GroupEmptied, GroupDeleted, AssignmentStored, StaticMemberReplaced,
                 ConsumersChanged, SharesChanged, StreamsChanged, OffsetsRemoved>;

struct Step {
  explicit Step(const Moment& at) : moment(at) {}

  void answer(const Waiting& waiting, Response response) {
    answers.push_back({.token = waiting.token, .response = std::move(response)});
  }

  Moment moment;
  std::vector<Record> records;
  std::size_t replayed = 0;                   // of the records, by replay_so_far()
  std::optional<std::uint64_t> first_change;  // of the durable state, once they have made one
  std::optional<TxnProducer> producer;        // the records belong to its transaction
  std::optional<TxnMarker> marker;            // in place of records
  std::vector<Answer> answers;                // to be given at once
  std::vector<Answer> held_back;  // until all records so far are committed, those of others too
  std::vector<Sequel> sequels;    // once the records are committed, or not
  std::vector<std::string> notes;
  bool group_refused = false;  // for want of room
};

}  // namespace moldau::coord
