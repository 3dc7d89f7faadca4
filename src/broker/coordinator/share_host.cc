// The drivers' comings and goings, and the wait for their answers.
#include "coordinator/share_host.h"

#include <utility>

#include "replication/replica_manager.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {

ShareHost::ShareHost(ReplicaManager& replicas, const config::ShareCoordinatorSettings& settings,
                     GroupHost& groups)
    : replicas_(&replicas),
      groups_(&groups),
      settings_{.updates_per_snapshot = settings.updates_per_snapshot,
                .write_timeout = settings.write_timeout,
                .prune_interval = settings.prune_interval,
                .cold_snapshot_interval = settings.cold_snapshot_interval},
      kind_(replicas.loop(), "share partitions",
            {.codec = static_cast<record::Codec>(settings.topic_codec), .level = {}},
            static_cast<std::size_t>(settings.load_bytes)) {
  replicas.partitions().set_coordinators(kShareStateTopic, *this);
}

void ShareHost::hold(Partition& partition) {
  drivers_.push_back(std::make_unique<ShareDriver>(*this, *replicas_, partition));
}

[[clang::coro_wrapper]] rt::Task<> ShareHost::release(Partition& partition) {
  return release_driver(partition.attached<ShareDriver>());
}

rt::Task<> ShareHost::release_driver(ShareDriver* driver) {
  if (driver == nullptr) co_return;
  co_await driver->stop();
  std::erase_if(drivers_, [&](const auto& each) { return each.get() == driver; });
}

void ShareHost::image_published() {
  const ImagePtr image = replicas_->image();
  for (const auto& driver : drivers_) driver->image_published(image);
}

rt::Task<> ShareHost::stop() {
  for (const auto& driver : drivers_) co_await driver->stop();
}

rt::Task<std::vector<coord::ShareStateResult>> ShareHost::serve(
    std::vector<PlacedShareCall> calls) {
  ShareCallsWait wait(replicas_->loop());
  wait.open = calls.size();
  std::vector<ShareCallsWait::One> each(calls.size(), {.all = &wait, .result = {}});
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const Partition* partition = replicas_->partitions().find(calls[i].coordinator);
    auto* driver = partition == nullptr ? nullptr : partition->attached<ShareDriver>();
    if (driver != nullptr) {
      driver->ask(calls[i].call, each[i]);
    } else {
      each[i].result.error = wire::ErrorCode::kNotCoordinator;
      wait.finish_one();
    }
  }
  if (wait.open > 0) co_await wait.done.wait();
  std::vector<coord::ShareStateResult> results;
  results.reserve(each.size());
  for (ShareCallsWait::One& one : each) results.push_back(std::move(one.result));
  co_return results;
}

std::size_t ShareHost::key_count() const {
  std::size_t keys = 0;
  for (const auto& driver : drivers_) keys += driver->key_count();
  return keys;
}

}  // namespace moldau::broker
