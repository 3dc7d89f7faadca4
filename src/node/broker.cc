#include "node/broker.h"

#include <algorithm>

#include "base/result.h"
#include "client/credentials.h"
#include "client/login.h"
#include "client/provider_fetch.h"
#include "controller/bootstrap.h"
#include "controller/broker_defaults.h"
#include "controller/internal_growth.h"
#include "metadata/controller_racks.h"
#include "metadata/expiry_feature.h"
#include "metadata/kafka_tier.h"
#include "metadata/metadata_version.h"
#include "metadata/schemas_topic.h"
#include "node/activity_recorder.h"
#include "node/current_metadata.h"
#include "node/locate_metadata_log.h"
#include "node/move_groups.h"
#include "node/plain_tokens.h"
#include "node/storage_options.h"
#include "node/topic_rules.h"
#include "peers/fresh_names.h"
#include "quorum/open_quorum.h"
#include "rt/call.h"
#include "rt/credential.h"
#include "rt/random.h"
#include "rt/sleep.h"
#include "wire/controller_registration_request.h"
#include "wire/controller_registration_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kFailureLook = 200ms;
constexpr base::Duration kControllerRetry = 50ms;

std::unexpected<std::string> sentence(const storage::Error& error) {
  return std::unexpected(error.message);
}

template <class Feature>
std::vector<Feature> wire_features() {
  std::vector<Feature> features;
  for (const metadata::SupportedFeature& supported : metadata::supported_features()) {
    Feature& feature = features.emplace_back();
    feature.name = supported.name;
    feature.min_supported_version = supported.range.min;
    feature.max_supported_version = supported.range.max;
  }
  Feature& expiry = features.emplace_back();
  expiry.name = metadata::kExpiryFeature;
  expiry.max_supported_version = 1;
  return features;
}

// With the node's own names: a broker reaches the controller of its own process by name too.
PeerHosts peer_hosts(const config::BrokerConfig& config, const raft::VoterSet& voters,
                     const metadata::Image& image) {
  PeerHosts hosts{.of_controller = config.is_controller};
  for (const auto& [id, voter] : voters.by_id()) {
    const auto address =
        raft::address_of(voter.endpoints, config.network.controller_listener_names.front());
    if (address) hosts.voters.insert(address->host);
  }
  if (!config.is_broker) return hosts;
  for (const auto& [id, broker] : image.brokers()) {
    const auto peer = locate_broker(image, id, config.network.inter_broker_listener);
    if (peer) hosts.brokers.insert(peer->endpoint.host);
  }
  return hosts;
}

rt::Task<> warm_gateway(Gateway* gateway) {
  gateway->warm();
  co_return;
}

}  // namespace

