#include "membership/metadata_publisher.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "config/guards.h"
#include "config/protection_rules.h"
#include "config/providers.h"
#include "config/rack_settings.h"
#include "config/stored_checks.h"
#include "coordinator/group_host.h"
#include "metadata/kafka_tier.h"
#include "metadata/rack_rules.h"
#include "metadata/reserved_topics.h"
#include "metadata/snapshot.h"
#include "replication/replica_manager.h"
#include "replication/route.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "server/quotas.h"
#include "storage/storage.h"

namespace moldau::broker {
namespace {

// Images that wait for their turn; a further one is merged into the last.
constexpr std::size_t kStepsMax = 64;
constexpr std::size_t kSnapshotRecordsPerPiece = 512;
// After so many partitions, requests and heartbeats get a turn of the loop.
constexpr std::size_t kUpdatesInTurn = 1'000;

void merge_into(metadata::Changes& into, metadata::Changes from) {
  into.created_topics.merge(from.created_topics);
  into.deleted_topics.merge(from.deleted_topics);
  into.partitions.merge(from.partitions);
  into.configs.merge(from.configs);
  into.brokers.merge(from.brokers);
  into.quotas = into.quotas || from.quotas;
}

bool assigns_directories(const metadata::Image& image) {
  const auto version = image.metadata_version();
  return version && version->directory_assignment();
}

// Each update may queue jobs, behind which a heartbeat would wait. A timer alone passes that queue,
// so a call goes through it first.
rt::Task<> let_others_run(rt::Loop& loop) {
  co_await rt::Call<void>(loop, loop, [] -> rt::Task<> { co_return; }());
  co_await rt::sleep_for(loop, {});
}

class ImageSnapshot final : public SnapshotContent {
 public:
  explicit ImageSnapshot(metadata::Image image) : writer_(std::move(image)) {}
  bool next(std::vector<base::SharedBytes>& records) override {
    const auto piece = writer_.next(kSnapshotRecordsPerPiece);
    for (const metadata::Record& record : piece) {
      auto value = metadata::encode_record(record);
      ASSERT(value.has_value());  // The image holds only what was decoded from records.
      records.push_back(std::move(*value));
    }
    return !piece.empty();
  }

 private:
  metadata::SnapshotWriter writer_;
};

// A partition stays in recovery until its new leader says otherwise.
std::size_t unclean_elections_in(const metadata::Changes& changes, const metadata::Image& before,
                                 const metadata::Image& after) {
  return static_cast<std::size_t>(std::ranges::count_if(changes.partitions, [&](const auto& id) {
    const metadata::Partition* now = after.partition(id);
    if (now == nullptr || now->leader_recovery_state != metadata::LeaderRecoveryState::kRecovering)
      return false;
    const metadata::Partition* then = before.partition(id);
    return then != nullptr && now->has_leader() && now->leader_epoch != then->leader_epoch &&
           !then->isr.contains(now->leader);
  }));
}

}  // namespace

struct MetadataPublisher::ShardWork {
  struct Update {
    metadata::Shared<metadata::Topic> topic;
    base::PartitionIndex partition;
    std::shared_ptr<const config::ProtectedConfig> config;
  };
  std::vector<Update> updates;
  bool at_start = false;  // the updates are of the first image
  std::vector<base::TopicIdPartition> removals;
  bool deleted_topics = false;  // whoever held them
  PartitionHost::Configs configs;
  std::optional<Quotas::LimitsPtr> quotas;
  bool brokers_changed = false;
  bool tells_coordinators = false;

  [[nodiscard]] bool empty() const {
    return updates.empty() && removals.empty() && !deleted_topics && configs.empty() && !quotas &&
           !brokers_changed && !tells_coordinators;
  }

  // Clients were writing to these when the node went down: they are waiting for them.
  static bool was_busy(const LoopListeners& shard, const Update& update) {
    const base::TopicPartition name{.topic = update.topic->name, .partition = update.partition};
    return std::ranges::any_of(
        shard.replicas->node().storage().directories(), [&](const auto& directory) {
          const auto found = directory->partitions().find(name);
          if (found == directory->partitions().end()) return false;
          const storage::FoundPartition& log = found->second;
          return log.journaled_upto.has_value() || log.high_watermark > log.recovery_point;
        });
  }

  static rt::Task<> wait_removed(PartitionHost& host) { co_await host.removed(); }

