// The steps of a fork: plan with the leaders, stage on the replicas, create, wait, copy offsets.
#include "client/topic_fork.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

#include "base/endian.h"
#include "client/admin.h"
#include "client/attempts.h"
#include "client/fork_ends.h"
#include "client/group_admin.h"
#include "client/internal/refusal.h"
#include "client/tier_admin.h"
#include "rt/random.h"
#include "security/fork_ticket.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/fork_receipts.h"
#include "wire/fork_source.h"
#include "wire/plan_fork_request.h"
#include "wire/plan_fork_response.h"
#include "wire/stage_fork_request.h"
#include "wire/stage_fork_response.h"

namespace moldau::client {
namespace {

using ForkPlan = wire::PlanForkResponse::Partition;
using Staging = wire::StageForkResponse::Partition;

constexpr base::Milliseconds32 kForkCreationTimeout{15'000};
// A replica that cannot be reached so often in a row is left to copy from the leader.
constexpr int kStagingAttemptsMax = 3;

// What links keep in a topic's settings is about that topic alone, and so are throttles.
bool is_inherited(std::string_view key) {
  return !key.starts_with("moldau.link.") && !key.starts_with("moldau.fork.") &&
         !key.ends_with(".throttled.replicas");
}

class TopicFork {
 public:
  TopicFork(Cluster* cluster, ForkOptions options)
      : cluster_(cluster),
        options_(std::move(options)),
        ticket_{.secret = rt::random_secret(cluster->loop()), .lacking = {}},
        abort_time_(std::min(options_.at.value_or(base::Timestamp(INT64_MAX)),
                             cluster->loop().wall_now())) {}

  rt::Task<ClientResult<ForkResult>> run();

 private:
  // One broker's part of the staging.
  struct Stager {
    std::map<base::PartitionIndex, Staging> partitions;
    int failures = 0;                         // of calls, in a row
    std::vector<wire::ForkReceipt> receipts;  // of its last response
  };

  rt::Task<ClientResult<void>> plan();
  rt::Task<ClientResult<void>> plan_once();
  // Without `ends_max` the partitions end at the fork's time.
  rt::Task<ClientResult<void>> ask_leaders(ForkEnds ends_max);
  [[nodiscard]] ForkEnds planned_ends() const;
  rt::Task<ClientResult<ForkEnds>> ends_at_cut();
  [[nodiscard]] ForkSource source() const { return {options_.source, source_id_, options_.token}; }
  [[nodiscard]] ClientResult<void> settle_plan();
  rt::Task<ClientResult<void>> stage();
  [[nodiscard]] bool is_in_tier() const { return std::ranges::any_of(plans_, &ForkPlan::in_tier); }
  rt::Task<ClientResult<void>> copy_in_tier();
  rt::Task<> ask_stager(base::BrokerId broker);
  rt::Task<ClientResult<wire::StageForkResponse>> call_stager(
      base::BrokerId broker, std::vector<base::PartitionIndex> partitions, bool cancel);
  // Whether all that can still get done is done.
  [[nodiscard]] ClientResult<bool> look_at_stagers();
  rt::Task<ClientResult<void>> leave_out_lacking();
  rt::Task<> cancel();
  [[nodiscard]] wire::CreateTopicsRequest creation(bool validate_only) const;
  rt::Task<ClientResult<void>> create(bool validate_only);
  rt::Task<ClientResult<void>> await_serving();
  rt::Task<ClientResult<std::vector<ForkedGroup>>> copy_offsets();
  [[nodiscard]] std::string subject(base::PartitionIndex index) const {
    return "topic " + options_.source.value() + ", partition " + std::to_string(index.value());
  }

  Cluster* cluster_;
  ForkOptions options_;
  security::ForkTicket ticket_;
  base::Timestamp abort_time_;
  base::TopicId source_id_;
  std::vector<ForkPlan> plans_;  // by partition
  std::map<std::string, std::string> configs_;
  std::map<base::BrokerId, Stager> stagers_;
  ForkResult result_;
  bool may_exist_ = false;  // a request to create it had no clear outcome
};

rt::Task<ClientResult<void>> TopicFork::ask_leaders(ForkEnds ends_max) {
  Admin admin(*cluster_);
  const auto described = CO_TRY(co_await admin.describe_topics(std::vector(1, options_.source)));
  const TopicInfo source = CO_TRY(described.front().info);
  source_id_ = source.id;
  // A partition that is newer than the ends had no records then.
  if (!ends_max.empty()) ends_max.resize(source.partitions.size(), base::Offset(0));
  configs_.clear();
  plans_.assign(source.partitions.size(), {.error_code = wire::ErrorCode::kLeaderNotAvailable});
  std::map<base::BrokerId, wire::PlanForkRequest> requests;
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    plans_[i].partition_index = base::PartitionIndex(static_cast<std::int32_t>(i));
    const base::BrokerId leader = source.partitions[i].leader;
    if (leader == base::kNoBroker) continue;
    requests[leader].partitions.push_back(
        {.partition_index = plans_[i].partition_index,
         .end_max = ends_max.empty() ? base::kNoOffset : ends_max[i]});
  }
  for (auto& [leader, request] : requests) {
    request.topic = options_.source;
    request.at = options_.at.value_or(base::kNoTimestamp);
    auto response = co_await cluster_->call_broker<wire::PlanForkResponse>(leader, request);
    if (!response && response.error().kind == ClientErrorKind::kUnsupported) {
      response.error().message =
          "broker " + std::to_string(leader.value()) + " cannot fork topics: it is Apache Kafka";
    }
    if (!response) co_return std::unexpected(std::move(response).error());
    for (ForkPlan& plan : response->partitions) {
      const auto index = static_cast<std::size_t>(plan.partition_index.value());
      if (index < plans_.size()) plans_[index] = std::move(plan);
    }
    for (const auto& config : response->configs) {
      if (is_inherited(config.name)) configs_[config.name] = config.value;
    }
  }
  for (const ForkPlan& plan : plans_) {
    if (plan.error_code == wire::ErrorCode::kNone) continue;
    co_return std::unexpected(
        internal::refusal(subject(plan.partition_index), plan.error_code, plan.error_message));
  }
  // A leader of 0.21.0 knows no `end_max`. If the epoch differs there, its staging fails.
  for (std::size_t i = 0; i < ends_max.size(); ++i) {
    plans_[i].end_offset =
        std::max(std::min(plans_[i].end_offset, ends_max[i]), plans_[i].start_offset);
  }
  co_return ClientResult<void>();
}

ForkEnds TopicFork::planned_ends() const {
  ForkEnds ends;
  for (const ForkPlan& plan : plans_) ends.push_back(plan.end_offset);
  return ends;
}

// As after a failover, a partition keeps what lies between the cut and its next commit marker. The
// cut of a mirror stands still while no transaction commits.
rt::Task<ClientResult<ForkEnds>> TopicFork::ends_at_cut() {
  std::optional<wire::Cut> own;
  const wire::Cut* cut = options_.cut;
  if (cut == nullptr) {
    own = CO_TRY(co_await take_cut(cluster_, std::vector(1, source_id_), ""));
    if (own) cut = &*own;
    // The first plan may end before the cut.
    CO_TRY(co_await ask_leaders({}));
  }
  ForkEnds at_cut;
  if (cut != nullptr) {
    const auto topic = std::ranges::find(cut->topics, source_id_, &wire::Cut::Topic::topic_id);
    if (topic == cut->topics.end()) {
      co_return fail(wire::ErrorCode::kInconsistentTopicId,
                     "the topic " + options_.source.value() + " was deleted and created again");
    }
    at_cut = topic->ends;
  }
  ForkEnds ends = planned_ends();
  result_.lacks_cut = at_cut.empty();
  if (result_.lacks_cut) co_return ends;
  at_cut.resize(ends.size(), base::Offset(0));
  for (std::size_t i = 0; i < ends.size(); ++i) {
    if (plans_[i].commits_end != base::kNoOffset && plans_[i].commits_end <= at_cut[i]) continue;
    ends[i] = CO_TRY(co_await first_commit(cluster_, source(), i, at_cut[i], ends[i]));
  }
  co_return ends;
}

rt::Task<ClientResult<void>> TopicFork::plan_once() {
  CO_TRY(co_await ask_leaders({}));
  // One partition splits no transaction, unless other topics are forked with it.
  if (plans_.size() == 1 && options_.cut == nullptr) co_return ClientResult<void>();
  ForkEnds ends = planned_ends();
  // A topic without commits needs no coordinator.
  if (std::ranges::any_of(
          plans_, [](const ForkPlan& plan) { return plan.commits_end != base::Offset(0); })) {
    ends = CO_TRY(co_await ends_at_cut());
  }
  if (const std::optional<base::Timestamp> at = options_.at) {
    ends = CO_TRY(co_await whole_ends_at(cluster_, source(), std::move(ends), *at));
  }
  if (ends != planned_ends()) CO_TRY(co_await ask_leaders(std::move(ends)));
  co_return ClientResult<void>();
}

rt::Task<ClientResult<void>> TopicFork::plan() {
  for (Attempts attempts(*cluster_);;) {
    auto planned = attempts.track(co_await plan_once());
    if (planned) {
      CO_TRY(settle_plan());
      planned = attempts.track(co_await create(true));
      // A later plan may find more replicas in sync.
      if (planned || planned.error().code != wire::ErrorCode::kNotEnoughReplicas) co_return planned;
    }
    if (plans_.empty() || !Cluster::worth_retrying(planned.error()) ||
        options_.token.stop_requested() || !co_await attempts.pause()) {
      co_return planned;
    }
  }
}

ClientResult<void> TopicFork::settle_plan() {
  result_.partitions.clear();
  stagers_.clear();
  ticket_.lacking.clear();
  for (const auto& [key, value] : options_.configs) {
    if (!is_inherited(key) || (key == "moldau.residency" && configs_.contains(key))) {
      return fail(ClientErrorKind::kUsage, "a fork cannot be given its own " + key);
    }
    if (key == "remote.storage.enable" && is_in_tier() && value != "true") {
      return fail(ClientErrorKind::kUsage,
                  "the fork of a tiered topic is made inside the store, and so is tiered too");
    }
    configs_[key] = value;
  }
  // During a reassignment some partitions have more, and a new topic's must have equally many.
  std::size_t replicas = SIZE_MAX;
  for (const ForkPlan& plan : plans_) replicas = std::min(replicas, plan.replicas.size());
  base::LeaderEpoch epoch(0);
  for (ForkPlan& plan : plans_) {
    if (plan.compacted && !options_.force) {
      return fail(wire::ErrorCode::kOffsetOutOfRange,
                  subject(plan.partition_index) +
                      ": compaction has passed that time, so values of then may be gone");
    }
    const auto rank = [&plan](base::BrokerId id) {
      return std::pair(id != plan.leader_id, std::ranges::count(plan.isr, id) == 0);
    };
    if (plan.replicas.size() > replicas) {
      std::ranges::sort(plan.replicas, {},
                        [&](base::BrokerId id) { return std::pair(rank(id), id); });
    }
    plan.replicas.resize(replicas);
    epoch = std::max({epoch, plan.leader_epoch, plan.last_epoch});
    result_.partitions.push_back({.start = plan.start_offset,
                                  .end = plan.end_offset,
                                  .compacted = plan.compacted,
                                  .lacking = {}});
    for (const base::BrokerId broker : plan.replicas) {
      if (plan.end_offset == base::Offset(0) || is_in_tier()) continue;
      if (rank(broker).second) {
        ticket_.lacking.emplace_back(plan.partition_index, broker);
      } else {
        stagers_[broker].partitions[plan.partition_index].partition_index = plan.partition_index;
      }
    }
  }
  configs_["moldau.fork.epoch"] = std::to_string(epoch.value() + 1);
  return {};
}

rt::Task<ClientResult<wire::StageForkResponse>> TopicFork::call_stager(
    base::BrokerId broker, std::vector<base::PartitionIndex> partitions, bool cancel) {
  wire::StageForkRequest request{.broker_id = broker,
                                 .source = options_.source,
                                 .source_id = source_id_,
                                 .name = options_.name,
                                 .secret = ticket_.secret,
                                 .abort_time = abort_time_,
                                 .forced = options_.force,
                                 .cancel = cancel};
  for (const base::PartitionIndex index : partitions) {
    const ForkPlan& plan = plans_[static_cast<std::size_t>(index.value())];
    request.partitions.push_back({.partition_index = index,
                                  .start_offset = plan.start_offset,
                                  .end_offset = plan.end_offset,
                                  .last_epoch = plan.last_epoch});
  }
  co_return co_await cluster_->call_named<wire::StageForkResponse>(std::move(request));
}

// Also for those that are done: that keeps them.
rt::Task<> TopicFork::ask_stager(base::BrokerId broker) {
  Stager& stager = stagers_.at(broker);
  std::vector<base::PartitionIndex> wanted;
  for (auto& [index, staging] : stager.partitions) {
    staging.done = false;
    if (staging.error_code == wire::ErrorCode::kNone) wanted.push_back(index);
  }
  if (wanted.empty()) co_return;
  auto response = co_await call_stager(broker, wanted, false);
  if (response) {
    stager.failures = 0;
    stager.receipts = wire::fork_receipts_in(response->unknown_tags);
    for (Staging& said : response->partitions) {
      const auto asked = stager.partitions.find(said.partition_index);
      if (asked != stager.partitions.end()) asked->second = std::move(said);
    }
  } else if (++stager.failures < kStagingAttemptsMax) {
    co_await cluster_->pause(cluster_->options().backoff_max, base::kNever);
  } else {
    for (const base::PartitionIndex index : wanted) {
      stager.partitions.at(index).error_code = wire::ErrorCode::kBrokerNotAvailable;
      stager.partitions.at(index).error_message = response.error().message;
    }
  }
}

ClientResult<bool> TopicFork::look_at_stagers() {
  bool done = true;
  result_.bytes = {};
  for (const auto& [broker, stager] : stagers_) {
    for (const auto& [index, staging] : stager.partitions) {
      if (staging.error_code != wire::ErrorCode::kNone) {
        if (plans_[static_cast<std::size_t>(index.value())].leader_id != broker) continue;
        return std::unexpected(
            internal::refusal(subject(index) + ", broker " + std::to_string(broker.value()),
                              staging.error_code, staging.error_message));
      }
      done = done && staging.done;
      result_.bytes.total += static_cast<std::uint64_t>(staging.total_bytes);
      result_.bytes.shared += static_cast<std::uint64_t>(staging.shared_bytes);
      result_.bytes.copied += static_cast<std::uint64_t>(staging.copied_bytes);
    }
  }
  return done;
}

rt::Task<ClientResult<void>> TopicFork::stage() {
  for (;;) {
    rt::Scope calls(cluster_->loop());
    for (const auto& [broker, stager] : stagers_) calls.spawn(ask_stager(broker));
    co_await calls.join();
    if (options_.token.stop_requested() || cluster_->closing()) {
      co_return std::unexpected(Cluster::stopped());
    }
    if (CO_TRY(look_at_stagers())) co_return co_await leave_out_lacking();
    if (options_.progress) options_.progress(result_.bytes);
  }
}

// No replica stages anything: each begins where the fork's manifest ends.
rt::Task<ClientResult<void>> TopicFork::copy_in_tier() {
  wire::ManageTierRequest request =
      tier_request(wire::TierCommand::kFork, cluster_->options().call_timeout);
  wire::ManageTierRequest::Fork fork{
      .source_id = source_id_, .name = options_.name, .secret = ticket_.secret};
  for (const ForkPlan& plan : plans_) {
    fork.starts.push_back(plan.start_offset);
    fork.ends.push_back(plan.end_offset);
  }
  request.fork = std::move(fork);
  const auto tell = [this](const wire::ManageTierResponse& job) {
    if (!options_.progress) return;
    options_.progress({.total = static_cast<std::uint64_t>(job.steps_total),
                       .copied = static_cast<std::uint64_t>(job.steps_done)});
  };
  const wire::ManageTierResponse made = CO_TRY(co_await run_tier_job(
      cluster_, std::move(request), {.progress = tell, .token = options_.token}));
  for (const auto& partition : made.partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index.value());
    if (index >= result_.partitions.size()) continue;
    result_.partitions[index].start = partition.start_offset;
    result_.partitions[index].aborted = partition.aborted;
    result_.bytes.copied += static_cast<std::uint64_t>(partition.stored_bytes);
  }
  result_.bytes.total = result_.bytes.copied;
  co_return ClientResult<void>();
}

// A replica may have staged other markers than the leader, when compaction has passed an open
// transaction there. It would never notice, so what it has must go.
rt::Task<ClientResult<void>> TopicFork::leave_out_lacking() {
  ticket_.lacking.clear();
  for (const ForkPlan& plan : plans_) {
    if (plan.end_offset == base::Offset(0)) continue;
    const base::PartitionIndex index = plan.partition_index;
    ForkedPartition& forked = result_.partitions[static_cast<std::size_t>(index.value())];
    const Staging leaders = stagers_[plan.leader_id].partitions[index];
    forked.aborted = leaders.aborted;
    for (const base::BrokerId broker : plan.replicas) {
      const Staging own = stagers_[broker].partitions[index];
      if (own.done && own.aborted_digest == leaders.aborted_digest) continue;
      forked.lacking.push_back(broker);
      ticket_.lacking.emplace_back(index, broker);
      if (!own.done) continue;
      const auto gone = CO_TRY(co_await call_stager(broker, std::vector(1, index), true));
      if (gone.partitions.size() == 1 && gone.partitions.front().done) continue;
      co_return fail(wire::ErrorCode::kKafkaStorageError,
                     subject(index) + ": its replicas differ in their open transactions");
    }
  }
  co_return ClientResult<void>();
}

// What stays goes by itself some minutes later.
rt::Task<> TopicFork::cancel() {
  for (const auto& [broker, stager] : stagers_) {
    if (stager.failures > 0) continue;
    std::vector<base::PartitionIndex> all;
    all.reserve(stager.partitions.size());
    for (const auto& [index, staging] : stager.partitions) all.push_back(index);
    std::ignore = co_await call_stager(broker, std::move(all), true);
  }
}

wire::CreateTopicsRequest TopicFork::creation(bool validate_only) const {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kForkCreationTimeout;
  request.validate_only = validate_only;
  auto& topic = request.topics.emplace_back();
  topic.name = options_.name;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  for (const ForkPlan& plan : plans_) {
    topic.assignments.push_back(
        {.partition_index = plan.partition_index, .broker_ids = plan.replicas});
  }
  for (const auto& [key, value] : configs_) topic.configs.push_back({.name = key, .value = value});
  topic.configs.push_back(
      {.name = std::string(security::kForkTicketKey), .value = security::to_text(ticket_)});
  std::vector<wire::ForkReceipt> receipts;
  for (const auto& [broker, stager] : stagers_) {
    receipts.insert(receipts.end(), stager.receipts.begin(), stager.receipts.end());
  }
  if (!receipts.empty()) topic.unknown_tags.push_back(wire::fork_receipts_tag(receipts));
  topic.unknown_tags.push_back(wire::fork_source_tag(source_id_));
  return request;
}

rt::Task<ClientResult<void>> TopicFork::create(bool validate_only) {
  // Well within the time for which the replicas keep what they have staged.
  const base::Instant deadline =
      std::min(cluster_->default_deadline(), cluster_->loop().now() + std::chrono::minutes(5));
  for (Attempts attempts(*cluster_, deadline);;) {
    ClientResult<wire::CreateTopicsResponse> response;
    if (auto channel = co_await cluster_->any_channel()) {
      response = co_await (*channel)->call<wire::CreateTopicsResponse>(creation(validate_only));
    } else {
      response = std::unexpected(std::move(channel).error());
    }
    ClientError error = response ? ClientError() : response.error();
    if (response && !response->topics.empty()) {
      const auto& said = response->topics.front();
      // If it is another's after all, await_serving() sees that by its id.
      const bool ours = may_exist_ && said.error_code == wire::ErrorCode::kTopicAlreadyExists;
      if (said.error_code == wire::ErrorCode::kNone || ours) co_return ClientResult<void>();
      error =
          internal::refusal("topic " + options_.name.value(), said.error_code, said.error_message);
    }
    error = attempts.track(std::move(error));
    // Only a new plan, or new receipts, would change that.
    if (error.code == wire::ErrorCode::kNotEnoughReplicas)
      co_return std::unexpected(std::move(error));
    const bool unclear = error.kind != ClientErrorKind::kBroker || Cluster::worth_retrying(error);
    may_exist_ = may_exist_ || (unclear && !validate_only);
    if (!Cluster::worth_retrying(error) || !co_await attempts.pause()) {
      co_return std::unexpected(std::move(error));
    }
  }
}

rt::Task<ClientResult<void>> TopicFork::await_serving() {
  const std::string name = "topic " + options_.name.value();
  Admin admin(*cluster_);
  co_await admin.await_metadata(std::vector(1, options_.name), [](const auto& topic) {
    return topic.error_code == wire::ErrorCode::kNone;
  });
  cluster_->mark_stale(options_.name);
  const TopicInfo made = CO_TRY(co_await cluster_->topic(options_.name));
  if (made.id != security::fork_topic_id(ticket_.secret, options_.name)) {
    may_exist_ = false;
    co_return fail(wire::ErrorCode::kTopicAlreadyExists, "somebody else has created " + name);
  }
  const auto ranges = co_await admin.offsets(made);
  for (std::size_t i = 0; i < result_.partitions.size() && i < ranges.size(); ++i) {
    if (CO_TRY(ranges[i]).latest >= result_.partitions[i].end) continue;
    co_return fail(wire::ErrorCode::kKafkaStorageError,
                   name + " lacks records in partition " + std::to_string(i) +
                       ": its staged files were gone; delete it and fork again");
  }
  co_return ClientResult<void>();
}

rt::Task<ClientResult<std::vector<ForkedGroup>>> TopicFork::copy_offsets() {
  GroupAdmin admin(*cluster_);
  std::vector<ForkedGroup> groups;
  for (const ListedGroup& group : CO_TRY(co_await admin.list())) {
    const auto committed = co_await admin.committed(group.id);
    if (!committed) {
      groups.push_back({.id = group.id, .result = std::unexpected(committed.error())});
      continue;
    }
    std::vector<CommittedOffset> offsets;
    for (const CommittedOffset& one : *committed) {
      const auto index = static_cast<std::size_t>(one.partition.partition.value());
      if (one.partition.topic != options_.source || index >= plans_.size()) continue;
      offsets.push_back(
          {.partition = {.topic = options_.name, .partition = one.partition.partition},
           .offset = std::min(one.offset, plans_[index].end_offset)});
    }
    if (offsets.empty()) continue;
    ClientResult<void> copied = co_await admin.commit(group.id, std::move(offsets));
    groups.push_back({.id = group.id, .result = std::move(copied)});
  }
  co_return groups;
}

rt::Task<ClientResult<ForkResult>> TopicFork::run() {
  CO_TRY(co_await plan());
  if (options_.dry_run) co_return std::move(result_);
  ClientResult<void> made = co_await (is_in_tier() ? copy_in_tier() : stage());
  if (made) made = co_await create(false);
  if (made) {
    may_exist_ = true;
    made = co_await await_serving();
  }
  if (!made) {
    if (!may_exist_) co_await cancel();
    const std::string& name = options_.name.value();
    made.error().message += may_exist_ ? ". The fork may exist: see moldau topic describe " + name
                                       : ". No fork was made";
    co_return std::unexpected(std::move(made).error());
  }
  if (options_.groups) result_.groups = co_await copy_offsets();
  co_return std::move(result_);
}

}  // namespace

rt::Task<ClientResult<ForkResult>> fork_topic(Cluster* cluster, ForkOptions options) {
  TopicFork fork(cluster, std::move(options));
  co_return co_await fork.run();
}

}  // namespace moldau::client