Broker::Broker(rt::Loops loops, config::BrokerConfig config, Guards guards,
               storage::LogStoreOptions store, LargeDecisions large)
    : loops_(loops),
      config_(std::move(config)),
      guards_(guards),
      store_options_(store),
      large_decisions_(large),
      security_(*loops.front(), config_),
      logins_({.loops = loops,
               .config = &config_,
               .fetch = &client::fetch_from_provider,
               .image = [this] { return image(); },
               .image_offset = [this] { return image_offset(); }}),
      admissions_(*loops.front(), config_.network.connections,
                  {.count = config_.quotas.window_count, .length = config_.quotas.window_length}),
      group_count_(static_cast<std::size_t>(config_.groups.count_max),
                   static_cast<std::size_t>(config_.groups.bytes_max)),
      listeners_(*loops.front(), processors_, security_),
      scope_(*loops.front()) {
  if (guards_.authorizer == nullptr) guards_.authorizer = &allow_all_;
  admissions_.set_exempt_listener([this] {
    const bool exempt = config_.network.broker_listeners.size() > 1 && publisher_ != nullptr &&
                        image()->brokers().size() > 1;
    return exempt ? std::string_view(config_.network.inter_broker_listener) : std::string_view();
  });
  const SharedNetwork network{.config = &config_,
                              .loops = loops_,
                              .admissions = &admissions_,
                              .stopping = token(),
                              .logins = &logins_};
  std::vector<LoopListeners> shards;
  std::vector<Quotas*> quotas;
  std::vector<ReplicaFetchers*> fetchers;
  for (rt::Loop* loop : loops_) {
    Shard& shard = *shards_.emplace_back(
        std::make_unique<Shard>(*this, *loop, network, group_count_, transaction_bytes_));
    shard.slow_requests().set_threshold(config_.slow_request_time);
    shard.txn_verifier().set_enabled(config::resolve_txn_verification(config_.layers));
    processors_.push_back(&shard);
    shards.push_back(shard.listeners());
    quotas.push_back(&shard.quotas());
    fetchers.push_back(&shard.replicas().fetchers());
  }
  for (Quotas* of_loop : quotas) of_loop->set_loops(quotas);
  for (ReplicaFetchers* of_loop : fetchers) of_loop->set_loops(fetchers);
  activity_ = std::make_unique<ActivityRecorder>(*this);
  publisher_ = std::make_unique<MetadataPublisher>(
      loop0(), std::move(shards),
      MetadataPublisher::Options{
          .node_id = config_.node_id,
          .is_broker = config_.is_broker,
          .layers = &config_.layers,
          .broker_configs = [this](const config::Layers& layers) { follow_configs(layers); },
          .quotas = [this](const metadata::Image& image) { admissions_.set_quotas(image); },
          .accounts = [this] { logins_.accounts_changed(); },
          .applied =
              [this](base::Offset offset) {
                if (storage_ != nullptr) storage_->set_deferring(defers_writes(config_, *image()));
                if (lifecycle_ != nullptr) lifecycle_->applied(offset);
                if (!config_.is_broker || !serving()) return;
                for (const auto& feature : features_) feature->image_applied();
              },
          .admit =
              [this](const metadata::Image& image) {
                return lifecycle_ == nullptr || lifecycle_->admit(image);
              }});
  add_built_in_features();
}

Broker::~Broker() = default;

ActivitySource& Broker::activity() const { return *activity_; }

rt::Task<StartResult<void>> Broker::start() {
  struct Watch {
    static rt::Task<> over(Broker& broker, rt::StopToken token, std::string& why) {
      why = co_await broker.failure(token);
      if (!why.empty()) broker.abort_start();
    }
  };
  std::string why;
  rt::Scope watching(loop0());
  watching.spawn(Watch::over(*this, watching.token(), why));
  auto started = co_await bring_up();
  co_await watching.stop_and_join();
  if (!why.empty()) co_return std::unexpected(std::move(why));
  co_return started;
}

rt::Task<StartResult<void>> Broker::bring_up() {
  incarnation_ = rt::random_uuid(loop0());
  CO_TRY(co_await object_stores_.check_settings());
  CO_TRY(co_await load_security());
  stage_ = "opening its data directories";
  CO_TRY(co_await open_storage());
  for (const auto& feature : features_) CO_TRY(co_await feature->start());
  const config::NetworkConfig& network = config_.network;
  CO_TRY(co_await listeners_.open(network.controller_listeners,
                                  network.advertised_controller_listeners,
                                  ListenerKind::kController));
  CO_TRY(co_await listeners_.open(network.broker_listeners, network.advertised_broker_listeners,
                                  ListenerKind::kBroker));
  stage_ = "recovering the metadata log, and the journal of what was not in the segments";
  CO_TRY(co_await open_quorum());
  start_quorum();
  if (config_.access.acls) scope_.spawn(load_acls(this, &acls_loaded_, scope_.token()));
  watch_logins(*this, logins_, scope_);
  co_await listeners_.serve(ListenerKind::kController);
  stage_ = "waiting for the metadata quorum";
  if (config_.is_controller) CO_TRY(co_await register_controller());
  // The cluster may store other trust stores for it. A broker waits for the metadata in any case.
  if (!config_.is_broker && !security_.states().empty() &&
      !co_await wait_for_metadata(this, scope_.token())) {
    co_return std::unexpected("stopped while starting");
  }
  CO_TRY(co_await (config_.is_broker ? start_broker() : security_.settle()));
  serving_.store(true, std::memory_order_release);
  scope_.spawn(watch_disks());
  if (config_.is_broker) scope_.spawn(shard(0).newer_leaders().watch(scope_.token()));
  if (!config_.tokens.secret.empty()) scope_.spawn(follow_node_tokens(&shard(0), scope_.token()));
  if (config_.is_controller) scope_.spawn(keep_controller_registered());
  // Testcontainers and scripts wait for these lines of Kafka, and then connect.
  if (config_.is_broker) {
    LOG_INFO(loop0().log(), "server",
             "[BrokerLifecycleManager id={node_id}] Transitioning from RECOVERY to RUNNING",
             config_.node_id);
  }
  LOG_INFO(loop0().log(), "server", "[KafkaRaftServer nodeId={node_id}] Kafka Server started",
           config_.node_id);
  co_return {};
}

