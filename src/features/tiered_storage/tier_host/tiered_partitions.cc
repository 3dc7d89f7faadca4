#include "tier_host/tiered_partitions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "objects/stores.h"
#include "replication/replica_manager.h"
#include "rt/sleep.h"
#include "storage/tier_access.h"
#include "tier_host/left_objects.h"
#include "tier_host/loop_tier.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kTierTickMax = std::chrono::milliseconds(500);
constexpr base::Duration kTierTickMin = std::chrono::milliseconds(10);

// Whether this broker is to lead in an epoch that the store has left behind, and can give it up.
rt::Task<bool> is_behind_manifest(ReplicaManager* replicas, base::TopicIdPartition id,
                                  base::LeaderEpoch epoch) {
  const auto is_current = [&] {
    const ImagePtr image = replicas->image();
    const auto version = image->metadata_version();
    const metadata::Partition* registration = image->partition(id);
    return version && version->directory_assignment() && registration != nullptr &&
           registration->leader_epoch == epoch;
  };
  const tiering::Tier* tier = find_tier(*replicas);
  if (tier == nullptr || !tier->read_trouble().empty() || !is_current()) co_return false;
  if (tier->ownership().is_parting) co_return false;  // The new era raises all epochs at once.
  const tiering::Archive archive = tier->archive(id, {.timeout = std::chrono::seconds(1)});
  const auto stored = co_await archive.load();
  if (!stored) co_return false;
  co_return stored->manifest.leader_epoch > epoch&& is_current();
}

}  // namespace

TieredPartition::TieredPartition(TieredPartitions& all, Partition& partition, Owner& owner)
    : all_(&all),
      partition_(&partition),
      owner_(&owner),
      log_(all.tier(), partition.id(), *partition.log(),
           {.download_ended = [this] { owner_->download_ended(); },
            .wants_visit = [this] { visit_soon(); }}),
      log_start_(partition.log()->log_start_offset()) {
  all.partitions_[partition.id()] = this;
}

bool TieredPartition::is_tiered() const { return !closed_ && partition_->log()->options().tiered; }

tiering::Facts TieredPartition::facts(base::LeaderEpoch epoch) const {
  const Owner::Facts own = owner_->facts();
  tiering::Facts facts{.tiered = is_tiered(),
                       .leads = partition_->is_leader(),
                       .sole = own.sole,
                       .last_hope = own.leads_with_loss,
                       .caught_up = caught_up_,
                       .epoch = epoch,
                       .config = own.config,
                       .topic = partition_->topic()};
  const ImagePtr image = all_->replicas().image();
  facts.era_epoch = metadata::era_epoch_of(*image);
  // Of a topic that is gone, the image may have the settings of its successor.
  const metadata::Topic* topic = image->topic(partition_->id().topic_id);
  facts.leads = facts.leads && topic != nullptr;
  if (topic == nullptr) return facts;
  const metadata::Partition* registration = image->partition(partition_->id());
  facts.first = registration != nullptr && registration->replicas.size() > 0 &&
                *registration->replicas.begin() == all_->replicas().node_id();
  facts.partitions = static_cast<std::int32_t>(topic->partitions.size());
  const auto& settings = image->configs(metadata::ResourceType::kTopic, topic->name.view());
  facts.settings.assign(settings.begin(), settings.end());
  facts.switches = metadata::tier_switches(*image, topic->id);
  return facts;
}

void TieredPartition::visit_soon() {
  again_ = true;
  if (closed_ || std::exchange(visiting_, true)) return;
  all_->replicas().spawn(visit(std::make_unique<Partition::Use>(*partition_)));
}

void TieredPartition::visit_if_due(base::Instant now) {
  if (now >= due_ && !visiting_) visit_soon();
}

