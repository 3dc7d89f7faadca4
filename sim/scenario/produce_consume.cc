#include "sim/scenario/produce_consume.h"

#include <memory>
#include <string>
#include <utility>

#include "sim/scenario/modes.h"
#include "sim/scenario/others.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/trial.h"
#include "sim/scenario/workload.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kScenarioStream = 0x70726F6475636500ULL;

// A moment that has not come by then is none.
constexpr base::Duration kMomentLimit = std::chrono::seconds(20);

class ProduceConsume {
 public:
  explicit ProduceConsume(const WorldOptions& options)
      : rng_(options.seed ^ kScenarioStream),
        plan_(draw_plan(rng_, options.nodes)),
        trial_(options, {.broker = plan_.broker, .loops = plan_.loops, .net = plan_.net},
               rng_.fork()),
        clients_(trial_.world().add_node({.name = "clients", .loops = 2})),
        workload_(std::make_unique<Workload>(trial_.servers(), clients_, plan_.workload,
                                             rng_.fork(), trial_.problems())) {}

  WorldReport run() {
    live();
    const std::uint64_t batches = workload_->batches();
    workload_.reset();
    return trial_.report(batches, crashes_);
  }

 private:
  void live() {
    if (!begin()) return;
    trial_.begin_faults();
    for (const Crash& crash : plan_.crashes) {
      if (!reach(crash)) return;
      ++crashes_;
      if (!crash_and_restart(crash)) return;
    }
    if (!trial_.end_faults()) return;
    const bool finished = trial_.run_until([this] { return workload_->finished(); }, kProgressLimit,
                                           "the clients do not come to their end");
    if (!finished) return;
    workload_->verify(true);
    if (!trial_.compare_replicas() || !end()) return;
    workload_->verify(true);
    static_cast<void>(trial_.compare_replicas());
  }

  // The first start and the topics, interrupted or not.
  bool begin() {
    trial_.start();
    if (!interrupt(plan_.during_first_start, "crash during the first start")) return false;
    if (!trial_.wait_until_serving()) return false;
    workload_->create_topics();
    if (!interrupt(plan_.during_creation, "crash before all topics were there")) return false;
    const bool created = trial_.run_until([this] { return workload_->created(); }, kProgressLimit,
                                          "the topics cannot be created");
    if (created) workload_->start();
    return created;
  }

  bool interrupt(const std::vector<EarlyCrash>& crashes, std::string_view mark) {
    for (const EarlyCrash& crash : crashes) {
      if (!trial_.run_for(crash.after)) return false;
      if (!workload_->created()) trial_.mark(mark);
      trial_.end_process(crash.kind);
      trial_.start();
    }
    return true;
  }

  // The last end of the process.
  bool end() {
    // Only Moldau can open a directory whose segments lack what the journal has.
    if (plan_.last_end == LastEnd::kOthers && modes_of(trial_.world().options().seed).defers) {
      return trial_.crash_and_restart(CrashKind::kProcess);
    }
    switch (plan_.last_end) {
      case LastEnd::kStop:
        return trial_.stop_and_restart();
      case LastEnd::kOthers:
        workload_->write_shared();
        trial_.broker().crash(CrashKind::kProcess);
        let_others_run();
        trial_.start();
        return trial_.wait_until_serving();
      case LastEnd::kCrash:
        return trial_.crash_and_restart(plan_.last_crash);
    }
    return false;
  }

  void let_others_run() {
    Node& server = trial_.server();
    server.restart();
    const Workload::OthersRecord theirs = workload_->others_record();
    const bool appends = rng_.chance(1, 2);
    const base::Offset end = run_task(
        trial_.world(), server.loop(0),
        others_run(server.disk(), {.data_directory = std::string(kDataDirectory),
                                   .partition = plan_.workload.shared_topic.name.value() + "-0",
                                   .appends = appends,
                                   .key = theirs.key,
                                   .value = theirs.value,
                                   .now = server.wall_now()}));
    workload_->others_wrote(end, appends);
  }

  // Runs the world to the moment of the crash, or near it.
  bool reach(const Crash& crash) {
    const auto is_due = [&] {
      return workload_->batches() >= crash.after_batches || workload_->finished();
    };
    if (!trial_.run_until(is_due, kProgressLimit, "the producers make no progress")) return false;
    switch (crash.moment) {
      case Moment::kAny:
      case Moment::kRecovery:
        return trial_.run_for(up_to(rng_, 5ms));
      case Moment::kRoll: {
        const std::uint64_t before = trial_.marked("segment rolled");
        const auto rolls = [&] { return trial_.marked("segment rolled") > before; };
        return trial_.run_for(kMomentLimit, rolls) && trial_.run_for(up_to(rng_, 3ms));
      }
      case Moment::kDeletion:
        return trial_.run_for(kMomentLimit, [this] { return workload_->deleting(); }) &&
               trial_.run_for(up_to(rng_, 10ms));
    }
    return false;
  }

  bool crash_and_restart(const Crash& crash) {
    if (crash.moment == Moment::kRecovery) {
      // Before it serves again, or just after.
      trial_.end_process(crash.kind);
      trial_.start();
      if (!trial_.run_for(up_to(rng_, 60ms))) return false;
    }
    return trial_.crash_and_restart(crash.kind);
  }

  base::Rng rng_;
  Plan plan_;
  Trial trial_;
  Node& clients_;
  std::unique_ptr<Workload> workload_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_produce_consume(const WorldOptions& options) {
  return ProduceConsume(options).run();
}

}  // namespace moldau::sim
