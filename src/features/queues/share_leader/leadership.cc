#include "share_leader/leadership.h"

namespace moldau::broker::share_leader {
namespace {

struct LeadershipObserver final : PartitionObserver {
  explicit LeadershipObserver(const Partition& observed) : partition(&observed) {}

  // It follows each step of the replica, also one that stops it.
  void log_changed() override {
    if (!partition->is_leader()) leadership.reset();
  }

  const Partition* partition;
  std::shared_ptr<const bool> leadership;
};

}  // namespace

std::weak_ptr<const void> leadership_of(Partition& partition) {
  if (partition.attached<LeadershipObserver>() == nullptr) {
    partition.attach(std::make_unique<LeadershipObserver>(partition));
  }
  auto& leadership = partition.attached<LeadershipObserver>()->leadership;
  if (leadership == nullptr) leadership = std::make_shared<const bool>();
  return leadership;
}

}  // namespace moldau::broker::share_leader