  static rt::Task<> run(LoopListeners shard, ShardWork work) {
    PartitionHost& host = shard.replicas->partitions();
    shard.replicas->follow_images();
    if (work.brokers_changed || work.at_start) shard.replicas->brokers().brokers_changed();
    if (work.quotas) shard.quotas->set_limits(std::move(*work.quotas));
    for (const auto& id : work.removals) host.remove(id);
    if (!work.configs.empty()) host.set_configs(work.configs);
    if (work.at_start) {
      std::ranges::partition(work.updates,
                             [&](const Update& update) { return was_busy(shard, update); });
    }
    std::size_t updated = 0;
    for (const auto& update : work.updates) {
      host.update(*update.topic, update.partition, update.config, work.at_start);
      if (++updated % kUpdatesInTurn == 0) co_await let_others_run(shard.replicas->loop());
    }
    if (work.brokers_changed) host.brokers_changed();
    if (work.deleted_topics) shard.groups->sweep(coord::Sweep::kDeletedTopics);
    if (work.tells_coordinators) host.image_published();
  }
};

MetadataPublisher::MetadataPublisher(rt::Loop& loop, std::vector<LoopListeners> shards,
                                     Options options)
    : loop_(&loop),
      shards_(std::move(shards)),
      options_(std::move(options)),
      image_(std::make_shared<const metadata::Image>()),
      layers_(*options_.layers),
      defaults_(std::make_shared<const config::ProtectedConfig>(
          config::protect(config::resolve_topic(layers_, {})))),
      changed_(loop),
      step_done_(loop),
      scope_(loop) {}

void MetadataPublisher::start() { scope_.spawn(run()); }

rt::Task<> MetadataPublisher::stop() { co_await scope_.stop_and_join(); }

void MetadataPublisher::go_live() {
  ASSERT(!live_);
  live_ = true;
  deleted_topics_.clear();
  warn_of_broker_configs(*image());
  steps_.clear();
  steps_.push_back({.before = nullptr, .image = image(), .changes = {}, .offset = image_offset()});
  changed_.notify_all();
}

rt::Task<> MetadataPublisher::wait_applied() {
  const base::Offset offset = image_offset();
  while ((applying_ || !steps_.empty()) && !scope_.stop_requested()) {
    if (applied_offset_ >= offset) co_return;
    co_await step_done_.wait(scope_.token());
  }
}

rt::Task<bool> MetadataPublisher::wait_read(base::Offset end, base::Instant deadline) {
  if (end <= read_end_) co_return true;
  rt::TimedEvent read(*loop_, deadline);
  const auto at = readers_.emplace(end, &read);
  co_await read.wait(scope_.token());
  readers_.erase(at);
  co_return end <= read_end_;
}

void MetadataPublisher::read_up_to(base::Offset end) {
  read_end_ = end;
  for (auto at = readers_.begin(); at != readers_.end() && at->first <= end; ++at)
    at->second->set();
}

std::shared_ptr<const config::ProtectedConfig> MetadataPublisher::topic_config(
    const metadata::Topic& topic) {
  if (const auto found = overrides_.find(topic.id); found != overrides_.end()) {
    return found->second;
  }
  const ImagePtr current = image();
  const auto& values = current->configs(metadata::ResourceType::kTopic, topic.name.view());
  const metadata::ReservedTopic* reserved = metadata::find_reserved(*current, topic.name.view());
  if (values.empty() && reserved == nullptr) return defaults_;
  config::TopicConfig resolved = config::resolve_topic(layers_, {values.begin(), values.end()});
  const auto cleanup = [&resolved] {
    return std::tuple(resolved.cleanup_compact, resolved.cleanup_delete, resolved.retention_time,
                      resolved.retention_bytes);
  };
  const auto asked = cleanup();
  if (reserved != nullptr) {
    resolved = metadata::within_bounds(*reserved, values, std::move(resolved));
  }
  if (cleanup() != asked) {
    LOG_WARN(loop_->log(), "metadata",
             "the cleanup.policy or retention that topic {topic} has or inherits would delete "
             "records that the cluster needs, and has no effect on this broker; change it with "
             "`moldau config set topic`, since Kafka would apply it",
             topic.name);
  }
  auto config =
      std::make_shared<const config::ProtectedConfig>(config::protect(std::move(resolved)));
  overrides_.emplace(topic.id, config);
  if (values.contains(config->unreadable_key)) {
    LOG_ERROR(
        loop_->log(), "metadata",
        "the stored value of {key} for topic {topic} cannot be read; retention and compaction "
        "of the topic are suspended until you set or unset that key",
        config->unreadable_key, topic.name);
  }
  return config;
}

void MetadataPublisher::handle_commit(const raft::CommittedBatch& batch) {
  if (failed_) return;
  std::vector<metadata::Record> records;
  records.reserve(batch.records.size());
  for (const base::SharedBytes& value : batch.records) {
    auto record = metadata::decode_record(value);
    if (!record) return fail(record.error().message);
    records.push_back(std::move(*record));
  }
  auto update = loader_.load({.base_offset = batch.base_offset,
                              .epoch = batch.epoch,
                              .append_time = batch.append_time,
                              .records = records});
  if (!update) return fail(update.error().message);
  read_up_to(batch.last_offset + 1);
  if (!*update) return;
  publish(std::move((*update)->image), (*update)->provenance.last_offset,
          std::move((*update)->changes));
}

void MetadataPublisher::begin_snapshot(raft::SnapshotId id, base::Timestamp last_time) {
  snapshot_.emplace(metadata::Image{});
  snapshot_at_ = {
      .last_offset = id.offset - 1, .last_epoch = id.epoch, .last_append_time = last_time};
}

void MetadataPublisher::handle_snapshot_records(std::span<const base::SharedBytes> records) {
  for (const base::SharedBytes& value : records) {
    if (failed_) return;
    const auto record = metadata::decode_record(value);
    if (!record) return fail(record.error().message);
    const auto applied = snapshot_->apply(*record);
    if (!applied) return fail(applied.error().message);
  }
}

void MetadataPublisher::end_snapshot() {
  if (failed_) return;
  metadata::Image image = snapshot_->take_image();
  snapshot_.reset();
  loader_ = metadata::Loader(image, snapshot_at_);
  metadata::Changes changes;
  if (live_) {
    // A node that was too far behind for the log: its loops have to hear what they missed.
    changes = metadata::changes_between(*this->image(), image);
  } else {
    follow_broker_configs(image);
    changes.quotas = true;
  }
  publish(std::move(image), snapshot_at_.last_offset, std::move(changes));
  read_up_to(snapshot_at_.last_offset + 1);
}

rt::Task<std::optional<OpenedSnapshot>> MetadataPublisher::open_snapshot() {
  if (failed_ || !loader_.image().metadata_version()) co_return std::nullopt;
  const metadata::Provenance& at = loader_.provenance();
  OpenedSnapshot opened{.content = std::make_unique<ImageSnapshot>(loader_.image()),
                        .id = {.offset = at.last_offset + 1, .epoch = at.last_epoch},
                        .last_contained_log_time = at.last_append_time};
  if (options_.is_broker) {
    while (!live_ && !scope_.stop_requested()) co_await changed_.wait(scope_.token());
    co_await wait_applied();
    if (scope_.stop_requested()) co_return std::nullopt;
    co_await wait_removed();
  }
  co_return std::move(opened);
}

void MetadataPublisher::publish(metadata::Image image, base::Offset offset,
                                metadata::Changes changes) {
  if (live_) failed_ = metadata::tiered_replica_error(image, options_.node_id, changes);
  if (failed_) return;
  if (!options_.admit(image)) {
    failed_ = "the metadata no longer has this broker's registration";
    return;
  }
  const ImagePtr before = this->image();
  auto published = std::make_shared<const metadata::Image>(std::move(image));
  image_.store(published);
  image_offset_.store(offset.value(), std::memory_order_release);
  if (!published->scram().same_as(before->scram()) ||
      !published->tokens().same_as(before->tokens())) {
    options_.accounts();
  }
  if (leads_quorum_) unclean_elections_ += unclean_elections_in(changes, *before, *published);
  if (change_defaults(changes)) follow_broker_configs(*published);
  for (const auto& resource : changes.configs) {
    if (resource.type != metadata::ResourceType::kTopic) continue;
    const metadata::Topic* topic = published->topic(resource.name);
    if (topic != nullptr) overrides_.erase(topic->id);
  }
  for (const auto& [id, name] : changes.deleted_topics) {
    overrides_.erase(id);
    if (options_.is_broker && !live_) deleted_topics_[name].push_back(id);
  }
  if (live_ && steps_.size() >= kStepsMax) {
    Step& last = steps_.back();
    merge_into(last.changes, std::move(changes));
    last.image = std::move(published);
    last.offset = offset;
  } else {
    steps_.push_back({.before = before,
                      .image = std::move(published),
                      .changes = std::move(changes),
                      .offset = offset});
    if (!live_ && steps_.size() > 1) {  // Only the newest matters before that.
      steps_.back().changes.quotas |= steps_.front().changes.quotas;
      steps_.pop_front();
    }
  }
  changed_.notify_all();
}

bool MetadataPublisher::change_defaults(const metadata::Changes& changes) const {
  const std::string self = std::to_string(options_.node_id.value());
  return std::ranges::any_of(changes.configs, [&](const metadata::ConfigResource& resource) {
    return resource.type == metadata::ResourceType::kBroker &&
           (resource.name.empty() || resource.name == self);
  });
}

// A partition that is opened from now on, for whichever image, has the new defaults: newer settings
// never hurt, and the step that carries the change gives them to those that are open.
void MetadataPublisher::follow_broker_configs(const metadata::Image& image) {
  const std::string self = std::to_string(options_.node_id.value());
  layers_.set_dynamic(image.configs(metadata::ResourceType::kBroker, self),
                      image.configs(metadata::ResourceType::kBroker, ""));
  defaults_ = std::make_shared<const config::ProtectedConfig>(
      config::protect(config::resolve_topic(layers_, {})));
  overrides_.clear();
  options_.broker_configs(layers_);
  if (live_) warn_of_broker_configs(image);
}

// What is stored because Kafka takes it, and this node does not act on.
void MetadataPublisher::warn_of_broker_configs(const metadata::Image& image) {
  for (const std::string& resource : {std::to_string(options_.node_id.value()), std::string()}) {
    for (const auto& [name, value] : image.configs(metadata::ResourceType::kBroker, resource)) {
      if (config::is_secret_with_reference(name, value)) {
        LOG_ERROR(loop_->log(), "metadata",
                  "the stored value of the broker setting {key} has a reference to a config "
                  "provider, which is neither resolved nor taken as a password; set or unset it",
                  name);
      } else if (!config::is_readable(name, value)) {
        LOG_ERROR(loop_->log(), "metadata",
                  "the stored value of the broker setting {key} cannot be read; topics that depend "
                  "on it keep all records until you set or unset that key",
                  name);
      }
      const auto reason = config::no_stored_effect(name);
      if (!reason || !warned_of_.insert(name).second) continue;
      if (const auto open = config::unenforced_guard(name, value)) {
        LOG_ERROR(loop_->log(), "metadata",
                  "{key} is set in the cluster and is not enforced here: {reason}. {consequence}",
                  name, *reason, *open);
        continue;
      }
      LOG_WARN(loop_->log(), "metadata",
               "{key} is set in the cluster and has no effect here: {reason}", name, *reason);
    }
  }
  const auto& for_all = image.configs(metadata::ResourceType::kBroker, "");
  for (const std::string_view name : config::kRackKeys) {
    const bool awaits_level = metadata::is_rack_rule(name, config::text_at(for_all, name)) &&
                              !metadata::rack_rules_count(image);
    // A controller goes live before the first broker has made it store the value.
    const bool only_here =
        layers_.is_set(name) && !for_all.contains(name) && !image.brokers().empty();
    if ((!awaits_level && !only_here) || !warned_of_.emplace(name).second) continue;
    LOG_WARN(loop_->log(), "metadata", "{key} has no effect: {reason}", name,
             awaits_level ? config::kNeedsRackRulesLevel : config::kOnlyForAllBrokers);
  }
  // Nobody has set this one for the cluster: eligible leader replicas did, once, from a file.
  const std::string key = "min.insync.replicas";
  const auto own = layers_.file.find(key);
  const auto stored = for_all.find(key);
  if (!image.elr_enabled() || own == layers_.file.end() || stored == for_all.end()) return;
  if (own->second == stored->second || !warned_of_.insert(key).second) return;
  LOG_WARN(loop_->log(), "metadata",
           "min.insync.replicas={value} in this node's settings has no effect: the cluster has one "
           "value for all brokers, {stored}; change it with: moldau config set broker all "
           "min.insync.replicas=N",
           own->second, stored->second);
}

rt::Task<> MetadataPublisher::run() {
  while (!scope_.stop_requested()) {
    if (steps_.empty()) {
      co_await changed_.wait(scope_.token());
      continue;
    }
    Step step = std::move(steps_.front());
    steps_.pop_front();
    const base::Offset offset = step.offset;
    applying_ = true;
    if (live_) {
      co_await apply(std::move(step));
    } else if (step.changes.quotas) {
      // The controller is on this loop, and asks them also on a node that never goes live.
      shards_.front().quotas->set_limits(Quotas::limits_of(*step.image));
    }
    applying_ = false;
    applied_offset_ = offset;
    options_.applied(offset);
    step_done_.notify_all();
  }
}

rt::Task<> MetadataPublisher::apply(Step step) {
  std::vector<ShardWork> work(shards_.size());
  if (step.before == nullptr) {
    collect_all(step, work);
    for (ShardWork& shard : work) shard.at_start = true;
  } else {
    collect_changes(step, work);
    for (ShardWork& shard : work) shard.brokers_changed = !step.changes.brokers.empty();
    for (ShardWork& shard : work) shard.tells_coordinators = !step.changes.empty();
    // The controller wants to know of all partitions where they lie.
    if (assigns_directories(*step.image) && !assigns_directories(*step.before)) {
      collect_all(step, work);
    }
  }
  if (step.before == nullptr || step.changes.quotas) {
    const Quotas::LimitsPtr limits = Quotas::limits_of(*step.image);
    for (ShardWork& shard : work) shard.quotas = limits;
    options_.quotas(*step.image);
  }
  // A new topic may have the name, and so the directories, of one that is being deleted.
  if (step.before != nullptr && !step.changes.created_topics.empty()) {
    for (std::size_t i = 0; i < shards_.size(); ++i) {
      ShardWork removals;
      removals.removals = std::exchange(work[i].removals, {});
      co_await rt::call(*loop_, shards_[i].replicas->loop(),
                        ShardWork::run(shards_[i], std::move(removals)));
    }
    co_await wait_removed();
  }
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    if (work[i].empty()) continue;
    co_await rt::call(*loop_, shards_[i].replicas->loop(),
                      ShardWork::run(shards_[i], std::move(work[i])));
  }
}

