// PlanFork and StageFork.
#include "fork/forks.h"

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include "apis/admin/config_resources.h"
#include "apis/ask_partitions.h"
#include "apis/may.h"
#include "apis/security/residency_gate.h"
#include "config/link_filling.h"
#include "config/protection_rules.h"
#include "controller/topic_name.h"
#include "fork/fork_stagings.h"
#include "fork/staged_logs.h"
#include "metadata/reserved_topics.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "security/fork_ticket.h"
#include "wire/fork_receipts.h"
#include "wire/plan_fork_request.h"
#include "wire/plan_fork_response.h"
#include "wire/stage_fork_request.h"
#include "wire/stage_fork_response.h"

namespace moldau::broker {
namespace {

using PlannedFork = wire::PlanForkResponse::Partition;
using StagedPart = wire::StageForkResponse::Partition;

// A response to StageFork waits so long for the work to end.
constexpr base::Duration kStageForkWait = std::chrono::milliseconds(250);
// The rest of the lease is for clocks that differ.
constexpr base::Duration kForkReceiptLife = kStagedForkLease - std::chrono::minutes(2);

// On loop 0. The epoch is this process's own: the image may have that of a successor.
rt::Task<wire::ForkReceipt> issue_fork_receipt(ReplicationServices* node) {
  co_return wire::ForkReceipt{
      .broker = node->node_id(),
      .epoch = node->broker_epoch(),
      .expires = node->loop0().wall_now() + kForkReceiptLife / std::chrono::milliseconds(1)};
}

struct PlanTerms {
  base::Timestamp at;
  base::Offset end_max;
};

rt::Task<PlannedFork> plan_fork_here(ApiContext* shard, base::TopicIdPartition id,
                                     PlanTerms terms) {
  PlannedFork plan{.partition_index = id.partition};
  const auto ready = co_await prepared_partition(*shard, id, base::kNoLeaderEpoch);
  if (!ready || (*ready)->replica()->high_watermark_lags()) {
    plan.error_code = ready ? wire::ErrorCode::kOffsetNotAvailable : ready.error();
    co_return plan;
  }
  Partition* partition = *ready;
  const Partition::Use use(*partition);
  // A deposed leader would plan a fork without the records that its successor has acknowledged.
  if (co_await may_be_deposed(shard, partition)) {
    plan.error_code = wire::ErrorCode::kLeaderNotAvailable;
    co_return plan;
  }
  storage::Log* log = partition->log();
  plan.leader_epoch = partition->replica()->leader_epoch();
  const auto point = co_await log->point_in_time(
      terms.at < base::Timestamp(0) ? base::Timestamp(INT64_MAX) : terms.at);
  const ImagePtr image = shard->image();
  const metadata::Partition* registration = image->partition(id);
  if (!point) {
    plan.error_code = error_of(point.error());
    plan.error_message = point.error().message;
  } else if (registration == nullptr ||
             partition->check_read(plan.leader_epoch) != wire::ErrorCode::kNone) {
    plan.error_code = wire::ErrorCode::kNotLeaderOrFollower;
  } else if (config::is_filling(
                 image->configs(metadata::ResourceType::kTopic, partition->topic().view()))) {
    plan.error_code = wire::ErrorCode::kOffsetNotAvailable;
    plan.error_message = std::string(config::kFillingText);
  } else {
    plan.start_offset = log->log_start_offset();
    const base::Offset end =
        terms.end_max < base::Offset(0) ? point->offset : std::min(point->offset, terms.end_max);
    plan.end_offset = std::max(end, plan.start_offset);
    plan.commits_end = log->producers().commits_end();
    plan.last_epoch = log->epoch_for_offset(plan.end_offset - 1).value_or(base::kNoLeaderEpoch);
    plan.compacted = point->compacted || end < log->compacted_upto();
    // A compacted log is local as a whole, and the store's copy may be compacted further.
    plan.in_tier =
        partition->remote_log() != nullptr &&
        (!partition->config().cleanup_compact || log->local_log_start_offset() > plan.start_offset);
    plan.leader_id = shard->node_id();
    plan.replicas.assign(registration->replicas.begin(), registration->replicas.end());
    plan.isr = partition->replica()->isr();
    if (!registration->removing_replicas.empty()) {
      // A move has the old and the new replicas, and the fork must not keep both for good.
      std::ranges::sort(plan.replicas, {}, [&](base::BrokerId id) {
        return std::tuple(id != plan.leader_id, std::ranges::count(plan.isr, id) == 0, id);
      });
      plan.replicas.resize(plan.replicas.size() - registration->removing_replicas.size());
    }
  }
  co_return plan;
}

// A fork is a working copy, which its maker must be able to delete. In place of the protection it
// gets the limits that are in force under it, since the stored ones may delete its records at once.
config::Values settings_of_fork(const config::Layers& layers, config::Values settings) {
  const config::TopicConfig stored = config::resolve_topic(layers, settings);
  const config::TopicConfig in_force = config::protect(stored);
  std::erase_if(settings, [](const auto& one) { return config::is_protection_key(one.first); });
  const auto take = [&settings](const char* key, std::int64_t from, std::int64_t to) {
    if (from != to) settings[key] = std::to_string(to);
  };
  if (stored.cleanup_delete) {
    take("retention.ms", stored.retention_time.count(), in_force.retention_time.count());
    take("retention.bytes", stored.retention_bytes, in_force.retention_bytes);
  }
  if (stored.cleanup_compact) {
    take("min.compaction.lag.ms", stored.min_compaction_lag.count(),
         in_force.min_compaction_lag.count());
    take("max.compaction.lag.ms", stored.max_compaction_lag.count(),
         in_force.max_compaction_lag.count());
  }
  return settings;
}

rt::Task<wire::PlanForkResponse> plan_fork(ApiContext* shard, RequestContext context,
                                           wire::PlanForkRequest request) {
  const ImagePtr image = shard->image();
  const bool allowed = may(*shard, context, Operation::kRead, request.topic);
  const metadata::Topic* topic = allowed ? image->topic(request.topic.view()) : nullptr;
  const std::size_t count = topic == nullptr ? 0 : topic->partitions.size();
  wire::PlanForkResponse response;
  std::vector<PartitionQuestion<PlannedFork, PlanTerms>> questions;
  for (const auto& partition : request.partitions) {
    const auto located = locate(*shard, topic,
                                allowed ? wire::ErrorCode::kUnknownTopicOrPartition
                                        : wire::ErrorCode::kTopicAuthorizationFailed,
                                partition.partition_index);
    if (located && questions.size() < count) {
      questions.push_back(
          {.at = *located, .terms = {.at = request.at, .end_max = partition.end_max}});
    } else {
      response.partitions.push_back(
          {.partition_index = partition.partition_index,
           .error_code = located ? wire::ErrorCode::kInvalidRequest : located.error()});
    }
  }
  questions = co_await ask_partitions(*shard, std::move(questions), &plan_fork_here);
  for (auto& question : questions) response.partitions.push_back(std::move(question.answer));
  if (topic == nullptr) co_return response;
  const auto& settings = image->configs(metadata::ResourceType::kTopic, request.topic.view());
  for (const auto& [name, value] : settings_of_fork(layers_of(*shard, *image), settings)) {
    response.configs.push_back({.name = name, .value = value});
  }
  co_return response;
}

struct StageTerms {
  PerLoop<ForkStagings>* stagings = nullptr;
  storage::ForkSpec fork;
  bool cancel = false;
  base::Instant deadline;
  std::atomic<bool>* begins = nullptr;  // set when this request begins some partition's staging
};

rt::Task<StagedPart> stage_fork_here(ApiContext* shard, base::TopicIdPartition source,
                                     StageTerms terms) {
  StagedPart part{.partition_index = source.partition};
  ForkStagings& stagings = terms.stagings->of(*shard);
  ForkStagings::Status status;
  if (terms.cancel) {
    status = co_await stagings.cancel(source, std::move(terms.fork));
  } else {
    if (!stagings.has_begun({.topic_id = terms.fork.id, .partition = source.partition})) {
      terms.begins->store(true);
    }
    status = co_await stagings.stage(source, std::move(terms.fork), terms.deadline);
  }
  part.total_bytes = static_cast<std::int64_t>(status.progress.total_bytes);
  part.shared_bytes = static_cast<std::int64_t>(status.progress.shared_bytes);
  part.copied_bytes = static_cast<std::int64_t>(status.progress.copied_bytes);
  part.done = status.done;
  part.aborted = status.staged.aborted;
  part.aborted_digest = static_cast<std::int32_t>(status.staged.aborted_digest);
  if (status.error) {
    part.error_code = error_of(*status.error);
    part.error_message = status.error->message;
  }
  co_return part;
}

// The error for all partitions, if there is one.
wire::ErrorCode check_staging(const ApiContext& shard, const RequestContext& context,
                              const metadata::Image& image, const wire::StageForkRequest& request,
                              const base::TopicId& id) {
  using enum wire::ErrorCode;
  const bool may_create = shard.authorizer().allows(context, Operation::kCreate,
                                                    ResourceType::kCluster, kClusterResource) ||
                          may(shard, context, Operation::kCreate, request.name);
  if (!may_create || !may(shard, context, Operation::kRead, request.source)) {
    return kTopicAuthorizationFailed;
  }
  if (controller::topic_name_problem(request.name.view()) ||
      metadata::is_clusters_own(request.name.view())) {
    return kInvalidTopicException;
  }
  // Who may not read the source from where it is may not have a copy whose rule it could lift.
  if (!ResidencyGate(shard, context, image).check_read(request.source.view()).empty()) {
    return kPolicyViolation;
  }
  if (request.broker_id != shard.node_id()) return kBrokerNotAvailable;
  // From then on the files are the topic's.
  if (image.topic(id) != nullptr) return kTopicAlreadyExists;
  const metadata::Topic* source = image.topic(request.source.view());
  if (source == nullptr) return kUnknownTopicOrPartition;
  if (source->id != request.source_id) return kInconsistentTopicId;
  const bool in_order = std::ranges::all_of(request.partitions, [](const auto& partition) {
    return partition.start_offset >= base::Offset(0) &&
           partition.start_offset <= partition.end_offset;
  });
  if (!in_order || request.abort_time < base::Timestamp(0) ||
      request.partitions.size() > source->partitions.size()) {
    return kInvalidRequest;
  }
  return kNone;
}

rt::Task<wire::StageForkResponse> stage_fork(PerLoop<ForkStagings>* stagings, ApiContext* shard,
                                             RequestContext context,
                                             wire::StageForkRequest request) {
  const ImagePtr image = shard->image();
  const base::TopicId id = security::fork_topic_id(request.secret, request.name);
  const wire::ErrorCode refusal = check_staging(*shard, context, *image, request, id);
  const metadata::Topic* source =
      refusal == wire::ErrorCode::kNone ? image->topic(request.source_id) : nullptr;
  wire::StageForkResponse response;
  std::vector<PartitionQuestion<StagedPart, StageTerms>> questions;
  std::atomic<bool> begins = false;
  for (const auto& partition : request.partitions) {
    const auto located = locate(*shard, source, refusal, partition.partition_index);
    if (!located) {
      response.partitions.push_back(
          {.partition_index = partition.partition_index, .error_code = located.error()});
      if (refusal == wire::ErrorCode::kPolicyViolation) {
        response.partitions.back().error_message =
            ResidencyGate(*shard, context, *image).refusal(request.source.view());
      }
      continue;
    }
    questions.push_back({.at = *located,
                         .terms = {.stagings = stagings,
                                   .fork = {.name = request.name,
                                            .id = id,
                                            .start = partition.start_offset,
                                            .end = partition.end_offset,
                                            .last_epoch = partition.last_epoch,
                                            .abort_time = request.abort_time,
                                            .forced = request.forced},
                                   .cancel = request.cancel,
                                   .deadline = shard->loop().now() + kStageForkWait,
                                   .begins = &begins}});
  }
  if (!questions.empty()) {
    // Before the leases are renewed, so that the receipt expires first.
    ReplicationServices* node = &shard->replicas().node();
    const wire::ForkReceipt receipt =
        co_await rt::call(shard->loop(), node->loop0(), issue_fork_receipt(node));
    response.unknown_tags.push_back(wire::fork_receipts_tag({receipt}));
  }
  questions = co_await ask_partitions(*shard, std::move(questions), &stage_fork_here);
  // The entry about the new topic does not name its source.
  if (begins) {
    shard->audit().change(
        AuditKind::kChange, context,
        "began to fork topic " + request.source.value() + " as " + request.name.value());
  }
  for (auto& question : questions) response.partitions.push_back(std::move(question.answer));
  co_return response;
}

class Forks final : public Feature {
 public:
  explicit Forks(BrokerServices& broker) : broker_(&broker), stagings_(broker) {}

  void add_apis(ApiTable& table) override {
    table.add(routed(Routing::kLeader, by_broker<&plan_fork>()));
    table.add(routed(Routing::kNamedNode, by_broker<&stage_fork>(&stagings_)));
  }
  std::unique_ptr<PartitionFeature> for_partitions(ReplicaManager& replicas) override {
    return make_staged_logs(replicas);
  }
  void caught_up() override { stagings_.of(broker_->shard(0)).watch_those_of_last_run(&stagings_); }
  rt::Task<> stop_on_loop(ApiContext* shard) override { co_await stagings_.of(*shard).stop(); }

 private:
  BrokerServices* broker_;
  PerLoop<ForkStagings> stagings_;
};

}  // namespace

std::unique_ptr<Feature> make_forks(BrokerServices& broker) {
  return std::make_unique<Forks>(broker);
}

}  // namespace moldau::broker
