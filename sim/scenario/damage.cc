#include "sim/scenario/damage.h"

#include <memory>
#include <string_view>

#include "config/broker_config.h"
#include "sim/scenario/committed_offsets.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/spoiled_files.h"
#include "sim/scenario/trial.h"
#include "sim/scenario/workload.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kDamageStream = 0x64616D6167650000ULL;
constexpr std::uint64_t kSpoiledMin = 3;
// By then the node has noted that all it has is on the disk. Above such a note nobody can tell
// damage from a write that a crash cut short.
constexpr base::Duration kNoteDue = 1s;

config::Properties damage_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  properties.set("replica.high.watermark.checkpoint.interval.ms", "100");
  properties.set("offsets.topic.num.partitions", "1");
  properties.set("metadata.log.max.record.bytes.between.snapshots",
                 std::to_string(one_of(rng, {1'000, 1'000'000})));
  return properties;
}

WorkloadOptions damage_workload() {
  WorkloadOptions options =
      plain_workload(3, {{"internal.segment.bytes", "8000"}, {"index.interval.bytes", "500"}});
  options.producers = {{}, {.codec = record::Codec::kZstd}, {.codec = record::Codec::kLz4}};
  options.batches_min = kBatchesBeforeDamage;
  return options;
}

class DamageWorld {
 public:
  explicit DamageWorld(const WorldOptions& options)
      : rng_(options.seed ^ kDamageStream),
        trial_({.seed = options.seed,
                .steps_max = options.steps_max,
                .on_log =
                    [this, told = options.on_log](std::string_view line) {
                      if (told) told(line);
                      hear(line);
                    }},
               {.broker = damage_config(rng_)}, rng_.fork()),
        files_(trial_.server(), trial_.problems()),
        clients_(trial_.world().add_node({.name = "clients", .loops = 2})),
        offsets_(clients_, trial_.problems()) {
    workload_ = std::make_unique<Workload>(trial_.servers(), clients_, damage_workload(),
                                           rng_.fork(), trial_.problems());
  }

  WorldReport run() {
    live();
    const std::uint64_t batches = workload_->batches();
    workload_.reset();
    return trial_.report(batches, crashes_);
  }

 private:
  void live() {
    if (!fill()) return;
    for (std::uint64_t left = kSpoiledMin + rng_.below(4); left > 0; --left) {
      // All that lies there is known before some of it may go.
      workload_->write_to_all();
      offsets_.commit_all();
      workload_->verify(true);
      if (!trial_.problems().empty() || !end_process()) return;
      files_.spoil_one(rng_);
      if (!start()) return;
      workload_->verify(true);
      offsets_.check_all();
      files_.check_kept();
      if (told_ != trial_.marked("damage taken out")) {
        trial_.problems().add("the log does not tell of all damage that was taken out");
      }
      if (!trial_.problems().empty()) return;
    }
  }

  bool fill() {
    trial_.start();
    if (!trial_.wait_until_serving()) return false;
    workload_->create_topics();
    const auto created = [this] { return workload_->created(); };
    if (!trial_.run_until(created, kProgressLimit, "the topics cannot be created")) return false;
    workload_->start();
    return trial_.run_until([this] { return workload_->finished(); }, kProgressLimit,
                            "the clients do not come to their end");
  }

  // An operator does what a start that is refused says.
  bool start() {
    clients_.loop(0).mark("damaged: " + std::string(files_.kind()));
    const auto refusal = trial_.start_or_refusal();
    if (!refusal) return trial_.problems().empty();
    clients_.loop(0).mark("start refused");
    trial_.server().restart();
    files_.mend_after(*refusal);
    trial_.start();
    return trial_.wait_until_serving();
  }

  bool end_process() {
    if (rng_.chance(1, 2)) {
      trial_.broker().stop();
      return true;
    }
    if (!trial_.run_for(kNoteDue)) return false;
    ++crashes_;
    trial_.end_process(power_or_process(rng_));
    return true;
  }

  // Of the world, while it runs.
  void hear(std::string_view line) {
    if (workload_ == nullptr) return;
    const auto lost = lost_records_in(line);
    if (!lost) return;
    ++told_;
    files_.judge(*lost);
    if (lost->partition.topic.view() == "__consumer_offsets") return offsets_.lose();
    workload_->lose(lost->partition, lost->from, lost->upto);
  }

  base::Rng rng_;
  std::unique_ptr<Workload>
      workload_;  // before the world that asks for it; gone before it, by run()
  std::uint64_t told_ = 0;
  Trial trial_;
  SpoiledFiles files_;
  Node& clients_;
  CommittedOffsets offsets_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_damage(const WorldOptions& options) { return DamageWorld(options).run(); }

}  // namespace moldau::sim
