#include "broker/broker.h"

#include <algorithm>

#include "base/result.h"
#include "broker/foreign_transactions.h"
#include "broker/move_groups.h"
#include "broker/quorum/open_quorum.h"
#include "broker/random_uuid.h"
#include "controller/bootstrap.h"
#include "metadata/metadata_version.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "wire/controller_registration_request.h"
#include "wire/controller_registration_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kShutdownPatience = 30s;
constexpr base::Duration kQuorumPatience = 2s;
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
  return features;
}

storage::CleanerOptions cleaner_options(const config::Layers& layers) {
  const config::CleanerSettings cleaner = config::resolve_cleaner(layers);
  return {.threads = static_cast<std::size_t>(cleaner.threads),
          .dedupe_bytes = static_cast<std::size_t>(std::max<std::int64_t>(cleaner.dedupe_bytes, 0)),
          .dedupe_load_factor = cleaner.dedupe_load_factor,
          .io_buffer_bytes = static_cast<std::size_t>(cleaner.io_buffer_bytes),
          .io_bytes_per_second = cleaner.io_bytes_per_second,
          .backoff = cleaner.backoff};
}

}  // namespace

Broker::Broker(rt::Loops loops, config::BrokerConfig config, Guards guards,
               storage::LogStoreOptions store)
    : loops_(loops),
      config_(std::move(config)),
      guards_(guards),
      store_options_(store),
      admissions_(*loops.front(), config_.network.connections,
                  {.count = config_.quotas.window_count, .length = config_.quotas.window_length}),
      group_count_(static_cast<std::size_t>(config_.groups.count_max)),
      listeners_(*loops.front(), shards_),
      scope_(*loops.front()) {
  if (guards_.authorizer == nullptr) guards_.authorizer = &allow_all_;
  for (rt::Loop* loop : loops_) shards_.push_back(std::make_unique<Shard>(*this, *loop));
  std::vector<Shard*> shards;
  for (const auto& shard : shards_) {
    shard->slow_requests().set_threshold(config_.slow_request_time);
    shards.push_back(shard.get());
  }
  publisher_ = std::make_unique<MetadataPublisher>(
      loop0(), std::move(shards),
      MetadataPublisher::Options{
          .node_id = config_.node_id,
          .is_broker = config_.is_broker,
          .layers = &config_.layers,
          .broker_configs = [this](const config::Layers& layers) { follow_configs(layers); },
          .quotas = [this](const metadata::Image& image) { admissions_.set_quotas(image); },
          .applied =
              [this](base::Offset offset) {
                if (lifecycle_ != nullptr) lifecycle_->applied(offset);
              }});
}

Broker::~Broker() = default;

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
  incarnation_ = random_uuid(loop0());
  stage_ = "opening its data directories";
  CO_TRY(co_await open_storage());
  CO_TRY(co_await refuse_open_transactions(loop0(), *storage_));
  const config::NetworkConfig& network = config_.network;
  CO_TRY(co_await listeners_.open(network.controller_listeners,
                                  network.advertised_controller_listeners,
                                  ListenerKind::kController));
  CO_TRY(co_await listeners_.open(network.broker_listeners, network.advertised_broker_listeners,
                                  ListenerKind::kBroker));
  stage_ = "recovering the metadata log, and the journal of what was not in the segments";
  CO_TRY(co_await open_quorum());
  co_await listeners_.serve(ListenerKind::kController);
  stage_ = "waiting for the metadata quorum";
  if (config_.is_controller) CO_TRY(co_await register_controller());
  if (config_.is_broker) CO_TRY(co_await start_broker());
  serving_.store(true, std::memory_order_release);
  LOG_INFO(loop0().log(), "server", "[KafkaRaftServer nodeId={node_id}] Kafka Server started",
           config_.node_id);
  co_return {};
}

