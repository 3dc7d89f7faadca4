// Finds share partitions and settings, and ends the share partitions of a loop.
#include "share_leader/loop_shares.h"

#include <algorithm>
#include <utility>

#include "apis/admin/config_resources.h"
#include "config/memory_budget.h"
#include "metadata/letter_authors.h"
#include "metadata/metadata_version.h"
#include "replication/route.h"
#include "rt/call.h"
#include "share_leader/share_partition.h"

namespace moldau::broker::share_leader {
namespace {

constexpr std::size_t kSettingsKeptMax = 1000;
constexpr std::uint32_t kShareLogLines = 10;

std::size_t share_partitions_max(const BrokerServices& broker) {
  const auto most = kSharePartitionsMax * static_cast<std::int64_t>(broker.shard_count());
  const std::int64_t bytes = config::limit_for(broker.config().layers, config::MemoryUse::kGroups,
                                               most * kSharePartitionBytes);
  return static_cast<std::size_t>(std::max<std::int64_t>(bytes / kSharePartitionBytes, 1));
}

}  // namespace

NodeShares::NodeShares(BrokerServices& broker)
    : loaded_max(share_partitions_max(broker)),
      sessions_max(
          static_cast<std::size_t>(config::resolve_share_sessions_max(broker.config().layers))) {
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    loops.push_back(std::make_unique<LoopShares>(*this, broker.shard(i)));
  }
}

NodeShares::~NodeShares() = default;

LoopShares::LoopShares(NodeShares& node, ApiContext& shard)
    : node_(&node),
      shard_(&shard),
      log_(shard.loop(), "share", kShareLogLines),
      letter_writes_(shard.loop(), kLetterWritesMax),
      outline_reads_(shard.loop(), kOutlineReadsMax),
      health_(std::make_shared<const Health>()),
      sessions_(*this),
      scope_(shard.loop()) {}

LoopShares::~LoopShares() = default;

// The loops that hold more than their part of that half give way.
bool LoopShares::crowded() const {
  const std::size_t half = node_->loaded_max / 2;
  return node_->loaded > half && partitions_.size() > half / node_->loops.size();
}

std::shared_ptr<const GroupSettings> LoopShares::settings(const base::GroupId& group) {
  const ImagePtr image = shard_->image();
  if (settings_of_.lock() != image || settings_.size() >= kSettingsKeptMax) {
    settings_.clear();
    settings_of_ = image;
  }
  std::shared_ptr<const GroupSettings>& kept = settings_[group];
  if (kept != nullptr) return kept;
  GroupSettings settings;
  settings.own = config::resolve_share_group(
      layers_of(*shard_, *image), image->configs(metadata::ResourceType::kGroup, group.view()));
  settings.own.dead_letter_authors = metadata::letter_authors(*image, group.view());
  const bool has_letters =
      image->feature_level(metadata::kShareFeature) >= metadata::kShareDeadLettersLevel;
  settings.rules = {.lock_duration = settings.own.lock_duration,
                    .delivery_count_limit = settings.own.delivery_count_limit,
                    .locks_max = settings.own.record_locks_max,
                    .renews = settings.own.renews,
                    .dead_letters = has_letters && !settings.own.dead_letter_topic.empty(),
                    .backoff = settings.own.backoff,
                    .backoff_max = settings.own.backoff_max,
                    .ordered = settings.own.orders_by_key,
                    .delay = settings.own.delay,
                    .letters_at_limit = has_letters};
  kept = std::make_shared<const GroupSettings>(std::move(settings));
  return kept;
}

const base::SipKey& LoopShares::secret() {
  if (!secret_) {
    secret_.emplace();
    loop().fill_random(std::as_writable_bytes(std::span(&*secret_, 1)));
  }
  return *secret_;
}

Problem LoopShares::check_leader(const base::TopicIdPartition& id) const {
  const Partition* partition = scope_.stop_requested() ? nullptr : shard_->partitions().find(id);
  if (partition == nullptr) return {wire::ErrorCode::kNotLeaderOrFollower};
  if (partition->opening()) return {};
  const wire::ErrorCode error = partition->check_read(base::kNoLeaderEpoch);
  if (error == wire::ErrorCode::kNone || error == wire::ErrorCode::kKafkaStorageError) {
    return {error};
  }
  return {wire::ErrorCode::kNotLeaderOrFollower};
}

std::shared_ptr<SharePartition> LoopShares::find(const SharePartitionKey& key) const {
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? nullptr : found->second;
}

