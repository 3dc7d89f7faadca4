// A link's settings as those of a client, and the offsets at its source.
#include "linker/source.h"

#include <chrono>
#include <map>
#include <utility>

#include "base/base64.h"
#include "base/result.h"
#include "client/list_offsets.h"
#include "client/login.h"
#include "linker/key_file.h"
#include "replication/own_cluster.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/fetch_request.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

using namespace std::chrono_literals;

// Everything is tried again in the next round, so no call has to be patient.
void set_link_timeouts(client::ClusterOptions& options) {
  options.channel.connect_timeout = 5s;
  options.channel.request_timeout = 20s;
  options.call_timeout = 5s;
  options.patience = 1s;
}

std::optional<std::string> optional_setting(const links::LinkSpec& link, std::string_view key) {
  const auto at = link.settings.find(key);
  return at == link.settings.end() ? std::nullopt : std::optional(at->second);
}

std::optional<rt::TlsStore> store_in(const links::LinkSpec& link, std::string_view key,
                                     std::string_view what) {
  if (link.get(key).empty()) return std::nullopt;
  return rt::TlsStore{.setting = "the link's " + std::string(what),
                      .path = {},
                      .content = base::from_base64(link.get(key)).value_or(""),
                      .password = optional_setting(
                          link, std::string(key) + std::string(wire::link_setting::kPassword))};
}

rt::TlsSettings tls_of(const links::LinkSpec& link) {
  namespace setting = wire::link_setting;
  rt::TlsSettings tls;
  tls.trust = store_in(link, setting::kTlsTrust, "authorities");
  tls.identity = store_in(link, setting::kTlsIdentity, "certificate");
  tls.key = store_in(link, setting::kTlsKey, "key");
  tls.key_password = optional_setting(link, setting::kTlsKeySecret);
  tls.check_host = !link.is_on(setting::kTlsAnyHost);
  return tls;
}

std::expected<std::shared_ptr<const client::Login>, std::string> login_of(
    const links::LinkSpec& link) {
  const auto first = link.settings.lower_bound("sasl.");
  if (first == link.settings.end() || !first->first.starts_with("sasl.")) return nullptr;
  security::SaslLogin login = TRY(
      security::sasl_login_of([&](std::string_view key) { return optional_setting(link, key); }));
  // Else whoever may create a link could log in as the broker, here or at any other service.
  if (login.kerberos && login.kerberos->who.keytab_content.empty()) {
    return std::unexpected(
        "A link uses no keytab and no ticket cache of the brokers. Name a keytab in the file of "
        "--source-config, and the command sends its content.");
  }
  if (const auto& provider = login.token_request) {
    // Else whoever may create a link could have any file of a broker sent to an address of theirs.
    const bool reads_files = provider->url.scheme == security::ProviderUrl::Scheme::kFile ||
                             std::ranges::any_of(provider->tls, [](const auto& option) {
                               return option.first.ends_with(".location");
                             });
    if (reads_files) {
      return std::unexpected(
          "A link reads no files on the brokers. Give it the token itself, or an https: endpoint.");
    }
  }
  return std::make_shared<const client::Login>(std::move(login), "link " + link.name);
}

void take_offsets(client::Cluster& cluster, const client::ListedOffsets& listed, bool by_time,
                  links::EndsByTopic& found) {
  for (const auto& [id, told] : listed) {
    if (!told && told.error().code == wire::ErrorCode::kUnknownLeaderEpoch) {
      cluster.accept_older_epochs(id.topic);
    }
    const auto offsets = found.find(id.topic);
    const auto index = static_cast<std::size_t>(id.partition.value());
    if (!told || offsets == found.end() || index >= offsets->second.size()) continue;
    const bool has_none = by_time && told->offset == base::kNoOffset;
    offsets->second[index] = has_none ? base::Offset(INT64_MAX) : told->offset;
  }
}

}  // namespace

rt::Task<std::expected<client::ClusterOptions, std::string>> source_options(
    rt::Loop* loop, const config::BrokerConfig* node, links::LinkSpec link,
    config::LinkCaller caller) {
  link = CO_TRY(co_await decrypt_link(loop, node, std::move(link)));
  client::ClusterOptions options;
  set_link_timeouts(options);
  options.channel.client_id = caller.client_id();
  const std::vector<links::Address> addresses = CO_TRY(link.source());
  for (const links::Address& address : addresses) {
    options.bootstrap.push_back({.host = address.host, .port = address.port});
  }
  options.channel.security.sasl = CO_TRY(login_of(link));
  if (link.is_on(wire::link_setting::kTls)) {
    client::ChannelSecurity* security = &options.channel.security;
    security->stores = std::make_shared<client::HeldTls>(
        client::hold_tls("link " + link.name, tls_of(link), std::chrono::hours(1)));
    security->tls = CO_TRY(co_await client::current_tls(loop, *security->stores, {}));
  }
  co_return options;
}

