#include "replication/replica_manager.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "config/memory_budget.h"
#include "metadata/deletion_debts.h"
#include "metadata/replica_status.h"
#include "replication/aside_sweeper.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

// Consumers' fetch sessions may take this part of moldau.answer.bytes, in addition to it.
constexpr std::size_t kSessionsPart = 4;

std::size_t held_bytes_of(const config::BrokerConfig& settings) {
  // Twice the window of zstd's level 19: no common producer needs more.
  constexpr std::int64_t kHeldBytesMin = std::int64_t{16} << 20;
  const std::int64_t share = config::limit_for(settings.layers, config::MemoryUse::kUnpacking,
                                               std::numeric_limits<std::int64_t>::max());
  return static_cast<std::size_t>(std::max(share, kHeldBytesMin));
}

rt::Task<> tell_on_loop0(ReplicationServices* node, base::TopicIdPartition id,
                         base::DirectoryId directory) {
  node->assign_directory(id, directory);
  co_return;
}

}  // namespace

ReplicaManager::ReplicaManager(ReplicationServices& node, rt::Loop& loop, Traffic& traffic)
    : node_(&node),
      loop_(&loop),
      traffic_(&traffic),
      serves_from_followers_(node.config().replication.rack_aware_reads),
      held_bytes_max_(held_bytes_of(node.config())),
      fetch_sessions_(
          static_cast<std::size_t>(node.config().fetch.session_slots_max) / node.loops().size(),
          base::Rng(loop.rng().next()),
          static_cast<std::size_t>(node.config().network.answer_bytes_max) / kSessionsPart),
      follower_sessions_(loop.index(), node.loops().size(), base::Rng(loop.rng().next())),
      brokers_(
          loop,
          [this](base::BrokerId id) {
            return locate_broker(*image(), id, node_->config().network.inter_broker_listener);
          },
          [this] {
            return peer_settings(node_->config(), node_->storage().cluster_id(),
                                 node_->peer_security().to_brokers);
          }),
      partitions_(*this),
      follower_reads_(*this),
      fetchers_(*this),
      alter_partitions_(*this, loop),
      background_(loop) {}

ReplicaManager::~ReplicaManager() = default;

Allowance::Charge ReplicaManager::charge_growth(std::size_t bytes) {
  return grown_.try_take(bytes, held_bytes_max_ / node_->loops().size());
}

void ReplicaManager::note_fetch_contact(base::BrokerId broker, bool probing) {
  fetch_contacts_.heard.insert(broker);
  if (probing) fetch_contacts_.probing.insert(broker);
  has_fetch_contacts_.store(true, std::memory_order_relaxed);
}

FetchContacts ReplicaManager::take_fetch_contacts() {
  has_fetch_contacts_.store(false, std::memory_order_relaxed);
  return std::exchange(fetch_contacts_, {});
}

ImagePtr ReplicaManager::image() const {
  return loop_->is_current() && image_ ? node_->images().load(*image_) : node_->image();
}

void ReplicaManager::follow_images() { image_.emplace(); }

base::Duration ReplicaManager::replica_lag_time_max() const {
  return node_->config().replication.lag_time_max;
}

storage::LogStore& ReplicaManager::log_store() const {
  return node_->storage().store(loop_->index());
}

storage::LogOptions ReplicaManager::log_options(const config::ProtectedConfig& config) const {
  const auto& log = node_->config().log;
  return storage::log_options(
      config, log.sync == config::LogSync::kOs ? storage::LogSync::kOs : storage::LogSync::kAck);
}

void ReplicaManager::wish_directory(base::TopicPartition partition,
                                    const storage::DataDirectory& directory) {
  // A wish that is forgotten costs a move: Kafka's tool repeats it until the replica is there.
  constexpr std::size_t kWishedDirectoriesMax = 10'000;
  if (wished_directories_.size() >= kWishedDirectoriesMax) wished_directories_.clear();
  wished_directories_[std::move(partition)] = &directory;
}