rt::Task<StartResult<void>> Broker::load_security() {
  CO_TRY(co_await security_.load());
  CO_TRY(co_await logins_.load());
  const auto to_controllers = CO_TRY(logins_.towards_controllers());
  const auto to_brokers = CO_TRY(logins_.towards_brokers());
  security_.set_logins(
      to_controllers ? std::make_shared<client::Login>(*to_controllers, "login at controllers")
                     : nullptr,
      to_brokers ? std::make_shared<client::Login>(*to_brokers, "login at brokers") : nullptr);
  scope_.spawn(security_.watch(scope_.token()));
  scope_.spawn(rt::keep_credentials(loops_, scope_.token()));
  co_return {};
}

rt::Task<StartResult<void>> Broker::open_storage() {
  const std::vector<DirectorySigns> signs = co_await read_directory_signs(&loop0(), &config_);
  // A broker has no votes to forget, and tells the controller that it lacks the log.
  if (auto problem = metadata_log_problem(signs); problem && config_.is_controller) {
    co_return std::unexpected(std::move(*problem));
  }
  storage::StorageOptions options = storage_options(config_, store_options_, loops_.size());
  options.store.has_current_settings = [this](base::Instant now) {
    return session_lease_.holds(now);
  };
  auto opened = co_await storage::Storage::open(loops_, std::move(options));
  if (!opened) co_return sentence(opened.error());
  storage_ = std::move(*opened);
  storage_->set_cordoned(config_.log.cordoned_dirs);
  cluster_id_ = storage_->cluster_id();
  if (config_.is_controller && gave_up_metadata_log(signs)) {
    CO_TRY(co_await mark_new_metadata_log(&loop0(), config_.metadata_log.dir));
  }
  co_return {};
}

rt::Task<StartResult<void>> Broker::open_quorum() {
  QuorumParts parts{.cluster_id = cluster_id_,
                    .listeners = listeners_.advertised(ListenerKind::kController)};
  parts.loss_accepted = [this] {
    shard(0).audit().local_change("storage accept-loss gave up the metadata of the missing voters");
  };
  raft_ = CO_TRY(co_await broker::open_quorum(loop0(), *storage_, config_, std::move(parts)));
  quorum_check_ = std::make_unique<QuorumCheck>(loop0(), config_, *raft_, cluster_id_,
                                                storage_->metadata_directory().id(),
                                                peer_security().to_controllers);
  CO_TRY(co_await quorum_check_->before_start(scope_.token()));
  storage::JournalEvidence evidence = CO_TRY(co_await raft_->journal_evidence(config_.node_id));
  evidence.incarnation = incarnation_;
  if (config_.is_broker) {
    directory_loss_ = std::make_unique<storage::DirectoryLoss>(
        loop0(), *storage_,
        storage::DirectoryLoss::Options{
            .log_dirs = config_.log.dirs,
            .sync = config_.log.sync == config::LogSync::kOs ? storage::LogSync::kOs
                                                             : storage::LogSync::kAck,
            .evidence = evidence,
            .metadata_end = raft_->next_offset(),
            .sole_voter = raft_->voters().is_only_voter(
                {.id = config_.node_id, .directory = storage_->metadata_directory().id()})});
    co_await directory_loss_->inspect_before_recovery();
  }
  const auto recovered = co_await storage_->recover(evidence);
  if (!recovered) co_return sentence(recovered.error());
  storage_usable_ = true;
  for (const storage::JournalOutcome& outcome : *recovered) log_journal_outcome(loop0(), outcome);
  if (config_.is_broker) co_await directory_loss_->inspect_after_recovery();
  if (!config_.is_controller) co_return {};
  co_return co_await make_controller(evidence.latest_registration.has_value());
}

