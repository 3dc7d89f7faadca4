// TestCluster runs three combined broker and controller nodes on simulated machines, and a client
// on a fourth, for the tests of replication. The nodes have the ids 1 to 3. Call its methods from
// outside the loops.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/channel.h"
#include "config/memory_budget.h"
#include "node/api_tests/node_test.h"

namespace moldau::broker::testing {

class TestCluster {
 public:
  static constexpr int kNodes = 3;
  using Settings = std::map<std::string, std::string>;
  using Ids = std::vector<int>;

  explicit TestCluster(Settings settings = {}, std::uint64_t seed = 1, std::size_t loops = 2)
      : world({.seed = seed,
               .log_level = base::LogLevel::kInfo,
               .on_log = [this](std::string_view line) { log.append(line) += '\n'; }}),
        settings_(std::move(settings)),
        client_(&world.add_node({.name = "client"})) {
    const std::string cluster_id = random_cluster_id(client_->loop(0));
    for (int id = 1; id <= kNodes; ++id) {
      Member& member = members_[id];
      member.machine = &world.add_node({.name = host(id), .loops = loops});
      rt::Loop& loop = member.machine->loop(0);
      const config::BrokerConfig config = config_of(id);
      const auto formatted =
          sim::run_task(world, loop, format_node(loop, config, {.cluster_id = cluster_id}));
      EXPECT_TRUE(formatted.has_value()) << formatted.error();
      launch(id);
    }
    EXPECT_TRUE(eventually([&] { return serves(1) && serves(2) && serves(3); }));
  }
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;
  ~TestCluster() {
    for (int id = 1; id <= kNodes; ++id) {
      if (members_[id].broker != nullptr) crash(id);
    }
    constexpr std::size_t kShownBytes = 12'000;
    if (::testing::Test::HasFailure())
      ADD_FAILURE() << log.substr(log.size() - std::min(log.size(), kShownBytes));
  }

  [[nodiscard]] sim::Node& machine(int id) { return *members_.at(id).machine; }
  [[nodiscard]] Broker& broker(int id) { return *members_.at(id).broker; }
  [[nodiscard]] bool serves(int id) {
    return members_.at(id).broker != nullptr && broker(id).serving();
  }
  void crash(int id, sim::CrashKind kind = sim::CrashKind::kProcess) {
    machine(id).crash(kind);
    members_.at(id).starting.reset();
    members_.at(id).broker.reset();
  }
  void stop(int id) {
    sim::run_task(world, machine(id).loop(0), broker(id).stop());
    members_.at(id).starting.reset();
    members_.at(id).broker.reset();
    machine(id).crash(sim::CrashKind::kProcess);
  }
  // Restarts a node. If `without` names a directory, that directory is removed first.
  void restart(int id, const std::string& without = "") {
    sim::Node& node = machine(id);
    node.restart();
    if (!without.empty()) EXPECT_TRUE(sim::run_task(world, node.loop(0), remove(&node, without)));
    launch(id);
  }
  void isolate(int id, bool cut = true) {
    for (int other = 1; other <= kNodes; ++other) {
      if (other == id) continue;
      cut ? world.cut(machine(id), machine(other)) : world.heal(machine(id), machine(other));
    }
  }

  // Runs the simulation until `holds` is true, checking every few milliseconds of virtual time.
  // Returns false if `limit` passes first.
  bool eventually(const std::function<bool()>& holds, base::Duration limit = 90s) {
    const base::Instant end = world.now() + limit;
    while (!holds() && world.now() < end) world.run_for(5ms);
    return holds();
  }

  template <class Response, class Request>
  Response ask(int id, Request request, std::int16_t version = Request::kStableVersion) {
    return sim::run_task(world, client_->loop(0),
                         exchange<Response>(&client_->loop(0), id, std::move(request), version));
  }

  // Creates a topic. All partitions get these replicas, and the first replica leads.
  void create(const std::string& name, const Ids& replicas, const Settings& configs = {},
              int partitions = 1) {
    wire::CreateTopicsRequest request;
    request.timeout_ms = 20s;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    for (int i = 0; i < partitions; ++i) {
      auto& assignment = topic.assignments.emplace_back();
      assignment.partition_index = base::PartitionIndex(i);
      for (const int id : replicas) assignment.broker_ids.emplace_back(id);
    }
    for (const auto& [key, value] : configs) {
      topic.configs.emplace_back().name = key;
      topic.configs.back().value = value;
    }
    ASSERT_EQ(ask<wire::CreateTopicsResponse>(replicas.front(), request).topics.at(0).error_code,
              wire::ErrorCode::kNone);
    // A partition without other replicas is loaded by its first request.
    if (replicas.size() == 1) return;
    ASSERT_TRUE(eventually([&] { return leads(replicas.front(), name, partitions - 1); }));
  }