std::expected<std::shared_ptr<SharePartition>, Problem> LoopShares::find_or_make(
    const SharePartitionKey& key, base::PoolOwner owner) {
  if (Problem problem = check_leader({key.topic, key.partition})) {
    return std::unexpected(std::move(problem));
  }
  if (auto found = find(key)) return found;
  if (!node_->loaded_reserve.try_take(owner, 1, node_->loaded, node_->loaded_max)) {
    node_->loaded_reserve.note_refusal(loop().now());
    const std::string why =
        "This broker has loaded " + std::to_string(node_->loaded - node_->of_schedules) +
        " partitions of share groups, which is its limit for this user; add brokers, cores "
        "or memory.";
    log_.write(base::LogLevel::kWarn, "refusing a share fetch: {}", {why});
    // Java, librdkafka and franz-go all fetch again after this code, and tell no application.
    return std::unexpected(Problem{wire::ErrorCode::kOffsetNotAvailable, why});
  }
  const auto made = std::make_shared<SharePartition>(*this, key, owner);
  partitions_.emplace(key, made);
  scope_.spawn(drive(made, owner));
  return made;
}

rt::Task<> LoopShares::drive(std::shared_ptr<SharePartition> partition, base::PoolOwner owner) {
  rt::Bill bill(owner);
  co_await partition->run().billed_to(&bill);
  node_->loaded_reserve.gave_back(owner, 1);
  --node_->loaded;
  partitions_.erase(partition->key());
}

rt::Task<> LoopShares::release(base::GroupId group, std::uint64_t session,
                               share::Partitions partitions) {
  std::vector<share::Partitions> by_loop(node_->loops.size());
  for (const base::TopicIdPartition& id : partitions) {
    by_loop[loop_of(id, by_loop.size())].push_back(id);
  }
  for (std::size_t i = 0; i < by_loop.size(); ++i) {
    if (by_loop[i].empty()) continue;
    LoopShares& there = *node_->loops[i];
    co_await rt::call(loop(), there.loop(),
                      there.release_here({group, {}, {}}, session, std::move(by_loop[i])));
  }
}

rt::Task<> LoopShares::release_here(SharePartitionKey key, std::uint64_t session,
                                    share::Partitions partitions) {
  for (const base::TopicIdPartition& id : partitions) {
    key.topic = id.topic_id;
    key.partition = id.partition;
    if (const auto partition = find(key)) partition->release(session);
  }
  co_return;
}

void LoopShares::report_letters(const std::string& share_partition, const std::string& cause) {
  if (cause.empty()) {
    if (stuck_letters_.erase(share_partition) == 0) return;
  } else if (std::exchange(stuck_letters_[share_partition], cause) == cause) {
    return;
  } else {
    log_.write(base::LogLevel::kError, "cannot write the dead letters of {}: {}; they wait",
               {share_partition, cause});
  }
  publish_health();
}

void LoopShares::report_waiting_limit(const std::string& share_partition,
                                      const std::string& cause) {
  if (cause.empty()) {
    at_waiting_limit_.erase(share_partition);
  } else {
    at_waiting_limit_[share_partition] = cause;
    log_.write(base::LogLevel::kWarn, "later records of {} wait too, because {}",
               {share_partition, cause});
  }
  publish_health();
}

void LoopShares::publish_health() {
  Health health;
  for (const auto& [name, why] : at_waiting_limit_) {
    health.add(HealthKind::kShareWaitingLimit, name, why);
  }
  for (const auto& [name, why] : stuck_letters_) {
    health.add(HealthKind::kDeadLettersWaiting, name, why);
  }
  health_.store(std::make_shared<const Health>(std::move(health)));
}

void LoopShares::add_counts(ShareCounts& sum) const {
  sum.acquired += counts_.acquired;
  for (std::size_t type = 0; type < share::kAckTypes; ++type) {
    sum.acknowledged[type] += counts_.acknowledged[type];
  }
  sum.expired += counts_.expired;
  sum.at_limit += counts_.at_limit;
  sum.deleted += counts_.deleted;
  sum.writes += counts_.writes;
  sum.write_errors += counts_.write_errors;
  sum.letters += counts_.letters;
  sum.letter_errors += counts_.letter_errors;
  for (const auto& [key, partition] : partitions_) {
    const share::Deliveries* deliveries = partition->deliveries();
    if (deliveries == nullptr) continue;
    ++sum.partitions;
    sum.locked += deliveries->locked();
    sum.archiving += deliveries->archiving();
    const share::Waiting waiting = deliveries->waiting();
    sum.waiting.backoff += waiting.backoff;
    sum.waiting.delay += waiting.delay;
    sum.waiting.key += waiting.key;
  }
}

void LoopShares::stop() {
  scope_.stop();
  for (const auto& [key, partition] : partitions_) {
    partition->unload({wire::ErrorCode::kNotLeaderOrFollower});
  }
}

rt::Task<> LoopShares::join() { co_await scope_.stop_and_join(); }

}  // namespace moldau::broker::share_leader
