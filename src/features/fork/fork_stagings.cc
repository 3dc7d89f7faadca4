// The life of a staged directory: made, kept while its client asks, adopted or removed.
#include "fork/fork_stagings.h"

#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "base/result.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// A follower hears of the high watermark with its next fetch.
constexpr base::Duration kStagingWatermarkWait = std::chrono::seconds(5);
constexpr base::Duration kStagingLook = std::chrono::milliseconds(5);

storage::Error staging_error(std::string message) {
  return storage::error(storage::ErrorCode::kKafkaStorageError, std::move(message)).error();
}

}  // namespace

struct ForkStagings::Job {
  base::TopicIdPartition source;
  base::TopicIdPartition id;
  storage::ForkTerms terms;
  Status status;
  base::Instant asked;
  bool working = true;
  rt::StopSource ended;  // it is cancelled, or the node stops
};

ForkStagings::ForkStagings(ApiContext& shard)
    : shard_(&shard), working_(shard.loop(), kStagedAtOnceMax), scope_(shard.loop()) {}
ForkStagings::~ForkStagings() = default;

void ForkStagings::forget(const JobRef& job) {
  job->ended.request_stop();
  const auto found = jobs_.find(job->id);
  if (found != jobs_.end() && found->second == job) jobs_.erase(found);
}

rt::Task<ForkStagings::Status> ForkStagings::stage(base::TopicIdPartition source,
                                                   storage::ForkTerms terms,
                                                   base::Instant deadline) {
  rt::Loop& loop = scope_.loop();
  const base::TopicIdPartition id{.topic_id = terms.id, .partition = source.partition};
  if (!jobs_.contains(id)) {
    if (scope_.stop_requested()) co_return Status{.error = staging_error("the broker stops")};
    if (jobs_.size() >= kStagedPartitionsMax) {
      co_return Status{.error = staging_error("too many forks are being made; try again later")};
    }
    const auto begun = std::make_shared<Job>();
    begun->source = source;
    begun->id = id;
    begun->terms = std::move(terms);
    jobs_.emplace(id, begun);
    scope_.spawn(run(begun));
  }
  const JobRef job = jobs_.at(id);
  job->asked = loop.now();
  while (job->working && loop.now() < deadline) co_await rt::sleep_for(loop, kStagingLook);
  if (job->status.done && !co_await loop.disk().info(job->status.staged.path)) {
    job->status = {.error = staging_error(job->status.staged.path + " is gone")};
  }
  if (job->status.error) forget(job);
  co_return job->status;
}

rt::Task<storage::Result<storage::StagedFork>> ForkStagings::stage_now(JobRef job) {
  rt::Loop& loop = scope_.loop();
  const rt::StopToken token(job->ended);
  const auto away = [] { return std::unexpected(staging_error("its replica is not online")); };
  Partition* partition = shard_->partitions().find(job->source);
  if (partition == nullptr) co_return away();
  const Partition::Use use(*partition);
  co_await partition->wait_open();
  storage::Log* log = partition->log();
  if (log == nullptr) co_return away();
  const base::Instant deadline = loop.now() + kStagingWatermarkWait;
  while (log->high_watermark() < job->terms.end && loop.now() < deadline) {
    if (!co_await rt::sleep_for(loop, kStagingLook, token)) break;
  }
  co_return co_await storage::stage_fork(log, job->terms, &job->status.progress, token);
}

rt::Task<> ForkStagings::run(JobRef job) {
  rt::Loop& loop = scope_.loop();
  const rt::StopToken token(job->ended);
  storage::Result<storage::StagedFork> staged = std::unexpected(staging_error("it was stopped"));
  if (co_await working_.acquire(1, token)) {
    staged = co_await stage_now(job);
    working_.release(1);
  }
  job->working = false;
  job->status.done = staged.has_value();
  if (staged) {
    job->status.staged = *staged;
  } else {
    job->status.error = staged.error();
  }
  while (loop.now() < job->asked + kStagedForkLease) {
    if (!co_await rt::sleep_until(loop, job->asked + kStagedForkLease, token)) co_return;
  }
  forget(job);
  if (staged) co_await remove_unless_wanted(job->id, staged->path, scope_.token());
}

rt::Task<ForkStagings::Status> ForkStagings::cancel(base::TopicIdPartition source,
                                                    storage::ForkTerms terms) {
  rt::Loop& loop = scope_.loop();
  const auto found = jobs_.find({.topic_id = terms.id, .partition = source.partition});
  if (found != jobs_.end()) {
    const JobRef job = found->second;
    forget(job);
    while (job->working) co_await rt::sleep_for(loop, kStagingLook);
  }
  const std::string name =
      storage::staged_fork_name({.topic = terms.name, .partition = source.partition}, terms.id);
  for (const auto& directory : shard_->broker().storage().directories()) {
    auto removed = co_await storage::remove_staged_fork(&loop, directory->path() + "/" + name);
    if (!removed) co_return Status{.error = std::move(removed).error()};
  }
  co_return Status{.done = true};
}

void ForkStagings::watch_those_of_last_run() {
  for (const auto& directory : shard_->broker().storage().directories()) {
    for (const std::string& name : directory->staged_forks()) {
      const auto id = storage::parse_staged_fork_name(name);
      if (id) scope_.spawn(watch(*id, directory->path() + "/" + name));
    }
  }
}

rt::Task<> ForkStagings::watch(base::TopicIdPartition id, std::string path) {
  if (!co_await rt::sleep_for(scope_.loop(), kStagedForkLease, scope_.token())) co_return;
  co_await remove_unless_wanted(id, std::move(path), scope_.token());
}

rt::Task<> ForkStagings::remove_unless_wanted(base::TopicIdPartition id, std::string path,
                                              rt::StopToken token) {
  rt::Loop& loop = scope_.loop();
  // A broker that is cut off does not know which topics there are.
  while (!shard_->broker().session_lease().holds(loop.now())) {
    if (!co_await rt::sleep_for(loop, std::chrono::seconds(10), token)) co_return;
  }
  const ImagePtr image = shard_->image();
  const metadata::Partition* partition = image->partition(id);
  if (partition != nullptr && partition->replicas.contains(shard_->node_id())) co_return;
  const auto removed = co_await storage::remove_staged_fork(&loop, path);
  if (!removed) {
    LOG_WARN(loop.log(), "storage", "{error}; it belongs to no topic", removed.error().message);
  } else if (*removed) {
    LOG_INFO(loop.log(), "storage", "removed {path}: its fork was never made", path);
  }
}

rt::Task<> ForkStagings::stop() {
  for (const auto& [id, job] : jobs_) job->ended.request_stop();
  co_await scope_.stop_and_join();
}

}  // namespace moldau::broker