  // Returns node `id`'s replica of the partition, or null if it has none.
  [[nodiscard]] Partition* partition(int id, const std::string& topic, int index = 0) {
    if (members_.at(id).broker == nullptr) return nullptr;
    const ImagePtr image = broker(id).image();
    const metadata::Topic* found = image->topic(topic);
    if (found == nullptr) return nullptr;
    const base::TopicIdPartition named{found->id, base::PartitionIndex(index)};
    return broker(id)
        .shard(loop_of(named, broker(id).shard_count()))
        .partitions()
        .find_awake(named);
  }
  [[nodiscard]] bool leads(int id, const std::string& topic, int index = 0) {
    const Partition* found = partition(id, topic, index);
    return found != nullptr && found->is_leader();
  }
  // Returns the sorted ISR as node `id` sees it, or an empty list if that node is not the leader.
  [[nodiscard]] Ids isr(int id, const std::string& topic) {
    Ids ids;
    if (!leads(id, topic)) return ids;
    for (const auto member : partition(id, topic)->replica()->isr()) ids.push_back(member.value());
    std::ranges::sort(ids);
    return ids;
  }
  // Returns the offset below which node `id` has the log on disk, or -1 if the log is not open.
  [[nodiscard]] std::int64_t durable_end(int id, const std::string& topic) {
    const Partition* found = partition(id, topic);
    return found == nullptr || found->log() == nullptr ? -1 : found->log()->durable_end().value();
  }
  // Returns the raw bytes of all batches of a replica.
  [[nodiscard]] std::string bytes(int id, const std::string& topic) {
    Partition& replica = *partition(id, topic);
    storage::Log& stored = *replica.log();
    std::string all;
    for (base::Offset at = stored.log_start_offset(); at < stored.end_offset();) {
      const auto read = sim::run_task(
          world, machine(id).loop(loop_of(replica.id(), broker(id).shard_count())),
          stored.read({.from = at, .upto = stored.end_offset(), .bytes_max = 1 << 20}));
      if (!read || read->next_offset == at) return all + "unreadable";
      const base::SharedBytes flat = read->batches.flatten();
      all.append(reinterpret_cast<const char*>(flat.data()), flat.size());
      at = read->next_offset;
    }
    return all;
  }

  wire::ErrorCode produce(int id, const std::string& topic, const BatchSpec& batch = {},
                          std::int16_t acks = -1, base::Milliseconds32 timeout = 20s) {
    wire::ProduceRequest request = TestNode::produce_request(topic, {{0, batch_of(batch)}}, acks);
    request.timeout_ms = timeout;
    const auto response = ask<wire::ProduceResponse>(id, std::move(request), kTestedProduceVersion);
    return response.responses.at(0).partition_responses.at(0).error_code;
  }
  wire::FetchResponse fetch(int id, const std::string& topic, std::int64_t offset,
                            const std::string& rack = "") {
    wire::FetchRequest request = TestNode::fetch_request(topic, {{0, offset}});
    request.rack_id = rack;
    return ask<wire::FetchResponse>(id, std::move(request), kTestedFetchVersion);
  }

  std::string log;
  sim::Simulation world;

 private:
  struct Member {
    sim::Node* machine = nullptr;
    std::unique_ptr<Broker> broker;
    std::unique_ptr<rt::Scope> starting;
  };

  static std::string host(int id) { return "node" + std::to_string(id); }

  [[nodiscard]] config::BrokerConfig config_of(int id) const {
    config::Properties properties;
    const Settings own{{"process.roles", "broker,controller"},
                       {"node.id", std::to_string(id)},
                       {"broker.rack", "rack" + std::to_string(id)},
                       {"log.dirs", "/data"},
                       {"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"},
                       {"advertised.listeners",
                        "PLAINTEXT://" + host(id) + ":9092,CONTROLLER://" + host(id) + ":9093"},
                       {"controller.listener.names", "CONTROLLER"},
                       {"controller.quorum.voters", "1@node1:9093,2@node2:9093,3@node3:9093"},
                       {"default.replication.factor", "1"},
                       {"min.insync.replicas", "2"},
                       {"auto.leader.rebalance.enable", "false"},
                       {"moldau.balance.exclude.topics", "_*"},  // Tests place them by hand.
                       {"moldau.http.listener", ""},
                       {"moldau.journal.bytes", "1048576"}};
    for (const Settings* settings : {&own, &settings_}) {
      for (const auto& [key, value] : *settings) properties.set(key, value);
    }
    auto loaded = config::load(properties);
    EXPECT_TRUE(loaded.ok());
    if (settings_.contains("moldau.memory.bytes")) {
      config::apply_memory_budget(loaded.config,
                                  {.cores = members_.at(id).machine->loops().size()});
    }
    return std::move(loaded.config);
  }

  void launch(int id) {
    Member& member = members_.at(id);
    member.broker = std::make_unique<Broker>(member.machine->loops(), config_of(id));
    member.starting = std::make_unique<rt::Scope>(member.machine->loop(0));
    member.starting->spawn(start(member.broker.get()));
  }
  static rt::Task<bool> remove(sim::Node* node, std::string path) {
    co_return (co_await node->disk().remove_tree(path)).has_value();
  }
  static rt::Task<> start(Broker* broker) {
    const auto started = co_await broker->start();
    EXPECT_TRUE(started.has_value()) << started.error();
  }

  template <class Response, class Request>
  static rt::Task<Response> exchange(rt::Loop* loop, int id, Request request,
                                     std::int16_t version) {
    auto channel = co_await client::Channel::connect(*loop, {.host = host(id), .port = 9092}, {});
    if (!channel) {
      ADD_FAILURE() << channel.error().message;
      co_return Response{};
    }
    auto response = co_await (*channel)->template call_at<Response>(std::move(request), version);
    co_await (*channel)->close_and_join();
    EXPECT_TRUE(response.has_value()) << response.error().message;
    co_return std::move(response).value_or(Response{});
  }

  Settings settings_;
  sim::Node* client_;
  std::map<int, Member> members_;
};

}  // namespace moldau::broker::testing
