// Broker is one node: broker, controller, or both in one process. It is an object without globals,
// so that a simulator runs several. start() takes it through Kafka's start-up (data directories,
// metadata log, quorum, registration, logs, unfencing, clients) and returns when clients are
// served; stop() leaves the cluster in order and closes the logs. Both run on loop 0 and report
// what went wrong as one sentence for the operator. Everything it is made of lives on loop 0 but
// the shards, which live each on its own loop. Source:
// core/.../{KafkaRaftServer,SharedServer,BrokerServer}.scala (4.4).
#pragma once

#include <array>
#include <atomic>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apis/broker_services.h"
#include "apis/coordinator_topic.h"
#include "apis/feature.h"
#include "config/broker_config.h"
#include "controller_server/controller_driver.h"
#include "coordinator/group_count.h"
#include "coordinator/transaction_host.h"
#include "membership/clock_keeper.h"
#include "membership/disk_probe.h"
#include "membership/lifecycle.h"
#include "membership/metadata_publisher.h"
#include "membership/producer_ids.h"
#include "membership/replica_directories.h"
#include "node/node_security.h"
#include "node/shard.h"
#include "objects/stores.h"
#include "peers/controller_channel.h"
#include "quorum/quorum_check.h"
#include "quorum/quorum_connections.h"
#include "quorum/quorum_observer.h"
#include "quorum/raft_driver.h"
#include "replication/follower_monitor.h"
#include "rt/loop.h"
#include "rt/scope.h"
#include "server/admissions.h"
#include "server/authorizer.h"
#include "server/listeners.h"
#include "server/logins.h"
#include "storage/directory_loss.h"
#include "storage/storage.h"

namespace moldau::broker {

class ActivityRecorder;

template <class T>
using StartResult = std::expected<T, std::string>;

// Who may do what on a node without ACLs. Outlives the broker; called from all loops.
struct Guards {
  const Authorizer* authorizer = nullptr;  // null: every client may do everything
};

class Broker final : public BrokerServices {
 public:
  // `store`, `large`: sizes that no key of the configuration sets; the simulator makes them small.
  Broker(rt::Loops loops, config::BrokerConfig config, Guards guards = {},
         storage::LogStoreOptions store = {}, LargeDecisions large = {});
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;
  ~Broker();

  // Before start(). The constructor adds those of features.cc.
  void add_feature(std::unique_ptr<Feature> feature);
  [[nodiscard]] const FeatureList& features() const override { return features_; }
  [[nodiscard]] const ApiTable& apis() const override { return apis_; }

  [[nodiscard]] rt::Task<StartResult<void>> start();
  // Ends a start() that is under way, with an error.
  void abort_start() { scope_.stop(); }
  // After start(), also one that failed.
  [[nodiscard]] rt::Task<> stop();
  // After stop(): a data directory could not be closed cleanly.
  [[nodiscard]] bool left_unclean() const { return left_unclean_; }
  // Ends when something happened that the node cannot go on with; says what.
  [[nodiscard]] rt::Task<std::string> failure(rt::StopToken token);
  // The node has ended on purpose. A restart would end the same way, or take back a node.id that
  // another process has by now.
  [[nodiscard]] bool failed_permanently() const {
    return (raft_ != nullptr && raft_->failed_permanently()) ||
           (quorum_check_ != nullptr && quorum_check_->failed_permanently()) ||
           (lifecycle_ != nullptr && lifecycle_->session().ended());
  }
  // failure() has ended because an operator unregistered the broker, which is no fault.
  [[nodiscard]] bool unregistered() const {
    return lifecycle_ != nullptr &&
           lifecycle_->session().ended() == BrokerSession::End::kUnregistered;
  }

  [[nodiscard]] const config::BrokerConfig& config() const override { return config_; }
  [[nodiscard]] rt::Loops loops() const override { return loops_; }
  [[nodiscard]] Shard& shard(std::size_t index) const override { return *shards_[index]; }
  [[nodiscard]] const Authorizer& authorizer_without_acls() const override {
    return *guards_.authorizer;
  }
  [[nodiscard]] bool acls_loaded() const override {
    return acls_loaded_.load(std::memory_order_acquire);
  }
  // Constant once storage is open.
  [[nodiscard]] const std::string& cluster_id() const override { return cluster_id_; }

