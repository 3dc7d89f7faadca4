#include "replication/partition_host.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/backoff.h"
#include "metadata/deletion_debts.h"
#include "metadata/withdrawn_directory.h"
#include "replication/replica_manager.h"
#include "replication/topic_lookup.h"
#include "rt/sleep.h"

namespace moldau::broker {

namespace {

// A log that could not be opened for want of space or files is tried again after so long, and twice
// as long each time.
constexpr base::Duration kOpenPauseMin = std::chrono::seconds(1);
constexpr base::Duration kOpenPauseMax = std::chrono::seconds(30);
// Logs that are loaded at one time; each opens files.
constexpr std::size_t kReplicaLoadsMax = 16;

// The directory of a replica whose log could not be opened because a data directory is offline.
// LOST when that may be one of several.
base::DirectoryId failed_directory(const storage::Storage& storage,
                                   const base::DirectoryId& recorded) {
  const auto is_offline = [](const auto& space) { return !space.offline.empty(); };
  const bool only_one = std::ranges::count_if(storage.space(), is_offline) == 1;
  for (const auto& directory : storage.directories()) {
    if (directory->outage().cause() == nullptr) continue;
    if (only_one || directory->id() == recorded) return directory->id();
  }
  return base::kDirectoryLost;
}

// Files of a fork may wait for it, or the store may have its records.
bool may_be_staged(const ReplicaManager& replicas, const config::TopicConfig& config) {
  return config.remote_storage ||
         std::ranges::any_of(replicas.features(),
                             [&](const auto& feature) { return feature->may_stage_logs(config); });
}

}  // namespace

PartitionHost::PartitionHost(ReplicaManager& replicas)
    : replicas_(&replicas),
      removed_(replicas.loop()),
      loads_(replicas.loop(), kReplicaLoadsMax),
      changing_(replicas.loop()) {}
PartitionHost::~PartitionHost() = default;

Partition* PartitionHost::find(const base::TopicIdPartition& id) {
  const auto found = partitions_.find(id);
  if (found == partitions_.end()) return nullptr;
  if (found->second == nullptr) wake(id, found->second);
  return found->second.get();
}

Partition* PartitionHost::find_awake(const base::TopicIdPartition& id) const {
  const auto found = partitions_.find(id);
  return found == partitions_.end() ? nullptr : found->second.get();
}

const config::TopicConfig* PartitionHost::config_at_rest(const base::TopicId& topic) const {
  const auto found = resting_.find(topic);
  return found == resting_.end() ? nullptr : found->second.config.get();
}

std::vector<base::TopicIdPartition> PartitionHost::ids() const {
  std::vector<base::TopicIdPartition> ids;
  ids.reserve(partitions_.size());
  for (const auto& [id, partition] : partitions_) ids.push_back(id);
  return ids;
}

void PartitionHost::for_each(const std::function<void(Partition&)>& visit) const {
  // With the ids beside them, sorting touches no partition.
  using Named = std::pair<base::TopicIdPartition, Partition*>;
  std::vector<Named> ordered;
  ordered.reserve(partitions_.size());
  for (const auto& [id, partition] : partitions_) {
    if (partition != nullptr) ordered.emplace_back(id, partition.get());
  }
  std::ranges::sort(ordered, {}, &Named::first);
  for (const auto& [id, partition] : ordered) visit(*partition);
}

void PartitionHost::update(const metadata::Topic& topic, base::PartitionIndex index,
                           std::shared_ptr<const config::ProtectedConfig> config, bool at_start) {
  const base::TopicIdPartition id{.topic_id = topic.id, .partition = index};
  const metadata::Partition* registration = topic.partitions.find(index);
  ASSERT(registration != nullptr);
  const auto [at, is_new] = partitions_.try_emplace(id);
  std::unique_ptr<Partition>& slot = at->second;
  if (slot != nullptr) {
    follow(*slot, *registration);
  } else if (!may_be_staged(*replicas_, *config) && may_rest(topic, index, *registration)) {
    RestingTopic& resting = resting_[topic.id];
    resting.config = std::move(config);
    if (is_new) ++resting.partitions;
  } else if (is_new) {
    begin(slot, topic, index, std::move(config), !at_start);
  } else {
    wake(id, slot);
  }
}

// Without files there is nothing to open; without other replicas nobody to follow, or to be
// followed by; and with one data directory, which the controller knows of, nothing to tell.
bool PartitionHost::may_rest(const metadata::Topic& topic, base::PartitionIndex index,
                             const metadata::Partition& registration) const {
  const ReplicationServices& broker = replicas_->node();
  if (broker.config().log.dirs.size() > 1 || registration.replicas.size() > 1) return false;
  if (is_internal_topic(topic.name.view())) return false;
  // Its leader has to empty the store, also after the loss of its disk.
  const RemoteStorage* remote = replicas_->remote_storage();
  if (remote != nullptr && remote->enabled() &&
      metadata::may_have_objects(*replicas_->image(), topic))
    return false;
  const storage::DataDirectory* directory =
      broker.storage().find_directory(registration.directory_of(replicas_->node_id()));
  return directory != nullptr &&
         !directory->partitions().contains({.topic = topic.name, .partition = index});
}

// It goes on resting when the topic is gone, of which this loop is about to hear, or the loop
// stops.
void PartitionHost::wake(const base::TopicIdPartition& id, std::unique_ptr<Partition>& slot) {
  const auto image = replicas_->image();
  const metadata::Topic* topic = image->topic(id.topic_id);
  if (topic == nullptr || changing_.stop_requested()) return;
  begin(slot, *topic, id.partition, resting_.at(id.topic_id).config, true);
  rests_no_more(id.topic_id);
}

void PartitionHost::rests_no_more(const base::TopicId& topic) {
  const auto found = resting_.find(topic);
  if (--found->second.partitions == 0) resting_.erase(found);
}

void PartitionHost::begin(std::unique_ptr<Partition>& slot, const metadata::Topic& topic,
                          base::PartitionIndex index,
                          std::shared_ptr<const config::ProtectedConfig> config, bool is_new) {
  const base::TopicIdPartition id{.topic_id = topic.id, .partition = index};
  slot = std::make_unique<Partition>(*replicas_, id, topic.name, std::move(config));
  if (const auto found = coordinators_.find(topic.name.view()); found != coordinators_.end()) {
    found->second->hold(*slot);
  }
  if (!is_new) ++recovery_.total;
  changing_.spawn(open(slot.get(), is_new, removals_));
}

void PartitionHost::follow(Partition& partition, const metadata::Partition& registration) {
  partition.set_registration(registration);
  const storage::Log* log = partition.log();
  if (log == nullptr || registration.directory_of(replicas_->node_id()) == log->directory_id())
    return;
  // An operator has elected a replica that the controller knew only as lost. Its repair goes on
  // once it is offline again, now as the only candidate.
  if (partition.recovery().repair.withdrawn() && registration.leader == replicas_->node_id() &&
      registration.directory_of(replicas_->node_id()) == base::kDirectoryUnassigned) {
    replicas_->tell_directory(partition.id(), metadata::withdrawn_from(log->directory_id()));
  }
  if (partition.recovery().repair.withdrawn()) return;
  if (partition.as_leader().handed_over() && !partition.is_leader()) return;
  // A replica that was offline may lack committed records. It stays offline for the controller,
  // which therefore does not elect it, until it has caught up with the leader.
  if (registration.has_leader() && !registration.isr.contains(replicas_->node_id()) &&
      replicas_->is_offline(registration)) {
    return;
  }
  replicas_->tell_directory(partition.id(), log->directory_id());
}

void PartitionHost::brokers_changed() {
  const ImagePtr image = replicas_->image();
  for_each([&](Partition& partition) { partition.as_leader().brokers_changed(*image); });
}

bool PartitionHost::apply_reachability(const replica::ReachabilityVerdict& verdict) {
  const ImagePtr image = replicas_->image();
  bool handed_over = false;
  for_each([&](Partition& partition) {
    partition.as_leader().apply_reachability(*image, verdict);
    handed_over = handed_over || partition.as_leader().handed_over();
  });
  return handed_over;
}

// The controller takes a replica for well whose directory it does not know, and one that returns
// from LOST for empty. The files in a directory that has failed may return with it, so that
// directory is named: the heartbeats report it as offline.
void PartitionHost::tell_offline(const Partition& partition, const storage::Error& cause) {
  const auto image = replicas_->image();
  const metadata::Partition* registration = image->partition(partition.id());
  if (registration == nullptr || replicas_->is_offline(*registration)) return;
  const base::DirectoryId recorded = registration->directory_of(replicas_->node_id());
  const base::DirectoryId directory = cause.offline
                                          ? failed_directory(replicas_->node().storage(), recorded)
                                          : base::kDirectoryLost;
  if (directory != recorded) replicas_->tell_directory(partition.id(), directory);
}

void PartitionHost::remove(const base::TopicIdPartition& id) {
  const auto found = partitions_.find(id);
  if (found == partitions_.end()) return;
  if (found->second == nullptr) {
    rests_no_more(id.topic_id);
    partitions_.erase(found);
    return;
  }
  const std::uint64_t removal = ++removals_;
  Partition* partition = found->second.get();
  const bool only_copy = partition->recovery().keeper.may_be_only_copy();
  leaving_.emplace(removal, std::move(found->second));
  partitions_.erase(found);
  partition->stop(wire::ErrorCode::kUnknownTopicOrPartition);
  if (const auto at = waiting_.find(partition); at != waiting_.end()) at->second.request_stop();
  changing_.spawn(close_and_delete(removal, partition, only_copy));
}

rt::Task<> PartitionHost::removed() {
  const std::uint64_t upto = removals_;
  while (!leaving_.empty() && leaving_.begin()->first <= upto) co_await removed_.wait();
}

void PartitionHost::set_configs(const Configs& configs) {
  const ImagePtr image = replicas_->image();
  for (const auto& [topic_id, config] : configs) {
    if (const auto at = resting_.find(topic_id); at != resting_.end()) at->second.config = config;
    // The image may be newer. This loop is then about to hear that the topic is gone.
    const metadata::Topic* topic = image->topic(topic_id);
    if (topic == nullptr) continue;
    for (const auto& [index, registration] : topic->partitions) {
      const base::TopicIdPartition id{.topic_id = topic_id, .partition = index};
      if (Partition* partition = find_awake(id)) {
        partition->set_config(config);
      } else if (config->remote_storage) {
        static_cast<void>(find(id));
      }
    }
  }
}

rt::Task<> PartitionHost::stop() {
  std::vector<Partition*> partitions;
  for_each([&](Partition& partition) { partitions.push_back(&partition); });
  for (Partition* partition : partitions) {
    partition->stop(wire::ErrorCode::kNotLeaderOrFollower);
  }
  for (auto& [partition, waiting] : waiting_) waiting.request_stop();
  co_await changing_.stop_and_join();
  for (Partition* partition : partitions) {
    co_await partition->idle();
    partition->detach();
  }
}

rt::Task<storage::Result<storage::Log*>> PartitionHost::open_log(Partition& partition,
                                                                 bool is_new) {
  co_return co_await replicas_->open_log(partition.topic(), partition.id(), is_new,
                                         partition.log_options(), &partition);
}

// The image may have moved on while the log was opened, and the partition may even be gone: it is
// then deleted by the task that its removal has started, which waits for the end of this one.
rt::Task<> PartitionHost::open(Partition* partition, bool is_new, std::uint64_t removals) {
  const Partition::Use use(*partition);
  // A reassignment may bring a replica back before its former files are gone.
  const auto is_former = [&](const auto& left) {
    return left.first <= removals && left.second->id() == partition->id();
  };
  while (std::ranges::any_of(leaving_, is_former)) co_await removed_.wait();
  auto opened = co_await open_log(*partition, is_new);
  if (!is_new) ++recovery_.done;
  if (!opened && storage::passes(opened.error())) {
    opened = co_await open_later(*partition, is_new, opened.error());
    if (!opened && storage::passes(opened.error())) co_return;  // It is about to go.
  }
  if (!opened) {
    const ImagePtr image = replicas_->image();
    if (!opened.error().offline) {
      LOG_ERROR(replicas_->loop().log(), "partition",
                "cannot open the log of {topic}-{partition}: {error}", partition->topic(),
                partition->id().partition, opened.error().message);
    }
    const metadata::Partition* known = image->partition(partition->id());
    if (opened.error().offline || (known != nullptr && known->replicas.size() > 1)) {
      tell_offline(*partition, opened.error());
    }
    partition->failed_to_open(opened.error().message);
    co_return;
  }
  // They may have changed while the log was opened, which takes as long as its recovery.
  (*opened)->set_listener(nullptr);
  (*opened)->set_options(partition->log_options());
  (*opened)->set_listener(partition);
  partition->opened(**opened);
  co_await load_if_replicated(partition);
  const auto image = replicas_->image();
  const metadata::Partition* registration = image->partition(partition->id());
  if (registration != nullptr) follow(*partition, *registration);
  partition->opening_done();
}

// Only a loaded log knows whether it has lost records, and such a replica must not lead.
rt::Task<> PartitionHost::load_if_replicated(Partition* partition) {
  const ImagePtr image = replicas_->image();
  const metadata::Partition* registration = image->partition(partition->id());
  if (registration == nullptr) co_return;
  const bool replicated = registration->replicas.size() > 1;
  if (replicated) partition->expect_other_replicas();
  // Uncommitted records are from a time when it was replicated, and may be noted as unshared.
  if (!replicated && !partition->log()->unshared_from()) co_return;
  if (partition->log()->prepared() || !co_await loads_.acquire(1, changing_.token())) co_return;
  // A log that fails for good tells its partition; after other errors the first request tries
  // again.
  static_cast<void>(co_await partition->log()->prepare());
  loads_.release(1);
}

// Clients are told to try again meanwhile.
rt::Task<storage::Result<storage::Log*>> PartitionHost::open_later(Partition& partition,
                                                                   bool is_new,
                                                                   storage::Error cause) {
  LOG_WARN(replicas_->loop().log(), "partition",
           "cannot open the log of {topic}-{partition} yet: {error}; that is tried again until it "
           "works",
           partition.topic(), partition.id().partition, cause.message);
  replicas_->loop().mark("partition waits to be opened");
  partition.failed_to_open(cause.message);
  storage::Result<storage::Log*> opened = std::unexpected(std::move(cause));
  rt::StopSource& stop = waiting_[&partition];
  if (changing_.stop_requested()) stop.request_stop();
  base::Backoff backoff(kOpenPauseMin, kOpenPauseMax);
  while (!opened && storage::passes(opened.error()) &&
         co_await rt::sleep_for(replicas_->loop(), backoff.next(), rt::StopToken(stop))) {
    opened = co_await open_log(partition, is_new);
  }
  waiting_.erase(&partition);
  if (opened) {
    LOG_INFO(replicas_->loop().log(), "partition", "{topic}-{partition} is served now",
             partition.topic(), partition.id().partition);
  }
  co_return std::move(opened);
}

rt::Task<> PartitionHost::close_and_delete(std::uint64_t removal, Partition* partition,
                                           bool only_copy) {
  if (const auto found = coordinators_.find(partition->topic().view());
      found != coordinators_.end()) {
    co_await found->second->release(*partition);
  }
  co_await partition->idle();
  partition->stop(wire::ErrorCode::kUnknownTopicOrPartition);
  if (storage::Log* log = partition->log(); log != nullptr) {
    partition->detach();
    storage::Result<void> kept;
    if (only_copy) kept = co_await log->set_aside(storage::Keep::kCommitted);
    if (!kept && !kept.error().offline) {
      LOG_WARN(replicas_->loop().log(), "partition",
               "the removed replica of {topic}-{partition} may have records that the others lack, "
               "and cannot set them aside: {error}. Its directory stays, as `-stray`",
               partition->topic(), partition->id().partition, kept.error().message);
    }
    const auto deleted = co_await replicas_->log_store().remove(*log, !kept.has_value());
    if (!deleted && !deleted.error().offline) {
      LOG_ERROR(replicas_->loop().log(), "partition",
                "cannot delete the log of {topic}-{partition}: {error}", partition->topic(),
                partition->id().partition, deleted.error().message);
    }
  }
  leaving_.erase(removal);
  removed_.notify_all();
}

}  // namespace moldau::broker
