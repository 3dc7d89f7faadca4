// GroupDriver runs the coordinator of the groups of one partition of __consumer_offsets on the
// CoordinatorRuntime: it brings requests to the core, and its answers to who waits. It decides
// nothing. Lives on the loop of its partition, from GroupHost::hold() to release().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "coord/refusal.h"
#include "coordinator/coordinator_runtime.h"
#include "replication/partition.h"
#include "rt/sync.h"
#include "wire/error_code.h"

namespace moldau::broker {

class GroupHost;
class ReplicaManager;

// Who asks, as the coordinator wants to know it.
struct GroupCaller {
  std::int16_t version = 0;
  std::string client_id;
  std::string client_host;
};

template <class Request>
using GroupResponse =
    decltype(coord::refusal(std::declval<const Request&>(), std::int16_t{}, wire::ErrorCode{}));

class GroupDriver final : public CoordinatorRuntime {
 public:
  GroupDriver(GroupHost& host, ReplicaManager& replicas, Partition& partition);

  // Answers when the coordinator does. `terms`: what its step() wants beside the request.
  template <class Request, class... Terms>
  rt::Task<GroupResponse<Request>> serve(GroupCaller caller, Request request, Terms... terms);
  [[nodiscard]] wire::ListGroupsResponse list(const wire::ListGroupsRequest& request) const;
  [[nodiscard]] wire::DescribeGroupsResponse describe(const wire::DescribeGroupsRequest& request,
                                                      std::int16_t version) const;
  [[nodiscard]] wire::ConsumerGroupDescribeResponse describe(
      const wire::ConsumerGroupDescribeRequest& request, std::int16_t version) const;
  [[nodiscard]] wire::StreamsGroupDescribeResponse describe(
      const wire::StreamsGroupDescribeRequest& request, std::int16_t version) const;
  // For queries. Valid until the next await.
  [[nodiscard]] std::expected<const coord::GroupCoordinator*, wire::ErrorCode> reader() const;
  // Ends a transaction's offsets, in order with the commits. Responds when the marker is committed,
  // with an error of WriteTxnMarkers.
  rt::Task<wire::ErrorCode> write_marker(coord::TxnMarker marker);
  // Committed offsets of its groups, `count_max` at most.
  [[nodiscard]] std::vector<coord::ListedOffset> list_offsets(std::size_t count_max) const;
  [[nodiscard]] std::uint64_t offset_count() const;
  [[nodiscard]] std::vector<coord::GroupSize> list_sizes(std::size_t count_max) const;
  void sweep(coord::Sweep what);
  // Nothing until the groups are loaded, or have failed to load.
  [[nodiscard]] std::optional<std::vector<coord::MovedOffsets>> misplaced(
      std::int32_t partitions) const;
  // True when the step is committed.
  rt::Task<bool> move(coord::MovedOffsets moved, coord::MoveStep step);
  // Nothing while it leads no groups.
  [[nodiscard]] std::optional<coord::GroupMetrics> metrics() const;

 private:
  // A request that waits; its address is the coordinator's token.
  struct Waiting {
    explicit Waiting(rt::Loop& loop) : done(loop) {}
    rt::Event done;
    std::optional<coord::Response> response;
  };

  void begin_load() override;
  [[nodiscard]] std::expected<void, std::string> replay(const coord::LoadedRecord& loaded) override;
  void replay_marker(base::ProducerId producer_id, bool commit) override;
  void abandon_load() override;
  void activate() override;
  void image_changed(const ImagePtr& image) override;
  void committed(std::uint64_t batch) override;
  void append_refused(std::uint64_t batch, wire::ErrorCode error) override;
  [[nodiscard]] base::Instant wake_at() const override;
  void tick() override;
  void resign() override;

  // With the node's newest image. A handler may have seen it before this loop is told of it.
  [[nodiscard]] coord::GroupCoordinator& current_core() const;
  [[nodiscard]] coord::Caller caller_for(const GroupCaller& caller, base::PoolOwner owner,
                                         Waiting& waiting) const;
  // What the groups have grown by counts for `owner`.
  void take(coord::Output output, base::PoolOwner owner = {});
  void count_groups();

  GroupHost* host_;
  std::unique_ptr<coord::GroupCoordinator> loading_core_;
  std::unique_ptr<coord::GroupCoordinator> core_;  // while it leads, once it is loaded
  std::size_t counted_ = 0;                        // of its groups, in GroupHost::count()
  std::size_t counted_bytes_ = 0;
  std::size_t counted_member_bytes_ = 0;
};

template <class Request, class... Terms>
rt::Task<GroupResponse<Request>> GroupDriver::serve(GroupCaller caller, Request request,
                                                    Terms... terms) {
  if (const wire::ErrorCode error = refusal_error(); error != wire::ErrorCode::kNone) {
    co_return coord::refusal(request, caller.version, error);
  }
  Waiting waiting(loop());
  const base::PoolOwner owner = rt::owner_of(co_await rt::CurrentBill());
  take(current_core().step(caller_for(caller, owner, waiting), request, terms..., moment()), owner);
  co_await waiting.done.wait();
  co_return std::get<GroupResponse<Request>>(std::move(*waiting.response));
}

}  // namespace moldau::broker
