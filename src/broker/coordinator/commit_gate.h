// CommitGate delays the commit markers of one loop's transaction coordinators while a cut is taken,
// which is a set of end offsets that splits no transaction (docs/internals/cuts.md). Such a delay
// is a "hold". During a hold, no commit that touches the hold's topics begins to write markers. A
// commit waits only for the holds that exist when it arrives, so for kHoldMax at most. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/hold_budget.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "txn/transaction_coordinator.h"

namespace moldau::broker {

inline constexpr base::Duration kHoldMax = std::chrono::milliseconds(1600);

struct MarkerTerm;

struct MarkerJob {
  std::weak_ptr<MarkerTerm> term;
  txn::Markers markers;  // its partitions are those that have no marker yet
  base::Instant began;
  bool retried = false;
  std::size_t holds = 0;  // how many holds (CommitGate::hold()) delay this job
};

class CommitGate {
 public:
  using JobPtr = std::shared_ptr<MarkerJob>;
  using Topics = std::set<base::TopicName>;
  // The topics that one committed transaction has used together. `producer_id` is set only if the
  // transaction has also committed group offsets.
  struct Tie {
    base::ProducerId producer_id = base::kNoProducerId;
    std::vector<base::TopicName> topics;

    friend auto operator<=>(const Tie&, const Tie&) = default;
  };
  enum class Refusal : std::uint8_t { kOtherHold, kOverBudget, kEnded };

  // `begin` starts to write a job's markers.
  CommitGate(rt::Loop& loop, std::function<void(const JobPtr&)> begin);

  // --- For the coordinators
  void pass(const JobPtr& job);
  void marker_written() { changed_.notify_all(); }
  // Makes all current holds fail. Call it when a transaction coordinator starts or resigns, because
  // its commits may have only some of their markers.
  void void_holds();

  // --- For the broker that takes a cut (cuts/taker.h)
  // Returns a number that rises with each commit that touches the topics.
  [[nodiscard]] std::uint64_t last_commit(const Topics& topics) const;
  [[nodiscard]] std::vector<Tie> recent_ties() const;
  // Returns a partition of the topics whose commit marker is overdue or had to be retried, so that
  // hold() would wait for it in vain, or null. The pointer is valid until the next co_await.
  [[nodiscard]] const base::TopicPartition* stuck_partition(const Topics& topics) const;
  // Delays the markers of new commits that touch the topics, until release(id), and for `time` at
  // most. Returns once the commits under way have written all their markers in those topics.
  rt::Task<std::expected<void, Refusal>> hold(std::int64_t id, std::shared_ptr<const Topics> topics,
                                              base::Duration time);
  // Ends the hold `id`, and lets its commits continue. Returns true only if the hold has lasted
  // until now, without timing out or being voided.
  bool release(std::int64_t id);

  void stop() { scope_.stop(); }
  rt::Task<> join() { co_await scope_.join(); }

 private:
  struct Hold {
    std::shared_ptr<const Topics> topics;
    std::vector<JobPtr> waiting;
    bool is_void = false;
  };
  struct Seen {
    std::uint64_t commit = 0;
    base::Instant time;
  };

  void note_tie(const txn::Markers& markers);
  [[nodiscard]] std::vector<JobPtr> unfinished_in(const Topics& topics) const;
  [[nodiscard]] bool lasts(std::int64_t id) const;
  rt::Task<> release_at(std::int64_t id, base::Instant deadline);

  rt::Loop* loop_;
  std::function<void(const JobPtr&)> begin_;
  std::vector<std::weak_ptr<MarkerJob>> commits_;
  std::size_t sweep_at_ = 0;  // the size of `commits_` at which finished commits are erased
  std::map<std::int64_t, Hold> holds_;
  HoldBudget budget_;
  std::map<Tie, Seen> ties_;
  std::size_t tied_names_ = 0;
  std::uint64_t commit_count_ = 0;
  // `ties_` lacks the commits up to this value of `commit_count_`.
  std::uint64_t forgotten_upto_ = 0;
  rt::Signal changed_;
  rt::Signal released_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
