// ControllerChannel is the broker's way to the active controller: one channel to its listener,
// opened when first needed and again after it broke or the leader moved. Requests cross it as
// frames, also when controller and broker share a process, so that one node takes the same path as
// many. Lives on loop 0.
#pragma once

#include <utility>

#include "peers/peer_channel.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class ControllerChannel : public PeerChannel {
 public:
  ControllerChannel(rt::Loop& loop, PeerLocator locate, PeerOptions options)
      : PeerChannel(loop, std::move(locate), std::move(options), "no active controller is known") {}

  // The pause before a call is repeated. It ends early when the quorum has news.
  rt::Task<> pause(base::Duration time, rt::StopToken token = {});
  // The quorum may have another leader. Calls to the former one fail at once: it may hang, and
  // a broker that waited for it would be fenced by the new one.
  void follow_leader();

 private:
  rt::Signal leader_changed_{loop()};
};

// One channel for each purpose. A connection serves one request at a time, so on a shared channel a
// flood of admin requests would delay heartbeats until the broker is fenced.
struct ControllerChannels {
  ControllerChannels(rt::Loop& loop, const PeerLocator& locate, const PeerSettings& settings)
      : heartbeats(loop, locate, {PeerPurpose::kHeartbeat, settings}),
        forwarding(loop, locate, {PeerPurpose::kForwarding, settings}),
        alter_partition(loop, locate, {PeerPurpose::kAlterPartition, settings}),
        assignments(loop, locate, {PeerPurpose::kAssignment, settings}) {}
  rt::Task<> close();
  void follow_leader();
  void shut();

  ControllerChannel heartbeats;  // and registrations
  ControllerChannel forwarding;
  ControllerChannel alter_partition;
  ControllerChannel assignments;  // of producer ids, and of replicas to directories
};

}  // namespace moldau::broker
