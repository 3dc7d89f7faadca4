// QuorumChannel carries the core's requests to other replicas. A quorum of one never calls it. It
// connects as needed, picks versions with ApiVersions, and gives up after the request's time. A
// stopped token ends the wait with kUnreachable. Called on the driver's loop.
#pragma once

#include <expected>
#include <string>

#include "quorum/quorum_stats.h"
#include "raft/messages.h"
#include "raft/raft.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

class QuorumChannel {
 public:
  virtual ~QuorumChannel() = default;
  [[nodiscard]] virtual rt::Task<std::expected<raft::Response, raft::RpcFailure>> send(
      raft::Send request, rt::StopToken token) = 0;
  // The range of kraft.version of the controller that listens there, or why it is not known.
  [[nodiscard]] virtual rt::Task<std::expected<raft::KRaftVersionRange, std::string>>
  kraft_versions(raft::HostPort address, rt::StopToken token) = 0;
  [[nodiscard]] virtual QuorumTraffic traffic() const { return {}; }
};

}  // namespace moldau::broker
