#include "sim/scenario/topics.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "config/broker_config.h"
#include "rt/scope.h"
#include "sim/scenario/administrator.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/trial.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kTopicsStream = 0x746F706963730000ULL;
constexpr std::uint64_t kAdministrators = 3;
// A node looks for old snapshots once a minute.
constexpr base::Duration kOldSnapshotsGo = 70s;

config::Properties topics_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  const auto set = [&](std::string key, std::uint64_t value) {
    properties.set(std::move(key), std::to_string(value));
  };
  set("metadata.log.max.record.bytes.between.snapshots", 1 + rng.below(2'000));
  set("internal.metadata.log.segment.bytes", 5'000 + rng.below(20'000));
  set("metadata.max.retention.bytes", 1 + rng.below(20'000));
  set("log.segment.delete.delay.ms", rng.below(100));
  return properties;
}

class TopicsWorld {
 public:
  explicit TopicsWorld(const WorldOptions& options)
      : rng_(options.seed ^ kTopicsStream),
        trial_{options, {.broker = topics_config(rng_)}, rng_.fork()},
        node_(trial_.world().add_node({.name = "administrators", .loops = 1})),
        work_(std::make_unique<rt::Scope>(node_.loop(0))) {
    for (std::uint64_t i = 0; i < kAdministrators; ++i) {
      administrators_.push_back(std::make_unique<Administrator>(
          node_.loop(0),
          AdministratorOptions{.servers = &trial_.servers(), .name = "admin" + std::to_string(i)},
          rng_.fork(), trial_.problems()));
    }
  }

  WorldReport run() {
    live();
    std::uint64_t changes = 0;
    for (const auto& one : administrators_) changes += one->changes();
    node_.crash(CrashKind::kProcess);
    work_.reset();
    return trial_.report(changes, crashes_);
  }

 private:
  void live() {
    trial_.start();
    if (!trial_.wait_until_serving()) return;
    for (const auto& one : administrators_) work_->spawn(one->work());
    // What a network holds back reaches a cluster's controller after later changes, and undoes
    // them.
    const std::vector<Fault> late = {Fault::kReset, Fault::kCut, Fault::kClog, Fault::kPartition};
    trial_.begin_faults(trial_.servers().is_cluster() ? late : std::vector<Fault>());
    const std::uint64_t crashes = 2 + rng_.below(3);
    for (std::uint64_t i = 0; i < crashes; ++i) {
      if (!trial_.run_for(up_to(rng_, 400ms)) || !crash()) return;
    }
    if (!trial_.end_faults()) return;
    const auto done = [this] { return std::ranges::all_of(administrators_, &Administrator::done); };
    if (!trial_.run_until(done, kProgressLimit, "the administrators do not come to their end")) {
      return;
    }
    if (!verify() || !trial_.run_for(kOldSnapshotsGo)) return;
    note_start_of_metadata();
    const bool restarted = rng_.chance(1, 3) ? trial_.stop_and_restart()
                                             : trial_.crash_and_restart(power_or_process(rng_));
    if (restarted) static_cast<void>(verify());
  }

  // One, or as many as it takes somebody to look why the node does not stay up.
  bool crash() {
    ++crashes_;
    const std::uint64_t more = rng_.chance(1, 3) ? 3 + rng_.below(8) : 0;
    if (more > 0) trial_.mark("restart loop");
    for (std::uint64_t i = 0; i < more; ++i) {
      trial_.end_process(power_or_process(rng_));
      trial_.start();
      if (!trial_.run_for(up_to(rng_, 80ms))) return false;
    }
    return trial_.crash_and_restart(power_or_process(rng_));
  }

  bool verify() {
    for (const auto& one : administrators_) {
      run_task(trial_.world(), node_.loop(0), one->verify(), kPatience);
    }
    run_task(trial_.world(), node_.loop(0), look_for_others(), kPatience);
    return trial_.compare_replicas();
  }

  rt::Task<> look_for_others() {
    client::Cluster cluster(node_.loop(0), patient_client(trial_.world(), "auditor"));
    client::Admin admin(cluster);
    const auto told = co_await admin.list_topics();
    co_await cluster.close();
    std::set<base::TopicName> known;
    for (const auto& one : administrators_) {
      for (const base::TopicName& name : one->topics()) known.insert(name);
    }
    if (!told) trial_.problems().add("topics cannot be listed: " + told.error().message);
    for (std::size_t i = 0; told && i < told->size(); ++i) {
      const base::TopicName& name = (*told)[i].name;
      if (!known.contains(name)) trial_.problems().add("nobody has a topic " + name.value());
    }
  }

  void note_start_of_metadata() {
    const std::string log = std::string(kDataDirectory) + "/__cluster_metadata-0";
    const auto files = trial_.server().files(log);
    const std::string first = log + "/00000000000000000000.log";
    if (std::ranges::count(files, first) > 0) return;
    trial_.mark("metadata log begins with a snapshot");
  }

  base::Rng rng_;
  Trial trial_;
  Node& node_;
  std::unique_ptr<rt::Scope> work_;
  std::vector<std::unique_ptr<Administrator>> administrators_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_topics(const WorldOptions& options) { return TopicsWorld(options).run(); }

}  // namespace moldau::sim
