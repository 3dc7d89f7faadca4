// Who may begin which job, and how long a job lives.
#include "backup/tier_jobs.h"

#include <chrono>
#include <map>
#include <utility>

#include "apis/may.h"
#include "apis/response_sizes.h"
#include "apis/security/commit_rights.h"
#include "apis/security/residency_gate.h"
#include "backup/job.h"
#include "backup/reports.h"
#include "backup/tiered.h"
#include "base/pool_reserve.h"
#include "controller/topic_name.h"
#include "metadata/reserved_topics.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::backup {
namespace {

using broker::ApiContext;
using broker::Operation;
using broker::RequestContext;
using wire::TierCommand;

// Of one broker, running or with a result that nobody has fetched.
constexpr std::size_t kTierJobsMax = 16;
// A response waits so long for the job to end.
constexpr base::Duration kJobResponseWait = std::chrono::milliseconds(500);
// A job that nobody has asked about for so long is stopped, and forgotten.
constexpr base::Duration kJobLease = std::chrono::seconds(15);
constexpr std::size_t kClusterIdBytesMax = 255;

using Refusal = std::pair<wire::ErrorCode, std::string>;

std::optional<Refusal> check_fork(const ApiContext& shard, const RequestContext& context,
                                  const wire::ManageTierRequest::Fork& fork) {
  const broker::ImagePtr image = shard.image();
  const metadata::Topic* source = image->topic(fork.source_id);
  const bool may_create =
      shard.authorizer().allows(context, Operation::kCreate, broker::ResourceType::kCluster,
                                broker::kClusterResource) ||
      broker::may(shard, context, Operation::kCreate, fork.name);
  if (source == nullptr) return Refusal(wire::ErrorCode::kUnknownTopicId, "the source is gone");
  if (!may_create || !broker::may(shard, context, Operation::kRead, source->name)) {
    return Refusal(wire::ErrorCode::kTopicAuthorizationFailed,
                   "a fork needs the permission Read on its source, and Create on its name");
  }
  std::string rule = broker::ResidencyGate(shard, context, *image).check_read(source->name.view());
  if (!rule.empty()) return Refusal(wire::ErrorCode::kPolicyViolation, std::move(rule));
  bool valid = !controller::topic_name_problem(fork.name.view()) &&
               !metadata::is_clusters_own(fork.name.view()) &&
               fork.starts.size() == fork.ends.size() &&
               fork.ends.size() <= source->partitions.size();
  for (std::size_t i = 0; valid && i < fork.ends.size(); ++i) {
    valid = fork.starts[i] >= base::Offset(0) && fork.starts[i] <= fork.ends[i];
  }
  if (valid) return std::nullopt;
  return Refusal(wire::ErrorCode::kInvalidRequest, "the fork's name or offsets are not valid");
}

std::optional<Refusal> check_job(const ApiContext& shard, const RequestContext& context,
                                 const wire::ManageTierRequest& request) {
  const auto command = static_cast<TierCommand>(request.command);
  if (command == TierCommand::kFork && request.fork)
    return check_fork(shard, context, *request.fork);
  const bool looks = command == TierCommand::kStatus || command == TierCommand::kListClusters;
  if (!shard.authorizer().authorize(context, looks ? Operation::kDescribe : Operation::kAlter,
                                    broker::ResourceType::kCluster, broker::kClusterResource)) {
    return Refusal(wire::ErrorCode::kClusterAuthorizationFailed,
                   std::string("this needs the permission ") + (looks ? "Describe" : "Alter") +
                       " on the cluster");
  }
  if (command < TierCommand::kStatus || command == TierCommand::kFork ||
      command > TierCommand::kGiveUp) {
    return Refusal(wire::ErrorCode::kInvalidRequest, "this broker does not know the command");
  }
  if (command == TierCommand::kRestore || request.take_over || request.execute) {
    if (!shard.authorizer().authorize(context, Operation::kAlterConfigs,
                                      broker::ResourceType::kCluster, broker::kClusterResource)) {
      return Refusal(wire::ErrorCode::kClusterAuthorizationFailed,
                     "a take-over, a restore or --execute also needs the permission AlterConfigs "
                     "on the cluster");
    }
  }
  if (command == TierCommand::kGiveUp) {
    if (request.topics.size() != 1)
      return Refusal(wire::ErrorCode::kInvalidRequest, "name exactly one topic");
    if (!broker::may(shard, context, Operation::kDelete, request.topics.front())) {
      return Refusal(wire::ErrorCode::kTopicAuthorizationFailed,
                     "this also needs the permission Delete on the topic");
    }
  }
  if (command == TierCommand::kRestore || command == TierCommand::kRemove) {
    if (!request.from.empty() && request.from.size() <= kClusterIdBytesMax) return std::nullopt;
    return Refusal(wire::ErrorCode::kInvalidRequest, "that is not the id of a cluster");
  }
  for (const base::TopicName& name : request.topics) {
    if (shard.image()->topic(name.view()) != nullptr) continue;
    return Refusal(wire::ErrorCode::kUnknownTopicOrPartition,
                   "topic " + name.value().substr(0, kClusterIdBytesMax) + " does not exist");
  }
  return std::nullopt;
}

class TierJobs final : public broker::Feature {
 public:
  TierJobs(broker::BrokerServices& node, cuts::Cuts& cuts)
      : node_(&node), writer_(node, cuts), changed_(node.loop0()), scope_(node.loop0()) {}

