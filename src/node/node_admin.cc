#include "node/node_admin.h"

#include <algorithm>
#include <optional>

#include <fmt/core.h>

#include "apis/append.h"
#include "links/description.h"
#include "node/http_access.h"
#include "node/read_topics.h"
#include "rt/call_all.h"
#include "rt/credential.h"
#include "rt/work.h"
#include "wire/registry.h"

namespace moldau::broker {
namespace {

GroupsSnapshot groups_of(Shard& shard) {
  GroupsSnapshot groups;
  GroupHost::Totals totals = shard.groups().resigned();
  shard.groups().for_each([&](const GroupDriver& driver) {
    const auto metrics = driver.metrics();
    if (!metrics) return;
    groups.groups += metrics->groups;
    groups.empty += metrics->groups_empty;
    groups.preparing_rebalance += metrics->groups_preparing_rebalance;
    groups.completing_rebalance += metrics->groups_completing_rebalance;
    groups.stable += metrics->groups_stable;
    groups.consumer_empty += metrics->consumer_groups_empty;
    groups.consumer_assigning += metrics->consumer_groups_assigning;
    groups.consumer_reconciling += metrics->consumer_groups_reconciling;
    groups.consumer_stable += metrics->consumer_groups_stable;
    groups.share_empty += metrics->share_groups_empty;
    groups.share_stable += metrics->share_groups_stable;
    const auto streams = [&](coord::StreamsGroupState state) {
      return metrics->streams_groups.at(static_cast<std::size_t>(state));
    };
    groups.streams_empty += streams(coord::StreamsGroupState::kEmpty);
    groups.streams_not_ready += streams(coord::StreamsGroupState::kNotReady);
    groups.streams_assigning += streams(coord::StreamsGroupState::kAssigning);
    groups.streams_reconciling += streams(coord::StreamsGroupState::kReconciling);
    groups.streams_stable += streams(coord::StreamsGroupState::kStable);
    groups.members += metrics->members;
    groups.offsets += metrics->offsets;
    totals.add(*metrics);
    groups.memory_bytes += metrics->memory_bytes;
  });
  groups.rebalances = totals.rebalances;
  groups.offset_commits = totals.offset_commits;
  groups.share_states = shard.share_coordinators().key_count();
  groups.share_state_records = shard.share_coordinators().records();
  return groups;
}

CoordinatedTransactions coordinated_by(const TransactionHost& host) {
  CoordinatedTransactions transactions{.committed = host.outcomes().committed,
                                       .aborted = host.outcomes().aborted,
                                       .timed_out = host.outcomes().timed_out,
                                       .marker_retries = host.marker_retries()};
  host.for_each([&](const txn::TransactionCoordinator& coordinator) {
    transactions.ids += coordinator.id_count();
    transactions.open += coordinator.open_count();
  });
  return transactions;
}

rt::Task<ShardSnapshot> snapshot_here(Shard& shard, bool has_storage) {
  ShardSnapshot snapshot;
  snapshot.requests = shard.stats();
  if (has_storage) snapshot.storage = shard.log_store().stats();
  snapshot.loop = shard.loop().stats();
  snapshot.partitions = shard.partitions().size();
  snapshot.partitions_opening = shard.partitions().opening();
  snapshot.partitions_waiting = shard.partitions().waiting();
  snapshot.partitions_recovered = shard.partitions().recovery().done;
  snapshot.partitions_to_recover = shard.partitions().recovery().total;
  snapshot.connections = shard.connections();
  snapshot.connections_accepted = shard.connections_accepted();
  snapshot.listeners = shard.listener_stats();
  snapshot.responses_waiting = shard.responses_waiting();
  snapshot.requests_running = shard.requests_running();
  snapshot.requests_parked = shard.requests_parked();
  snapshot.frame_bytes = shard.frame_budget().used();
  snapshot.answer_bytes = shard.answer_budget().used();
  snapshot.fetch_sessions = shard.fetch_sessions().size();
  snapshot.follower_sessions = shard.replicas().follower_sessions().size();
  snapshot.fetch_session_evictions = shard.fetch_sessions().evictions();
  snapshot.fetch_session_bytes = shard.fetch_sessions().memory_bytes();
  snapshot.dialled_links = shard.gateway().tunnel_stats();
  snapshot.served_links = shard.served_tunnels();
  snapshot.groups = groups_of(shard);
  snapshot.transactions = coordinated_by(shard.transactions());
  co_return snapshot;
}

std::string first_address(const metadata::BrokerRegistration* broker) {
  if (broker == nullptr || broker->endpoints.empty()) return {};
  const metadata::Endpoint& first = broker->endpoints.front();
  return first.host.contains(':') ? fmt::format("[{}]:{}", first.host, first.port)
                                  : fmt::format("{}:{}", first.host, first.port);
}

std::size_t count_live_brokers(const Broker& self, const ImagePtr& image) {
  // Without a quorum nobody is fenced, and an alert on this count must not stay silent then.
  if (self.cut_off()) return self.config().is_broker ? 1 : 0;
  std::size_t count = 0;
  for (const auto& [id, broker] : image->brokers()) {
    if (!broker.fenced) ++count;
  }
  return count;
}

std::size_t count_nodes(const metadata::Image& image, const raft::VoterSet& voters) {
  std::size_t count = voters.size();
  for (const auto& [id, broker] : image.brokers()) {
    if (voters.find(id) == nullptr) ++count;
  }
  return count;
}

rt::Task<std::vector<coord::GroupSize>> group_sizes_here(Shard* shard) {
  std::vector<coord::GroupSize> sizes;
  shard->groups().for_each(
      [&](const GroupDriver& driver) { append(sizes, driver.list_sizes(SIZE_MAX)); });
  co_return sizes;
}

}  // namespace

rt::Task<NodeSnapshot> NodeAdmin::snapshot() {
  NodeSnapshot node;
  node.node_id = broker_->node_id();
  node.is_broker = broker_->config().is_broker;
  node.is_controller = broker_->config().is_controller;
  node.cluster_id = broker_->cluster_id();
  node.lifecycle = broker_->config().is_broker ? "starting" : "controller";
  if (const Lifecycle* lifecycle = broker_->maybe_lifecycle()) {
    node.lifecycle = to_string(lifecycle->state());
    node.broker_epoch = lifecycle->broker_epoch();
  }
  if (broker_->has_quorum()) {
    const auto leader = broker_->raft().leader_and_epoch();
    node.quorum_leader = leader.leader.value_or(base::kNoBroker);
    node.quorum_epoch = leader.epoch;
    node.quorum = broker_->raft().stats();
    node.metadata_high_watermark = broker_->raft().high_watermark().value_or(base::kNoOffset);
    node.metadata_end = broker_->raft().next_offset();
  }
  node.metadata_offset = broker_->image_offset();
  const ImagePtr image = broker_->image();
  node.address = first_address(image->broker(node.node_id));
  if (broker_->serving()) node.brokers = count_live_brokers(*broker_, image);
  if (broker_->serving()) node.nodes = count_nodes(*image, broker_->raft().voters());
  if (broker_->serving()) node.unclean_elections = broker_->publisher().unclean_elections();
  node.topics = image->topics().size();
  node.partitions = image->partition_count();
  node.metadata_bytes = image->memory_bytes();
  if (broker_->has_storage()) node.directories = broker_->storage().space();
  rt::CallAll<ShardSnapshot> calls(broker_->loop0());
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    calls.add(broker_->shard(i).loop(), snapshot_here(broker_->shard(i), broker_->has_storage()));
  }
  node.shards = co_await calls;
  node.limits = co_await broker_->limit_uses();
  node.tls = broker_->security().states();
  node.credentials = rt::credential_reports(broker_->loops());
  co_return node;
}

