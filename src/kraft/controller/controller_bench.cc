// What a decision costs with many partitions, each on all of three brokers: creating them, a
// heartbeat, a new active controller, a broker that goes and returns. Prints one line each.
// usage: controller_controller_bench [TOPICS]   of 1,000 partitions each; 100 unless given
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>

#include "controller/bootstrap.h"
#include "controller/controller.h"

namespace moldau::controller {
namespace {

constexpr int kBenchBrokers[] = {1, 2, 3};

template <class Work>
void measure(const char* what, Work work) {
  const auto start = std::chrono::steady_clock::now();
  work();
  const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - start;
  std::printf("%-44s %10.2f ms\n", what, took.count());
}

class Bench {
 public:
  Bench() : controller_(settings()) {
    append(controller_.activate(context(), bootstrap_records(*bootstrap_options({}, {}))).records);
  }

  void run(int topics) {
    for (const int id : kBenchBrokers) start_broker(id, 1);
    measure("create the topics", [&] {
      for (int t = 0; t < topics; ++t) create(t);
    });
    measure("heartbeat", [&] { beat(1, false); });
    Controller standby(settings());
    measure("load a standby from a snapshot's image", [&] {
      if (!standby.load(controller_.image(), next_ - 1)) std::printf("the image does not load\n");
    });
    measure("failover: resign, activate, first decision", [&] {
      controller_.deactivate();
      append(controller_.activate(context(), {}).records);
      create(topics);
    });
    measure("fence a broker", [&] { beat(1, true); });
    measure("unfence it again", [&] { beat(1, false); });
    measure("register another's next incarnation", [&] {
      now_ = now_ + std::chrono::seconds(10);
      start_broker(2, 2);
    });
  }

 private:
  static Settings settings() {
    Settings settings;
    settings.node_id = base::BrokerId(100);
    settings.cluster_id = "cluster";
    settings.controller.broker_session_timeout = std::chrono::seconds(9);
    settings.kraft_version = 1;
    settings.topics.partitions_in_cluster_max = 100'000'000;
    return settings;
  }
  Context context() { return {.now = now_, .next_offset = next_, .chance = rng_}; }
  void append(const std::vector<metadata::Record>& records) {
    if (records.empty()) return;
    for (const auto& record : records) {
      if (!metadata::encode_record(record)) std::printf("a record cannot be written\n");
    }
    if (!controller_.replay(records, next_)) std::printf("a record does not apply\n");
    next_ += static_cast<std::int64_t>(records.size());
    controller_.committed(next_);
  }
  template <class Request>
  auto serve(const Request& request) {
    auto decision = controller_.decide(context(), request);
    append(decision.records);
    return decision.response;
  }
  void start_broker(int id, std::uint64_t incarnation) {
    wire::BrokerRegistrationRequest request;
    request.broker_id = base::BrokerId(id);
    request.cluster_id = "cluster";
    request.incarnation_id = base::Uuid{.msb = 5, .lsb = incarnation};
    for (const auto& [name, range] : metadata::supported_features()) {
      request.features.push_back({.name = std::string(name),
                                  .min_supported_version = range.min,
                                  .max_supported_version = range.max,
                                  .unknown_tags = {}});
    }
    request.log_dirs = {
        base::DirectoryId(base::Uuid{.msb = 1, .lsb = static_cast<std::uint64_t>(id)})};
    epochs_[id] = serve(request).broker_epoch;
    beat(id, false);
  }
  void beat(int id, bool want_fence) {
    wire::BrokerHeartbeatRequest request;
    request.broker_id = base::BrokerId(id);
    request.broker_epoch = epochs_[id];
    request.current_metadata_offset = next_ - 1;
    request.want_fence = want_fence;
    controller_.heard(request, now_);
    static_cast<void>(serve(request));
  }
  void create(int number) {
    wire::CreateTopicsRequest request;
    request.topics.emplace_back();
    request.topics[0].name = base::TopicName("topic-" + std::to_string(number));
    request.topics[0].num_partitions = 1'000;
    request.topics[0].replication_factor = 3;
    if (serve(request).topics[0].error_code != wire::ErrorCode::kNone) std::printf("refused\n");
  }

  Controller controller_;
  base::Rng rng_{1};
  base::Instant now_{std::chrono::seconds(1)};
  base::Offset next_{0};
  std::map<int, base::BrokerEpoch> epochs_;
};

}  // namespace
}  // namespace moldau::controller

int main(int count, char** words) {
  moldau::controller::Bench().run(count > 1 ? std::atoi(words[1]) : 100);
}
