// QuorumConnections is the QuorumChannel of a real node: it sends Raft's requests over the network.
// A connection carries one request at a time, and a request that finds no free connection opens
// another. So a long poll delays no vote, and a request that the Raft core has abandoned delays no
// later one. The number of connections is bounded, because the core sends one request to a peer in
// each state, and each ends within the request timeout. An instance is used on one loop.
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
  std::string listener;  // The name of the peers' listener to connect to.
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
  [[nodiscard]] QuorumTraffic traffic() const override { return traffic_; }
  // Closes the connections. Call it after the last send() has ended.
  rt::Task<> close();

 private:
  using Result = std::expected<raft::Response, raft::RpcFailure>;
  // The size limit of a connection's first fetch. The Raft core abandons a request at its timeout,
  // even while the response is still arriving. So a connection fetches little at first, and doubles
  // the limit after each quick response.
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
  QuorumTraffic traffic_;
  std::vector<Connection> idle_;  // The free connections, least recently used first.
};

}  // namespace moldau::broker