rt::Task<StartResult<void>> Broker::make_controller(bool registered_before) {
  auto bootstrap = co_await read_bootstrap(loop0(), *storage_);
  if (!bootstrap && registered_before) {
    // Brokers register behind these records.
    LOG_WARN(loop0().log(), "server", "{error}; nothing is lost, the metadata log has what it held",
             bootstrap.error());
    bootstrap.emplace();
  }
  CO_TRY(bootstrap);
  StoredUsers stored = raft_->take_stored_users();
  if (!stored.bootstrapped) {
    for (const metadata::Record& record : *bootstrap) stored.replay(record);
  }
  logins_.set_users_at_start(std::move(stored.users), stored.end);
  controller_ = std::make_unique<ControllerDriver>(
      loop0(), *raft_,
      controller::settings_of(config_, cluster_id_, built_in_topic_rules(), built_in_link_policy()),
      std::move(*bootstrap), large_decisions_);
  co_return {};
}

void Broker::start_quorum() {
  const PeerSettings settings = peer_settings(config_, cluster_id_, peer_security().to_controllers);
  quorum_connections_ = std::make_unique<QuorumConnections>(
      loop0(), QuorumConnectionOptions{.listener = config_.network.controller_listener_names[0],
                                       .settings = settings});
  channels_ = std::make_unique<ControllerChannels>(
      loop0(),
      [this]() -> std::optional<Peer> {
        const auto address =
            raft_->leader_address(config_.network.controller_listener_names.front());
        if (!address) return std::nullopt;
        const raft::LeaderAndEpoch active = raft_->leader_and_epoch();
        return Peer{.id = active.leader.value_or(base::kNoBroker),
                    .endpoint = {.host = address->host, .port = address->port},
                    .epoch = active.epoch.value()};
      },
      settings);
  follow_quorum();
  raft_->set_channel(*quorum_connections_);
  raft_->add_listener(quorum_observer_);
  if (controller_ != nullptr) raft_->add_listener(*controller_);
  raft_->add_listener(*publisher_);
  raft_->set_snapshot_source(*publisher_);
  publisher_->start();
  if (controller_ != nullptr) controller_->start();
  raft_->start();
  scope_.spawn(quorum_check_->watch(scope_.token()));
  scope_.spawn(clock_.run(
      {.raft = raft_.get(), .channel = &channels_->assignments, .controller = controller_.get()},
      scope_.token()));
  if (auto* names = dynamic_cast<rt::NameCache*>(&loop0().net())) {
    scope_.spawn(keep_names_fresh(
        &loop0(), names, [this] { return peer_hosts(config_, raft_->voters(), *image()); },
        scope_.token()));
  }
}

void Broker::follow_quorum() {
  const std::int16_t level = raft_->kraft_version().value();
  kraft_level_.store(level, std::memory_order_release);
  channels_->follow_leader();
  clock_.controller_changed();
  if (lifecycle_ != nullptr) lifecycle_->controller_changed();
  if (controller_ == nullptr) return;
  std::vector<base::BrokerId> voters;
  for (const auto& [id, voter] : raft_->voters().by_id()) voters.push_back(id);
  controller_->set_voters(std::move(voters), level);
}

