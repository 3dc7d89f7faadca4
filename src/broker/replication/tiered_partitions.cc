#include "replication/tiered_partitions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/memory_budget.h"
#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "objects/stores.h"
#include "replication/replica_manager.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kTierTickMax = std::chrono::milliseconds(500);
constexpr base::Duration kTierTickMin = std::chrono::milliseconds(10);
constexpr base::Duration kLookAgainAfter = std::chrono::milliseconds(500);
constexpr std::string_view kMetadataWentBack =
    "the store's manifest has a later leader epoch than the metadata";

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
  const tiering::Tier* tier = replicas->tier();
  if (tier == nullptr || !tier->read_trouble().empty() || !is_current()) co_return false;
  if (tier->tenure().is_parting) co_return false;  // The new era raises all epochs at once.
  const tiering::Archive archive = tier->archive(id, {.timeout = std::chrono::seconds(1)});
  const auto stored = co_await archive.load();
  if (!stored) co_return false;
  co_return stored->manifest.leader_epoch > epoch&& is_current();
}

}  // namespace

TieredPartition::TieredPartition(TieredPartitions& all, Partition& partition)
    : all_(&all),
      partition_(&partition),
      log_(all.tier(), partition.id(), *partition.log(),
           {.download_ended =
                [this] {
                  ++arrivals_;
                  partition_->wake_watches();
                },
            .wants_visit = [this] { visit_soon(); }}),
      log_start_(partition.log()->log_start_offset()) {
  all.partitions_[partition.id()] = this;
}

bool TieredPartition::is_tiered() const { return !closed_ && partition_->log()->options().tiered; }

tiering::Facts TieredPartition::facts(base::LeaderEpoch epoch) const {
  tiering::Facts facts{.tiered = is_tiered(),
                       .leads = partition_->is_leader(),
                       .sole = !partition_->replicated_,
                       .last_hope = partition_->leads_with_loss_,
                       .caught_up = caught_up_,
                       .epoch = epoch,
                       .config = partition_->config_,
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
  while (std::exchange(again_, false) && !closed_ && !partition_->state_.held()) {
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
    partition_->withdraw(kMetadataWentBack);
  }
}

void TieredPartition::leader_has(base::Offset high_watermark) {
  if (caught_up_ || partition_->log()->durable_end() < high_watermark) return;
  caught_up_ = true;
  visit_soon();
}

void TieredPartition::setup_changed() {
  if (closed_) return;
  if (!partition_->state_.stopped()) {
    log_.interrupt();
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
             .memory = tiering::memory_for(config::memory_limit(replicas.node().config().layers),
                                           replicas.node().loops().size()),
             .copy_pace = &copy_pace_,
             .fetch_pace = &fetch_pace_,
             .stamp_time = [&replicas] { return replicas.node().stamp_time(replicas.loop()); }}),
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

// --- The part of Partition that exists because of tiers

tiering::TieredLog* Partition::tier() const {
  return tier_ != nullptr && tier_->is_tiered() ? &tier_->log() : nullptr;
}

std::uint32_t Partition::tier_arrivals() const { return tier_ == nullptr ? 0 : tier_->arrivals(); }

void Partition::attach_tier() {
  if (tier_ != nullptr || !state_.live()) return;
  const bool winds_down =
      replicas_->tier_enabled() && (config_->remote_delete_on_disable ||
                                    metadata::tier_switches(*replicas_->image(), id_.topic_id));
  if (!log_->options().tiered && !winds_down) return;
  auto tiered = std::make_unique<TieredPartition>(replicas_->tiered_partitions(), *this);
  tier_ = tiered.get();
  attach(std::move(tiered));
}

// True when the replica does not take the leadership yet.
bool Partition::looks_at_store_first(const metadata::Partition& registration) {
  if (tier() == nullptr || registration.leader != replicas_->node_id() ||
      tier_->looked_for == registration.leader_epoch) {
    return false;
  }
  const bool new_era = config::begins_between(metadata::era_epoch_of(*replicas_->image()),
                                              core().leader_epoch(), registration.leader_epoch);
  if (is_leader() && !new_era) return false;
  const bool forked = config_->fork_epoch > 0;
  const tiering::Look look = tier_->log().look_for(
      {.first = !forked && registration.leader_epoch == base::LeaderEpoch(0) &&
                registration.partition_epoch == base::PartitionEpoch(0),
       .unclean = leads_with_loss_ ||
                  registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering,
       .forked = forked});
  if (look == tiering::Look::kNone && !new_era) return false;
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  state_.step(Event::kTruncate);
  tier_->log().interrupt();
  tier_->looks_for = registration.leader_epoch;
  replicas_->spawn(look_at_store(std::make_unique<Use>(*this), look == tiering::Look::kMust));
  return true;
}

rt::Task<> Partition::look_at_store(std::unique_ptr<Use> use, bool must) {
  const base::LeaderEpoch epoch = tier_->looks_for;
  const tiering::Look look = must ? tiering::Look::kMust : tiering::Look::kTry;
  if (!state_.stopped() && co_await tier_->log().catch_up(tier_->facts(epoch), look)) {
    tier_->looked_for = epoch;
    if (!state_.stopped() && !log_->lost_from()) leads_with_loss_ = false;
  } else if (!state_.stopped() && co_await is_behind_manifest(replicas_, id_, epoch)) {
    // The metadata has gone back, and only elections raise the leader epoch.
    withdraw(kMetadataWentBack);
  } else if (!state_.stopped()) {
    rt::TimedEvent pause(replicas_->loop(), now() + kLookAgainAfter);
    FetchWatch stopping(pause);
    watch(stopping);
    co_await pause.wait();
  }
  tier_->looks_for = base::kNoLeaderEpoch;
  resume_after_change();
  use.reset();
}

// A registration has to wait for a look at the store, which is of no use for another epoch.
void Partition::end_outdated_look(const metadata::Partition& registration) {
  if (tier_ == nullptr || tier_->looks_for == base::kNoLeaderEpoch) return;
  if (tier_->looks_for != registration.leader_epoch) tier_->log().interrupt();
}

void Partition::tell_tier_of_leader(base::Offset high_watermark) {
  tier_->leader_has(high_watermark);
}

void Partition::visit_tier() { tier_->visit_soon(); }

rt::Task<bool> Partition::cut_tier(base::Offset end) {
  if (tier() == nullptr) co_return true;
  co_return co_await tier_->log().cut_back(tier_->facts(core().leader_epoch()), end);
}

}  // namespace moldau::broker
