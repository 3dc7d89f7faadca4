// The life of a staged directory: made, kept while its client asks, adopted or removed.
#include "fork/fork_stagings.h"

#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/feature.h"
#include "apis/metadata_barrier.h"
#include "base/result.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// A follower hears of the high watermark with its next fetch.
constexpr base::Duration kStagingWatermarkWait = std::chrono::seconds(5);
constexpr base::Duration kStagingLook = std::chrono::milliseconds(5);
constexpr base::Duration kStagingBarrierPause = std::chrono::seconds(10);

storage::Error staging_error(std::string message) {
  return storage::error(storage::ErrorCode::kKafkaStorageError, std::move(message)).error();
}

rt::Task<bool> is_staged_here(const PerLoop<ForkStagings>* all, ApiContext* shard,
                              base::TopicIdPartition id) {
  co_return all->of(*shard).has_begun(id);
}

}  // namespace

struct ForkStagings::Job {
  base::PoolOwner owner{};
  base::TopicIdPartition source;
  base::TopicIdPartition id;
  storage::ForkSpec terms;
  Status status;
  base::Instant asked;
  bool working = true;
  rt::StopSource ended;  // it is cancelled, or the node stops
};

ForkStagings::ForkStagings(ApiContext& shard)
    : shard_(&shard),
      working_(shard.loop(), kStagedAtOnceMax),
      barrier_(shard.loop(), 1),
      scope_(shard.loop()) {}
ForkStagings::~ForkStagings() = default;

void ForkStagings::forget(const JobRef& job) {
  job->ended.request_stop();
  const auto found = jobs_.find(job->id);
  if (found == jobs_.end() || found->second != job) return;
  reserve_.gave_back(job->owner, 1);
  jobs_.erase(found);
}

rt::Task<ForkStagings::Status> ForkStagings::stage(base::TopicIdPartition source,
                                                   storage::ForkSpec terms,
                                                   base::Instant deadline) {
  rt::Loop& loop = scope_.loop();
  const base::TopicIdPartition id{.topic_id = terms.id, .partition = source.partition};
  if (!jobs_.contains(id)) {
    if (scope_.stop_requested()) co_return Status{.error = staging_error("the broker stops")};
    const base::PoolOwner owner = rt::owner_of(co_await rt::CurrentBill());
    if (!reserve_.try_take(owner, 1, {jobs_.size(), kStagedPartitionsMax})) {
      co_return Status{.error = staging_error("too many forks are being made; try again later")};
    }
    const auto begun = std::make_shared<Job>();
    begun->source = source;
    begun->id = id;
    begun->owner = owner;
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
  // The client may ask again during either wait, and get a new receipt.
  for (std::optional<base::Instant> asked; asked != job->asked;) {
    asked = job->asked;
    const base::Instant expiry = *asked + kStagedForkLease;
    if (!co_await rt::sleep_until(loop, expiry, token)) co_return;
    if (staged && asked == job->asked && !co_await await_metadata(job->id, expiry, token))
      co_return;
  }
  forget(job);
  if (staged) co_await remove_unless_wanted(job->id, staged->path);
}

rt::Task<ForkStagings::Status> ForkStagings::cancel(base::TopicIdPartition source,
                                                    storage::ForkSpec terms) {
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

void ForkStagings::watch_those_of_last_run(const PerLoop<ForkStagings>* all) {
  for (const auto& directory : shard_->broker().storage().directories()) {
    for (const std::string& name : directory->staged_forks()) {
      const auto id = storage::parse_staged_fork_name(name);
      if (id) scope_.spawn(watch(all, *id, directory->path() + "/" + name));
    }
  }
}

rt::Task<> ForkStagings::watch(const PerLoop<ForkStagings>* all, base::TopicIdPartition id,
                               std::string path) {
  rt::Loop& loop = scope_.loop();
  const base::Instant expiry = loop.now() + kStagedForkLease;
  if (!co_await rt::sleep_until(loop, expiry, scope_.token())) co_return;
  if (!co_await await_metadata(id, expiry, scope_.token())) co_return;
  // A client that has asked again since the start has a lease of its own on this path.
  BrokerServices& broker = shard_->broker();
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    ApiContext* shard = &broker.shard(i);
    if (co_await rt::call(loop, shard->loop(), is_staged_here(all, shard, id))) co_return;
  }
  co_await remove_unless_wanted(id, std::move(path));
}

bool ForkStagings::is_wanted(const base::TopicIdPartition& id) const {
  const ImagePtr image = shard_->image();
  const metadata::Partition* partition = image->partition(id);
  return partition != nullptr && partition->replicas.contains(shard_->node_id());
}

rt::Task<bool> ForkStagings::await_metadata(base::TopicIdPartition id, base::Instant since,
                                            rt::StopToken token) {
  rt::Loop& loop = scope_.loop();
  BrokerServices& broker = shard_->broker();
  if (!co_await barrier_.acquire(1, token)) co_return false;
  while (!token.stop_requested() && !is_wanted(id) && metadata_as_of_ < since) {
    const base::Instant began = loop.now();
    if (co_await rt::call(loop, broker.loop0(), pass_metadata_barrier(&broker))) {
      metadata_as_of_ = began;
    } else {
      co_await rt::sleep_for(loop, kStagingBarrierPause, token);
    }
  }
  barrier_.release(1);
  co_return !token.stop_requested();
}

rt::Task<> ForkStagings::remove_unless_wanted(base::TopicIdPartition id, std::string path) {
  rt::Loop& loop = scope_.loop();
  if (is_wanted(id)) co_return;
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