std::optional<client::ClusterOptions> own_options(broker::ReplicaManager& replicas) {
  std::optional<client::ClusterOptions> options = broker::own_cluster_options(replicas, "linker");
  if (options) set_link_timeouts(*options);
  return options;
}

client::Cluster* LocalClient::get() {
  if (closed_) return nullptr;
  if (cluster_ != nullptr) return cluster_.get();
  if (std::optional<client::ClusterOptions> options = own_options(*replicas_)) {
    cluster_ = std::make_unique<client::Cluster>(replicas_->loop(), std::move(*options));
  }
  return cluster_.get();
}

rt::Task<> LocalClient::close() {
  closed_ = true;
  if (cluster_ != nullptr) co_await cluster_->close();
}

ShortLivedClient::ShortLivedClient(rt::Loop& loop, client::ClusterOptions options,
                                   base::Duration time)
    : cluster_(loop, std::move(options)), deadline_(loop.now() + time), scope_(loop) {
  scope_.spawn(close_at_deadline());
}

rt::Task<> ShortLivedClient::close_at_deadline() {
  while (cluster_.loop().now() < deadline_ && !scope_.stop_requested()) {
    co_await rt::sleep_until(cluster_.loop(), deadline_, scope_.token());
  }
  co_await cluster_.close();
}

rt::Task<> ShortLivedClient::close() { co_await scope_.stop_and_join(); }

rt::Task<std::int64_t> size_on_disk(client::Cluster* cluster, base::BrokerId broker,
                                    base::TopicPartition id) {
  wire::DescribeLogDirsRequest request;
  request.topics.emplace().push_back({.topic = id.topic, .partitions = {id.partition}});
  const auto told =
      co_await cluster->call_broker<wire::DescribeLogDirsResponse>(broker, std::move(request));
  std::int64_t bytes = -1;
  if (!told) co_return bytes;
  for (const auto& directory : told->results) {
    for (const auto& topic : directory.topics) {
      for (const auto& partition : topic.partitions)
        bytes = std::max(bytes, partition.partition_size);
    }
  }
  co_return bytes;
}

rt::Task<links::EndsByTopic> offsets_at(client::Cluster* cluster,
                                        std::vector<base::TopicName> topics, Edge edge,
                                        std::map<base::TopicName, base::Timestamp> since) {
  links::EndsByTopic found;
  const base::Timestamp of_edge =
      edge == Edge::kStart ? wire::kEarliestTimestamp : wire::kLatestTimestamp;
  client::QueriesByLeader queries;
  for (const base::TopicName& name : topics) {
    const client::TopicInfo* info = cluster->cached_topic(name);
    if (info == nullptr) continue;
    found[name].assign(info->partitions.size(), base::kNoOffset);
    for (std::size_t i = 0; i < info->partitions.size(); ++i) {
      if (info->partitions[i].leader == base::kNoBroker) continue;
      queries[info->partitions[i].leader].push_back(
          {.partition = {name, base::PartitionIndex(static_cast<std::int32_t>(i))},
           .timestamp = since.contains(name) ? since.at(name) : of_edge,
           .leader_epoch = info->partitions[i].leader_epoch});
    }
  }
  const auto listed =
      co_await client::list_offsets(cluster, std::move(queries), edge == Edge::kStableEnd);
  take_offsets(*cluster, listed, !since.empty(), found);
  co_return found;
}

rt::Task<std::expected<links::Batches, std::string>> fetch_batches(client::Cluster* cluster,
                                                                   WantedBatches wanted) {
  const client::TopicInfo* info = cluster->cached_topic(wanted.topic);
  const auto index = static_cast<std::size_t>(wanted.partition.value());
  if (info == nullptr || info->id != wanted.topic_id || index >= info->partitions.size() ||
      info->partitions[index].leader == base::kNoBroker) {
    co_return std::unexpected("Its leader is not known.");
  }
  wire::FetchRequest request;
  request.min_bytes = wanted.bytes_min;
  request.max_bytes = wanted.bytes_max;
  request.topics.emplace_back().topic = wanted.topic;
  auto& asked = request.topics.back().partitions.emplace_back();
  asked.partition = wanted.partition;
  asked.current_leader_epoch = info->partitions[index].leader_epoch;
  asked.fetch_offset = wanted.from;
  asked.partition_max_bytes = wanted.bytes_max;
  co_return batches_in(co_await cluster->call_broker<wire::FetchResponse>(
      info->partitions[index].leader, std::move(request), wire::kFetchByNameVersion));
}

std::expected<links::Batches, std::string> batches_in(
    const client::ClientResult<wire::FetchResponse>& response) {
  if (!response) return std::unexpected(response.error().message);
  if (response->responses.empty() || response->responses.front().partitions.empty()) {
    return std::unexpected("Its leader responds without it.");
  }
  const auto& data = response->responses.front().partitions.front();
  if (data.error_code != wire::ErrorCode::kNone) {
    return std::unexpected("Its leader responds with " + wire::to_string(data.error_code) + ".");
  }
  return links::whole_batches(data.records.value_or(base::ByteChain()));
}

}  // namespace moldau::linker