std::size_t NodeAdmin::replicas_behind() const {
  const auto has_self = [self = broker_->node_id()](const auto& brokers) {
    return std::ranges::find(brokers, self) != brokers.end();
  };
  std::size_t behind = 0;
  const ImagePtr image = broker_->image();
  for (const auto& [id, topic] : image->topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (!partition.has_leader() || !has_self(partition.replicas)) continue;
      if (!has_self(partition.isr) && !has_self(partition.adding_replicas)) ++behind;
    }
  }
  return behind;
}

rt::Task<TopicsSnapshot> NodeAdmin::topics() { co_return co_await read_topics(*broker_); }

rt::Task<MetricFamilies> NodeAdmin::feature_metrics() {
  MetricFamilies all;
  for (const auto& feature : broker_->features()) append(all, co_await feature->metrics());
  co_return all;
}

rt::Task<CheckInputs> NodeAdmin::check_inputs() {
  if (!broker_->serving()) co_return CheckInputs{};
  CheckInputs inputs{.image = broker_->image(), .settings = broker_->publisher().layers()};
  const auto& log = broker_->config().log;
  for (const std::string& dir : log.dirs) inputs.log_dirs.push_back(log.absolute_path(dir));
  // It reads the settings of every topic, which would hold the loop up.
  inputs.residency = co_await rt::run_work(
      broker_->loop0(), [image = inputs.image] { return links::describe_copies(*image, false); });
  co_return inputs;
}

