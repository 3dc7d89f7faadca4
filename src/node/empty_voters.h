// Empty voters meet before they format themselves from a container's variables. Those variables are
// the same at every start, so they do not tell a new cluster from one whose disks were lost; only
// the other voters can. Until it has met them, an empty voter listens on its controller port and
// greets whoever connects. A node that runs, of Moldau or Kafka, never speaks first.
//
// A voter that has formatted itself for a new cluster is a founder. It goes on greeting, also after
// a restart, until all are founders, and only then opens its metadata log. So a founder that greets
// has never voted and counts as empty, and a node that runs proves that an empty one has lost its
// disk. A majority of founders would not do: if one of them lost its disk, the rest could elect
// nobody, and the voters that were late could no longer tell that the cluster is new. One loop.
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
  std::vector<NamedNode> others;  // each with its id
  bool is_static = false;         // the quorum: an empty node is then a voter, whatever it finds
  bool is_founder = false;        // this node is formatted, and has never run
  std::string remedy;             // a sentence for the log, while the node waits
};

// kFormatted: so many are formatted that the empty ones cannot elect one of themselves.
// A founder gets only that, or kStopped.
enum class MetVoters : std::uint8_t { kAllEmpty, kFormatted, kStopped };

// Waits as long as it takes. The error is a sentence.
[[nodiscard]] rt::Task<std::expected<MetVoters, std::string>> meet_voters(rt::Loop* loop,
                                                                          VoterMeeting meeting,
                                                                          rt::StopToken token);

}  // namespace moldau::broker