rt::Task<StartResult<void>> Broker::open_storage() {
  storage::StorageOptions options;
  options.log_dirs = config_.log.dirs;
  options.metadata_log_dir = config_.metadata_log.dir;
  options.node_id = config_.node_id;
  options.sync =
      config_.log.sync == config::LogSync::kOs ? storage::LogSync::kOs : storage::LogSync::kAck;
  options.store = store_options_;
  options.store.tail_cache_bytes_max = static_cast<std::size_t>(config_.log.tail_cache_bytes);
  if (config_.log.page_cache_bytes >= 0) {
    options.store.page_cache_bytes_max =
        static_cast<std::size_t>(config_.log.page_cache_bytes) / loops_.size();
  }
  options.journal_bytes_max = static_cast<std::size_t>(config_.log.journal_bytes);
  options.reserve_bytes = static_cast<std::size_t>(config_.log.disk_reserve_bytes);
  options.recovery_point_interval = config_.log.recovery_checkpoint_interval;
  options.log_start_interval = config_.log.start_offset_checkpoint_interval;
  options.high_watermark_interval = config_.log.high_watermark_checkpoint_interval;
  options.retention_interval = config_.log.retention_check_interval;
  options.cleaner.reset();
  if (config_.log.cleaner_enabled) options.cleaner = cleaner_options(config_.layers);
  auto opened = co_await storage::Storage::open(loops_, std::move(options));
  if (!opened) co_return sentence(opened.error());
  storage_ = std::move(*opened);
  storage_->set_cordoned(config_.log.cordoned_dirs);
  cluster_id_ = storage_->cluster_id();
  co_return {};
}

rt::Task<StartResult<void>> Broker::open_quorum() {
  QuorumParts parts{.cluster_id = cluster_id_,
                    .listeners = listeners_.advertised(ListenerKind::kController)};
  raft_ = CO_TRY(co_await broker::open_quorum(loop0(), *storage_, config_, std::move(parts)));
  CO_TRY(check_quorum(config_, *storage_, *raft_));
  storage::JournalEvidence evidence = CO_TRY(co_await raft_->journal_evidence(config_.node_id));
  evidence.incarnation = incarnation_;
  const auto recovered = co_await storage_->recover(evidence);
  if (!recovered) co_return sentence(recovered.error());
  storage_usable_ = true;
  for (const storage::JournalOutcome& outcome : *recovered) log_journal_outcome(loop0(), outcome);

  auto bootstrap = co_await read_bootstrap(loop0(), *storage_);
  if (!bootstrap && evidence.latest_registration) {
    // Brokers register behind these records.
    LOG_WARN(loop0().log(), "server", "{error}; nothing is lost, the metadata log has what it held",
             bootstrap.error());
    bootstrap.emplace();
  }
  CO_TRY(bootstrap);
  auto settings = controller::settings_of(config_, cluster_id_);
  settings.kraft_version = raft_->kraft_version().value();
  kraft_level_.store(settings.kraft_version, std::memory_order_release);
  for (const auto& [id, voter] : raft_->voters().by_id()) settings.voters.push_back(id);
  controller_ = std::make_unique<ControllerDriver>(loop0(), *raft_, std::move(settings),
                                                   std::move(*bootstrap));
  client::ChannelOptions channel;
  channel.client_id = "moldau-" + std::to_string(config_.node_id.value());
  channel.request_timeout = config_.network.request_timeout;
  channel.connect_timeout = config_.network.connection_setup_timeout;
  controller_channel_ = std::make_unique<ControllerChannel>(
      loop0(),
      [this]() -> std::optional<rt::Endpoint> {
        const auto address =
            raft_->leader_address(config_.network.controller_listener_names.front());
        if (!address) return std::nullopt;
        return rt::Endpoint{.host = address->host, .port = address->port};
      },
      std::move(channel));
  raft_->add_listener(*controller_);
  raft_->add_listener(*publisher_);
  raft_->set_snapshot_source(*publisher_);
  publisher_->start();
  controller_->start();
  raft_->start();
  co_return {};
}