rt::Task<> TieredPartition::visit(std::unique_ptr<Partition::Use> use) {
  using Outcome = tiering::TieredLog::Outcome;
  rt::Loop& loop = all_->replicas().loop();
  while (std::exchange(again_, false) && !closed_ && !owner_->facts().state.held()) {
    const base::Instant began = loop.now();
    const Outcome outcome = co_await log_.visit(facts(partition_->replica()->leader_epoch()));
    const base::Duration interval = all_->tier().settings().look_interval;
    if (outcome == Outcome::kFailed) {
      if (!backoff_) backoff_.emplace(std::min(kTierTickMax, interval), interval);
      due_ = loop.now() + backoff_->next();
      if (log_.has_outdated_epoch()) co_await ask_for_election();
    } else {
      backoff_.reset();
      due_ = began + interval;
      again_ = again_ || outcome == Outcome::kMore;
    }
  }
  visiting_ = false;
  use.reset();
}

// It leads without a look at the store, and would copy nothing until some election.
rt::Task<> TieredPartition::ask_for_election() {
  const base::LeaderEpoch epoch = partition_->replica()->leader_epoch();
  if (!co_await is_behind_manifest(&all_->replicas(), partition_->id(), epoch) || closed_)
    co_return;
  if (partition_->is_leader() && partition_->replica()->leader_epoch() == epoch) {
    owner_->ask_for_election();
  }
}

RemoteLog::Extent TieredPartition::extent() const {
  const tiering::Status status = log_.status();
  return {.log_start = status.log_start,
          .local_start = status.local_start,
          .copied_upto = status.copied_upto,
          .stored_bytes = status.stored_bytes,
          .uncopied_bytes = status.uncopied_bytes};
}

RemoteLog::Check TieredPartition::check_for(const metadata::Partition& registration) const {
  if (checked_in_ == registration.leader_epoch) return Check::kNone;
  const bool new_era =
      config::begins_between(metadata::era_epoch_of(*all_->replicas().image()),
                             partition_->replica()->leader_epoch(), registration.leader_epoch);
  if (partition_->is_leader() && !new_era) return Check::kNone;
  const bool forked = partition_->config().fork_epoch > 0;
  const tiering::Look look = log_.look_for(
      {.first = !forked && registration.leader_epoch == base::LeaderEpoch(0) &&
                registration.partition_epoch == base::PartitionEpoch(0),
       .unclean = owner_->facts().leads_with_loss ||
                  registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering,
       .forked = forked});
  if (look == tiering::Look::kMust) return Check::kMust;
  return look == tiering::Look::kTry || new_era ? Check::kTry : Check::kNone;
}

rt::Task<RemoteLog::Verdict> TieredPartition::check_before_leading(base::LeaderEpoch epoch,
                                                                   Check check) {
  if (has_stopped()) co_return Verdict::kNotYet;
  const tiering::Look look = check == Check::kMust ? tiering::Look::kMust : tiering::Look::kTry;
  if (co_await log_.catch_up(facts(epoch), look)) {
    checked_in_ = epoch;
    co_return Verdict::kMayLead;
  }
  if (has_stopped()) co_return Verdict::kNotYet;
  const bool behind = co_await is_behind_manifest(&all_->replicas(), partition_->id(), epoch);
  co_return behind ? Verdict::kNeedsElection : Verdict::kNotYet;
}

rt::Task<bool> TieredPartition::truncate(base::Offset end) {
  co_return co_await log_.cut_back(facts(partition_->replica()->leader_epoch()), end);
}

rt::Task<std::expected<storage::Seed, std::string>> TieredPartition::seed_from(
    base::Offset leader_local_start) {
  auto seed = co_await log_.seed_from(leader_local_start, partition_->replica()->leader_epoch());
  if (!seed) co_return std::unexpected(std::move(seed.error().message));
  co_return std::move(*seed);
}

rt::Task<storage::Result<void>> TieredPartition::begin_at(const storage::Seed* seed) {
  const storage::TierAccess access(*partition_->log());
  co_return co_await access.begin_at(*seed);
}

LeftObjects TieredPartition::erase(const storage::ErasureGoal& goal) {
  const storage::LeftFile left = log_.erase(goal);
  if (!left.reason.empty()) {
    const base::TopicPartition name{partition_->topic(), partition_->id().partition};
    return {name.to_string() + ": " + left.reason, left.lasting};
  }
  // Only a loop that has deleted an object knows.
  return all_->tier().store().keeps_versions() ? LeftObjects{kVersionsStay, true} : LeftObjects();
}

