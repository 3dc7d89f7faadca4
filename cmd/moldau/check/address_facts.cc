// Dials addresses, and notes who responds.
#include "cmd/moldau/check/address_facts.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <list>
#include <utility>

#include "rt/scope.h"
#include "rt/sleep.h"
#include "wire/api_versions_request.h"
#include "wire/metadata_request.h"

namespace moldau::cmd {
namespace {

// A balancer that takes its nodes in turn shows up to so many.
constexpr int kDialsPerBalancer = 12;
constexpr base::Duration kDialTimeMax = std::chrono::seconds(5);
// Below the time for which a listener waits for a PROXY header.
constexpr base::Duration kHangupWait = std::chrono::seconds(1);
// KIP-1242: a client says which broker it means.
constexpr std::int16_t kMeansBrokerVersion = 5;

struct DialledAddress {
  rt::Endpoint endpoint;
  AddressFacts facts;
  wire::MetadataResponse metadata;  // the first
};

rt::Task<> close_after_wait(rt::Loop* loop, rt::Connection* connection, bool* waited,
                            rt::StopToken token) {
  *waited = co_await rt::sleep_for(*loop, kHangupWait, token);
  connection->close();
}

// Nothing when there is no connection.
rt::Task<std::optional<bool>> stays_open(rt::Loop* loop, rt::Endpoint endpoint, std::string sent) {
  const auto connection = co_await loop->net().connect(std::move(endpoint), kDialTimeMax, {});
  if (!connection) co_return std::nullopt;
  bool waited = false;
  rt::Scope scope(*loop);
  scope.spawn(close_after_wait(loop, connection->get(), &waited, scope.token()));
  if (!sent.empty()) static_cast<void>(co_await (*connection)->send(base::as_bytes(sent)));
  std::array<std::byte, 1> byte{};
  static_cast<void>(co_await (*connection)->receive(byte));
  co_await scope.stop_and_join();
  co_return waited;
}

rt::Task<AddressFacts::Hangup> hangup_at(rt::Loop* loop, rt::Endpoint endpoint) {
  using Hangup = AddressFacts::Hangup;
  const std::optional<bool> silent = co_await stays_open(loop, endpoint, "");
  if (!silent) co_return Hangup::kUnknown;
  if (!*silent) co_return Hangup::kAtOnce;
  // This header names no client, so it claims nobody's address.
  const std::optional<bool> headed = co_await stays_open(loop, endpoint, "PROXY UNKNOWN\r\n");
  co_return headed.value_or(false) ? Hangup::kUnlessProxyHeader : Hangup::kUnknown;
}

rt::Task<client::ClientResult<void>> ask_who_responds(client::Channel* channel,
                                                      DialledAddress* dialled) {
  AddressFacts* facts = &dialled->facts;
  wire::MetadataRequest no_topics;
  no_topics.topics.emplace();
  auto metadata = CO_TRY(co_await channel->call<wire::MetadataResponse>(std::move(no_topics)));
  const std::string cluster = metadata.cluster_id.value_or("");
  if (facts->clusters.empty()) dialled->metadata = std::move(metadata);
  facts->clusters.insert(cluster);
  if (!channel->common_version(wire::ApiKey::kApiVersions, kMeansBrokerVersion,
                               kMeansBrokerVersion)) {
    // Every broker that can stand in for others knows that version.
    facts->wrong_broker = facts->wrong_broker || facts->advertisers.size() > 1;
    co_return {};
  }
  for (const base::BrokerId meant : facts->advertisers) {
    wire::ApiVersionsRequest request;
    request.client_software_name = "moldau";
    request.client_software_version = MOLDAU_VERSION;
    request.cluster_id = cluster;
    request.node_id = meant;
    const auto response = CO_TRY(co_await channel->call_at<wire::ApiVersionsResponse>(
        std::move(request), kMeansBrokerVersion));
    if (response.error_code != wire::ErrorCode::kRebootstrapRequired) continue;
    facts->wrong_broker = true;
    break;
  }
  co_return {};
}

rt::Task<> dial_address(rt::Loop* loop, client::ChannelOptions options, DialledAddress* dialled,
                        int times) {
  AddressFacts* facts = &dialled->facts;
  for (int i = 0; i < times && facts->failure.empty(); ++i) {
    auto channel = co_await client::Channel::connect(*loop, dialled->endpoint, options);
    client::ClientResult<void> asked;
    if (channel) {
      asked = co_await ask_who_responds(channel->get(), dialled);
      co_await (*channel)->close_and_join();
    }
    if (channel && asked) continue;
    const client::ClientError error = channel ? asked.error() : channel.error();
    facts->failure = error.message;
    const bool hung_up =
        !channel && error.kind == client::ClientErrorKind::kConnection && !error.connect_failed;
    if (hung_up) facts->hangup = co_await hangup_at(loop, dialled->endpoint);
  }
}

DialledAddress& entry_for(std::list<DialledAddress>& all, const rt::Endpoint& endpoint) {
  const auto found = std::ranges::find(all, endpoint, &DialledAddress::endpoint);
  if (found != all.end()) return *found;
  DialledAddress& added = all.emplace_back();
  added.endpoint = endpoint;
  added.facts.address = endpoint.to_string();
  return added;
}

}  // namespace

rt::Task<std::vector<AddressFacts>> address_facts(rt::Loop* loop, client::ClusterOptions options) {
  client::ChannelOptions channel = options.channel;
  channel.connect_timeout = std::min(channel.connect_timeout, kDialTimeMax);
  channel.request_timeout = std::min(channel.request_timeout, kDialTimeMax);
  std::list<DialledAddress> all;
  rt::Scope scope(*loop);
  for (const rt::Endpoint& endpoint : options.bootstrap) entry_for(all, endpoint);
  for (DialledAddress& each : all) {
    each.facts.bootstrap = true;
    scope.spawn(dial_address(loop, channel, &each, kDialsPerBalancer));
  }
  co_await scope.join();
  const auto first =
      std::ranges::find_if(all, [](const auto& each) { return !each.facts.clusters.empty(); });
  if (first != all.end()) {
    for (const auto& broker : first->metadata.brokers) {
      const rt::Endpoint endpoint{.host = broker.host,
                                  .port = static_cast<std::uint16_t>(broker.port)};
      entry_for(all, endpoint).facts.advertisers.push_back(broker.node_id);
    }
  }
  for (DialledAddress& each : all) {
    if (each.facts.advertisers.empty()) continue;
    // One broker's own address, if it is what it says, needs no more than two.
    const bool own = each.facts.advertisers.size() == 1 && first->metadata.brokers.size() > 1;
    scope.spawn(dial_address(loop, channel, &each, own ? 2 : kDialsPerBalancer));
  }
  co_await scope.join();
  std::vector<AddressFacts> facts;
  for (DialledAddress& each : all) facts.push_back(std::move(each.facts));
  co_return facts;
}

}  // namespace moldau::cmd
