#include "quorum/quorum_rules.h"

#include <algorithm>
#include <string_view>

#include "base/text.h"
#include "metadata/node_kind.h"

namespace moldau::broker {
namespace {

constexpr std::string_view kHowToGrow =
    "raise kraft.version to 1 if it is 0 (moldau quorum upgrade), format each new node with "
    "--no-initial-controllers, name the quorum in its controller.quorum.bootstrap.servers, start "
    "it, and add it with moldau quorum add";

std::string ids_text(const NodeIds& ids) {
  return ids.empty() ? "none" : base::join(ids, ",", &base::BrokerId::value);
}

bool of_other_cluster(const LocalQuorumState& own, const PeerReport& peer) {
  return peer.silence.empty() && peer.cluster_id != own.cluster_id;
}

bool counts_other_voters(const LocalQuorumState& own, const PeerReport& peer) {
  if (own.voters_in_log || !own.voters.is_voter(own.self) || !peer.configured) return false;
  // A voter that has missed the upgrade to kraft.version 1 learns of it from the leader.
  if (peer.configured->empty() && own.has_records) return false;
  return *peer.configured != own.configured;
}

bool differs(const LocalQuorumState& own, const PeerReport& peer) {
  return peer.runs_old_release || of_other_cluster(own, peer) || counts_other_voters(own, peer);
}

// The addresses in the log may belong to others by now, while a bootstrap server leads to the
// quorum.
bool may_have_moved(const LocalQuorumState& own, std::span<const PeerReport> peers) {
  return own.voters_in_log && own.has_records &&
         std::ranges::any_of(peers, [&own](const PeerReport& peer) {
           return !peer.node.id && !differs(own, peer);
         });
}

std::string difference_text(const LocalQuorumState& own, const PeerReport& peer) {
  if (of_other_cluster(own, peer)) {
    return peer.node.to_string() + " belongs to cluster " + peer.cluster_id + ", and " +
           own.directory + " to cluster " + own.cluster_id;
  }
  if (peer.runs_old_release) return metadata::old_release_error(peer.node.to_string());
  return peer.node.to_string() + " has the voters " +
         ids_text(peer.configured.value_or(NodeIds{})) +
         " in controller.quorum.voters, and this node has " + ids_text(own.configured);
}

std::string remedy_text(const LocalQuorumState& own, const PeerReport& peer) {
  if (!of_other_cluster(own, peer)) {
    return "give all nodes the same voters. To grow a cluster that has data, leave the key out "
           "here, " +
           std::string(kHowToGrow);
  }
  const std::string addresses =
      "correct the addresses in controller.quorum.voters or controller.quorum.bootstrap.servers";
  if (own.has_records) {
    return "this directory has data, so " + addresses + ", or format the other node anew with " +
           "--cluster-id " + own.cluster_id;
  }
  return addresses + ", or empty this node's data directories and format them with --cluster-id " +
         peer.cluster_id;
}

std::optional<std::string> added_voters_problem(const LocalQuorumState& own) {
  if (!own.has_records || !own.is_controller) return std::nullopt;
  NodeIds before = own.earlier;
  if (own.voters_in_log) {
    // The log's voters hold and the key is a relic, unless somebody tries to grow a node by it.
    before.clear();
    if (own.voters.is_only_voter(own.self)) before.insert(own.self.id);
  }
  if (before.empty() || std::ranges::includes(before, own.configured)) return std::nullopt;
  return "controller.quorum.voters names the voters " + ids_text(own.configured) + ", and " +
         own.directory + " has the data of a quorum of " + ids_text(before) +
         ": new voters with empty disks could outvote those with the data. Take the new ones out " +
         "of the key, start this node, " + std::string(kHowToGrow);
}

// An empty voter has no log to read the levels from, and may be asked for its vote before it has.
std::optional<std::string> peer_levels_problem(const LocalQuorumState& own,
                                               std::span<const PeerReport> peers) {
  if (own.has_records || !own.voters.is_voter(own.self)) return std::nullopt;
  const PeerReport* newest = nullptr;
  for (const PeerReport& peer : peers) {
    if (differs(own, peer) || peer.levels_offset < base::Offset(0)) continue;
    if (newest == nullptr || peer.levels_offset > newest->levels_offset) newest = &peer;
  }
  return newest == nullptr ? std::nullopt : unserved_levels_problem(newest->levels);
}

}  // namespace

std::optional<std::string> own_quorum_problem(const LocalQuorumState& own) {
  const std::string self = std::to_string(own.self.id.value());
  if (auto problem = added_voters_problem(own)) return problem;
  if (!own.is_controller && own.voters.is_voter(own.self)) {
    return "node " + self + " is a voter of the quorum, and process.roles has no controller: " +
           "start it as a controller, and remove it with moldau quorum remove " + self + " first";
  }
  if (own.names_others || own.voters.size() > 1) return std::nullopt;
  if (own.voters.empty()) {
    return "the quorum has no voter: the directory was formatted for a quorum that is named by "
           "controller.quorum.voters, or that exists elsewhere; set controller.quorum.voters=" +
           self +
           "@host:port, name the other controllers in controller.quorum.bootstrap.servers, or "
           "format a new directory with --standalone";
  }
  const raft::ReplicaKey& only = own.voters.by_id().begin()->second.key;
  if (only.id != own.self.id || own.voters.is_voter(own.self)) return std::nullopt;
  return "the quorum's one voter is " + only.to_string() + ", and this node is " +
         own.self.to_string() +
         ": correct node.id or controller.quorum.voters, or restore meta.properties of " +
         own.directory;
}

std::optional<std::string> peers_problem(const LocalQuorumState& own,
                                         std::span<const PeerReport> peers) {
  for (const PeerReport& peer : peers) {
    if (peer.runs_old_release && !of_other_cluster(own, peer)) return difference_text(own, peer);
  }
  if (auto problem = peer_levels_problem(own, peers)) return problem;
  const PeerReport* stranger = nullptr;
  const PeerReport* led_friend = nullptr;
  std::size_t strangers = 0;
  const bool votes = own.voters.is_voter(own.self);
  for (const PeerReport& peer : peers) {
    if (!differs(own, peer)) {
      if (peer.knows_leader) led_friend = &peer;
      continue;
    }
    if (!votes || peer.node.id) strangers += 1;
    if (stranger == nullptr || peer.knows_leader) stranger = &peer;
  }
  if (led_friend != nullptr) {
    if (own.has_records || !own.voters.is_only_voter(own.self)) return std::nullopt;
    return own.directory + " was formatted for a quorum of this node alone, and cluster " +
           own.cluster_id + " has a quorum already, says " + led_friend->node.to_string() +
           ": empty this node's data directories and format them with --no-initial-controllers";
  }
  if (stranger == nullptr || may_have_moved(own, peers)) return std::nullopt;
  const bool outnumbered =
      votes ? strangers + own.voters.majority() > own.voters.size() : strangers * 2 > peers.size();
  if (!outnumbered && (own.has_records || !stranger->knows_leader)) return std::nullopt;
  return difference_text(own, *stranger) + ": " + remedy_text(own, *stranger);
}

std::string waiting_text(const LocalQuorumState& own, std::span<const PeerReport> peers) {
  std::string text = "the metadata quorum has no leader that this node can reach";
  if (!own.voters.empty()) {
    text += ", and needs " + std::to_string(own.voters.majority()) + " of its " +
            std::to_string(own.voters.size()) + " voters";
  }
  std::string missing;
  for (const PeerReport& peer : peers) {
    if (peer.silence.empty() && !differs(own, peer)) continue;
    missing += missing.empty() ? "; waiting for " : " and for ";
    missing += peer.node.to_string() + " (" +
               (peer.silence.empty() ? difference_text(own, peer) : peer.silence) + ")";
  }
  text += missing.empty() ? "; the nodes that it knows respond" : missing;
  // A node that is silent, or that knows a leader, may have the quorum.
  if (own.voters.empty() && missing.empty() &&
      std::ranges::none_of(peers, &PeerReport::knows_leader)) {
    text +=
        ". This node is no voter and knows of none. If the cluster is new, no node was formatted "
        "as a voter: empty one controller's directories and run moldau storage format "
        "--standalone there, or format all first voters with --initial-controllers, which is "
        "KAFKA_INITIAL_CONTROLLERS in a container. Do neither "
        "if the cluster has run before";
  }
  return text;
}

}  // namespace moldau::broker