  // Any loop.
  [[nodiscard]] const rt::PublishedToLoops<metadata::Image>& images() const override {
    return publisher_->images();
  }
  [[nodiscard]] base::Offset image_offset() const override { return publisher_->image_offset(); }
  // Finalized kraft.version; it is a control record, not part of the image.
  [[nodiscard]] std::int16_t kraft_level() const override {
    return kraft_level_.load(std::memory_order_acquire);
  }
  [[nodiscard]] const SessionLease& session_lease() const override { return session_lease_; }
  [[nodiscard]] ReplicationThrottles& throttles() override { return throttles_; }
  [[nodiscard]] const PeerSecurity& peer_security() const override { return security_.peers(); }
  [[nodiscard]] objects::Stores& object_stores() override { return object_stores_; }
  [[nodiscard]] GroupCount& group_count() { return group_count_; }
  [[nodiscard]] const GroupCount& group_count() const { return group_count_; }
  [[nodiscard]] base::Duration time_serving() const override {
    return serving_since_ ? loop0().now() - *serving_since_ : base::Duration();
  }
  [[nodiscard]] bool serving() const override { return serving_.load(std::memory_order_acquire); }

  // What start() is at, as a clause after "the node is"; loop 0.
  [[nodiscard]] std::string_view stage() const { return stage_; }
  // Which of the parts below are there already; loop 0, where they come and stay.
  [[nodiscard]] bool has_storage() const { return storage_ != nullptr; }
  [[nodiscard]] bool has_quorum() const { return raft_ != nullptr; }
  [[nodiscard]] bool has_controller() const { return controller_ != nullptr; }
  // Whom the node waits for, once it has been without a leader for some seconds; else empty.
  [[nodiscard]] std::string_view quorum_trouble() const {
    return quorum_check_ == nullptr ? std::string_view() : quorum_check_->waiting();
  }
  [[nodiscard]] bool cut_off() const override {
    return !raft_->in_touch() && !quorum_trouble().empty();
  }
  // Why a load balancer should send no clients here, as stage() words it; else empty.
  [[nodiscard]] std::string_view unready() const;
  [[nodiscard]] const Lifecycle* maybe_lifecycle() const { return lifecycle_.get(); }

  // Loop 0.
  [[nodiscard]] storage::Storage& storage() const override { return *storage_; }
  [[nodiscard]] RaftDriver& raft() const override { return *raft_; }
  // Only with the controller role.
  [[nodiscard]] ControllerDriver& controller() const override { return *controller_; }
  [[nodiscard]] ControllerChannel& controller_channel() override { return channels_->forwarding; }
  [[nodiscard]] MetadataPublisher& publisher() const override { return *publisher_; }
  [[nodiscard]] NodeSecurity& security() { return security_; }
  [[nodiscard]] rt::Task<StartResult<void>> try_tls(config::Layers layers) override {
    co_return co_await security_.try_out(std::move(layers));
  }
  [[nodiscard]] Lifecycle& lifecycle() const { return *lifecycle_; }
  [[nodiscard]] ProducerIds& producer_ids() override { return *producer_ids_; }
  [[nodiscard]] base::BrokerEpoch broker_epoch() const override {
    return lifecycle_->broker_epoch();
  }
  [[nodiscard]] ControllerChannel& alter_partition_channel() override {
    return channels_->alter_partition;
  }
  void assign_directory(const base::TopicIdPartition& id,
                        const base::DirectoryId& directory) override {
    replica_directories_->tell(id, directory);
  }
  [[nodiscard]] CoordinatorTopic& offsets_topic() override { return *offsets_topic_; }
  [[nodiscard]] CoordinatorTopic& transactions_topic() override { return *transactions_topic_; }
  [[nodiscard]] CoordinatorTopic& share_state_topic() override { return *share_state_topic_; }
  // What is not served, or is at risk; empty until clients are served.
  [[nodiscard]] rt::Task<Health> health() override;
  rt::Task<> remove_awaited_topics(ApiContext* shard, std::set<base::TopicName>* names) override;
  [[nodiscard]] rt::Task<LimitUses> limit_uses();
  void set_syslog_limit(std::function<base::LimitUse()> use) { syslog_limit_ = std::move(use); }
  [[nodiscard]] ActivitySource& activity() const override;
  // Groups whose offsets this start could not move to their coordinators (move_groups.h).
  [[nodiscard]] const std::vector<base::GroupId>& misplaced_groups() const {
    return misplaced_groups_;
  }
  void set_misplaced_groups(std::vector<base::GroupId> groups) {
    misplaced_groups_ = std::move(groups);
  }
  // Where a listener was bound: tests and tools ask for port 0.
  [[nodiscard]] const ListenerInfo* listener(std::string_view name) const {
    return listeners_.find(name);
  }

  // Connections of the node's broker listeners; until the broker stops.
  [[nodiscard]] Admissions& admissions() { return admissions_; }
  [[nodiscard]] const Admissions& admissions() const { return admissions_; }
  [[nodiscard]] Logins& logins() { return logins_; }
  [[nodiscard]] rt::StopToken token() { return scope_.token(); }

