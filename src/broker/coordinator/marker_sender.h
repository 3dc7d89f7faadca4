// MarkerSender gets the markers of ended transactions into all their partitions: it finds the
// leaders, puts the markers of many transactions into one request, and tries again until each is
// written, its topic is gone, or its coordinator has resigned. One for each loop. Source:
// TransactionMarkerChannelManager.scala, TransactionMarkerRequestCompletionHandler.scala (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/backoff.h"
#include "base/ids.h"
#include "base/time.h"
#include "coordinator/commit_gate.h"
#include "coordinator/transaction_services.h"
#include "rt/scope.h"
#include "server/paced_log.h"
#include "txn/transaction_coordinator.h"

namespace moldau::broker {

inline constexpr base::Duration kMarkerPauseMin = std::chrono::milliseconds(10);
inline constexpr base::Duration kMarkerPauseMax = std::chrono::milliseconds(500);

class ReplicaManager;

class MarkerOwner {
 public:
  // Nothing while it is not sure to be the coordinator.
  [[nodiscard]] virtual std::optional<std::int32_t> coordinator_epoch() const = 0;
  virtual void markers_written(const base::TransactionalId& id) = 0;

 protected:
  ~MarkerOwner() = default;
};

// The owner keeps one for as long as it wants its markers written.
struct MarkerTerm {
  MarkerOwner* owner = nullptr;
};

class MarkerSender {
 public:
  MarkerSender(ReplicaManager& replicas, TransactionServices& services);

  // May call markers_written() before it returns.
  void send(const std::shared_ptr<MarkerTerm>& term, txn::Markers markers);
  // Attempts to write one marker that have failed.
  [[nodiscard]] std::uint64_t retries() const { return retries_; }

  [[nodiscard]] CommitGate& gate() { return gate_; }

  void stop();
  rt::Task<> join();

 private:
  using Job = MarkerJob;
  // Of one job, in their order.
  struct Part {
    std::shared_ptr<Job> job;
    std::vector<base::TopicPartition> partitions;
    base::Backoff backoff{kMarkerPauseMin, kMarkerPauseMax};
  };
  struct Lane {
    std::deque<Part> queued;
    std::size_t senders = 0;
    bool sender_starting = false;
  };

  void begin(const std::shared_ptr<Job>& job);
  void route(const Part& part);
  void enqueue(base::BrokerId leader, Part part);
  rt::Task<> drain(base::BrokerId leader);
  [[nodiscard]] std::vector<Part> fill(Lane& lane, wire::WriteTxnMarkersRequest& request);
  void settle(const Part& part,
              const wire::WriteTxnMarkersResponse::WritableTxnMarkerResult* result);
  void written(Job& job, const base::TopicPartition& partition);
  void retry(Part part, wire::ErrorCode why);
  rt::Task<> route_later(Part part);

  ReplicaManager* replicas_;
  TransactionServices* services_;
  PacedLog log_;
  std::uint64_t retries_ = 0;
  std::map<base::BrokerId, Lane> lanes_;
  CommitGate gate_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