bool TieredPartition::is_half_seeded() const {
  return storage::TierAccess(*partition_->log()).standing() == storage::Standing::kPartial;
}

void TieredPartition::leader_has(base::Offset high_watermark) {
  if (caught_up_ || partition_->log()->durable_end() < high_watermark) return;
  caught_up_ = true;
  visit_soon();
}

void TieredPartition::setup_changed() {
  if (closed_) return;
  if (!has_stopped()) {
    log_.reconfigure(facts(base::kNoLeaderEpoch));
    return visit_soon();
  }
  const base::TopicIdPartition& id = partition_->id();
  // This loop has seen the topic in an earlier image, so its absence proves the deletion.
  if (all_->replicas().image()->topic(id.topic_id) == nullptr) all_->deleted_.insert(id.topic_id);
  closed_ = true;
  log_.close();
  if (const auto at = all_->partitions_.find(id);
      at != all_->partitions_.end() && at->second == this) {
    all_->partitions_.erase(at);
  }
}

void TieredPartition::role_changed() {
  caught_up_ = false;
  log_.stop_leading();
  log_.interrupt();
  visit_soon();
}

// The manifest follows a DeleteRecords, and readers get what damage has taken from the store.
void TieredPartition::log_changed() {
  if (closed_) return;
  const base::Offset start = partition_->log()->log_start_offset();
  if (std::exchange(log_start_, start) < start && partition_->is_leader()) visit_soon();
}

rt::Task<> TieredPartitions::ThrottlePace::admit(std::size_t bytes, rt::StopToken token) {
  // In short steps, since the limit may be lifted.
  while (throttle_->free_at() > loop_->now()) {
    const base::Instant until =
        std::min(throttle_->free_at(), loop_->now() + std::chrono::seconds(1));
    if (!co_await rt::sleep_until(*loop_, until, token)) co_return;
  }
  throttle_->charge(bytes, loop_->now());
}

TieredPartitions::TieredPartitions(ReplicaManager& replicas, const config::TierSettings& settings)
    : replicas_(&replicas),
      copy_pace_(replicas.loop(), replicas.node().throttles().tier_copy),
      fetch_pace_(replicas.loop(), replicas.node().throttles().tier_fetch),
      tier_(replicas.loop(),
            {.store =
                 settings.enabled ? &replicas.node().object_stores().of(replicas.loop()) : nullptr,
             .cluster_id = replicas.node().storage().cluster_id(),
             .settings = settings,
             .memory = tiering::memory_for(replicas.node().config().layers,
                                           replicas.node().loops().size()),
             .copy_pace = &copy_pace_,
             .fetch_pace = &fetch_pace_}),
      scope_(replicas.loop()) {
  scope_.spawn(tick());
}

void TieredPartitions::update(config::TierSettings settings, tiering::Trouble trouble) {
  const bool ends = !tier_.trouble().empty() && trouble.writing.empty();
  tier_.update(std::move(settings), std::move(trouble));
  if (!ends) return;
  for (const auto& [id, partition] : partitions_) partition->visit_soon();
}

void TieredPartitions::for_each(const std::function<void(TieredPartition&)>& visit) const {
  for (const auto& [id, partition] : partitions_) visit(*partition);
}

rt::Task<> TieredPartitions::tick() {
  rt::Loop& loop = replicas_->loop();
  const base::Duration pause =
      std::clamp<base::Duration>(tier_.settings().look_interval / 2, kTierTickMin, kTierTickMax);
  while (co_await rt::sleep_for(loop, pause, scope_.token())) {
    for (const auto& [id, partition] : partitions_) partition->visit_if_due(loop.now());
  }
}

rt::Task<> TieredPartitions::stop() {
  co_await scope_.stop_and_join();
  co_await tier_.downloads().scope().stop_and_join();
}

}  // namespace moldau::broker