rt::Task<StartResult<void>> Broker::register_controller() {
  wire::ControllerRegistrationRequest request;
  request.controller_id = config_.node_id;
  request.incarnation_id = incarnation_;
  request.listeners = listeners_.registered<wire::ControllerRegistrationRequest::Listener>(
      ListenerKind::kController);
  request.features = wire_features<wire::ControllerRegistrationRequest::Feature>();
  if (const std::string rack = config_.rack.value_or(""); !rack.empty()) {
    request.features.push_back(
        {.name = std::string(metadata::kRackFeaturePrefix) + rack, .max_supported_version = 1});
  }
  // Without limit: the others may be waiting for this node's vote. QuorumCheck says whom for.
  wire::ErrorCode logged = wire::ErrorCode::kNotController;
  while (!scope_.stop_requested()) {
    const auto answer = co_await channels_->heartbeats.call<wire::ControllerRegistrationResponse>(
        request, scope_.token());
    const wire::ErrorCode error = answer ? answer->error_code : wire::ErrorCode::kNotController;
    // Below metadata.version 15 there are no such registrations.
    if (error == wire::ErrorCode::kNone || error == wire::ErrorCode::kUnsupportedVersion) {
      co_return {};
    }
    if (error != logged && error != wire::ErrorCode::kNotController) {
      LOG_WARN(loop0().log(), "server",
               "the quorum's leader refuses to register this controller: {error}", name(error));
      logged = error;
    }
    co_await channels_->heartbeats.pause(kControllerRetry, scope_.token());
  }
  co_return std::unexpected("stopped while starting");
}

// An operator may unregister a controller that runs, or raise metadata.version to the first level
// that has registrations. No level can be raised while a voter has none.
rt::Task<> Broker::keep_controller_registered() {
  constexpr base::Duration kLookInterval = std::chrono::seconds(5);
  while (co_await rt::sleep_for(loop0(), kLookInterval, scope_.token())) {
    const auto version = image()->metadata_version();
    if (!version || !version->controller_registration()) continue;
    if (image()->controllers().contains(config_.node_id)) continue;
    if (!co_await register_controller()) co_return;
  }
}

wire::BrokerRegistrationRequest Broker::registration() const {
  wire::BrokerRegistrationRequest request;
  request.broker_id = config_.node_id;
  request.cluster_id = cluster_id_;
  request.incarnation_id = incarnation_;
  request.listeners =
      listeners_.registered<wire::BrokerRegistrationRequest::Listener>(ListenerKind::kBroker);
  request.features = wire_features<wire::BrokerRegistrationRequest::Feature>();
  if (config_.log.sync == config::LogSync::kAck) {
    auto& synced = request.features.emplace_back();
    synced.name = metadata::kSyncedWritesFeature;
    synced.max_supported_version = 1;
  }
  if (config_.network.registry) {
    auto& registry = request.features.emplace_back();
    registry.name = metadata::kRegistryFeature;
    registry.max_supported_version = 1;
  }
  controller::announce_topic_defaults(config_, request);
  controller::announce_internal_topics(config_, request);
  request.rack = config_.rack;
  for (const std::string& path : config_.log.dirs) {
    const storage::DataDirectory* directory = storage_->working_directory(path);
    if (directory != nullptr) request.log_dirs.push_back(directory->id());
  }
  std::ranges::sort(request.log_dirs);
  request.previous_broker_epoch = previous_broker_epoch();
  const storage::DirectoryLoss::Findings& found = directory_loss_->findings();
  request.unknown_tags.push_back(
      wire::disk_report_tag({.metadata_directory = storage_->metadata_directory().id(),
                             .metadata_end = found.metadata_end,
                             .rolled_back = {found.rolled_back.begin(), found.rolled_back.end()}}));
  return request;
}

std::vector<base::DirectoryId> Broker::offline_directories() const {
  std::vector<base::DirectoryId> offline;
  for (const auto& directory : storage_->directories()) {
    if (directory->outage().cause() != nullptr) offline.push_back(directory->id());
  }
  return offline;
}

