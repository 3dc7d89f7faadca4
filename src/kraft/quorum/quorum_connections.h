// QuorumConnections is the QuorumChannel of a real node. A connection carries one request at a
// time, and a request that finds none free opens another. So a long poll delays no vote, and a
// request that the core has given up on delays no later one. The core's rules bound their number:
// one request a peer in each state, and each ends within the request timeout. One loop.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "client/channel.h"
#include "peers/peer_dialer.h"
#include "peers/role_denial.h"
#include "quorum/quorum_channel.h"
#include "rt/loop.h"

namespace moldau::broker {

struct QuorumConnectionOptions {
  std::string listener;  // the name of the listener that peers are dialled on
  PeerSettings settings;
};

class QuorumConnections final : public QuorumChannel {
 public:
  QuorumConnections(rt::Loop& loop, QuorumConnectionOptions options)
      : loop_(&loop),
        options_(std::move(options)),
        dialer_(loop, {PeerPurpose::kQuorum, options_.settings}) {}

  rt::Task<std::expected<raft::Response, raft::RpcFailure>> send(raft::Send request,
                                                                 rt::StopToken token) override;
  rt::Task<std::expected<raft::KRaftVersionRange, std::string>> kraft_versions(
      raft::HostPort address, rt::StopToken token) override;
  // After the last send() has ended.
  rt::Task<> close();

 private:
  using Result = std::expected<raft::Response, raft::RpcFailure>;
  // The core gives a request up at its timeout, however steadily the response arrives. So a
  // connection fetches little at first, and twice as much after each quick response.
  static constexpr std::uint32_t kFirstFetchBytes = 64 << 10;

  struct Connection {
    Peer peer;
    std::unique_ptr<client::Channel> channel;
    RoleDenials denials = {};
    base::Instant last_used = {};
    std::uint32_t fetch_bytes_max = kFirstFetchBytes;
  };

  rt::Task<client::ClientResult<Connection>> take(Peer peer, rt::StopToken token);
  rt::Task<> put_back(Connection connection);
  rt::Task<Result> exchange_any(client::Channel* channel, raft::Request request,
                                base::Instant deadline, rt::StopToken token);
  rt::Task<Result> change_voters(client::Channel* channel, raft::VoterChangeRequest change,
                                 base::Instant deadline);
  template <class WireResponse, class Request>
  rt::Task<Result> exchange(client::Channel* channel, Request request, base::Instant deadline);

  rt::Loop* loop_;
  QuorumConnectionOptions options_;
  PeerDialer dialer_;
  std::vector<Connection> idle_;  // the one that was used longest ago first
};

}  // namespace moldau::broker
