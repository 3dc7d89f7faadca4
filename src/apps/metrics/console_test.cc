// The console over the simulated network: what it answers, and that no peer can hold it up.
#include "metrics/console.h"

#include <gtest/gtest.h>

#include "base/utf8.h"
#include "http/http.h"
#include "metrics/fake_admin_test.h"
#include "metrics/metrics.h"
#include "rt/sleep.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::console {
namespace {

using namespace std::chrono_literals;

class ConsoleTest : public testing::Test {
 protected:
  ConsoleTest() {
    const auto started = sim::run_task(world_, server_.loop(0), console_.start());
    EXPECT_TRUE(started.has_value());
  }
  ~ConsoleTest() override {
    if (!stopped_) stop();
  }
  void stop() {
    stopped_ = true;
    sim::run_task(world_, server_.loop(0), console_.stop());
  }

  static rt::Task<rt::ConnectionPtr> connect(rt::Loop& loop, std::string host) {
    auto connection = co_await loop.net().connect({.host = std::move(host), .port = 9644}, 5s, {});
    EXPECT_TRUE(connection.has_value());
    co_return std::move(*connection);
  }
  static rt::Task<std::string> read_all(rt::Connection& connection) {
    std::string text;
    std::array<std::byte, 512> piece;
    for (;;) {
      const auto count = co_await connection.receive(piece);
      if (!count) co_return text;
      text += base::as_text(base::Bytes(piece).first(*count));
    }
  }
  static rt::Task<std::string> exchange(rt::Loop& loop, std::string host, std::string request) {
    const auto connection = co_await connect(loop, std::move(host));
    co_return co_await respond_to(connection.get(), std::move(request));
  }
  static rt::Task<std::string> respond_to(rt::Connection* connection, std::string request) {
    co_await connection->send(base::as_bytes(request));
    co_return co_await read_all(*connection);
  }

  std::string ask(std::string request) {
    return sim::run_task(world_, client_.loop(0),
                         exchange(client_.loop(0), server_.address(), std::move(request)));
  }
  std::string get(const std::string& target) { return ask("GET " + target + " HTTP/1.1\r\n\r\n"); }
  rt::ConnectionPtr silent() {
    return sim::run_task(world_, client_.loop(0), connect(client_.loop(0), server_.address()));
  }

