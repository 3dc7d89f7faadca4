#include "sim/scenario/swarm_queue.h"

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/queue_load.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kLostJobsMin = 5;

class QueueFeature final : public SwarmFeature {
 public:
  QueueFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  void shape(ClusterShape& shape) override { add_queue_settings(shape, rng_); }

  bool begin(ClusterWorld& world) override {
    world_ = &world;
    if (!pair_->topics.empty()) {
      guest_.emplace(world, QueueLoadOptions{.others_topic = pair_->topics.front()}, rng_.fork());
      if (!guest_->create()) return false;
    }
    own_ = std::make_unique<QueueLoad>(
        world,
        QueueLoadOptions{.tiered = pair_->has(Feature::kTier), .configs = pair_->topic_configs},
        rng_.fork());
    if (!own_->create()) return false;
    own_->start_writers();
    pair_->topics.push_back(own_->topic());
    return world.trial().run_for(2s);
  }

  bool episode(int round) override {
    if (round > 0) return true;
    const auto move = [this] { return own_->move_a_follower(*world_); };
    if (!world_->heal() || !place_by_hand(*world_, own_->topic(), move)) return false;
    if (rng_.chance(1, 3) && !own_->stop_state_writes(*world_)) return false;
    // The store would bring the lost records back, and a mirror would rightly stop.
    if (pair_->has(Feature::kTier) || pair_->has(Feature::kLinks)) return true;
    return place_by_hand(*world_, own_->topic(), [this] { return truncate_log(); });
  }

  bool finish() override {
    return (!guest_ || guest_->finish_and_judge()) && own_->finish_and_judge();
  }

  bool verify() override {
    own_->start_writers();
    return world_->trial().run_for(2s) && finish();
  }

 private:
  [[nodiscard]] base::Offset committed_end(const base::TopicPartition& partition) const {
    for (const auto& [id, copies] : world_->trial().watch().all_copies()) {
      for (const auto& [server, copy] : copies) {
        if (copy->topic() == partition.topic && id.partition == partition.partition &&
            copy->is_leader()) {
          return copy->log()->high_watermark();
        }
      }
    }
    return base::kNoOffset;
  }

  // The groups finish records that one replica alone has, and then that replica is lost. The
  // partition has two replicas meanwhile, so that a cluster of three keeps its quorum. No
  // transaction is open, because one whose marker is lost hangs until an operator aborts it.
  bool truncate_log() {
    Trial& trial = world_->trial();
    const base::TopicPartition partition{.topic = own_->topic(),
                                         .partition = base::PartitionIndex(0)};
    const metadata::Replicas replicas = world_->registration(partition).replicas;
    const std::vector<base::BrokerId> three(replicas.begin(), replicas.end());
    const std::size_t lost = server_of(three[0]);
    const std::size_t stale = server_of(three[1]);
    if (!reassign(*world_, partition, std::vector{three[0], three[1]}) ||
        !set_topic_config(*world_, partition.topic, "min.insync.replicas", "1") ||
        !world_->heal() || !own_->finish_and_judge()) {
      return false;
    }
    const base::Offset cut = committed_end(partition);
    trial.watch().spare(partition.topic);
    trial.stop(stale);
    own_->start_writers(false);
    const auto tail = [&] { return committed_end(partition) < cut + kLostJobsMin ? "few" : ""; };
    if (!trial.run_while(tail, kProgressLimit, "a sole replica takes no jobs") ||
        !own_->finish_and_judge()) {
      return false;
    }
    own_->truncated({.partition = partition.partition, .offset = cut});
    world_->crash(lost, power_or_process(rng_));
    world_->servers().start(stale);
    if (!elect_stale(partition, stale)) return false;
    own_->start_writers();
    return world_->heal() && reassign(*world_, partition, three) &&
           set_topic_config(*world_, partition.topic, "min.insync.replicas", std::nullopt);
  }

  bool elect_stale(const base::TopicPartition& partition, std::size_t stale) {
    const auto missing = [&] {
      if (!world_->servers().process(stale).serving()) return "the stale replica does not serve";
      return world_->registration(partition).has_leader() ? "it has a leader" : "";
    };
    return world_->trial().run_while(missing, kProgressLimit, "a leader is dead") &&
           elect_unclean(*world_, partition);
  }

  FeaturePair* pair_;
  base::Rng rng_;
  ClusterWorld* world_ = nullptr;
  std::optional<QueueLoad> guest_;  // of the other feature's topic
  std::unique_ptr<QueueLoad> own_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_queue_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<QueueFeature>(pair, rng);
}

}  // namespace moldau::sim
