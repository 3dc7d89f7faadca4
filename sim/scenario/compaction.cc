#include "sim/scenario/compaction.h"

#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

#include "config/broker_config.h"
#include "sim/scenario/keyed_load.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/trial.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kCompactionStream = 0x636F6D7061637400ULL;
constexpr std::uint64_t kRecordsOfWriter = 150;  // in each of two rounds
constexpr base::Duration kCleanersCatchUp = 500ms;

std::string drawn(base::Rng& rng, std::initializer_list<std::uint64_t> choices) {
  return std::to_string(one_of(rng, choices));
}

config::Properties compaction_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  properties.set("log.retention.check.interval.ms", "50");
  properties.set("log.flush.offset.checkpoint.interval.ms", drawn(rng, {50, 1'000}));
  properties.set("log.cleaner.backoff.ms", drawn(rng, {5, 40}));
  properties.set("log.cleaner.threads", drawn(rng, {1, 2}));
  properties.set("log.cleaner.dedupe.buffer.size", drawn(rng, {500, 100'000}));
  properties.set("log.cleaner.io.buffer.size", drawn(rng, {500, 20'000}));
  return properties;
}

KeyedLoadOptions load_options(base::Rng& rng) {
  KeyedLoadOptions options;
  options.partitions = static_cast<std::int32_t>(1 + rng.below(2));
  options.writers = 2 + rng.below(2);
  options.tombstones_stay = rng.chance(1, 2);
  options.configs = {{"cleanup.policy", "compact"},
                     {"retention.ms", "-1"},
                     {"internal.segment.bytes", drawn(rng, {1'500, 5'000})},
                     {"index.interval.bytes", drawn(rng, {100, 1'000})},
                     {"min.cleanable.dirty.ratio", rng.chance(1, 2) ? "0.01" : "0.5"},
                     {"delete.retention.ms", options.tombstones_stay ? "86400000" : "30"},
                     {"file.delete.delay.ms", drawn(rng, {0, 100})}};
  return options;
}

class CompactionTrial {
 public:
  explicit CompactionTrial(const WorldOptions& options)
      : rng_(options.seed ^ kCompactionStream),
        trial_{options, {.broker = compaction_config(rng_)}, rng_.fork()},
        load_(make_load()) {}

  WorldReport run() {
    live();
    const std::uint64_t acknowledged = load_->acknowledged();
    load_.reset();
    return trial_.report(acknowledged, crashes_);
  }

 private:
  std::unique_ptr<KeyedLoad> make_load() {
    KeyedLoadOptions options = load_options(rng_);
    return std::make_unique<KeyedLoad>(trial_.servers(), std::move(options), rng_.fork(),
                                       trial_.problems());
  }

  void live() {
    trial_.start();
    if (!trial_.wait_until_serving()) return;
    load_->create_topic();
    trial_.begin_faults();
    load_->write(kRecordsOfWriter);
    if (!crash() || !crash() || !trial_.end_faults() || !finish()) return;
    load_->write(kRecordsOfWriter);
    if (!crash() || !finish()) return;
    if (trial_.crash_and_restart(power_or_process(rng_))) load_->verify();
  }

  // At any moment; or while the files of a log are replaced.
  bool crash() {
    if (!trial_.run_for(up_to(rng_, 300ms))) return false;
    if (rng_.chance(1, 2)) {
      const std::uint64_t before = trial_.marked("segments replaced");
      const auto replaced = [&] { return trial_.marked("segments replaced") > before; };
      if (!trial_.run_for(kCleanersCatchUp, replaced)) return false;
    }
    ++crashes_;
    return trial_.crash_and_restart(power_or_process(rng_));
  }

  bool finish() {
    const auto finished = [this] { return load_->finished(); };
    if (!trial_.run_until(finished, kProgressLimit, "the clients do not come to their end") ||
        !trial_.run_for(kCleanersCatchUp)) {
      return false;
    }
    load_->verify();
    return trial_.compare_replicas();
  }

  base::Rng rng_;
  Trial trial_;
  std::unique_ptr<KeyedLoad> load_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_compaction(const WorldOptions& options) { return CompactionTrial(options).run(); }

}  // namespace moldau::sim
