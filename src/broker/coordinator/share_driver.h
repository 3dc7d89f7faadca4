// ShareDriver runs the share coordinator of one partition of __share_group_state on the
// CoordinatorRuntime: it brings calls to the core, and its answers to who waits. It decides
// nothing. Lives on the loop of its partition, from ShareHost::hold() to release().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "coord/share_coordinator.h"
#include "coordinator/coordinator_runtime.h"
#include "rt/sync.h"

namespace moldau::broker {

class ShareHost;

// Calls that are answered together. It may outlive the drivers.
struct ShareCallsWait {
  // Its address is the coordinator's token.
  struct One {
    ShareCallsWait* all = nullptr;
    coord::ShareStateResult result;
  };

  explicit ShareCallsWait(rt::Loop& loop) : done(loop) {}
  void finish_one() {
    if (--open == 0) done.set();
  }

  rt::Event done;
  std::size_t open = 0;
};

class ShareDriver final : public CoordinatorRuntime {
 public:
  ShareDriver(ShareHost& host, ReplicaManager& replicas, Partition& partition);

  void ask(const coord::ShareStateCall& call, ShareCallsWait::One& wait);
  [[nodiscard]] std::size_t key_count() const { return active() ? core_->key_count() : 0; }

 private:
  void begin_load() override;
  [[nodiscard]] std::expected<void, std::string> replay(const coord::LoadedRecord& loaded) override;
  void replay_marker(base::ProducerId, bool) override {}
  void abandon_load() override;
  void activate() override;
  void image_changed(const ImagePtr& image) override;
  void committed(std::uint64_t batch) override;
  void append_refused(std::uint64_t batch, wire::ErrorCode error) override;
  [[nodiscard]] base::Instant wake_at() const override;
  void tick() override;
  void resign() override;

  [[nodiscard]] coord::ShareMoment share_moment(base::PoolOwner owner = {}) const;
  // What the state has grown by counts for `owner`.
  void take(coord::ShareOutput output, base::PoolOwner owner = {});
  void count_bytes(std::size_t bytes, base::PoolOwner owner = {});

  ShareHost* host_;
  std::unique_ptr<coord::ShareCoordinator> core_;  // while it loads or is active
  std::size_t counted_bytes_ = 0;                  // in the node's
};

}  // namespace moldau::broker