rt::Task<StartResult<void>> Broker::register_controller() {
  wire::ControllerRegistrationRequest request;
  request.controller_id = config_.node_id;
  request.incarnation_id = incarnation_;
  request.listeners = listeners_.registered<wire::ControllerRegistrationRequest::Listener>(
      ListenerKind::kController);
  request.features = wire_features<wire::ControllerRegistrationRequest::Feature>();
  const base::Instant deadline = loop0().now() + config_.controller.initial_registration_timeout;
  std::string last;
  while (loop0().now() < deadline && !scope_.stop_requested()) {
    const std::uint64_t changes = controller_->leader_changes();
    const auto answer =
        co_await controller_channel_->call<wire::ControllerRegistrationResponse>(request);
    if (answer && answer->error_code == wire::ErrorCode::kNone) co_return {};
    // Below metadata.version 15 there are no such registrations.
    if (answer && answer->error_code == wire::ErrorCode::kUnsupportedVersion) co_return {};
    last = answer ? std::string(name(answer->error_code)) : answer.error().message;
    // At a start the quorum is most often about to have a leader.
    co_await controller_->leader_changed(changes, kControllerRetry, scope_.token());
  }
  co_return std::unexpected("this controller could not register with the quorum's leader: " + last);
}

wire::BrokerRegistrationRequest Broker::registration() const {
  wire::BrokerRegistrationRequest request;
  request.broker_id = config_.node_id;
  request.cluster_id = cluster_id_;
  request.incarnation_id = incarnation_;
  request.listeners =
      listeners_.registered<wire::BrokerRegistrationRequest::Listener>(ListenerKind::kBroker);
  request.features = wire_features<wire::BrokerRegistrationRequest::Feature>();
  request.rack = config_.rack;
  for (const std::string& path : config_.log.dirs) {
    const storage::DataDirectory* directory = storage_->working_directory(path);
    if (directory != nullptr) request.log_dirs.push_back(directory->id());
  }
  std::ranges::sort(request.log_dirs);
  request.previous_broker_epoch = previous_broker_epoch();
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

// Known only when every directory was left cleanly by the same incarnation.
base::BrokerEpoch Broker::previous_broker_epoch() const {
  for (const storage::DirectorySpace& directory : storage_->space()) {
    if (!directory.offline.empty()) return base::kNoBrokerEpoch;
  }
  base::BrokerEpoch epoch = base::kNoBrokerEpoch;
  bool first = true;
  for (const auto& directory : storage_->directories()) {
    if (!directory->clean_shutdown()) return base::kNoBrokerEpoch;
    const base::BrokerEpoch found = directory->clean_shutdown()->broker_epoch;
    if (!first && found != epoch) return base::kNoBrokerEpoch;
    epoch = found;
    first = false;
  }
  return epoch;
}

rt::Task<StartResult<void>> Broker::start_broker() {
  lifecycle_ = std::make_unique<Lifecycle>(
      loop0(), *controller_channel_,
      LifecycleOptions{.id = config_.node_id,
                       .registration = registration(),
                       .offline_directories = [this] { return offline_directories(); },
                       .cordoned_directories = [this] { return cordoned_directories(); },
                       .heartbeat_interval = config_.controller.broker_heartbeat_interval,
                       .start_patience = config_.controller.initial_registration_timeout});
  const auto broker_epoch = [this] { return lifecycle_->broker_epoch(); };
  producer_ids_ =
      std::make_unique<ProducerIds>(loop0(), *controller_channel_, config_.node_id, broker_epoch);
  replica_directories_ = std::make_unique<ReplicaDirectories>(loop0(), *controller_channel_,
                                                              config_.node_id, broker_epoch);
  offsets_topic_ = std::make_unique<OffsetsTopic>(*this);
  lifecycle_->applied(publisher_->image_offset());
  lifecycle_->start();
  CO_TRY(co_await lifecycle_->reach(LifecycleState::kRecovery, scope_.token()));
  stage_ = "opening its partitions, and waiting for the controller to let clients in";
  storage_->start();
  co_await shards_.front()->clear_strays();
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
  co_await listeners_.serve(ListenerKind::kBroker);
  serving_.store(true, std::memory_order_release);
  follow_listeners();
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

namespace {

rt::Task<> stop_shard(Shard& shard) { co_await shard.stop(); }

}  // namespace

rt::Task<> Broker::stop() {
  scope_.stop();
  serving_.store(false, std::memory_order_release);
  // Without its metadata log or its records a node has nothing to hand over.
  if (lifecycle_ != nullptr && config_.replication.controlled_shutdown && !failed()) {
    co_await lifecycle_->controlled_shutdown(kShutdownPatience);
  }
  co_await publisher_->stop();
  for (const auto& shard : shards_) {
    co_await rt::call(loop0(), shard->loop(), stop_shard(*shard));
  }
  co_await listeners_.stop(ListenerKind::kBroker);
  if (replica_directories_ != nullptr) co_await replica_directories_->stop();
  if (lifecycle_ != nullptr) co_await lifecycle_->stop();
  if (controller_channel_ != nullptr) co_await controller_channel_->close();
  co_await listeners_.stop(ListenerKind::kController);
  if (raft_ != nullptr) co_await raft_->shut_down(kQuorumPatience);
  if (controller_ != nullptr) co_await controller_->stop();
  if (storage_ != nullptr && storage_usable_) {
    const auto closed = co_await storage_->close(
        lifecycle_ == nullptr ? base::kNoBrokerEpoch : lifecycle_->broker_epoch());
    left_unclean_ = !closed;
    if (!closed) {
      LOG_ERROR(loop0().log(), "server",
                "the data directories are not left clean: {error}; the next start recovers them",
                closed.error().message);
    }
  }
  co_await scope_.join();
}

void Broker::follow_configs(const config::Layers& layers) {
  admissions_.set_limits(config::resolve_connections(layers));
  const auto slow = config::resolve_slow_request_time(layers);
  for (const auto& shard : shards_) shard->slow_requests().set_threshold(slow);
  if (storage_ != nullptr) {
    storage_->set_cleaner(cleaner_options(layers));
    storage_->set_move_rate(config::resolve_move_rate(layers));
  }
  if (!config_.is_broker) return;
  config::LoadedConfig anew = config::load_anew(layers);
  if (anew.ok()) {
    follow_cordons(anew.config.log.cordoned_dirs);
    wanted_network_ = std::move(anew.config.network);
    follow_listeners();
  } else {
    LOG_WARN(loop0().log(), "network",
             "listeners and cordoned directories stay as they are: with what the cluster stores "
             "for it this node could "
             "not start: {error}",
             anew.problems.front().message);
  }
}

void Broker::follow_cordons(const std::vector<std::string>& paths) {
  if (storage_ == nullptr) return;
  const auto before = cordoned_directories();
  storage_->set_cordoned(paths);
  if (lifecycle_ != nullptr && cordoned_directories() != before) lifecycle_->cordons_changed();
}

void Broker::follow_listeners() {
  if (!serving() || changing_listeners_ || !wanted_network_) return;
  if (listeners_.are(wanted_network_->broker_listeners)) {
    wanted_network_.reset();
    return;
  }
  changing_listeners_ = true;
  scope_.spawn(change_listeners());
}

rt::Task<> Broker::change_listeners() {
  while (wanted_network_ && !scope_.stop_requested()) {
    config::NetworkConfig network = *std::exchange(wanted_network_, std::nullopt);
    co_await listeners_.follow(std::move(network.broker_listeners),
                               std::move(network.advertised_broker_listeners));
    lifecycle_->amend(
        listeners_.registered<wire::BrokerRegistrationRequest::Listener>(ListenerKind::kBroker));
  }
  changing_listeners_ = false;
}

std::optional<std::string> Broker::failed() const {
  // First: a failed disk ends the others, too, and knows what to do.
  if (storage_ != nullptr) {
    if (auto why = storage_->failure()) return why;
  }
  if (raft_ != nullptr && raft_->failed()) return *raft_->failed();
  if (controller_ != nullptr && controller_->failed()) return *controller_->failed();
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
