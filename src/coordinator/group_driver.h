// GroupDriver pumps the coordinator of the groups of one partition of __consumer_offsets: loads it
// when the partition is led here, appends what it decides, tells it what is committed and when its
// time has come, and brings its answers to who waits. It decides nothing. Steps of one turn of the
// loop share a batch of the log. A partition that is not led here costs this object only. Lives on
// the loop of its partition, from GroupHost::hold() to release(). Source: CoordinatorRuntime.java
// (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "coord/refusal.h"
#include "replication/partition.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/timed_event.h"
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

class GroupDriver final : public PartitionObserver {
 public:
  GroupDriver(GroupHost& host, ReplicaManager& replicas, Partition& partition);
  GroupDriver(const GroupDriver&) = delete;
  GroupDriver& operator=(const GroupDriver&) = delete;
  ~GroupDriver();

  // Answers when the coordinator does. `terms`: what its step() wants beside the request.
  template <class Request, class... Terms>
  rt::Task<GroupResponse<Request>> serve(GroupCaller caller, Request request, Terms... terms);
  [[nodiscard]] wire::ListGroupsResponse list(const wire::ListGroupsRequest& request) const;
  [[nodiscard]] wire::DescribeGroupsResponse describe(const wire::DescribeGroupsRequest& request,
                                                      std::int16_t version) const;
  // Committed offsets of its groups, `count_max` at most.
  [[nodiscard]] std::vector<coord::ListedOffset> list_offsets(std::size_t count_max) const;
  [[nodiscard]] std::uint64_t offset_count() const;
  void topics_deleted(std::span<const coord::DeletedTopic> topics);
  // Nothing until the groups are loaded, or have failed to load.
  [[nodiscard]] std::optional<std::vector<coord::MovedOffsets>> misplaced(
      std::int32_t partitions) const;
  // True when the step is committed.
  rt::Task<bool> move(coord::MovedOffsets moved, coord::MoveStep step);
  // Why the groups of a partition that is led here have no coordinator; empty when they have one.
  [[nodiscard]] const std::string& load_error() const { return load_error_; }
  // Nothing while it leads no groups.
  [[nodiscard]] std::optional<coord::GroupMetrics> metrics() const;

  // Role, leader epoch or high watermark of the partition are others than before. Called in the
  // middle of its step: takes note and acts on the next turn.
  void partition_changed() override;
  // The log has lost records that were not committed. Takes note only, too.
  void records_lost() override;
  // Answers everything that waits and ends.
  rt::Task<> stop();

 private:
  // A request that waits; its address is the coordinator's token.
  struct Waiting {
    explicit Waiting(rt::Loop& loop) : done(loop) {}
    rt::Event done;
    std::optional<coord::Response> response;
  };
  struct InFlight {
    std::uint64_t batch = 0;
    base::Offset end;
  };

  [[nodiscard]] bool leads() const;
  // kNone when the coordinator may be asked.
  [[nodiscard]] wire::ErrorCode refusal_error() const;
  [[nodiscard]] coord::Moment moment() const;
  [[nodiscard]] bool groups_full() const;
  [[nodiscard]] std::size_t bytes_left() const;
  void take(coord::Output output);
  void count_groups();
  rt::Task<> run();
  rt::Task<> load();
  rt::Task<> lead();
  rt::Task<> write();
  void write_batch();
  void settle();
  void undo_lost();
  void resign();

  GroupHost* host_;
  ReplicaManager* replicas_;
  Partition* partition_;
  std::unique_ptr<coord::GroupCoordinator> core_;  // while it leads, once it is loaded
  std::size_t counted_ = 0;                        // of its groups, in GroupHost::count()
  std::size_t counted_bytes_ = 0;
  std::string load_error_;
  bool loading_ = false;
  bool running_ = false;
  bool lost_lead_ = false;                 // since run() looked
  std::optional<base::Offset> lost_from_;  // what the log has lost, until settled
  std::vector<coord::DeletedTopic> deleted_while_loading_;
  std::deque<coord::Append> unwritten_;
  std::deque<InFlight> in_flight_;
  rt::TimedEvent* pause_ = nullptr;  // of run()
  base::Instant pause_until_ = base::kNever;
  rt::Scope scope_;  // last: its frames use the members above
};

template <class Request, class... Terms>
rt::Task<GroupResponse<Request>> GroupDriver::serve(GroupCaller caller, Request request,
                                                    Terms... terms) {
  if (const wire::ErrorCode error = refusal_error(); error != wire::ErrorCode::kNone) {
    co_return coord::refusal(request, caller.version, error);
  }
  Waiting waiting(scope_.loop());
  take(core_->step(coord::Caller{.token = reinterpret_cast<coord::Token>(&waiting),
                                 .version = caller.version,
                                 .client_id = caller.client_id,
                                 .client_host = caller.client_host,
                                 .groups_full = groups_full(),
                                 .bytes_left = bytes_left()},
                   request, terms..., moment()));
  co_await waiting.done.wait();
  co_return std::get<GroupResponse<Request>>(std::move(*waiting.response));
}

}  // namespace moldau::broker
