#include "quorum/quorum_connections.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "metadata/metadata_version.h"
#include "metadata/node_kind.h"
#include "quorum/feature_levels.h"
#include "raft/wire_messages.h"
#include "raft/wire_voters.h"
#include "rt/sleep.h"
#include "rt/stop.h"

namespace moldau::broker {
namespace {

// Two for each peer of the largest quorum, and some to spare.
constexpr std::size_t kIdleConnectionsMax = 16;
// Followers talk to each other only in elections. The machine at the other end may have vanished
// since the last one, and an election should not wait to find that out.
constexpr base::Duration kIdleTimeMax = std::chrono::seconds(5);
// The core asks again within milliseconds, which a name server should not have to bear.
constexpr base::Duration kUnreachablePause = std::chrono::milliseconds(100);
constexpr std::int16_t kPreVoteFrom = 2;

template <class WireResponse, class Message>
rt::Task<std::expected<raft::Response, raft::RpcFailure>> call_for_change(client::Channel* channel,
                                                                          Message message,
                                                                          base::Instant deadline) {
  const auto response =
      co_await channel->call<WireResponse>(std::move(message), Message::kStableVersion, deadline);
  if (!response) {
    co_return std::unexpected(response.error().kind == client::ClientErrorKind::kUnsupported
                                  ? raft::RpcFailure::kUnsupportedVersion
                                  : raft::RpcFailure::kUnreachable);
  }
  raft::VoterChangeResponse taken{.error = response->error_code};
  if constexpr (requires { response->error_message; }) {
    taken.message = response->error_message.value_or("");
  }
  co_return raft::Response(std::move(taken));
}

// True when it is a fetch that asked for more.
bool limit_fetch(raft::Request& request, std::uint32_t bytes) {
  return std::visit(
      [bytes](auto& asked) {
        if constexpr (requires { asked.bytes_max; }) {
          return std::exchange(asked.bytes_max, std::min(asked.bytes_max, bytes)) > bytes;
        }
        return false;
      },
      request);
}

bool denies_quorum_role(const std::expected<raft::Response, raft::RpcFailure>& result) {
  if (!result) return true;
  return std::visit([](const auto& response) { return denies_role(response.error); }, *result);
}

}  // namespace

rt::Task<QuorumConnections::Result> QuorumConnections::change_voters(
    client::Channel* channel, raft::VoterChangeRequest change, base::Instant deadline) {
  const std::string& cluster = options_.settings.cluster_id;
  if (change.kind == raft::VoterChangeRequest::Kind::kAdd) {
    co_return co_await call_for_change<wire::AddRaftVoterResponse>(
        channel, raft::add_request(change, cluster), deadline);
  }
  if (change.kind == raft::VoterChangeRequest::Kind::kRemove) {
    co_return co_await call_for_change<wire::RemoveRaftVoterResponse>(
        channel, raft::remove_request(change, cluster), deadline);
  }
  co_return co_await call_for_change<wire::UpdateRaftVoterResponse>(
      channel, raft::update_request(change, cluster), deadline);
}

rt::Task<std::expected<raft::KRaftVersionRange, std::string>> QuorumConnections::kraft_versions(
    raft::HostPort address, rt::StopToken token) {
  const auto channel =
      co_await dialer_.connect({.endpoint = {.host = address.host, .port = address.port}}, token);
  if (!channel) co_return std::unexpected(channel.error().message);
  raft::KRaftVersionRange range;
  for (const auto& feature : (*channel)->api_versions().supported_features) {
    if (feature.name == metadata::kKraftVersionFeature) {
      range = {.min = feature.min_version, .max = feature.max_version};
    }
  }
  const bool votes = (*channel)->common_version(wire::ApiKey::kVote, 0, kPreVoteFrom).has_value();
  co_await (*channel)->close_and_join();
  if (!votes) co_return std::unexpected("its address is not that of a controller listener");
  co_return range;
}

template <class WireResponse, class Request>
rt::Task<QuorumConnections::Result> QuorumConnections::exchange(client::Channel* channel,
                                                                Request request,
                                                                base::Instant deadline) {
  auto message = raft::give_request(request, options_.settings.cluster_id);
  using Message = decltype(message);
  std::int16_t oldest = Message::kMinVersion;
  if constexpr (std::is_same_v<Request, raft::VoteRequest>) {
    if (request.pre_vote) oldest = kPreVoteFrom;
  }
  const auto version = channel->common_version(Message::kApiKey, oldest, Message::kStableVersion);
  if (!version) co_return std::unexpected(raft::RpcFailure::kUnsupportedVersion);
  ++traffic_.requests;
  traffic_.sent_bytes += encoded_size(message, *version);
  const auto response =
      co_await channel->call_at<WireResponse>(std::move(message), *version, deadline);
  if (!response) co_return std::unexpected(raft::RpcFailure::kUnreachable);
  ++traffic_.responses;
  traffic_.received_bytes += encoded_size(*response, *version);
  auto taken = raft::take_response(*response, options_.listener);
  if (!taken) co_return std::unexpected(taken.error());
  co_return raft::Response(std::move(*taken));
}

rt::Task<QuorumConnections::Result> QuorumConnections::exchange_any(client::Channel* channel,
                                                                    raft::Request request,
                                                                    base::Instant deadline,
                                                                    rt::StopToken token) {
  const rt::CloseOnStop guard(*channel, token);
  if (const auto* own = std::get_if<raft::VoteRequest>(&request)) {
    co_return co_await exchange<wire::VoteResponse>(channel, *own, deadline);
  }
  if (const auto* own = std::get_if<raft::BeginQuorumEpochRequest>(&request)) {
    co_return co_await exchange<wire::BeginQuorumEpochResponse>(channel, *own, deadline);
  }
  if (const auto* own = std::get_if<raft::EndQuorumEpochRequest>(&request)) {
    co_return co_await exchange<wire::EndQuorumEpochResponse>(channel, *own, deadline);
  }
  if (const auto* own = std::get_if<raft::VoterChangeRequest>(&request)) {
    co_return co_await change_voters(channel, *own, deadline);
  }
  if (const auto* own = std::get_if<raft::FetchSnapshotRequest>(&request)) {
    co_return co_await exchange<wire::FetchSnapshotResponse>(channel, *own, deadline);
  }
  co_return co_await exchange<wire::FetchResponse>(channel, std::get<raft::FetchRequest>(request),
                                                   deadline);
}

rt::Task<QuorumConnections::Result> QuorumConnections::send(raft::Send request,
                                                            rt::StopToken token) {
  const base::Duration timeout = dialer_.timeouts().silence.max;
  const base::Instant deadline = loop_->now() + timeout;
  const Peer peer{.id = request.to,
                  .endpoint = {.host = request.address.host, .port = request.address.port}};
  auto taken = co_await take(peer, token);
  if (!taken) {
    if (taken.error().refused) co_return std::unexpected(raft::RpcFailure::kNobodyListens);
    co_await rt::sleep_for(*loop_, kUnreachablePause, token);
    co_return std::unexpected(taken.error().code == wire::ErrorCode::kRebootstrapRequired
                                  ? raft::RpcFailure::kOtherNode
                                  : raft::RpcFailure::kUnreachable);
  }
  const bool limited = limit_fetch(request.request, taken->fetch_bytes_max);
  const base::Instant began = loop_->now();
  const Result result =
      co_await exchange_any(taken->channel.get(), std::move(request.request), deadline, token);
  if (limited && result && loop_->now() - began < timeout / 2) taken->fetch_bytes_max *= 2;
  if (taken->channel->closed()) {
    // What ended this connection has likely ended the idle ones too, perhaps without a word.
    for (const Connection& idle : idle_) {
      if (idle.peer == peer) idle.channel->close();
    }
  } else if (taken->denials.last_too_long(denies_quorum_role(result), loop_->now())) {
    dialer_.drop_denied(peer, *taken->channel);
  }
  co_await put_back(std::move(*taken));
  co_return result;
}

rt::Task<client::ClientResult<QuorumConnections::Connection>> QuorumConnections::take(
    Peer peer, rt::StopToken token) {
  for (;;) {
    const auto found = std::ranges::find(idle_, peer, &Connection::peer);
    if (found == idle_.end()) break;
    Connection idle = std::move(*found);
    idle_.erase(found);
    if (!idle.channel->closed() && loop_->now() - idle.last_used < kIdleTimeMax) co_return idle;
    co_await idle.channel->close_and_join();
  }
  auto channel = CO_TRY(co_await dialer_.connect(peer, token));
  // This node neither follows an old release nor counts on its vote. QuorumCheck reports it.
  if (is_of_old_release(channel->api_versions())) {
    co_await channel->close_and_join();
    co_return client::fail(client::ClientErrorKind::kUnsupported,
                           metadata::old_release_error(peer.endpoint.to_string()));
  }
  co_return Connection{.peer = std::move(peer), .channel = std::move(channel)};
}

rt::Task<> QuorumConnections::put_back(Connection connection) {
  if (!connection.channel->closed()) {
    connection.last_used = loop_->now();
    idle_.push_back(std::move(connection));
    if (idle_.size() <= kIdleConnectionsMax) co_return;
    connection = std::move(idle_.front());
    idle_.erase(idle_.begin());
  }
  co_await connection.channel->close_and_join();
}

rt::Task<> QuorumConnections::close() {
  for (const Connection& idle : std::exchange(idle_, {})) co_await idle.channel->close_and_join();
}

}  // namespace moldau::broker
