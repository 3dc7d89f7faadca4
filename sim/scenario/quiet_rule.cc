// A new client visits the cluster, with a topic that has a partition for each broker.
#include "sim/scenario/quiet_rule.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "base/trace.h"
#include "replication/route.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/served_topic.h"
#include "sim/scenario/servers.h"
#include "sim/scenario/short_clients.h"
#include "sim_runtime/file_system.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Of the topic, the group and the transactional id. No link's pattern has it.
constexpr const char* kQuietName = "quiet.1";
constexpr base::Milliseconds64 kQuietRetention = 24h;
constexpr base::Duration kQuietPatience = 1min;
constexpr base::Duration kQuietLookEvery = 50ms;
// The clocks leap over a longer interval of retention, once in this time.
constexpr base::Duration kQuietWaitMax = 15s;

// What refuses the clients of other topics than ours, or stops their retention.
constexpr std::array kUnquietFindings = {
    broker::HealthKind::kDirectoryOffline,   broker::HealthKind::kDiskFull,
    broker::HealthKind::kPartitionNotServed, broker::HealthKind::kPartitionReadOnly,
    broker::HealthKind::kCoordinatorFailed,  broker::HealthKind::kCleanupSuspended};

class QuietVisit {
 public:
  QuietVisit(const ClusterNodes& nodes, std::vector<rt::Endpoint> bootstrap)
      : nodes_(nodes),
        world_(&nodes.front()->machine().simulation()),
        machine_(&world_->add_node({.name = "quiet", .loops = 1})),
        client_(machine_->loop(0), {.bootstrap = std::move(bootstrap),
                                    .backoff_min = 10ms,
                                    .call_timeout = kQuietPatience,
                                    .patience = kQuietPatience}) {}

  client::ClientResult<void> judge() {
    LOG_INFO(client_.loop().log(), "sim", "the quiet rule is checked");
    TRY(await(&QuietVisit::not_whole));
    if (modes_of(world_->options().seed).balances) TRY(await_last_move());
    set_clock();
    for (const BrokerProcess* node : nodes_) {
      if (!node->machine().disk_options().capacity_bytes) tighten_disk(*node);
    }
    TRY(let_records_expire());
    TRY(await(&QuietVisit::unseen_disk));
    TRY(act_as_clients());
    TRY(await(&QuietVisit::not_whole));
    TRY(await(&QuietVisit::finding));
    TRY(demand("DeleteTopics", drop_topic(&client_, kQuietName)));
    client_.loop().mark("quiet rule kept");
    return {};
  }

  void leave() {
    run_task(*world_, client_.loop(), client_.close());
    for (const BrokerProcess* node : nodes_) {
      node->machine().disk_options().capacity_bytes.reset();
      node->machine().disk_options().foreign_bytes = 0;
    }
  }

 private:
  [[nodiscard]] const broker::Broker& first() const { return nodes_.front()->broker(); }

