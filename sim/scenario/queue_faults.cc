// The faults that are aimed at a QueueLoad.
#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/queue_load.h"

namespace moldau::sim {

bool QueueLoad::move_a_follower(ClusterWorld& world) {
  using namespace std::chrono_literals;
  const base::TopicPartition partition{.topic = topic(), .partition = base::PartitionIndex(0)};
  const metadata::Partition before = world.registration(partition);
  if (!before.has_leader() || before.replicas.size() < 3) return true;
  const std::vector<base::BrokerId> all(before.replicas.begin(), before.replicas.end());
  std::vector<base::BrokerId> fewer = all;
  fewer.erase(fewer.back() == before.leader ? fewer.begin() : fewer.end() - 1);
  const auto move_to = [&](const std::vector<base::BrokerId>& replicas) {
    const auto missing = [&] {
      const metadata::Partition now = world.registration(partition);
      const bool done = now.replicas.size() == replicas.size() && now.isr.size() == replicas.size();
      return done ? "" : "it is not done";
    };
    return reassign(world, partition, replicas) &&
           trial_->run_while(missing, kProgressLimit, "a queue is reassigned") &&
           world.run_up_to(1s);
  };
  desk_.leaders_stay = true;
  const bool moved = move_to(fewer) && move_to(all);
  desk_.leaders_stay = false;
  trial_->mark("follower of a queue moved");
  return moved;
}

bool QueueLoad::stop_state_writes(ClusterWorld& world) {
  using namespace std::chrono_literals;
  if (world.servers().brokers() != 3) return true;
  const base::TopicName state("__share_group_state");
  const auto need_replicas = [&](const char* count) {
    return set_topic_config(world, state, "min.insync.replicas", count);
  };
  if (!finish_and_judge() || !need_replicas("3")) return false;
  const std::size_t absent = rng_.below(3);
  trial_->stop(absent);
  if (!world.await_absence(absent)) return false;
  start_writers(false);
  desk_.calm = true;
  if (!trial_->run_for(5s)) return false;
  closing_ = true;
  if (!trial_->run_for(45s + up_to(rng_, 90s))) return false;
  for (const auto& group : groups_) group->ledger.outage_ended(trial_->world().now());
  trial_->mark("share state without writes");
  if (!need_replicas("2") || !finish_and_judge() || !world.heal()) return false;
  start_writers();
  return true;
}

bool QueueLoad::stop_a_leader_under_slow_work(ClusterWorld& world) {
  using namespace std::chrono_literals;
  if (!options_.waits) return true;
  desk_.connections_last_since = trial_->world().now();
  if (!trial_->run_for(kJobLockTime + up_to(rng_, 1s))) return false;
  const metadata::Partition partition =
      world.registration({.topic = topic(), .partition = base::PartitionIndex(0)});
  if (partition.has_leader()) trial_->stop(server_of(partition.leader));
  const bool ran = trial_->run_for(2 * kJobLockTime);
  desk_.connections_last_since = base::kNever;
  return ran && world.heal();
}

bool QueueLoad::lose_power_at_a_hand_over(ClusterWorld& world) {
  using namespace std::chrono_literals;
  if (!options_.waits) return true;
  const QueueLedger& ledger = groups_.back()->ledger;
  const std::uint64_t before = ledger.hand_overs();
  const base::Instant deadline = trial_->world().now() + 5s;
  const auto is_time = [&] {
    return ledger.hand_overs() > before || trial_->world().now() >= deadline;
  };
  if (!trial_->run_until(is_time, kProgressLimit, "time does not pass")) return false;
  if (ledger.hand_overs() == before) return true;
  trial_->mark("power lost at the hand-over of a key");
  for (std::size_t i = 0; i < world.servers().size(); ++i) world.crash(i, CrashKind::kPower);
  return world.heal();
}

}  // namespace moldau::sim