rt::Task<storage::Result<storage::Log*>> ReplicaManager::open_log(base::TopicName topic,
                                                                  base::TopicIdPartition id,
                                                                  bool is_new,
                                                                  storage::LogOptions options,
                                                                  storage::LogListener* listener) {
  const base::TopicPartition partition{.topic = std::move(topic), .partition = id.partition};
  storage::LogSpec spec{.partition = partition,
                        .topic_id = id.topic_id,
                        .options = options,
                        .is_internal = is_internal_topic(partition.topic.view())};
  storage::ReplicaOrigin origin{.is_new = is_new};
  if (const auto* registration = image()->partition(id); registration != nullptr) {
    origin.assigned = registration->directory_of(node_id());
  }
  if (const auto wish = wished_directories_.extract(partition)) {
    if (is_new && !wish.mapped()->cordoned()) origin.assigned = wish.mapped()->id();
  }
  for (const auto& feature : features_) {
    if (const storage::DataDirectory* staged = CO_TRY(co_await feature->find_staged_log(spec))) {
      origin = {.is_new = true, .assigned = staged->id()};
      spec.is_staged = true;
      break;
    }
  }
  storage::DataDirectory* directory = CO_TRY(node_->storage().place(spec, origin));
  auto opened = co_await log_store().open(*directory, spec, listener);
  if (opened || opened.error().code != storage::ErrorCode::kInconsistentTopicId) co_return opened;
  // A topic of the same name lived here before and its files were not deleted.
  LOG_WARN(loop_->log(), "partition", "{error}; its files are set aside", opened.error().message);
  CO_TRY(co_await log_store().set_aside(*directory, partition));
  if (!origin.is_new) {
    origin.not_in = directory;
    directory = CO_TRY(node_->storage().place(spec, origin));
  }
  co_return co_await log_store().open(*directory, spec, listener);
}

// Whether the files of a partition of the topic are in the directory that the controller knows, and
// those in this one are of former times.
bool ReplicaManager::is_outdated(const storage::DataDirectory& directory,
                                 const base::TopicPartition& name,
                                 const metadata::Topic& topic) const {
  const auto id_in = [&](const storage::DataDirectory& one) {
    const auto found = one.partitions().find(name);
    const bool counts = found != one.partitions().end() && !found->second.outdated;
    return counts ? found->second.topic_id : std::nullopt;
  };
  if (directory.partitions().at(name).outdated) return true;
  const std::optional<base::TopicId> id = id_in(directory);
  if (!id) return false;  // No other has the name.
  if (*id != topic.id) return true;
  const auto assigned = topic.partitions.find(name.partition)->directory_of(node_id());
  const storage::DataDirectory* known = node_->storage().find_directory(assigned);
  return known != nullptr && known != &directory && id_in(*known) == topic.id;
}

rt::Task<> ReplicaManager::clear_strays(DeletedTopics deleted) {
  const ImagePtr image = this->image();
  for (const auto& directory : node_->storage().directories()) {
    if (directory->outage().cause() != nullptr) continue;
    std::vector<storage::Stray> strays;
    for (const auto& [name, found] : directory->partitions()) {
      const metadata::Topic* topic = image->topic(name.topic.view());
      const metadata::Partition* partition =
          topic == nullptr ? nullptr : topic->partitions.find(name.partition);
      const bool mine = partition != nullptr && partition->replicas.contains(node_id()) &&
                        !is_outdated(*directory, name, *topic);
      // A note may be old, and then says nothing about a directory that is missing now.
      std::vector<base::TopicId> ids;
      if (!found.missing) ids = metadata::deleted_topics_named(*image, name.topic.view());
      if (const auto of_name = deleted.find(name.topic); of_name != deleted.end()) {
        ids.insert(ids.end(), of_name->second.begin(), of_name->second.end());
      }
      if (mine && ids.empty()) continue;
      storage::Stray& stray = strays.emplace_back();
      stray.partition = name;
      stray.name_in_use = mine;
      stray.deleted = std::move(ids);
    }
    const auto cleared = co_await log_store().clear_strays(*directory, std::move(strays));
    if (cleared || cleared.error().offline) continue;
    LOG_ERROR(loop_->log(), "partition", "{error}", cleared.error().message);
  }
  spawn(sweep_aside_files(this, background_.token()));
}

bool ReplicaManager::is_offline(const metadata::Partition& partition) const {
  const ImagePtr seen = image();
  const metadata::BrokerRegistration* self = seen->broker(node_id());
  return self != nullptr && metadata::is_offline(*self, partition);
}

bool ReplicaManager::may_be_elected(const base::TopicIdPartition& id) const {
  const ImagePtr seen = image();
  const metadata::Partition* partition = seen->partition(id);
  return partition != nullptr && (partition->isr.contains(node_id()) ||
                                  partition->eligible_leader_replicas.contains(node_id()));
}

void ReplicaManager::tell_directory(const base::TopicIdPartition& id,
                                    const base::DirectoryId& directory) {
  const auto version = image()->metadata_version();
  if (!version || !version->directory_assignment()) return;
  background_.spawn(rt::call(*loop_, node_->loop0(), tell_on_loop0(node_, id, directory)));
}

rt::Task<> ReplicaManager::stop() {
  co_await brokers_.stop();
  co_await partitions_.stop();
  co_await fetchers_.stop();
  co_await alter_partitions_.stop();
  co_await background_.stop_and_join();
  if (remote_storage_ != nullptr) co_await remote_storage_->stop();
}

}  // namespace moldau::broker
