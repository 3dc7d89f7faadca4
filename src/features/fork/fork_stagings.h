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
#include "base/time.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "storage/fork.h"

namespace moldau::broker {

class ApiContext;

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
  rt::Task<Status> stage(base::TopicIdPartition source, storage::ForkTerms terms,
                         base::Instant deadline);
  [[nodiscard]] bool has_begun(const base::TopicIdPartition& fork) const {
    return jobs_.contains(fork);
  }
  // When it is done, nothing of the staging is left.
  rt::Task<Status> cancel(base::TopicIdPartition source, storage::ForkTerms terms);
  // Once, on one loop, when the image has caught up.
  void watch_those_of_last_run();
  rt::Task<> stop();

 private:
  struct Job;
  using JobRef = std::shared_ptr<Job>;

  rt::Task<> run(JobRef job);
  rt::Task<storage::Result<storage::StagedFork>> stage_now(JobRef job);
  rt::Task<> watch(base::TopicIdPartition id, std::string path);
  // Removes the directory unless it is a partition's of this broker; waits until that is known.
  rt::Task<> remove_unless_wanted(base::TopicIdPartition id, std::string path, rt::StopToken token);
  void forget(const JobRef& job);

  ApiContext* shard_;
  std::map<base::TopicIdPartition, JobRef> jobs_;  // by the fork's partition
  rt::Semaphore working_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