rt::Task<> MetadataPublisher::wait_removed() {
  for (const LoopListeners& shard : shards_) {
    co_await rt::call(*loop_, shard.replicas->loop(),
                      ShardWork::wait_removed(shard.replicas->partitions()));
  }
}

bool MetadataPublisher::is_mine(const metadata::Partition& partition) const {
  return std::ranges::find(partition.replicas, options_.node_id) != partition.replicas.end();
}

void MetadataPublisher::collect_all(const Step& step, std::vector<ShardWork>& work) {
  for (const auto& [id, topic] : step.image->topics()) collect_topic(topic, work);
}

// All partitions of a topic that this broker holds.
void MetadataPublisher::collect_topic(const metadata::Shared<metadata::Topic>& topic,
                                      std::vector<ShardWork>& work) {
  const auto config = topic_config(*topic);
  for (const auto& [index, partition] : topic->partitions) {
    if (!is_mine(partition)) continue;
    const std::size_t shard = loop_of({topic->id, index}, shards_.size());
    work[shard].updates.push_back({.topic = topic, .partition = index, .config = config});
  }
}

void MetadataPublisher::collect_removed(const metadata::Topic& topic,
                                        std::vector<ShardWork>& work) {
  for (const auto& [index, partition] : topic.partitions) {
    if (!is_mine(partition)) continue;
    const base::TopicIdPartition id{.topic_id = topic.id, .partition = index};
    work[loop_of(id, shards_.size())].removals.push_back(id);
  }
}

