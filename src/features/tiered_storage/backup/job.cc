#include "backup/job.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "backup/backup_file.h"
#include "backup/tiered.h"
#include "controller_server/admin_changes.h"
#include "metadata/reserved_topics.h"
#include "rt/sleep.h"
#include "tier/names.h"
#include "wire/reader.h"

namespace moldau::backup {
namespace {

constexpr base::Milliseconds64 kJobPatienceMin = std::chrono::seconds(1);
constexpr base::Milliseconds64 kJobPatienceMax = std::chrono::hours(24);
// Of a finding, which may quote what clients have named.
constexpr std::size_t kFindingBytesMax = 2'000;

}  // namespace

Job::Job(broker::BrokerServices& node, broker::RequestContext caller,
         wire::ManageTierRequest request)
    : node_(&node),
      caller_(std::move(caller)),
      request_(std::move(request)),
      transfers_(node.loop0(), kStoreCallsAtOnce) {
  // The job outlives the request.
  caller_.peer_gone = {};
  caller_.next_request = {};
  caller_.instance = nullptr;
  caller_.relayed = nullptr;
  listener_ = *caller_.listener;
  caller_.listener = &listener_;
  std::ranges::sort(request_.topics);
  result_.broker_id = node.node_id();
  result_.cluster_id = node.cluster_id();
  result_.store = store()->url();
  result_.sync_ms = std::chrono::duration_cast<base::Milliseconds64>(sync_time(node));
}

objects::Store* Job::store() const { return &tier_of(*node_).store(); }

bool Job::is_about(const base::TopicName& topic) const {
  return request_.topics.empty() || std::ranges::binary_search(request_.topics, topic);
}

base::Duration Job::patience() const {
  return std::clamp(request_.timeout_ms, kJobPatienceMin, kJobPatienceMax);
}

objects::Limit Job::limit() { return {.token = rt::StopToken(stop_), .timeout = patience()}; }

BackupFolder Job::backup_folder(std::string_view cluster_id) {
  return {loop(), *store(), cluster_id, limit()};
}

tiering::Archive Job::archive(std::string prefix) {
  return {loop(), *store(), std::move(prefix), limit()};
}

rt::Task<Outcome<void>> Job::check_may_delete() {
  CO_TRY(co_await check_store(node_, limit()));
  if (!tier_of(*node_).ownership().is_held) co_return Outcome<void>();
  co_return std::unexpected("this cluster's deletions are on hold; see moldau tier status");
}

rt::Task<objects::Result<tiering::Stored>> Job::load(std::string cluster_id,
                                                     base::TopicIdPartition id) {
  co_return co_await archive(tier::partition_prefix(cluster_id, id)).load();
}

rt::Task<Outcome<objects::Page>> Job::list(std::string folder) {
  co_return outcome_of(co_await tiering::list_all(store(), std::move(folder), true, limit()));
}

rt::Task<Outcome<std::set<base::TopicId>>> Job::deleted_topics(std::string cluster_id) {
  const std::string prefix = tier::deletions_prefix(cluster_id);
  const objects::Page notes = CO_TRY(co_await list(prefix));
  std::set<base::TopicId> topics;
  for (const objects::Entry& entry : notes.entries) {
    if (const auto id = base::Uuid::parse(entry.key.substr(prefix.size()))) topics.emplace(*id);
  }
  co_return topics;
}

rt::Task<bool> Job::pause(base::Instant deadline, base::Duration time) {
  if (loop().now() >= deadline) co_return false;
  co_return co_await rt::sleep_for(loop(), time, rt::StopToken(stop_));
}

void Job::begin_phase(std::string name, std::size_t steps) {
  result_.phase = std::move(name);
  result_.steps_done = 0;
  result_.steps_total = static_cast<std::int64_t>(steps);
}

void Job::count(std::string_view name, std::size_t more) {
  auto at = std::ranges::find(result_.counts, name, &wire::ManageTierResponse::Count::name);
  if (at == result_.counts.end()) at = result_.counts.insert(at, {.name = std::string(name)});
  at->value += static_cast<std::int64_t>(more);
}

void Job::add(wire::ManageTierResponse::Finding finding) {
  Tally& tally = tallies_[finding.kind];
  if (++tally.count > kFindingsMax) {
    tally.unsafe_left_out = tally.unsafe_left_out || finding.unsafe;
    return;
  }
  finding.subject.resize(std::min(finding.subject.size(), kFindingBytesMax));
  finding.text.resize(std::min(finding.text.size(), kFindingBytesMax));
  result_.findings.push_back(std::move(finding));
}

void Job::remark(std::string_view kind, std::string subject, std::string text) {
  add({.kind = std::string(kind), .subject = std::move(subject), .text = std::move(text)});
}

void Job::alarm(std::string_view kind, std::string subject, std::string text) {
  add({.kind = std::string(kind),
       .subject = std::move(subject),
       .text = std::move(text),
       .unsafe = true});
}

void Job::audit(std::string change) {
  broker::AdminChanges changes;
  changes.add(std::move(change));
  tell(node_->shard(0).admin_log(), caller_, changes);
}

void Job::finish(Outcome<void> outcome) {
  result_.done = true;
  if (stopped()) {
    // The client begins it again, on this broker or on another.
    result_.error_code = wire::ErrorCode::kBrokerNotAvailable;
    result_.error_message = "the broker has stopped the job";
  } else if (!outcome) {
    result_.error_code = wire::ErrorCode::kKafkaStorageError;
    result_.error_message = outcome.error().substr(0, kFindingBytesMax);
  }
  for (const auto& [kind, tally] : tallies_) {
    if (tally.count <= kFindingsMax) continue;
    result_.findings.push_back(
        {.kind = kind,
         .subject = "others",
         .text = std::to_string(tally.count - kFindingsMax) + " more of this kind are not listed",
         .unsafe = tally.unsafe_left_out});
  }
}

std::string partition_text(const base::TopicName& topic, std::size_t index) {
  return topic.value() + "-" + std::to_string(index);
}

wire::ManageTierResponse::Backup summary_of(const wire::TierBackup& backup, std::int32_t life,
                                            base::Timestamp now) {
  wire::ManageTierResponse::Backup summary{
      .cluster_id = backup.cluster_id,
      .life = life,
      .time = backup.time,
      .offsets_time = offsets_time(backup),
      .age_ms = base::Milliseconds64(
          std::max<std::int64_t>(now.value() - std::max<std::int64_t>(backup.time.value(), 0), 0))};
  for (const auto& topic : backup.topics) {
    if (metadata::is_internal_topic(topic.name.view())) continue;
    ++summary.topics;
    if (topic.tiered) ++summary.tiered_topics;
  }
  for (const auto& coordinator : backup.coordinators) {
    // A wire::TierGroups begins with their number. Decoding all would hold up the loop.
    wire::Reader groups(coordinator.groups);
    summary.groups += static_cast<std::int32_t>(groups.array(true, false).value_or(0));
  }
  return summary;
}

}  // namespace moldau::backup