 private:
  void add_built_in_features();
  rt::Task<StartResult<void>> open_storage();
  rt::Task<StartResult<void>> load_security();
  rt::Task<StartResult<void>> open_quorum();
  rt::Task<StartResult<void>> make_controller(bool registered_before);
  void start_quorum();
  // Passes leader, voters and kraft.version on to those who keep a copy.
  void follow_quorum();
  rt::Task<> hand_over();
  rt::Task<> watch_disks();
  rt::Task<> on_gateways(rt::Task<> (*step)(Gateway*));
  rt::Task<StartResult<void>> bring_up();
  [[nodiscard]] LifecycleOptions lifecycle_options();
  rt::Task<StartResult<void>> start_broker();
  rt::Task<StartResult<void>> register_controller();
  rt::Task<> keep_controller_registered();
  // Partitions are served one by one as their logs are recovered: the log says how far that is.
  rt::Task<> tell_recovery();
  void follow_configs(const config::Layers& layers);
  rt::Task<> serve_clients();
  void follow_cordons(const std::vector<std::string>& paths);
  // Opens and closes ports as wanted_network_ says, once clients are served.
  void follow_listeners();
  rt::Task<> change_listeners();
  // Why the node cannot go on; nothing while it can.
  [[nodiscard]] std::optional<std::string> failed() const;
  [[nodiscard]] std::vector<base::DirectoryId> offline_directories() const;
  [[nodiscard]] std::optional<std::vector<base::DirectoryId>> cordoned_directories() const;
  [[nodiscard]] wire::BrokerRegistrationRequest registration() const;
  [[nodiscard]] base::BrokerEpoch previous_broker_epoch() const;
  [[nodiscard]] std::optional<wire::DiskReport> disk_report() const;

  rt::Loops loops_;
  config::BrokerConfig config_;
  std::string cluster_id_;
  std::string_view stage_ = "reading its settings";
  base::Uuid incarnation_;
  ApiTable apis_;
  AllowAll allow_all_;
  Guards guards_;
  storage::LogStoreOptions store_options_;
  LargeDecisions large_decisions_;
  NodeSecurity security_;
  Logins logins_;
  Admissions admissions_;                // before the servers, whose connections wait in it
  GroupCount group_count_;               // before the shards, whose coordinators count in it
  TransactionMemory transaction_bytes_;  // likewise
  std::function<base::LimitUse()> syslog_limit_;
  SessionLease session_lease_;
  ClockKeeper clock_{loops_, config_.node_id};
  ReplicationThrottles throttles_;
  objects::Stores object_stores_{loops_, config_};  // before all whose tasks call a store
  std::unique_ptr<storage::Storage> storage_;
  DiskProbe disk_probe_{*loops_.front()};
  std::string fenced_for_disk_;                   // as unready() words it; else empty
  std::unique_ptr<ControllerChannels> channels_;  // before the shards, whose tasks make calls on it
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<Processor*> processors_;  // the shards, for the listeners
  std::unique_ptr<QuorumConnections> quorum_connections_;
  QuorumObserver quorum_observer_{[this] { follow_quorum(); }};
  std::unique_ptr<RaftDriver> raft_;
  std::unique_ptr<QuorumCheck> quorum_check_;
  std::unique_ptr<ControllerDriver> controller_;
  std::unique_ptr<MetadataPublisher> publisher_;
  std::unique_ptr<ProducerIds> producer_ids_;
  std::unique_ptr<ReplicaDirectories> replica_directories_;
  std::unique_ptr<CoordinatorTopic> offsets_topic_;
  std::unique_ptr<CoordinatorTopic> transactions_topic_;
  std::unique_ptr<CoordinatorTopic> share_state_topic_;
  std::unique_ptr<Lifecycle> lifecycle_;
  std::unique_ptr<FollowerMonitor> follower_monitor_;
  FeatureList features_;  // after all that their tasks use; before the listeners, which call them
  std::vector<base::GroupId> misplaced_groups_;
  std::unique_ptr<ActivityRecorder> activity_;
  Listeners listeners_;
  std::optional<config::NetworkConfig> wanted_network_;  // while its listeners are others
  std::optional<config::NetworkConfig> stored_network_;  // the last one that could be loaded
  bool changing_listeners_ = false;
  std::atomic<bool> serving_ = false;
  std::optional<base::Instant> serving_since_;
  std::atomic<bool> acls_loaded_ = false;
  std::atomic<std::int16_t> kraft_level_ = 0;
  bool storage_usable_ = false;  // recovered: may be closed with a clean marker
  bool left_unclean_ = false;
  std::unique_ptr<storage::DirectoryLoss> directory_loss_;  // with the broker role
  rt::Scope scope_;
};

}  // namespace moldau::broker
