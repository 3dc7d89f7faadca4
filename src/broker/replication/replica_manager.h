// ReplicaManager is replication on one loop: the partitions that live there, with the logs, codec
// memory and fetch sessions that they share. One for each loop, used only there.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "config/topic_config.h"
#include "peers/broker_channels.h"
#include "record/compression.h"
#include "replica/replica.h"
#include "replication/alter_partition_sender.h"
#include "replication/fetch_session.h"
#include "replication/follower_reads.h"
#include "replication/follower_sessions.h"
#include "replication/partition_host.h"
#include "replication/quiet_partitions.h"
#include "replication/read_policy.h"
#include "replication/remote_log.h"
#include "replication/replica_fetchers.h"
#include "replication/replication_services.h"
#include "replication/topic_traffic.h"
#include "rt/loop.h"
#include "rt/scope.h"
#include "server/allowance.h"
#include "server/request_stats.h"
#include "storage/log_store.h"

namespace moldau::broker {

// The registered brokers whose fetches have reached a loop since FollowerMonitor's last round.
struct FetchContacts {
  replica::BrokerSet heard;
  // The brokers that asked this one to send them a fetch, as a test of the path.
  replica::BrokerSet probing;
};

class ReplicaManager {
 public:
  ReplicaManager(ReplicationServices& node, rt::Loop& loop, Traffic& traffic);
  ~ReplicaManager();

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  [[nodiscard]] ReplicationServices& node() const { return *node_; }
  [[nodiscard]] base::BrokerId node_id() const { return node_->node_id(); }
  // Returns the current metadata. It may be called on any loop.
  [[nodiscard]] ImagePtr image() const;
  // Makes the loop keep its own copy of the image. Call it after each change of the metadata: an
  // idle loop would keep an old image in memory.
  void follow_images();
  [[nodiscard]] base::Duration replica_lag_time_max() const;
  [[nodiscard]] PartitionHost& partitions() { return partitions_; }
  [[nodiscard]] FetchSessionCache& fetch_sessions() { return fetch_sessions_; }
  [[nodiscard]] FollowerSessions& follower_sessions() { return follower_sessions_; }
  void note_fetch_contact(base::BrokerId broker, bool probing);
  [[nodiscard]] FetchContacts take_fetch_contacts();
  // It may be called on any loop.
  [[nodiscard]] bool has_fetch_contacts() const {
    return has_fetch_contacts_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] QuietPartitions& quiet_partitions() { return quiet_partitions_; }
  [[nodiscard]] FollowerReads& follower_reads() { return follower_reads_; }
  [[nodiscard]] ReplicaFetchers& fetchers() { return fetchers_; }
  [[nodiscard]] BrokerChannels& brokers() { return brokers_; }
  // A HoleFiller holds this while it buffers many bytes, so that only one of the loop does.
  [[nodiscard]] rt::Semaphore& filling_turn() { return filling_turn_; }
  // Reports whether consumers are sent to a replica in their rack (replica.selector.class).
  [[nodiscard]] bool serves_from_followers() const { return serves_from_followers_; }
  // Runs the task in the background. stop() waits for it.
  void spawn(rt::Task<> task) { background_.spawn(std::move(task)); }
  // Returns the counters of all partitions of the loop, also of those that are gone.
  [[nodiscard]] Traffic& traffic() { return *traffic_; }
  [[nodiscard]] TopicTraffic& topic_traffic() { return topic_traffic_; }
  [[nodiscard]] record::CodecContexts& codec_contexts() { return codec_contexts_; }
  // Returns the value for record::ValidateOptions::held_bytes_max, which follows the memory limit.
  [[nodiscard]] std::size_t held_bytes_max() const { return held_bytes_max_; }
  // Reserves memory for the bytes by which a batch has grown in its validation, while it waits to
  // be appended. The result is empty if there is no room.
  [[nodiscard]] Allowance::Charge charge_growth(std::size_t bytes);