rt::Task<DiskSpaces> NodeAdmin::disk_spaces() {
  DiskSpaces spaces;
  if (!broker_->has_storage()) co_return spaces;
  // A disk that hangs keeps a thread for each question, and the other disks need those threads.
  if (std::exchange(asks_disks_, true)) co_return last_spaces_;
  for (const storage::DirectorySpace& directory : broker_->storage().space()) {
    if (!directory.offline.empty()) continue;
    const auto space = co_await broker_->loop0().disk().space(directory.path);
    if (space) spaces[directory.path] = *space;
  }
  asks_disks_ = false;
  last_spaces_ = spaces;
  co_return spaces;
}

rt::Task<HttpAdmission> NodeAdmin::admit(HttpCaller caller, std::vector<HttpRight> rights) {
  co_return co_await admit_http(broker_, std::move(caller), std::move(rights));
}

rt::Task<MetricsAdmission> NodeAdmin::admit_to_metrics(HttpCaller caller) {
  co_return co_await broker::admit_to_metrics(broker_, std::move(caller));
}

void NodeAdmin::count_time(const LocalClient& who, base::Duration spent) {
  const ListenerInfo door;
  const RequestContext context{
      .listener = &door, .principal = who.principal, .client_id = who.client_id};
  Quotas& quotas = broker_->shard(0).quotas();
  if (const auto owner = quotas.owner_of_time(context)) quotas.add_time(*owner, spent);
}

void NodeAdmin::audit_tls_login(rt::Loop& loop, std::string_view listener, const LocalClient& who,
                                std::string_view failure) {
  ListenerInfo door;
  door.name = listener;
  RequestContext context;
  context.listener = &door;
  context.principal = who.principal;
  context.peer = who.peer;
  broker_->shard(loop.index()).audit().login(context, "SSL", failure);
}

std::uint64_t NodeAdmin::logins_version() const { return broker_->logins().version(); }

std::optional<client::ClusterOptions> NodeAdmin::client_options(rt::Loop& loop,
                                                                const LocalClient& who) {
  if (!broker_->config().is_broker) return std::nullopt;
  return broker_->shard(loop.index()).gateway().local_clients().options(who);
}

base::Timestamp NodeAdmin::stamp_time(const rt::Loop& on) const { return on.time_bounds().stamp; }

std::size_t NodeAdmin::batch_bytes_max(const base::TopicName& topic) {
  const ImagePtr image = broker_->image();
  MetadataPublisher& publisher = broker_->publisher();
  const metadata::Topic* known = image->topic(topic.view());
  return static_cast<std::size_t>(
      known != nullptr ? publisher.topic_config(*known)->message_bytes_max
                       : config::resolve_topic(publisher.layers(), {}).message_bytes_max);
}

rt::Task<GroupLags> NodeAdmin::group_lags() {
  if (!broker_->serving()) co_return GroupLags{};
  GroupLags groups = co_await group_lag_.read();
  rt::CallAll<std::vector<coord::GroupSize>> calls(broker_->loop0());
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    calls.add(broker_->shard(i).loop(), group_sizes_here(&broker_->shard(i)));
  }
  // Groups with a lag come first, since their dangers depend on their members.
  for (const GroupLag& lag : groups.lags) groups.members.try_emplace(lag.group, 0);
  for (const std::vector<coord::GroupSize>& sizes : co_await calls) {
    for (const coord::GroupSize& size : sizes) {
      if (groups.members.size() < kGroupLagsMax || groups.members.contains(size.group)) {
        groups.members[size.group] = size.members;
      }
    }
  }
  co_return groups;
}

std::string_view NodeAdmin::api_name(std::int16_t key) const {
  const wire::ApiInfo* info = wire::find_api(key);
  return info == nullptr ? std::string_view() : info->name;
}

}  // namespace moldau::broker
