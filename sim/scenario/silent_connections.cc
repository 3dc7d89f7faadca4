// Which requests make their connection go silent, and for how long.
#include "sim/scenario/silent_connections.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <utility>

#include "base/trace.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// The more often nodes send a request, the more seldom it is hit.
constexpr std::array<std::pair<wire::ApiKey, std::uint64_t>, 11> kSilencedOnceIn = {{
    {wire::ApiKey::kFetch, 2'000},
    {wire::ApiKey::kBrokerHeartbeat, 100},
    {wire::ApiKey::kApiVersions, 50},
    {wire::ApiKey::kAddPartitionsToTxn, 100},
    {wire::ApiKey::kWriteTxnMarkers, 100},
    {wire::ApiKey::kEnvelope, 8},
    {wire::ApiKey::kVote, 8},
    {wire::ApiKey::kBeginQuorumEpoch, 8},
    {wire::ApiKey::kBrokerRegistration, 8},
    {wire::ApiKey::kAssignReplicasToDirs, 8},
    {wire::ApiKey::kAlterPartition, 2},
}};

}  // namespace

// It follows the four bytes of the frame's size.
std::optional<wire::ApiKey> api_key_of_frame(base::Bytes frame) {
  constexpr std::size_t kAt = 4;
  if (frame.size() < kAt + 2) return std::nullopt;
  return static_cast<wire::ApiKey>(std::to_integer<int>(frame[kAt]) << 8 |
                                   std::to_integer<int>(frame[kAt + 1]));
}

SilentConnections::SilentConnections(const Servers& servers, base::Rng rng)
    : servers_(&servers), rng_(rng) {
  for (const auto& kind : kSilencedOnceIn) {
    // Changes of the ISR decide who may lead, so they are always among the kinds.
    if (kind.first == wire::ApiKey::kAlterPartition || rng_.chance(1, 4)) once_in_.insert(kind);
  }
  servers.world().silence_connections([this](const Node& from, const Node& to, base::Bytes bytes) {
    return decide(from, to, bytes);
  });
}

SilentConnections::~SilentConnections() { servers_->world().silence_connections({}); }

void SilentConnections::reset_all() {
  calm_until_ = servers_->world().now() + 200ms;
  for (const auto& [from, to] : std::exchange(struck_, {}))
    servers_->world().reset_connections(*from, *to);
}

std::optional<Silence> SilentConnections::decide(const Node& from, const Node& to,
                                                 base::Bytes bytes) {
  const std::optional<wire::ApiKey> key = api_key_of_frame(bytes);
  const auto kind = key ? once_in_.find(*key) : once_in_.end();
  if (kind == once_in_.end() || &from == &to) return std::nullopt;
  if (std::ranges::count(servers_->machines(), &from) == 0) return std::nullopt;
  if (servers_->world().now() < calm_until_ || !rng_.chance(1, kind->second)) return std::nullopt;
  Silence silence{.requests_pass = rng_.chance(1, 4), .ends_by_reset = rng_.chance(2, 3)};
  if (rng_.chance(3, 4)) silence.length = up_to(rng_, one_of<base::Duration>(rng_, {3s, 8s}));
  struck_.emplace_back(&from, &to);
  from.loop(0).mark("silent connection");
  LOG_INFO(from.loop(0).log(), "sim",
           "a connection to {peer} goes silent {when} a request of API {key}, {length}", to.name(),
           silence.requests_pass ? "after" : "before", std::to_underlying(kind->first),
           silence.length ? "for " + std::to_string(*silence.length / 1ms) + " ms" : "for ever");
  return silence;
}

}  // namespace moldau::sim