void MetadataPublisher::collect_changes(const Step& step, std::vector<ShardWork>& work) {
  for (const auto& [id, name] : step.changes.deleted_topics) {
    const metadata::Topic* topic = step.before->topic(id);
    if (topic != nullptr) collect_removed(*topic, work);
    for (ShardWork& shard : work) shard.deleted_topics = true;
  }
  const auto give_config = [&](const metadata::Topic& topic) {
    const auto config = topic_config(topic);
    for (ShardWork& shard : work) shard.configs.insert_or_assign(topic.id, config);
  };
  if (change_defaults(step.changes)) {
    for (const auto& [id, topic] : step.image->topics()) give_config(*topic);
  }
  for (const auto& resource : step.changes.configs) {
    if (resource.type != metadata::ResourceType::kTopic) continue;
    const metadata::Topic* topic = step.image->topic(resource.name);
    if (topic != nullptr) give_config(*topic);
  }
  for (const auto& id : step.changes.partitions) {
    const auto topic = step.image->shared_topic(id.topic_id);
    const metadata::Partition* partition = !topic ? nullptr : topic->partitions.find(id.partition);
    if (partition == nullptr) continue;
    ShardWork& shard = work[loop_of(id, shards_.size())];
    const metadata::Partition* earlier = step.before->partition(id);
    if (is_mine(*partition)) {
      shard.updates.push_back(
          {.topic = topic, .partition = id.partition, .config = topic_config(*topic)});
    } else if (earlier != nullptr && is_mine(*earlier)) {
      shard.removals.push_back(id);
    }
  }
}

void MetadataPublisher::fail(std::string why) {
  LOG_ERROR(loop_->log(), "metadata",
            "cannot follow the metadata log: {error}; the broker keeps its last "
            "image and has to be restarted with a version that can read the log",
            why);
  failed_ = std::move(why);
}

}  // namespace moldau::broker
