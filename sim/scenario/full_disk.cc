#include "sim/scenario/full_disk.h"

#include <algorithm>
#include <memory>
#include <string>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/producer.h"
#include "client/settings_admin.h"
#include "config/broker_config.h"
#include "node/broker.h"
#include "rt/scope.h"
#include "sim/scenario/group_consumer.h"
#include "sim/scenario/group_ledger.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"
#include "sim/scenario/trial.h"
#include "sim/scenario/workload.h"
#include "sim_runtime/file_system.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kFullDiskStream = 0x66756C6C00000000ULL;
// moldau.disk.reserve.bytes; twice as much must be free before records are taken again.
constexpr std::uint64_t kReserveBytes = std::uint64_t{1} << 20;
constexpr std::uint64_t kRoomBytesMin = std::uint64_t{3} << 20;
constexpr std::size_t kBallastRecordBytes = 50'000;
constexpr std::uint64_t kCommitsWhileFull = 5;
constexpr base::Duration kFillLimit = 1min;
constexpr base::Duration kAnswerLimit = 30s;  // of a node whose disk is full
constexpr base::Duration kAgain = 50ms;
// A node with much space looks at its disk so often at least.
constexpr base::Duration kNodeLooks = 6s;

config::Properties full_disk_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  properties.set("moldau.disk.reserve.bytes", std::to_string(kReserveBytes));
  properties.set("log.retention.check.interval.ms", "100");
  properties.set("offsets.topic.num.partitions", "2");
  return properties;
}

WorkloadOptions small_workload() {
  WorkloadOptions options = plain_workload(2, {{"internal.segment.bytes", "8000"}});
  options.producers.resize(2);
  options.batches_min = kBatchesOnFullDisk;
  return options;
}

class FullDisk {
 public:
  explicit FullDisk(const WorldOptions& options)
      : rng_(options.seed ^ kFullDiskStream),
        trial_{options, {.broker = full_disk_config(rng_)}, rng_.fork()},
        clients_(trial_.world().add_node({.name = "clients", .loops = 2})),
        filler_(trial_.world().add_node({.name = "filler", .loops = 1})),
        workload_(std::make_unique<Workload>(trial_.servers(), clients_, small_workload(),
                                             rng_.fork(), trial_.problems())),
        group_("group", trial_.problems()) {
    client::GroupMemberOptions member;
    member.group = base::GroupId(group_.name());
    member.topics = {base::TopicName("kept")};
    consumer_ = std::make_unique<GroupConsumer>(
        trial_.servers(), group_, trial_.problems(),
        GroupConsumerOptions{.machine = "consumer", .member = member}, rng_.fork());
  }

  WorldReport run() {
    live();
    const std::uint64_t batches = workload_->batches();
    stop_filling();
    consumer_.reset();
    workload_.reset();
    return trial_.report(batches, crashes_);
  }

 private:
  void live() {
    if (!begin() || !fill() || !use_while_full()) return;
    ++crashes_;
    if (!trial_.crash_and_restart(power_or_process(rng_)) || !use_while_full()) return;
    stop_filling();
    const std::uint64_t way = rng_.below(3);
    while (!run_task(trial_.world(), filler_.loop(0), make_space(way), kPatience)) {
      if (!trial_.run_for(kAgain)) return;
    }
    const auto finished = [this] { return workload_->finished(); };
    if (!trial_.run_until(finished, kProgressLimit, "there is space, and nobody gets on")) return;
    workload_->verify(true);
    if (trial_.problems().empty() && trial_.crash_and_restart(power_or_process(rng_))) {
      workload_->verify(true);
    }
  }

  bool begin() {
    trial_.start();
    if (!trial_.wait_until_serving()) return false;
    workload_->create_topics();
    const auto created = [this] { return workload_->created(); };
    if (!trial_.run_until(created, kProgressLimit, "the topics cannot be created")) return false;
    run_task(trial_.world(), filler_.loop(0), create("ballast"), kPatience);
    consumer_->start();
    const auto commits = [this] { return group_.taken() > 0; };
    return trial_.run_until(commits, kProgressLimit, "the group does not commit");
  }

  // --- The ballast ------------------------------------------------------------------------------

  bool fill() {
    trial_.server().disk_options().capacity_bytes = trial_.server().file_system().used_bytes() +
                                                    2 * kReserveBytes + kRoomBytesMin +
                                                    rng_.below(kRoomBytesMin);
    if (!trial_.run_for(kNodeLooks)) return false;
    workload_->start();
    filling_ = std::make_unique<rt::Scope>(filler_.loop(0));
    filling_->spawn(send_ballast());
    const bool full =
        trial_.run_until([this] { return is_full(); }, kFillLimit, "the disk does not get full");
    if (full) trial_.mark("disk full");
    return full;
  }