  void add_apis(broker::ApiTable& table) override;
  void began_serving() override { image_applied(); }
  void image_applied() override { writer_.image_applied(); }
  void stop() override {
    writer_.stop();
    scope_.stop();
  }
  rt::Task<> join() override {
    co_await scope_.join();
    co_await writer_.join();
  }
  void check_health(broker::Health& health) const override { writer_.check_health(health); }
  rt::Task<broker::MetricFamilies> metrics() override { co_return writer_.metrics(); }

  // Loop 0.
  rt::Task<wire::ManageTierResponse> manage(RequestContext context,
                                            wire::ManageTierRequest request);

 private:
  struct Running {
    std::unique_ptr<Job> job;
    base::Instant lease;
    base::PoolOwner owner{};
  };
  using Key = std::pair<base::Uuid, std::string>;  // with the principal

  [[nodiscard]] std::optional<Refusal> begin(const Key& key, RequestContext context,
                                             wire::ManageTierRequest request);
  rt::Task<> run(Job* job);
  rt::Task<> keep(Key key);

  broker::BrokerServices* node_;
  BackupWriter writer_;
  std::map<Key, Running> jobs_;
  base::PoolReserve reserve_;
  rt::Signal changed_;
  rt::Scope scope_;  // last: its frames use the members above
};

rt::Task<> TierJobs::run(Job* job) {
  const wire::ManageTierRequest& request = job->request();
  Outcome<void> outcome;
  switch (static_cast<TierCommand>(request.command)) {
    case TierCommand::kStatus:
      outcome = co_await report_status(job);
      break;
    case TierCommand::kListClusters:
      outcome = co_await list_clusters(job);
      break;
    case TierCommand::kCheck:
      outcome = co_await check_objects(job);
      break;
    case TierCommand::kSync:
      job->audit("began a sync of the tier");
      outcome = co_await sync_cluster(job, &writer_);
      break;
    case TierCommand::kRestore:
      outcome = co_await restore_cluster(job, &writer_);
      break;
    case TierCommand::kFork:
      outcome = co_await prepare_fork(job);
      break;
    case TierCommand::kRemove:
      outcome = co_await remove_objects(job);
      break;
    case TierCommand::kGiveUp:
      outcome = co_await give_up_range(job);
      break;
  }
  job->finish(std::move(outcome));
  changed_.notify_all();
}

rt::Task<> TierJobs::keep(Key key) {
  Running& running = jobs_.at(key);
  rt::Scope work(node_->loop0());
  work.spawn(run(running.job.get()));
  while (node_->loop0().now() < running.lease &&
         co_await changed_.wait(running.lease, scope_.token())) {
  }
  running.job->stop();
  co_await work.join();
  reserve_.gave_back(running.owner, 1);
  jobs_.erase(key);
  changed_.notify_all();
}

std::optional<Refusal> TierJobs::begin(const Key& key, RequestContext context,
                                       wire::ManageTierRequest request) {
  const std::string name = "broker " + std::to_string(node_->node_id().value());
  if (auto refusal = check_job(node_->shard(0), context, request)) return refusal;
  if (!tier_is_on(*node_)) {
    return Refusal(wire::ErrorCode::kInvalidConfig,
                   "the tier is off on " + name +
                       ": start the brokers with remote.log.storage.system.enable=true");
  }
  const base::PoolOwner owner = node_->shard(0).owner_of(context.principal);
  if (request.cancel || scope_.stop_requested() ||
      !reserve_.try_take(owner, 1, {jobs_.size(), kTierJobsMax})) {
    return Refusal(wire::ErrorCode::kBrokerNotAvailable,
                   name + " takes no job now: it is stopping, or has too many");
  }
  jobs_[key] = {.job = std::make_unique<Job>(*node_, std::move(context), std::move(request)),
                .lease = node_->loop0().now() + kJobLease,
                .owner = owner};
  scope_.spawn(keep(key));
  return std::nullopt;
}

// Who has begun a job may follow it to its end, whatever ACLs the job restores.
rt::Task<wire::ManageTierResponse> TierJobs::manage(RequestContext context,
                                                    wire::ManageTierRequest request) {
  const wire::ManageTierResponse lost{.error_code = wire::ErrorCode::kBrokerNotAvailable,
                                      .error_message = "the broker that ran the job is away"};
  const Key key(request.job, context.principal.to_string());
  const bool cancel = request.cancel;
  const bool restores = request.command == std::to_underlying(TierCommand::kRestore);
  // These change the cluster in this broker's name.
  if (!jobs_.contains(key) && (restores || request.take_over || request.execute)) {
    const wire::ErrorCode error = co_await broker::confirm_administrator(&node_->shard(0), context);
    if (error == wire::ErrorCode::kClusterAuthorizationFailed) {
      co_return wire::ManageTierResponse{
          .error_code = error, .error_message = "this needs the permission Alter on the cluster"};
    }
    if (error != wire::ErrorCode::kNone) {
      co_return wire::ManageTierResponse{
          .error_code = error,
          .error_message = "no controller has confirmed the caller's rights; run moldau check"};
    }
  }
  if (!jobs_.contains(key)) {
    const bool elsewhere =
        request.broker_id != base::kNoBroker && request.broker_id != node_->node_id();
    if (auto refusal = elsewhere ? check_job(node_->shard(0), context, request)
                                 : begin(key, std::move(context), std::move(request))) {
      co_return wire::ManageTierResponse{.error_code = refusal->first,
                                         .error_message = std::move(refusal->second)};
    }
  }
  rt::Loop& loop = node_->loop0();
  for (const base::Instant deadline = loop.now() + kJobResponseWait;;) {
    const auto at = jobs_.find(key);
    if (at == jobs_.end()) co_return lost;
    const wire::ManageTierResponse& result = at->second.job->result();
    // The result of a restore stays for a response that is lost: its caller may have no rights now.
    const bool over = cancel || (result.done && !restores) || at->second.job->stopped();
    at->second.lease = over ? loop.now() : loop.now() + kJobLease;
    if (over) changed_.notify_all();
    if (result.done) co_return result;
    if (cancel || loop.now() >= deadline) {
      co_return wire::ManageTierResponse{.broker_id = result.broker_id,
                                         .phase = result.phase,
                                         .steps_done = result.steps_done,
                                         .steps_total = result.steps_total};
    }
    if (over) {
      co_await rt::sleep_until(loop, deadline);
    } else {
      co_await changed_.wait(deadline);
    }
  }
}

rt::Task<wire::ManageTierResponse> manage_tier(TierJobs* jobs, ApiContext* shard,
                                               RequestContext context,
                                               wire::ManageTierRequest request) {
  co_return co_await rt::call(shard->loop(), shard->broker().loop0(),
                              jobs->manage(std::move(context), std::move(request)));
}

rt::Task<wire::ReportTierResponse> report_tier(ApiContext* shard, RequestContext context,
                                               wire::ReportTierRequest request) {
  if (!shard->authorizer().authorize(context, Operation::kClusterAction,
                                     broker::ResourceType::kCluster, broker::kClusterResource)) {
    co_return wire::ReportTierResponse{.error_code = wire::ErrorCode::kClusterAuthorizationFailed};
  }
  co_return co_await report(shard, std::move(request));
}

void TierJobs::add_apis(broker::ApiTable& table) {
  table.add(gathering(&broker::sizes::of_topics,
                      routed(broker::Routing::kNamedNode, broker::by_broker<&manage_tier>(this))));
  table.add(routed(broker::Routing::kEntry, broker::by_broker<&report_tier>()));
}

}  // namespace
}  // namespace moldau::backup

namespace moldau::broker {

std::unique_ptr<Feature> make_tier_jobs(BrokerServices& broker, cuts::Cuts& cuts) {
  return std::make_unique<backup::TierJobs>(broker, cuts);
}

}  // namespace moldau::broker