  // Must be called before the first partition is made.
  void add_feature(std::unique_ptr<PartitionFeature> feature) {
    features_.push_back(std::move(feature));
  }
  [[nodiscard]] const std::vector<std::unique_ptr<PartitionFeature>>& features() const {
    return features_;
  }
  [[nodiscard]] AppendPolicy& default_append_policy() { return default_append_policy_; }
  // One of the features owns the policy, and sets it before the first request comes.
  void set_read_policy(ReadPolicy& policy) { read_policy_ = &policy; }
  [[nodiscard]] ReadPolicy& read_policy() const {
    ASSERT(read_policy_ != nullptr);
    return *read_policy_;
  }

  // Returns the feature of tiered storage, or null in a node that is built without it.
  [[nodiscard]] RemoteStorage* remote_storage() const { return remote_storage_; }
  void set_remote_storage(RemoteStorage& storage) { remote_storage_ = &storage; }

  // Returns the loop's logs. Storage must be open.
  [[nodiscard]] storage::LogStore& log_store() const;
  [[nodiscard]] storage::LogOptions log_options(const config::ProtectedConfig& config) const;
  // Opens or creates a replica's log. `is_new` says that the replica came to this broker since its
  // start.
  rt::Task<storage::Result<storage::Log*>> open_log(base::TopicName topic,
                                                    base::TopicIdPartition id, bool is_new,
                                                    storage::LogOptions options,
                                                    storage::LogListener* listener);

  // Chooses the data directory for a replica that may later come to this loop. The choice is not
  // stored, and ends with the process.
  void wish_directory(base::TopicPartition partition, const storage::DataDirectory& directory);

  // clear_strays() removes the files of topics whose deletion a crash has interrupted, and sets
  // aside those of partitions that the image does not give to this broker. Call it once, on the
  // first loop, before any log is opened and with an image that is caught up. It then starts
  // sweep_aside_files().
  using DeletedTopics = std::map<base::TopicName, std::vector<base::TopicId>>;
  rt::Task<> clear_strays(DeletedTopics deleted);

  // Sends AlterPartition to the controller, and brings the response to the partition.
  void alter_partition(const base::TopicIdPartition& id, const replica::AlterPartition& change) {
    alter_partitions_.send(id, change);
  }
  // Reports whether the controller regards this broker's replica of the partition as offline.
  [[nodiscard]] bool is_offline(const metadata::Partition& partition) const;
  // Reports whether the controller counts on this broker's replica to have all committed records.
  [[nodiscard]] bool may_be_elected(const base::TopicIdPartition& id) const;
  // Reports to the controller that the replica lies in that directory.
  void tell_directory(const base::TopicIdPartition& id, const base::DirectoryId& directory);

  // Responds to everything that waits for a partition.
  rt::Task<> stop();

 private:
  [[nodiscard]] bool is_outdated(const storage::DataDirectory& directory,
                                 const base::TopicPartition& name,
                                 const metadata::Topic& topic) const;

  ReplicationServices* node_;
  rt::Loop* loop_;
  Traffic* traffic_;
  TopicTraffic topic_traffic_;
  mutable std::optional<rt::PublishedToLoops<metadata::Image>::Copy> image_;
  bool serves_from_followers_;
  std::size_t held_bytes_max_;
  FetchSessionCache fetch_sessions_;
  FollowerSessions follower_sessions_;
  FetchContacts fetch_contacts_;
  std::atomic<bool> has_fetch_contacts_ = false;
  std::map<base::TopicPartition, const storage::DataDirectory*> wished_directories_;
  record::CodecContexts codec_contexts_;
  Allowance grown_;
  BrokerChannels brokers_;
  rt::Semaphore filling_turn_{*loop_, 1};
  AppendPolicy default_append_policy_;
  ReadPolicy* read_policy_ = nullptr;
  std::vector<std::unique_ptr<PartitionFeature>> features_;  // they outlive the partitions
  RemoteStorage* remote_storage_ = nullptr;
  PartitionHost partitions_;
  // After the partitions, which their frames use.
  FollowerReads follower_reads_;
  QuietPartitions quiet_partitions_;
  ReplicaFetchers fetchers_;
  AlterPartitionSender alter_partitions_;
  rt::Scope background_;  // last: its frames use the members above
};

}  // namespace moldau::broker