  [[nodiscard]] bool is_full() {
    const auto spaces = trial_.broker().broker().storage().space();
    return std::ranges::any_of(spaces, &storage::DirectorySpace::full);
  }

  void stop_filling() {
    if (filling_ == nullptr) return;
    filler_.crash(CrashKind::kProcess);
    filling_.reset();
    filler_.restart();
  }

  rt::Task<> send_ballast() {
    client::Cluster cluster(filler_.loop(0), patient_client(trial_.world(), "filler"));
    client::Producer producer(cluster, {.batch_bytes = 2 * kBallastRecordBytes,
                                        .buffer_bytes_max = 8 * kBallastRecordBytes,
                                        .delivery_timeout = kPatience});
    const std::string value(kBallastRecordBytes, 'b');
    for (;;) {  // Until the machine is stopped.
      const auto sent =
          co_await producer.send(base::TopicName("ballast"), {.value = base::as_bytes(value)});
      if (!sent) trial_.problems().add("a record was not taken: " + sent.error().message);
    }
  }

  // False: nothing came of it, as after a lost answer.
  rt::Task<bool> make_space(std::uint64_t way) {
    client::Cluster cluster(filler_.loop(0), patient_client(trial_.world(), "cleaner"));
    bool done = false;
    if (way == 0) {
      client::Admin admin(cluster);
      const auto deleted = co_await admin.delete_topics({base::TopicName("ballast")});
      done = deleted.has_value();
    } else if (way == 1) {
      done = co_await delete_records(cluster);
    } else {
      client::SettingsAdmin settings(cluster);
      const auto changed = co_await settings.change(client::ConfigResource::kTopic, "ballast",
                                                    {{.name = "retention.bytes", .value = "1"}});
      done = changed.has_value();
    }
    co_await cluster.close();
    co_return done;
  }

  static rt::Task<bool> delete_records(client::Cluster& cluster) {
    client::Admin admin(cluster);
    const auto info = co_await cluster.topic(base::TopicName("ballast"));
    if (!info) co_return false;
    const auto ranges = co_await admin.offsets(*info);
    if (!ranges.front()) co_return false;
    const auto starts =
        co_await admin.delete_records(*info, {{base::PartitionIndex(0), ranges.front()->latest}});
    co_return starts.begin()->second.has_value();
  }

  // --- While the disk is full -------------------------------------------------------------------

  bool use_while_full() {
    const std::uint64_t before = group_.taken();
    const auto commits = [&] { return group_.taken() >= before + kCommitsWhileFull; };
    if (!trial_.run_until(commits, kAnswerLimit, "on a full disk the group does not commit")) {
      return false;
    }
    run_task(trial_.world(), filler_.loop(0), create("made" + std::to_string(crashes_)), kPatience);
    run_task(trial_.world(), filler_.loop(0), read(), kPatience);
    return trial_.problems().empty();
  }

  rt::Task<> create(std::string name) {
    client::Cluster cluster(filler_.loop(0), patient_client(trial_.world(), "creator"));
    client::Admin admin(cluster);
    const auto outcomes =
        co_await admin.create_topics({{.name = base::TopicName(name),
                                       .partitions = 1,
                                       .replication_factor = 1,
                                       .configs = {{"internal.segment.bytes", "500000"}}}});
    const bool created = outcomes && is_created(outcomes->front());
    if (!created) trial_.problems().add("the topic " + name + " cannot be created");
    co_await cluster.close();
  }

  rt::Task<> read() {
    rt::Loop& loop = filler_.loop(0);
    client::Cluster cluster(loop, patient_client(trial_.world(), "reader"));
    client::Consumer consumer(cluster, {.wait_max = 100ms});
    const auto assigned = co_await consumer.assign(base::TopicName("kept"), {}, {});
    const base::Instant end = loop.now() + kAnswerLimit;
    while (assigned && !consumer.reached_ends() && loop.now() < end) {
      const auto polled = co_await consumer.poll(loop.now() + 100ms);
      if (!polled) break;
    }
    const bool read = assigned && consumer.reached_ends();
    if (!read) trial_.problems().add("on a full disk the records cannot be read");
    co_await consumer.close();
    co_await cluster.close();
  }

  base::Rng rng_;
  Trial trial_;
  Node& clients_;
  Node& filler_;
  std::unique_ptr<Workload> workload_;
  GroupLedger group_;
  std::unique_ptr<GroupConsumer> consumer_;
  std::unique_ptr<rt::Scope> filling_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_full_disk(const WorldOptions& options) { return FullDisk(options).run(); }

}  // namespace moldau::sim