std::optional<std::vector<base::DirectoryId>> Broker::cordoned_directories() const {
  const auto version = image()->metadata_version();
  if (!version || !version->cordoned_log_dirs()) return std::nullopt;
  std::vector<base::DirectoryId> cordoned;
  for (const auto& directory : storage_->directories()) {
    if (directory->cordoned()) cordoned.push_back(directory->id());
  }
  return cordoned;
}

// Until the findings are settled, the next start would report the older end of the log again.
std::optional<wire::DiskReport> Broker::disk_report() const {
  if (!directory_loss_->settled()) return std::nullopt;
  return wire::DiskReport{.metadata_directory = storage_->metadata_directory().id(),
                          .metadata_end = raft_->durably_committed_end()};
}

// Known only when all of log.dirs were left cleanly by the same incarnation. A directory with only
// the metadata log gets no marker.
base::BrokerEpoch Broker::previous_broker_epoch() const {
  if (directory_loss_->findings().may_lack_records) return controller::kEpochAfterLoss;
  for (const storage::DirectorySpace& directory : storage_->space()) {
    if (!directory.offline.empty()) return base::kNoBrokerEpoch;
  }
  base::BrokerEpoch epoch = base::kNoBrokerEpoch;
  bool first = true;
  for (const std::string& path : config_.log.dirs) {
    const storage::DataDirectory* directory = storage_->working_directory(path);
    if (directory == nullptr || !directory->clean_shutdown()) return base::kNoBrokerEpoch;
    const base::BrokerEpoch found = directory->clean_shutdown()->broker_epoch;
    if (!first && found != epoch) return base::kNoBrokerEpoch;
    epoch = found;
    first = false;
  }
  return epoch;
}

LifecycleOptions Broker::lifecycle_options() {
  return {.id = config_.node_id,
          .registration = registration(),
          .offline_directories = [this] { return offline_directories(); },
          .cordoned_directories = [this] { return cordoned_directories(); },
          .follows_metadata = [this] { return raft_->in_touch(); },
          .disk_stall = [this] { return disk_probe_.longest_stall(); },
          .disk_report = [this] { return disk_report(); },
          .add_tags =
              [this](wire::UnknownTags& tags) {
                for (const auto& feature : features_) feature->add_to_heartbeat(tags);
              },
          .read_tags =
              [this](const wire::UnknownTags& tags) {
                for (const auto& feature : features_) feature->heartbeat_accepted(tags);
              },
          .lease = &session_lease_,
          .session_timeout = config_.controller.broker_session_timeout,
          .heartbeat_interval = config_.controller.broker_heartbeat_interval,
          .start_patience = config_.controller.initial_registration_timeout,
          .waits_for_token =
              [this] {
                return std::ranges::any_of(rt::credential_reports(loops_), [](const auto& report) {
                  return report.kind == client::kTokenKind &&
                         security::may_be_temporary(report.failure);
                });
              }};
}