  sim::Simulation world_{{.seed = 1}};
  sim::Node& server_ = world_.add_node({});
  sim::Node& client_ = world_.add_node({});
  FakeAdmin admin_;
  Console console_{admin_, server_.loop(0), {.endpoint = {.host = "", .port = 9644}}};
  bool stopped_ = false;
};

TEST_F(ConsoleTest, ARolloutWaitsUntilTheReplicasWereInSyncOnce) {
  EXPECT_TRUE(get("/readyz/in-sync").starts_with("HTTP/1.1 503 "));
  admin_.is_ready = true;
  admin_.behind = 2;
  EXPECT_TRUE(get("/readyz/in-sync").ends_with("not ready: replicas that catch up: 2\n"));
  EXPECT_TRUE(get("/readyz").starts_with("HTTP/1.1 200 "));
  admin_.behind = 0;
  EXPECT_TRUE(get("/readyz/in-sync").starts_with("HTTP/1.1 200 "));
  admin_.behind = 1;
  EXPECT_TRUE(get("/readyz/in-sync").starts_with("HTTP/1.1 200 "));
  admin_.is_ready = false;
  EXPECT_TRUE(get("/readyz/in-sync").starts_with("HTTP/1.1 503 "));
}

TEST_F(ConsoleTest, SaysWhatAStartIsAt) {
  EXPECT_TRUE(get("/healthz").starts_with("HTTP/1.1 200 "));
  const std::string starting = get("/readyz");
  EXPECT_TRUE(starting.starts_with("HTTP/1.1 503 "));
  EXPECT_TRUE(starting.ends_with("not ready: the node is recovering its logs\n"));
  admin_.is_ready = true;
  EXPECT_TRUE(get("/readyz").ends_with("\r\n\r\nready\n"));
  admin_.node.shards.resize(2);
  admin_.node.shards[0].partitions_to_recover = 2'000;
  admin_.node.shards[1].partitions_to_recover = 2'000;
  admin_.node.shards[1].partitions_recovered = 312;
  EXPECT_TRUE(get("/readyz").ends_with("\r\n\r\nready; recovering 312/4000 partitions\n"));
  admin_.node.shards[0].partitions_recovered = 2'000;
  admin_.node.shards[1].partitions_recovered = 2'000;
  admin_.node.shards[0].partitions_waiting = 1;
  admin_.node.shards[1].partitions_waiting = 2;
  EXPECT_TRUE(get("/readyz").ends_with(
      "\nready; 3 partitions are not served until there is space, or more files may be open: see "
      "the log\n"));
}

TEST_F(ConsoleTest, ReadinessHasOnlyCountsForWhoMayNotReadTheMetrics) {
  admin_.is_ready = true;
  admin_.findings.add(broker::HealthKind::kUnderReplicated, "confidential-0", "a cause");
  EXPECT_TRUE(get("/readyz").contains("confidential-0"));
  admin_.visible = {.all = false};
  EXPECT_TRUE(get("/readyz").ends_with("\nready; 1 partition is under-replicated\n"));
  admin_.visible = {};
  admin_.admission = std::unexpected(broker::HttpRefusal{.status = 401, .text = "Log in."});
  const std::string page = get("/readyz");
  EXPECT_TRUE(page.starts_with("HTTP/1.1 200 ")) << page;
  EXPECT_TRUE(page.ends_with("\nready; 1 partition is under-replicated\n")) << page;
}

TEST_F(ConsoleTest, AsksTheNodeWhoMayUseAllButTheHealthChecks) {
  admin_.admission = broker::Principal{.name = "alice"};
  EXPECT_TRUE(ask("GET /v1/whoami?a=b HTTP/1.1\r\nauthorization: Bearer t\r\nHost: h\r\n\r\n")
                  .ends_with("\r\n\r\nUser:alice\n"));
  EXPECT_EQ(admin_.asked.authorization.reveal(), "Bearer t");
  EXPECT_EQ(admin_.asked.host, "h");
  EXPECT_EQ(admin_.asked.route, "GET /v1/whoami");
  EXPECT_EQ(admin_.asked.peer.host, client_.address());
  admin_.admission = std::unexpected(broker::HttpRefusal{.status = 401, .text = "Log in."});
  for (const std::string target : {"/v1/whoami", "/metrics"}) {
    const std::string page = get(target);
    EXPECT_TRUE(page.starts_with("HTTP/1.1 401 ") && page.ends_with("\r\n\r\nLog in.\n")) << page;
    EXPECT_TRUE(page.contains("WWW-Authenticate: Bearer") && !page.contains("Basic")) << page;
  }
  admin_.is_ready = true;
  EXPECT_TRUE(get("/healthz").starts_with("HTTP/1.1 200 "));
  EXPECT_TRUE(get("/readyz").starts_with("HTTP/1.1 200 "));
}

TEST_F(ConsoleTest, ListsWhatIsNotServedAndStaysReady) {
  admin_.is_ready = true;
  for (const char* name : {"t-0", "t-1", "t-2", "t-3"}) {
    admin_.findings.add(broker::HealthKind::kPartitionNotServed, name, "it broke");
  }
  admin_.findings.add(broker::HealthKind::kGroupMisplaced, "a\n\xff");
  const std::string page = get("/readyz");
  EXPECT_TRUE(page.starts_with("HTTP/1.1 200 "));
  EXPECT_TRUE(page.ends_with(
      "\nready; 4 partitions are not served (t-0, t-1, t-2, ...): it broke; 1 group has offsets "
      "that its coordinator does not see (a\ufffd\ufffd)\n"))
      << page;
  const std::string text = get("/metrics");
  EXPECT_NE(text.find("moldau_problems{kind=\"partition-not-served\"} 4\n"), std::string::npos);
  EXPECT_NE(text.find("moldau_problems{kind=\"under-replicated\"} 0\n"), std::string::npos);
  EXPECT_EQ(broker::Health::decode("of-the-future\t1\t\n" + admin_.findings.encode()),
            admin_.findings);
}

TEST_F(ConsoleTest, TellsWhichDiskIsFull) {
  admin_.is_ready = true;
  admin_.node.directories = {
      {.path = "/a", .free_bytes = 500, .reserve_bytes = 100, .enough_bytes = 200, .full = false},
      {.path = "/b", .free_bytes = 99, .reserve_bytes = 100, .enough_bytes = 200, .full = true}};
  EXPECT_TRUE(get("/readyz").ends_with(
      "\nready; /b has only 99 bytes left: records are refused until 200 are free\n"));
  const std::string text = get("/metrics");
  for (const std::string_view line :
       {"\nmoldau_disk_free_bytes{directory=\"/a\"} 500\n",
        "\nmoldau_disk_reserve_bytes{directory=\"/b\"} 100\n",
        "\nmoldau_disk_full{directory=\"/a\"} 0\n", "\nmoldau_disk_full{directory=\"/b\"} 1\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << text;
  }
}

TEST_F(ConsoleTest, TellsWhichDirectoryIsOffline) {
  admin_.is_ready = true;
  admin_.node.directories = {{.path = "/a", .free_bytes = 500},
                             {.path = "/b", .offline = "data directory /b is offline: it broke"}};
  EXPECT_TRUE(get("/readyz").ends_with("\nready; data directory /b is offline: it broke\n"));
  const std::string text = get("/metrics?names=both");
  for (const std::string_view line : {"\nmoldau_directory_offline{directory=\"/a\"} 0\n",
                                      "\nmoldau_directory_offline{directory=\"/b\"} 1\n",
                                      "\nkafka_log_logmanager_offlinelogdirectorycount 1\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << text;
  }
  EXPECT_EQ(text.find("moldau_disk_free_bytes{directory=\"/b\"}"), std::string::npos);
}

TEST_F(ConsoleTest, ServesMetrics) {
  admin_.node.node_id = base::BrokerId(5);
  admin_.node.lifecycle = "running";
  admin_.node.shards.resize(1);
  admin_.node.shards[0].requests.of(wire::ApiKey::kProduce).count({10us, 20us, 30us, 0us, 40us});
  const std::string text = get("/metrics");
  EXPECT_NE(text.find("Content-Type: text/plain; version=0.0.4"), std::string::npos);
  EXPECT_NE(text.find("moldau_node_info{node_id=\"5\",cluster_id=\"\",state=\"running\"} 1\n"),
            std::string::npos);
  EXPECT_NE(text.find("moldau_request_seconds_count{api=\"Produce\"} 1\n"), std::string::npos);
  EXPECT_NE(text.find("le=\"6.4e-05\"} 0\n"), std::string::npos);
  EXPECT_NE(text.find("le=\"0.000128\"} 1\n"), std::string::npos);
  EXPECT_NE(text.find("phase_seconds_total{api=\"Produce\",phase=\"wait\"} 3e-05\n"),
            std::string::npos);
}

TEST_F(ConsoleTest, TellsOfErrorsAndPauses) {
  admin_.node.shards.resize(2);
  for (broker::ShardSnapshot& shard : admin_.node.shards) {
    broker::ApiStats& produce = shard.requests.of(wire::ApiKey::kProduce);
    produce.errors.add(wire::ErrorCode::kNotLeaderOrFollower, 2);
    produce.count_throttled(1500ms);
  }
  const std::string text = get("/metrics?names=both");
  for (const std::string_view line :
       {"\nmoldau_request_errors_total{api=\"Produce\",error=\"NOT_LEADER_OR_FOLLOWER\"} 4\n",
        "\nmoldau_throttled_requests_total{api=\"Produce\"} 2\n",
        "\nmoldau_throttled_seconds_total{api=\"Produce\"} 3\n",
        "\nkafka_network_requestmetrics_errors_total{request=\"Produce\","
        "error=\"NOT_LEADER_OR_FOLLOWER\"} 4\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << text;
  }
}

TEST_F(ConsoleTest, TellsWhoTakesMemory) {
  admin_.node.metadata_bytes = 1;
  admin_.node.shards.resize(2);
  broker::ShardSnapshot& shard = admin_.node.shards[1];
  shard.groups.memory_bytes = 2;
  shard.storage.producer_bytes = 3;
  shard.fetch_session_bytes = 4;
  shard.storage.cleaner_map_bytes = 5;
  const std::string text = get("/metrics");
  for (const std::string_view line :
       {"{loop=\"0\",owner=\"metadata\"} 1\n", "{loop=\"1\",owner=\"groups\"} 2\n",
        "{loop=\"1\",owner=\"producers\"} 3\n", "{loop=\"1\",owner=\"fetch_sessions\"} 4\n",
        "{loop=\"1\",owner=\"compaction\"} 5\n"}) {
    EXPECT_NE(text.find("moldau_memory_bytes" + std::string(line)), std::string::npos) << line;
  }
  EXPECT_EQ(text.find("{loop=\"1\",owner=\"metadata\"}"), std::string::npos) << "it is there once";
}

TEST_F(ConsoleTest, TellsHowFarCompactionIs) {
  admin_.node.shards.resize(1);
  auto& storage = admin_.node.shards[0].storage;
  storage.cleaner_left_bytes = 2;
  storage.dirty_bytes = 3;
  storage.oldest_dirty_ms = 4'500;
  const std::string text = get("/metrics");
  for (const std::string_view line :
       {"moldau_cleaner_left_bytes{loop=\"0\"} 2\n", "moldau_cleaner_dirty_bytes{loop=\"0\"} 3\n",
        "moldau_cleaner_oldest_dirty_seconds{loop=\"0\"} 4.5\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line;
  }
}

// Two partitions of a topic, one of them led here and not replicated everywhere.
broker::TopicSnapshot half_replicated(std::string name) {
  broker::TopicSnapshot topic{
      .topic = base::TopicName(std::move(name)), .traffic = {}, .partitions = {}};
  topic.traffic.count_append(1000, 7);
  topic.partitions = {{.partition = base::PartitionIndex(0),
                       .leads = true,
                       .replicas = 3,
                       .in_sync = 1,
                       .under_min_isr = true,
                       .log_end = base::Offset(7),
                       .bytes = 1000},
                      {.partition = base::PartitionIndex(4),
                       .replicas = 3,
                       .in_sync = 1,
                       .under_min_isr = true,
                       .bytes = 500}};
  return topic;
}

TEST_F(ConsoleTest, TellsOfTopicsAndTheirReplicas) {
  admin_.seen = {.topics = {half_replicated("t")}, .controller = {{.partitions_offline = 5}}};
  const std::string text = get("/metrics");
  for (const std::string_view line :
       {"moldau_topic_appended_records_total{topic=\"t\"} 7\n",
        "moldau_topic_bytes{topic=\"t\"} 1500\n", "moldau_partitions_led 1\n",
        "moldau_partitions_under_replicated 1\n", "moldau_partitions_under_min_isr 1\n",
        "moldau_cluster_partitions_offline 5\n", "moldau_topics_left_out 0\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line;
  }
  EXPECT_EQ(text.find("kafka_"), std::string::npos);
}

TEST_F(ConsoleTest, ServesTheNamesOfKafkasDashboards) {
  admin_.node.lifecycle = "RUNNING";
  admin_.node.shards.resize(1);
  admin_.node.shards[0].requests.traffic.count_append(3000, 20);  // of topics that are gone, too
  admin_.node.shards[0].requests.of(wire::ApiKey::kProduce).count({0us, 1ms, 8ms, 0us, 0us});
  admin_.node.shards[0].loop = {.busy = 1s, .uptime = 4s};
  admin_.seen = {.topics = {half_replicated("t")}, .controller = {{.partitions_offline = 5}}};
  const std::string text = get("/metrics?names=kafka");
  for (const std::string_view line :
       {"kafka_server_brokertopicmetrics_messagesin_total 20\n",
        "kafka_server_brokertopicmetrics_messagesin_total{topic=\"t\"} 7\n",
        "kafka_server_replicamanager_underreplicatedpartitions 1\n",
        "kafka_cluster_partition_underminisr{topic=\"t\",partition=\"0\"} 1\n",
        "kafka_log_log_size{topic=\"t\",partition=\"4\"} 500\n",
        "kafka_controller_kafkacontroller_activecontrollercount 1\n",
        "kafka_controller_kafkacontroller_offlinepartitionscount 5\n",
        "kafka_server_kafkaserver_brokerstate 3\n",
        "kafka_network_requestmetrics_totaltimems{request=\"Produce\",quantile=\"0.99\"} 9\n",
        "kafka_network_requestmetrics_remotetimems{request=\"Produce\",quantile=\"0.50\"} 8\n",
        "kafka_network_requestmetrics_totaltimems_count{request=\"Produce\"} 1\n",
        "kafka_network_socketserver_networkprocessoravgidle_percent 0.75\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << text;
  }
  EXPECT_EQ(text.find("partition_underminisr{topic=\"t\",partition=\"4\"}"), std::string::npos)
      << "its leader tells";
  EXPECT_EQ(text.find("moldau_"), std::string::npos);
  const std::string both = get("/metrics?names=both");
  EXPECT_NE(both.find("\nmoldau_node_info"), std::string::npos);
  EXPECT_NE(both.find("\nkafka_log_log_size"), std::string::npos);
  EXPECT_TRUE(get("/metrics?names=jmx").starts_with("HTTP/1.1 400 "));
}

// Percentiles since the start of the node would not show that it is slow today.
TEST_F(ConsoleTest, KafkasPercentilesAreOfTheLastMinutes) {
  admin_.node.shards.resize(1);
  broker::ApiStats& produce = admin_.node.shards[0].requests.of(wire::ApiKey::kProduce);
  const std::string line =
      "kafka_network_requestmetrics_totaltimems{request=\"Produce\",quantile=\"0.50\"} ";
  for (int i = 0; i < 1000; ++i) produce.count({0us, 1ms, 0us, 0us, 0us});
  EXPECT_NE(get("/metrics?names=kafka").find(line + "1\n"), std::string::npos);
  for (int minute = 0; minute < 2; ++minute) {
    world_.run_for(61s);
    EXPECT_NE(get("/metrics?names=kafka").find(line), std::string::npos);
  }
  for (int i = 0; i < 10; ++i) produce.count({0us, 200ms, 0us, 0us, 0us});
  const std::string text = get("/metrics?names=kafka");
  EXPECT_NE(text.find(line + "200\n"), std::string::npos) << text.substr(text.find(line), 200);
}

TEST_F(ConsoleTest, ServesTheLagOfGroups) {
  const base::TopicPartition partition{.topic = base::TopicName("t"),
                                       .partition = base::PartitionIndex(3)};
  admin_.groups = {.lags = {{.group = base::GroupId("a \"b\"\\\n"),
                             .partition = partition,
                             .records = 7,
                             .age = 1500ms},
                            {.group = base::GroupId("old"), .partition = partition, .records = 1}},
                   .left_out = 2};
  const std::string text = get("/metrics");
  const auto has = [&](std::string_view line) { return text.find(line) != std::string::npos; };
  const std::string labels = R"({group="a \"b\"\\\n",topic="t",partition="3"})";
  EXPECT_TRUE(has("moldau_group_lag_records" + labels + " 7\n")) << text;
  EXPECT_TRUE(has("moldau_group_lag_seconds" + labels + " 1.5\n")) << text;
  EXPECT_TRUE(has("moldau_group_lag_records{group=\"old\""));
  EXPECT_FALSE(has("moldau_group_lag_seconds{group=\"old\"")) << "its records have no times";
  EXPECT_TRUE(has("moldau_group_lags_left_out 2\n"));
}

TEST_F(ConsoleTest, RefusesWhatItDoesNotServe) {
  EXPECT_TRUE(get("/nothing").starts_with("HTTP/1.1 404 "));
  EXPECT_TRUE(
      ask("POST /metrics HTTP/1.1\r\nContent-Length: 0\r\n\r\n").starts_with("HTTP/1.1 405 "));
  EXPECT_TRUE(ask("what is this\r\n\r\n").starts_with("HTTP/1.1 400 "));
  const std::string endless = "GET /" + std::string(2 * kRequestBytesMax, 'a');
  EXPECT_TRUE(ask(endless).starts_with("HTTP/1.1 431 "));
  std::string many = "GET /healthz HTTP/1.1\r\n";
  for (std::size_t i = 0; i < kHeadLinesMax; ++i) many += "a:b\r\n";
  EXPECT_TRUE(ask(many + "\r\n").starts_with("HTTP/1.1 431 "));
  const std::string start = "GET /healthz HTTP/1.1\r\na:";
  const std::string value(kRequestBytesMax - start.size() - kHeadEnd.size(), 'b');
  EXPECT_TRUE(ask(start + value + "\r\n\r\n").starts_with("HTTP/1.1 200 "));
  EXPECT_TRUE(ask(start + value + "b\r\n\r\n").starts_with("HTTP/1.1 431 "));
}

// A silent connection kept the node from stopping, and 64 of them switched the console off.
TEST_F(ConsoleTest, SilentConnectionsEnd) {
  std::vector<rt::ConnectionPtr> open;
  for (std::size_t i = 0; i < kConnectionsMax + 5; ++i) open.push_back(silent());
  world_.run_for(kRequestTimeMax + 1s);
  EXPECT_TRUE(get("/healthz").starts_with("HTTP/1.1 200 "));
}

TEST_F(ConsoleTest, StopWaitsForNobody) {
  const rt::ConnectionPtr connection = silent();
  world_.run_for(100ms);
  const base::Instant from = world_.now();
  stop();
  EXPECT_LT(world_.now() - from, 1s);
}

TEST_F(ConsoleTest, SilentConnectionsDoNotKeepAProbeOut) {
  std::vector<rt::ConnectionPtr> open;
  const base::Instant from = world_.now();
  for (std::size_t i = 0; i < 3 * kConnectionsMax; ++i) open.push_back(silent());
  EXPECT_TRUE(get("/healthz").starts_with("HTTP/1.1 200 "));
  EXPECT_LT(world_.now() - from, kRequestTimeMax);
}

// Regression: each connection beyond the limit closed one whose request was still on its way.
TEST_F(ConsoleTest, ABurstBeyondTheLimitLosesNoRequest) {
  std::vector<rt::ConnectionPtr> open;
  for (std::size_t i = 0; i < kConnectionsMax + 20; ++i) open.push_back(silent());
  for (const rt::ConnectionPtr& connection : open) {
    const auto response = sim::run_task(
        world_, client_.loop(0),
        respond_to(connection.get(), "GET /healthz HTTP/1.1\r\nConnection: close\r\n\r\n"));
    EXPECT_TRUE(response.starts_with("HTTP/1.1 200 "));
  }
}

TEST_F(ConsoleTest, FollowsTheRulesOfHttp) {
  admin_.is_ready = true;
  const std::string whole = get("/readyz");
  EXPECT_EQ(ask("HEAD /readyz HTTP/1.1\r\n\r\n") + "ready\n", whole);
  EXPECT_EQ(get("/readyz?verbose"), whole);
  EXPECT_EQ(get("http://localhost:9644/readyz"), whole);
  EXPECT_TRUE(ask("DELETE /readyz HTTP/1.1\r\n\r\n").contains("\r\nAllow: GET, HEAD\r\n"));
  EXPECT_TRUE(get("/metrics?format=prometheus").contains("\nmoldau_node_info"));
  EXPECT_FALSE(get("/metrics?a=b&names=kafka&c").contains("\nmoldau_node_info"));
}

TEST_F(ConsoleTest, OddGroupIdsStayValidAndDifferent) {
  for (const char* name : {"g\xfc", "g\xfd",
                           "g\ufffd"
                           "FC",
                           "gü"}) {
    admin_.groups.lags.push_back({.group = base::GroupId(name), .partition = {}, .age = {}});
  }
  const std::string text = get("/metrics");
  EXPECT_TRUE(base::is_valid_utf8(text));
  for (const std::string label : {"g\ufffd"
                                  "FC",
                                  "g\ufffd"
                                  "FD",
                                  "gü"}) {
    const std::string series = "moldau_group_lag_records{group=\"" + label + "\"";
    EXPECT_TRUE(text.contains(series)) << label;
    EXPECT_EQ(text.find(series), text.rfind(series)) << label;
  }
}

}  // namespace
}  // namespace moldau::console
