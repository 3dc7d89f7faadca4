// Routing says which node serves an API when its request arrives on a listener with
// moldau.routing=any. It is a column of the API table; the module gateway acts on it. Any loop.
#pragma once

#include <cstdint>

namespace moldau::broker {

enum class Routing : std::uint8_t {
  kUndecided,    // a test refuses this
  kEntry,        // the node that the connection landed on
  kView,         // the same; the response names nodes or addresses, and is rewritten
  kController,   // the entry forwards it, as on every listener
  kLeader,       // the leader of each partition
  kGroup,        // the coordinator of each group
  kTransaction,  // the coordinator of each transactional id
  kNamedNode,    // the node that each resource or directory names
  kAllNodes,     // the node that the client meant; all nodes if the client does not tell
  kRefused,      // only nodes send it
};

}  // namespace moldau::broker
