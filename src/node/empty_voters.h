// Voters with empty disks contact each other before they format themselves from a container's
// environment variables. Those variables are the same at every start, so they cannot distinguish a
// new cluster from one whose disks were lost; only the other voters can. Until it has heard from
// them, an empty voter listens on its controller port and sends a greeting to whoever connects. A
// running node, of Moldau or Kafka, never sends first.
//
// A voter that has formatted itself for a new cluster is a "founder". It keeps greeting, also after
// a restart, until all voters are founders, and only then opens its metadata log. So a founder that
// greets has never voted and counts as empty, and a running node proves that an empty one has lost
// its disk. A majority of founders would not be enough: if one of them lost its disk, the rest
// could elect no leader, and the late voters could no longer see that the cluster is new. The code
// runs on one loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "quorum/named_nodes.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

struct VoterMeeting {
  std::string cluster_id;
  base::BrokerId self;
  rt::Endpoint listener;
  std::vector<NamedNode> others;  // The other voters. Each entry has a node id.
  // True for a static quorum, in which an empty node is a voter whatever state the others are in.
  bool is_static = false;
  bool is_founder = false;  // True if this node is formatted, but has never run.
  std::string remedy;       // Advice for the operator, which is logged while the node waits.
};

// The outcome of meet_voters(). kFormatted means that so many voters are formatted that the empty
// ones cannot elect a leader among themselves. A node with `is_founder` gets only kFormatted or
// kStopped.
enum class MetVoters : std::uint8_t { kAllEmpty, kFormatted, kStopped };

// Waits, without a timeout, until the other voters show whether the cluster is new. An error is a
// message for the operator.
[[nodiscard]] rt::Task<std::expected<MetVoters, std::string>> meet_voters(rt::Loop* loop,
                                                                          VoterMeeting meeting,
                                                                          rt::StopToken token);

}  // namespace moldau::broker
