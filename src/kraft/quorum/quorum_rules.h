// The rules by which a node refuses to take part in a quorum: its settings contradict its disk, or
// the nodes that it names are of another cluster or count other voters. Raft is safe only among
// replicas that agree on the voters, and cannot notice by itself that they do not. Pure; any loop.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>

#include "quorum/feature_levels.h"
#include "quorum/named_nodes.h"
#include "raft/voter_set.h"

namespace moldau::broker {

using NodeIds = std::set<base::BrokerId>;

// What a node knows of itself.
struct QuorumStanding {
  raft::ReplicaKey self;
  bool is_controller = true;
  std::string cluster_id;
  std::string directory;  // of the metadata log
  bool has_records = false;
  bool voters_in_log = false;  // kraft.version 1
  raft::VoterSet voters;       // those in force
  NodeIds configured;          // controller.quorum.voters
  NodeIds earlier;             // the same at the last start, by quorum-state
  bool names_others = false;   // see other_named_nodes()
};

// What another controller said of itself.
struct PeerReport {
  NamedNode node;
  std::string silence;  // why there is no response; then the rest is empty
  std::string cluster_id;
  bool knows_leader = false;
  std::optional<NodeIds> configured;          // its controller.quorum.voters, if it was asked
  std::optional<rt::Endpoint> own_id_listed;  // where it has a controller with our id
  LevelsByFeature levels;                     // finalized, as of the next field
  base::Offset levels_offset = base::kNoOffset;
};

// Each yields a sentence with cause and remedy, or nothing.
[[nodiscard]] std::optional<std::string> own_quorum_problem(const QuorumStanding& own);
// One peer with wrong settings does not keep the others from starting: a node gives up when too
// few agree with it to form a majority, or when it is empty and only those that differ have a
// leader. An empty voter also gives up when the others have levels that it does not serve.
[[nodiscard]] std::optional<std::string> peers_problem(const QuorumStanding& own,
                                                       std::span<const PeerReport> peers);

// The line that a node without a leader logs.
[[nodiscard]] std::string waiting_text(const QuorumStanding& own,
                                       std::span<const PeerReport> peers);

}  // namespace moldau::broker
