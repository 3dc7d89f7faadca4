// ForkStagings runs the stagings of forks whose source partitions live on one loop, and removes
// those whose topic never comes: the client that began them may be gone. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/pool_reserve.h"
#include "base/time.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "storage/fork.h"

namespace moldau::broker {

class ApiContext;
template <class T>
class PerLoop;

// A staged directory stays so long after its client has asked for it last, or the node has started.
inline constexpr base::Duration kStagedForkLease = std::chrono::minutes(10);
inline constexpr std::size_t kStagedPartitionsMax = 20'000;
inline constexpr std::size_t kStagedAtOnceMax = 4;

class ForkStagings {
 public:
  struct Status {
    storage::ForkProgress progress = {};
    bool done = false;
    storage::StagedFork staged = {};  // when it is done
    std::optional<storage::Error> error = std::nullopt;
  };

  explicit ForkStagings(ApiContext& shard);
  ~ForkStagings();

  // Begins it unless that has happened, and waits for its end until the deadline. An error is told
  // once; the next call begins anew.
  rt::Task<Status> stage(base::TopicIdPartition source, storage::ForkSpec terms,
                         base::Instant deadline);
  [[nodiscard]] bool has_begun(const base::TopicIdPartition& fork) const {
    return jobs_.contains(fork);
  }
  // When it is done, nothing of the staging is left.
  rt::Task<Status> cancel(base::TopicIdPartition source, storage::ForkSpec terms);
  // Once, on one loop, when the image has caught up.
  void watch_those_of_last_run(const PerLoop<ForkStagings>* all);
  rt::Task<> stop();

 private:
  struct Job;
  using JobRef = std::shared_ptr<Job>;

  rt::Task<> run(JobRef job);
  rt::Task<storage::Result<storage::StagedFork>> stage_now(JobRef job);
  rt::Task<> watch(const PerLoop<ForkStagings>* all, base::TopicIdPartition id, std::string path);
  // Whether the metadata gives this broker the fork's partition.
  [[nodiscard]] bool is_wanted(const base::TopicIdPartition& id) const;
  // Waits until is_wanted() holds, or knows every topic that was made before `since`. Heartbeats
  // prove nothing here: they pass while the metadata is far behind. False when it is stopped.
  rt::Task<bool> await_metadata(base::TopicIdPartition id, base::Instant since,
                                rt::StopToken token);
  rt::Task<> remove_unless_wanted(base::TopicIdPartition id, std::string path);
  void forget(const JobRef& job);

  ApiContext* shard_;
  std::map<base::TopicIdPartition, JobRef> jobs_;  // by the fork's partition
  base::PoolReserve reserve_;
  rt::Semaphore working_;
  rt::Semaphore barrier_;  // partitions share one, because each adds a metadata record
  std::optional<base::Instant> metadata_as_of_;  // when the last barrier that passed began
  rt::Scope scope_;                              // last: its frames use the members above
};

}  // namespace moldau::broker