rt::Task<StartResult<void>> Broker::start_broker() {
  lifecycle_ = std::make_unique<Lifecycle>(loop0(), channels_->heartbeats, lifecycle_options());
  const auto broker_epoch = [this] { return lifecycle_->broker_epoch(); };
  producer_ids_ =
      std::make_unique<ProducerIds>(loop0(), channels_->assignments, config_.node_id, broker_epoch);
  replica_directories_ = std::make_unique<ReplicaDirectories>(loop0(), channels_->assignments,
                                                              config_.node_id, broker_epoch);
  offsets_topic_ = std::make_unique<CoordinatorTopic>(*this, CoordinatorTopic::Of::kGroups);
  transactions_topic_ =
      std::make_unique<CoordinatorTopic>(*this, CoordinatorTopic::Of::kTransactions);
  share_state_topic_ = std::make_unique<CoordinatorTopic>(*this, CoordinatorTopic::Of::kShares);
  lifecycle_->admit(*image());
  lifecycle_->applied(publisher_->image_offset());
  lifecycle_->start();
  CO_TRY(co_await lifecycle_->reach(LifecycleState::kRecovery, scope_.token()));
  CO_TRY(co_await security_.settle());
  CO_TRY(co_await directory_loss_->settle());
  stage_ = "opening its partitions, and waiting for the controller to let clients in";
  if (auto error = metadata::tiered_replica_error(*image(), config_.node_id)) {
    co_return std::unexpected(std::move(*error));
  }
  co_await clock_.wait_for_stamp_time(scope_.token());
  storage_->start();
  co_await shards_.front()->replicas().clear_strays(publisher_->deleted_topics());
  for (const auto& feature : features_) feature->caught_up();
  publisher_->go_live();
  scope_.spawn(tell_recovery());
  co_await publisher_->wait_applied();
  lifecycle_->set_ready();
  CO_TRY(co_await lifecycle_->reach(LifecycleState::kRunning, scope_.token()));
  // A consumer that finds no offset starts over, so clients wait where a move is to be expected.
  if (offsets_topic_may_have_grown(*this)) {
    stage_ = "looking for committed offsets that have to move";
    co_await move_misplaced_groups(this);
  } else {
    scope_.spawn(move_misplaced_groups(this));
  }
  co_await serve_clients();
  std::vector<ReplicaManager*> managers;
  for (const auto& shard : shards_) managers.push_back(&shard->replicas());
  follower_monitor_ = std::make_unique<FollowerMonitor>(
      std::move(managers), [this] { return lifecycle_->session().timeout(); });
  if (listeners_.has_routed()) co_await on_gateways(&warm_gateway);
  serving_since_ = loop0().now();
  serving_.store(true, std::memory_order_release);
  follow_listeners();
  activity_->start();
  for (const auto& feature : features_) feature->began_serving();
  co_return {};
}

namespace {

rt::Task<Recovery> recovery_of(Shard& shard) { co_return shard.partitions().recovery(); }

}  // namespace

rt::Task<> Broker::tell_recovery() {
  constexpr base::Duration kPeriod = std::chrono::seconds(5);
  while (co_await rt::sleep_for(loop0(), kPeriod, scope_.token())) {
    Recovery recovery;
    for (const auto& shard : shards_) {
      recovery += co_await rt::call(loop0(), shard->loop(), recovery_of(*shard));
    }
    if (recovery.done == recovery.total) co_return;
    LOG_INFO(loop0().log(), "partition", "recovering {done}/{total} partitions", recovery.done,
             recovery.total);
  }
}

rt::Task<> Broker::on_gateways(rt::Task<> (*step)(Gateway*)) {
  for (const auto& shard : shards_) {
    co_await rt::call(loop0(), shard->loop(), step(&shard->gateway()));
  }
}

std::string_view Broker::unready() const {
  if (!serving()) return stage_;
  if (!fenced_for_disk_.empty()) return fenced_for_disk_;
  return listeners_.has_routed() ? unfit_as_entry(*this) : std::string_view();
}

std::optional<std::string> Broker::failed() const {
  // First: a failed disk ends the others, too, and knows what to do.
  if (storage_ != nullptr) {
    if (auto why = storage_->failure()) return why;
  }
  if (raft_ != nullptr && raft_->failed()) return *raft_->failed();
  if (quorum_check_ != nullptr && quorum_check_->failed()) return quorum_check_->failed();
  if (controller_ != nullptr && controller_->failed()) return *controller_->failed();
  if (lifecycle_ != nullptr && lifecycle_->session().ended()) {
    return lifecycle_->session().problem();
  }
  if (publisher_->failed()) return *publisher_->failed();
  return std::nullopt;
}

rt::Task<std::string> Broker::failure(rt::StopToken token) {
  while (co_await rt::sleep_for(loop0(), kFailureLook, token)) {
    if (auto why = failed()) co_return std::move(*why);
  }
  co_return "";
}

}  // namespace moldau::broker