  [[nodiscard]] std::size_t brokers() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        nodes_, [](const BrokerProcess* node) { return node->broker().config().is_broker; }));
  }

  // The world's clocks may have leapt since it began, and one may be wrong.
  void set_clock() {
    std::vector<base::Timestamp> times;
    for (const BrokerProcess* node : nodes_) times.push_back(node->machine().wall_now());
    std::ranges::sort(times);
    machine_->shift_wall_clock(1ms * (times[times.size() / 2] - machine_->wall_now()));
  }

  client::ClientResult<void> await(std::string (QuietVisit::*missing)() const,
                                   base::Duration limit = kQuietPatience) {
    const base::Instant end = world_->now() + limit;
    for (std::string what = (this->*missing)(); !what.empty(); what = (this->*missing)()) {
      if (world_->now() >= end) return client::fail(client::ClientErrorKind::kTimeout, what);
      world_->run_for(kQuietLookEvery);
    }
    return {};
  }

  [[nodiscard]] std::vector<metadata::Replicas> placement() const {
    std::vector<metadata::Replicas> all;
    const broker::ImagePtr image = first().image();
    for (const auto& [id, topic] : image->topics()) {
      for (const auto& [index, partition] : topic->partitions) all.push_back(partition.replicas);
    }
    return all;
  }

  // The cluster is also whole between two moves that undo each other.
  client::ClientResult<void> await_last_move() {
    const base::Instant end = world_->now() + kQuietPatience;
    // A broker becomes a target after two intervals, and a round waits for two heartbeats of each.
    base::Duration rest(0);
    for (const BrokerProcess* node : nodes_) {
      const auto heartbeat = node->broker().config().controller.broker_heartbeat_interval;
      rest = std::max<base::Duration>(rest, 3 * (kBalanceInterval + heartbeat));
    }
    std::vector<metadata::Replicas> last = placement();
    for (base::Instant since = world_->now(); world_->now() < since + rest;) {
      if (since >= end) return client::fail(client::ClientErrorKind::kTimeout, "moves do not end");
      world_->run_for(kQuietLookEvery);
      if (placement() == last) continue;
      last = placement();
      since = world_->now();
    }
    return await(&QuietVisit::not_whole);
  }

  template <class T>
  client::ClientResult<T> demand(std::string_view what, rt::Task<client::ClientResult<T>> task) {
    auto result = run_task(*world_, client_.loop(), std::move(task));
    if (result) return result;
    return client::fail(result.error().kind,
                        fmt::format("{} is refused: {} {} {}", what, result.error().message,
                                    not_whole(), finding()));
  }

  [[nodiscard]] ShortLoad to_each_partition(base::Milliseconds64 age = 0ms) const {
    ShortLoad load{.topic = kQuietName, .age = age};
    for (std::int32_t i = 0; std::cmp_less(i, brokers()); ++i) {
      load.records.push_back({.value = "quiet", .partition = i});
    }
    return load;
  }

  client::ClientResult<void> let_records_expire() {
    const client::NewTopic topic{
        .name = base::TopicName(kQuietName),
        .partitions = static_cast<std::int32_t>(brokers()),
        .replication_factor = static_cast<std::int16_t>(std::min(brokers(), kReplicationFactor)),
        .configs = {{"retention.ms", std::to_string(kQuietRetention.count())}}};
    TRY(demand("CreateTopics", ensure_topic(&client_, topic)));
    TRY(demand("a producer", produce_once(&client_, to_each_partition(2 * kQuietRetention))));
    const base::Duration interval = first().config().log.retention_check_interval;
    for (const base::Instant end = world_->now() + kQuietPatience;;) {
      if (interval > kQuietWaitMax) leap(nodes_, interval);
      auto expired = await(&QuietVisit::unexpired, kQuietWaitMax);
      if (expired || world_->now() >= end) return expired;
    }
  }

  // Only with the coordinators that the world has: a new one's 50 partitions cost as much as it.
  client::ClientResult<void> act_as_clients() {
    TRY(demand("a producer", produce_once(&client_, to_each_partition())));
    if (first().image()->topic("__transaction_state") != nullptr) {
      TRY(demand("a transaction",
                 transact_once(&client_, kQuietName, to_each_partition(), Ending::kCommit)));
    }
    if (first().image()->topic("__consumer_offsets") != nullptr) {
      TRY(demand("a group", commit_once(&client_, kQuietName, kQuietName, base::Offset(1))));
    }
    TRY(demand("a consumer", read_served(&client_, kQuietName)));
    return {};
  }

  [[nodiscard]] std::string not_whole() const {
    for (const BrokerProcess* node : nodes_) {
      if (node->serving() && !node->failure()) continue;
      return node->machine().name() + " " + node->failure().value_or("does not serve");
    }
    for (const BrokerProcess* node : nodes_) {
      const std::string why = unsettled_in(*node->broker().image(), brokers());
      if (!why.empty()) return node->machine().name() + " says that " + why;
    }
    return {};
  }

  [[nodiscard]] std::string unseen_disk() const {
    for (const BrokerProcess* node : nodes_) {
      if (!node->broker().config().is_broker) continue;  // The metadata log has no budget.
      const std::uint64_t seen = node->broker().storage().space().front().free_bytes;
      if (seen <= node->machine().disk_options().capacity_bytes) continue;
      return node->machine().name() + " does not look at its disk";
    }
    return {};
  }

  [[nodiscard]] std::string unexpired() const {
    for (const BrokerProcess* node : nodes_) {
      const broker::Broker& broker = node->broker();
      const broker::ImagePtr image = broker.image();
      const metadata::Topic* topic = image->topic(kQuietName);
      if (topic == nullptr) return node->machine().name() + " does not know a new topic";
      for (const auto& [index, partition] : topic->partitions) {
        if (!partition.replicas.contains(broker.node_id())) continue;
        const base::TopicIdPartition id{topic->id, index};
        const broker::Partition* copy =
            broker.shard(broker::loop_of(id, broker.shard_count())).partitions().find_awake(id);
        const storage::Log* log = copy == nullptr ? nullptr : copy->log();
        if (log != nullptr && log->log_start_offset() > base::Offset(0)) continue;
        return fmt::format("retention leaves an old record of {}-{} on {}; broker {} leads",
                           kQuietName, index.value(), node->machine().name(),
                           partition.leader.value());
      }
    }
    return {};
  }

  [[nodiscard]] std::string finding() const {
    for (BrokerProcess* node : nodes_) {
      const auto health = run_task(*world_, node->machine().loop(0), node->broker().health());
      for (const broker::HealthKind kind : kUnquietFindings) {
        if (health.of(kind).count == 0) continue;
        return node->machine().name() + " says that " + health.sentence(kind);
      }
    }
    return {};
  }

  ClusterNodes nodes_;
  Simulation* world_;
  Node* machine_;
  client::Cluster client_;
};

}  // namespace

std::string broken_quiet_rule(const ClusterNodes& nodes, std::vector<rt::Endpoint> bootstrap) {
  QuietVisit visit(nodes, std::move(bootstrap));
  const auto kept = visit.judge();
  visit.leave();
  return kept ? "" : "not quiet: " + kept.error().message;
}

void tighten_disk(const BrokerProcess& node) {
  constexpr std::uint64_t kUsedTenths = 7;
  constexpr std::uint64_t kFreeTenths = 3;
  constexpr std::uint64_t kFreeReservesMin = 4;
  const auto reserve = static_cast<std::uint64_t>(node.broker().config().log.disk_reserve_bytes);
  const std::uint64_t used = node.machine().file_system().used_bytes();
  const std::uint64_t tenth =
      1 + std::max(used / kUsedTenths, kFreeReservesMin * reserve / kFreeTenths);
  DiskOptions& disk = node.machine().disk_options();
  disk.capacity_bytes = used + kFreeTenths * tenth;
  disk.foreign_bytes = kUsedTenths * tenth - used;
}

void leap(const ClusterNodes& nodes, base::Duration duration) {
  for (const auto& machine : nodes.front()->machine().simulation().nodes()) {
    const auto is_on_it = [&](const auto* node) { return &node->machine() == machine.get(); };
    if (std::ranges::any_of(nodes, is_on_it)) {
      machine->skip_time(duration);
    } else {
      machine->shift_wall_clock(duration);
    }
  }
}

}  // namespace moldau::sim
