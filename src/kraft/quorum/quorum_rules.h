// These are the rules by which a node refuses to take part in a quorum: its settings contradict its
// disk, or the nodes that it names belong to another cluster or have another voter set. Raft is
// safe only among replicas that agree on the voters, and cannot notice by itself that they do not.
// The functions are pure, and run on any loop.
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

// What this node knows of its place in the quorum, from its settings and its disk.
struct LocalQuorumState {
  raft::ReplicaKey self;
  bool is_controller = true;
  std::string cluster_id;
  std::string directory;  // The path of the directory with the metadata log.
  bool has_records = false;
  bool voters_in_log = false;  // True if the log holds the voter set (kraft.version 1).
  raft::VoterSet voters;       // The voter set that is in force.
  NodeIds configured;          // The ids in controller.quorum.voters.
  // The configured voter ids at the previous start, as the file quorum-state has them.
  NodeIds earlier;
  bool names_others = false;  // True if other_named_nodes() has found any node.
};

// What another controller has reported about itself.
struct PeerReport {
  NamedNode node;
  bool runs_old_release = false;  // also known of a peer that denies DescribeCluster
  // Why the peer gave no response, or which error it returned; empty on success. If this is set,
  // the fields below are empty.
  std::string silence;
  std::string cluster_id;
  bool knows_leader = false;
  // The ids in the peer's controller.quorum.voters; nullopt if it was not asked for them.
  std::optional<NodeIds> configured;
  // The address at which the peer lists a controller with this node's id, if it lists one.
  std::optional<rt::Endpoint> own_id_listed;
  LevelsByFeature levels;  // The peer's finalized feature levels as of `levels_offset`.
  base::Offset levels_offset = base::kNoOffset;
};

// Checks this node's settings against its disk. Like peers_problem(), it returns an error message
// with cause and remedy, or nullopt if the node may run.
[[nodiscard]] std::optional<std::string> own_quorum_problem(const LocalQuorumState& own);
// Returns why the peers' reports forbid this node to run, or nullopt. One misconfigured peer does
// not keep the others from starting: a node fails when too few peers agree with it to form a
// majority, or when its log is empty and only the peers that disagree have a leader. A voter with
// an empty log also fails when the others have feature levels that it does not support. Any
// node fails when a peer of its cluster runs an old release.
[[nodiscard]] std::optional<std::string> peers_problem(const LocalQuorumState& own,
                                                       std::span<const PeerReport> peers);

// Returns the line that a node logs while it has no leader, which names the peers it waits for.
[[nodiscard]] std::string waiting_text(const LocalQuorumState& own,
                                       std::span<const PeerReport> peers);

}  // namespace moldau::broker
