#include "controller/controller.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "controller/internal/debt_notes.h"
#include "controller/internal/decisions.h"
#include "controller/internal/own_state.h"
#include "controller/internal/state.h"
#include "controller/internal/view.h"
#include "metadata/node_kind.h"
#include "wire/duration_tag.h"

namespace moldau::controller {
namespace {

// Not in each NoOpRecord, because the entries of many brokers would swell an idle log.
constexpr base::Duration kDiskProgressInterval = std::chrono::seconds(2);

constexpr base::Duration as_duration(base::Milliseconds64 time) {
  return std::chrono::duration_cast<base::Duration>(time);
}

base::Duration kafka_session_timeout(const Settings& settings) {
  const base::Duration ours = as_duration(settings.controller.broker_session_timeout);
  if (settings.layers.is_set("broker.session.timeout.ms")) return ours;
  return std::max<base::Duration>(ours, metadata::kKafkaSessionTimeout);
}

bool sets_unclean_election(const metadata::Record& record) {
  const auto* config = std::get_if<wire::ConfigRecord>(&record.record);
  return config != nullptr && config->name == "unclean.leader.election.enable";
}

}  // namespace

Settings settings_of(const config::BrokerConfig& config, std::string cluster_id,
                     std::vector<metadata::TopicRule> topic_rules, const LinkPolicy& links) {
  Settings settings{
      .node_id = config.node_id,
      .combined = config.combined(),
      .cluster_id = std::move(cluster_id),
      .inter_broker_listener = config.network.inter_broker_listener,
      .layers = config.layers,
      .topics = config.topics,
      .controller = config.controller,
      .idle_interval_max = config.metadata_log.idle_interval_max,
      .voters = {},
      .kraft_version = config.quorum.voters.empty() ? std::int16_t{1} : std::int16_t{0}};
  settings.acls_max = config.access.acls_max;
  settings.tokens = config.tokens;
  settings.audit = config.access.audit;
  settings.topic_rules = std::move(topic_rules);
  settings.links = &links;
  for (const auto& voter : config.quorum.voters) settings.voters.push_back(voter.id);
  return settings;
}

Controller::Controller(Settings settings)
    : settings_(std::move(settings)),
      state_(std::make_shared<const State>()),
      sessions_(as_duration(settings_.controller.broker_session_timeout),
                kafka_session_timeout(settings_)) {}

Controller::~Controller() = default;

View Controller::view() const {
  return {*state_, settings_, sessions_, callers_room_, &full_limits_};
}

const metadata::Image& Controller::image() const { return state_->image; }

base::Offset Controller::last_offset() const { return state_->last_offset; }

std::int64_t Controller::stored_bytes() const { return state_->used_bytes(); }

std::int64_t Controller::stored_bytes_max() const {
  return view().settings.controller.metadata_bytes_max;
}

bool Controller::in_transaction() const { return state_->before_transaction != nullptr; }

// --- state ---

std::expected<void, ReplayError> Controller::load(const metadata::Image& image,
                                                  base::Offset last_offset) {
  ASSERT(!active_);
  if (!image.metadata_version()) {
    return std::unexpected(ReplayError{.message = "the snapshot has no metadata.version"});
  }
  state_ = std::make_shared<const State>(state_of(image, last_offset));
  in_flight_.clear();
  committed_end_ = last_offset + 1;
  return {};
}

std::expected<void, ReplayError> Controller::replay(std::span<const metadata::Record> records,
                                                    base::Offset base_offset) {
  if (records.empty()) return {};
  auto next = apply(*state_, records, base_offset);
  if (!next) return std::unexpected(next.error());
  const base::Offset end = next->last_offset + 1;
  if (active_) in_flight_.push_back({.end = end, .before = state_});
  state_ = std::make_shared<const State>(std::move(*next));
  for (const metadata::Record& record : records) {
    if (const auto* no_op = std::get_if<wire::NoOpRecord>(&record.record)) {
      disk_progress_.replay(*no_op, state_->image);
    } else if (!std::holds_alternative<wire::PartitionChangeRecord>(record.record)) {
      level_checked_ = false;
    }
  }
  // Who changes that setting has partitions offline, and should not wait for the next look.
  if (active_ && std::ranges::any_of(records, sets_unclean_election)) next_unclean_ = {};
  return {};
}

void Controller::committed(base::Offset end) {
  committed_end_ = std::max(committed_end_, end);
  while (!in_flight_.empty() && in_flight_.front().end <= committed_end_) in_flight_.pop_front();
}

// --- leadership ---

std::optional<std::string> Controller::why_refused(
    std::span<const metadata::Record> bootstrap) const {
  // What stands only in an open transaction will be undone.
  const State& settled = state_->before_transaction ? *state_->before_transaction : *state_;
  if (const auto version = settled.image.metadata_version()) {
    if (auto why = metadata::why_refused(metadata::kMetadataVersionFeature, version->level())) {
      return why;
    }
    for (const auto& [name, level] : settled.image.features()) {
      if (auto why = metadata::why_refused(name, level)) return why;
    }
    return std::nullopt;
  }
  for (const metadata::Record& record : bootstrap) {
    const auto* level = std::get_if<wire::FeatureLevelRecord>(&record.record);
    if (level == nullptr) continue;
    if (auto why = metadata::why_refused(level->name, level->feature_level)) return why;
  }
  return std::nullopt;
}

Upkeep Controller::activate(const Context& context, std::span<const metadata::Record> bootstrap) {
  ASSERT(!active_);
  active_ = true;
  for (const auto& [id, broker] : state_->image.brokers()) {
    if (broker.fenced) continue;
    sessions_.assume(id, broker.epoch, metadata::runs_kafka(broker.features), context.now);
  }
  const auto& timing = settings_.controller;
  next_rebalance_ = timing.auto_leader_rebalance
                        ? context.now + as_duration(timing.leader_imbalance_check_interval)
                        : base::kNever;
  next_unclean_ = context.now + as_duration(timing.unclean_election_interval);
  next_no_op_ = settings_.idle_interval_max.count() > 0
                    ? context.now + as_duration(settings_.idle_interval_max)
                    : base::kNever;
  tokens_redated_ = false;
  level_checked_ = false;
  next_token_sweep_ = settings_.tokens.secret.empty()
                          ? base::kNever
                          : context.now + as_duration(settings_.tokens.sweep_interval);
  return activation(view(), bootstrap);
}

void Controller::deactivate() {
  if (!in_flight_.empty()) state_ = in_flight_.front().before;
  in_flight_.clear();
  sessions_.clear();
  active_ = false;
}

void Controller::set_voters(std::vector<base::BrokerId> voters, std::int16_t kraft_version) {
  settings_.voters = std::move(voters);
  settings_.kraft_version = kraft_version;
  level_checked_ = false;
}

// --- decisions ---

std::unique_ptr<const Controller> Controller::frozen() const {
  auto copy = std::make_unique<Controller>(settings_);
  copy->state_ = state_;
  copy->active_ = active_;
  copy->sessions_ = sessions_;
  copy->disk_progress_ = disk_progress_;
  return copy;
}

std::vector<metadata::Record> Controller::fence(base::BrokerId broker) const {
  const metadata::BrokerRegistration* registration = image().broker(broker);
  ASSERT(active_ && registration != nullptr);
  return fence_broker(view(), *registration);
}

std::optional<wire::BrokerHeartbeatResponse> Controller::plain_response(
    const wire::BrokerHeartbeatRequest& request) const {
  ASSERT(active_);
  if (may_move_leaders(view(), request)) return std::nullopt;
  auto decision = heartbeat(view(), request);
  if (!decision.records.empty() || decision.response.error_code != wire::ErrorCode::kNone) {
    return std::nullopt;
  }
  return std::move(decision.response);
}

Decision<wire::BrokerRegistrationResponse> Controller::decide(
    const Context& context, const wire::BrokerRegistrationRequest& request) const {
  ASSERT(active_);
  return with_own_level(view(), register_broker(view(), context, disk_progress_, request));
}
Decision<wire::BrokerHeartbeatResponse> Controller::decide(
    const Context&, const wire::BrokerHeartbeatRequest& request) const {
  ASSERT(active_);
  return heartbeat(view(), request);
}
Decision<wire::ControllerRegistrationResponse> Controller::decide(
    const Context&, const wire::ControllerRegistrationRequest& request) const {
  ASSERT(active_);
  return with_own_level(view(), register_controller(view(), request));
}
Decision<wire::UnregisterBrokerResponse> Controller::decide(
    const Context&, const wire::UnregisterBrokerRequest& request) const {
  ASSERT(active_);
  return unregister_broker(view(), request);
}
Decision<wire::UnregisterControllerResponse> Controller::decide(
    const Context&, const wire::UnregisterControllerRequest& request) const {
  ASSERT(active_);
  return unregister_controller(view(), request);
}
Decision<wire::CreateTopicsResponse> Controller::decide(
    const Context& context, const wire::CreateTopicsRequest& request) const {
  ASSERT(active_);
  return with_own_level(view(),
                        create_topics(view().dry_run_if(request.validate_only), context, request));
}
Decision<wire::ChangeLinksResponse> Controller::decide(
    const Context& context, const wire::ChangeLinksRequest& request) const {
  ASSERT(active_);
  const View deciding = view().dry_run_if(std::ranges::all_of(
      request.changes, [](const auto& change) { return change.validate_only; }));
  return with_own_level(view(),
                        with_debt_notes(view(), context, change_links(deciding, context, request)));
}
Decision<wire::DeleteTopicsResponse> Controller::decide(
    const Context& context, const wire::DeleteTopicsRequest& request) const {
  ASSERT(active_);
  return with_own_level(view(),
                        with_debt_notes(view(), context, delete_topics(view(), context, request)));
}
Decision<wire::CreatePartitionsResponse> Controller::decide(
    const Context& context, const wire::CreatePartitionsRequest& request) const {
  ASSERT(active_);
  return create_partitions(view().dry_run_if(request.validate_only), context, request);
}
Decision<wire::IncrementalAlterConfigsResponse> Controller::decide(
    const Context& context, const wire::IncrementalAlterConfigsRequest& request) const {
  ASSERT(active_);
  return with_own_level(
      view(), with_debt_notes(view(), context,
                              incremental_alter_configs(view().dry_run_if(request.validate_only),
                                                        context, request)));
}
Decision<wire::AlterConfigsResponse> Controller::decide(
    const Context& context, const wire::AlterConfigsRequest& request) const {
  ASSERT(active_);
  return with_own_level(
      view(),
      with_debt_notes(view(), context,
                      alter_configs(view().dry_run_if(request.validate_only), context, request)));
}
Decision<wire::AlterUserScramCredentialsResponse> Controller::decide(
    const Context&, const wire::AlterUserScramCredentialsRequest& request) const {
  ASSERT(active_);
  return alter_scram_users(view(), request);
}
Decision<wire::CreateDelegationTokenResponse> Controller::decide(
    const Context& context, const SentBy<wire::CreateDelegationTokenRequest>& request) const {
  ASSERT(active_);
  return create_token(view(), context, request);
}
Decision<wire::RenewDelegationTokenResponse> Controller::decide(
    const Context& context, const SentBy<wire::RenewDelegationTokenRequest>& request) const {
  ASSERT(active_);
  return renew_token(view(), context, token_digests_, request);
}
Decision<wire::ExpireDelegationTokenResponse> Controller::decide(
    const Context& context, const SentBy<wire::ExpireDelegationTokenRequest>& request) const {
  ASSERT(active_);
  return expire_token(view(), context, token_digests_, request);
}
Decision<wire::CreateAclsResponse> Controller::decide(
    const Context& context, const wire::CreateAclsRequest& request) const {
  ASSERT(active_);
  return create_acls(view(), context, request);
}
Decision<wire::DeleteAclsResponse> Controller::decide(
    const Context&, const wire::DeleteAclsRequest& request) const {
  ASSERT(active_);
  return delete_acls(view(), request);
}
Decision<wire::AlterPartitionResponse> Controller::decide(
    const Context&, const wire::AlterPartitionRequest& request) const {
  ASSERT(active_);
  return alter_partition(view(), request);
}
Decision<wire::AssignReplicasToDirsResponse> Controller::decide(
    const Context&, const wire::AssignReplicasToDirsRequest& request) const {
  ASSERT(active_);
  return assign_replicas_to_dirs(view(), request);
}
Decision<wire::ElectLeadersResponse> Controller::decide(
    const Context&, const wire::ElectLeadersRequest& request) const {
  ASSERT(active_);
  return elect_leaders(view(), request);
}
Decision<wire::AlterPartitionReassignmentsResponse> Controller::decide(
    const Context&, const wire::AlterPartitionReassignmentsRequest& request) const {
  ASSERT(active_);
  return alter_reassignments(view(), request);
}
Decision<wire::ListPartitionReassignmentsResponse> Controller::decide(
    const Context&, const wire::ListPartitionReassignmentsRequest& request) const {
  ASSERT(active_);
  return list_reassignments(view(), request);
}
Decision<wire::AlterClientQuotasResponse> Controller::decide(
    const Context&, const wire::AlterClientQuotasRequest& request) const {
  ASSERT(active_);
  return alter_client_quotas(view().dry_run_if(request.validate_only), request);
}
Decision<wire::AllocateProducerIdsResponse> Controller::decide(
    const Context& context, const wire::AllocateProducerIdsRequest& request) const {
  ASSERT(active_);
  return allocate_producer_ids(view(), context, request);
}
Decision<wire::UpdateFeaturesResponse> Controller::decide(
    const Context&, const wire::UpdateFeaturesRequest& request) const {
  ASSERT(active_);
  return update_features(view(), request);
}

// --- soft state ---

void Controller::heard(const wire::BrokerHeartbeatRequest& request, base::Instant now) {
  const auto* broker = state_->image.broker(request.broker_id);
  if (!active_ || broker == nullptr || broker->epoch != request.broker_epoch) return;
  if (metadata::runs_old_release(broker->features)) return;
  // After a restore of the controllers a broker may have more than this log. It has to give that
  // up, and each later crash would then pass for a restore.
  if (const auto report = wire::disk_report_in(request.unknown_tags);
      report && report->metadata_end <= last_offset() + 1) {
    disk_progress_.note(request.broker_id, *report);
  }
  sessions_.touch(request.broker_id,
                  {.epoch = request.broker_epoch,
                   .last_contact = now,
                   .metadata_offset = request.current_metadata_offset,
                   .heard = true,
                   .stopping = request.want_shut_down,
                   .own = settings_.combined && request.broker_id == settings_.node_id,
                   .kafka = metadata::runs_kafka(broker->features),
                   .disk_stall = wire::duration_in(request.unknown_tags, wire::kDiskStallTag)});
}

void Controller::died(base::BrokerId broker, base::BrokerEpoch epoch) {
  if (active_) sessions_.end(broker, epoch);
}

void Controller::stalled(base::Instant now) { sessions_.spare(now); }

Upkeep Controller::tick(const Context& context) {
  ASSERT(active_);
  Upkeep upkeep;
  std::vector<base::BrokerId> unfenced;
  for (const auto& [id, broker] : state_->image.brokers()) {
    if (!broker.fenced) unfenced.push_back(id);
  }
  sessions_.extend_if_most_are_late(unfenced, context.now);
  for (const auto& [id, broker] : state_->image.brokers()) {
    if (broker.fenced || sessions_.valid(id, broker.epoch, context.now)) continue;
    // One at a time, so that the next decision sees what this one did.
    if (context.defers_fencing) upkeep.to_fence = id;
    if (!upkeep.to_fence) upkeep.records = fence(id);
    const Sessions::Session* session = sessions_.find(id);
    const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(
        sessions_.timeout_of({.kafka = metadata::runs_kafka(broker.features)}));
    upkeep.note =
        "fences broker " + std::to_string(id.value()) + " at epoch " +
        std::to_string(broker.epoch.value()) + ": " +
        (session != nullptr && session->died
             ? "its listener has closed and refuses connections"
             : "nothing was heard from it for " + std::to_string(timeout.count()) + " ms");
    sessions_.forget(id);
    return upkeep;
  }
  if (Upkeep level = tend_level(); !level.note.empty()) return level;
  const auto& timing = settings_.controller;
  if (context.now >= next_rebalance_) {
    upkeep.records = rebalance_leaders(view(), kElectionsInTickMax);
    if (upkeep.records.size() < kElectionsInTickMax) {
      next_rebalance_ = context.now + as_duration(timing.leader_imbalance_check_interval);
    }
    if (!upkeep.records.empty()) {
      upkeep.note = "moves " + base::counted(upkeep.records.size(), "leadership") +
                    " back to preferred replicas";
      return upkeep;
    }
  }
  if (context.now >= next_unclean_) {
    upkeep.records = elect_unclean_leaders(view(), kElectionsInTickMax);
    if (upkeep.records.size() < kElectionsInTickMax) {
      next_unclean_ = context.now + as_duration(timing.unclean_election_interval);
    }
    if (!upkeep.records.empty()) {
      upkeep.note = "elects " +
                    base::counted(upkeep.records.size(), "leader that is", "leaders that are") +
                    " not in sync, since nobody else is there";
      return upkeep;
    }
  }
  if (Upkeep tokens = tend_tokens(context); !tokens.records.empty()) return tokens;
  if (context.now >= next_no_op_) {
    next_no_op_ = context.now + as_duration(settings_.idle_interval_max);
    wire::NoOpRecord no_op;
    if (context.now >= next_disk_progress_ && state_->image.brokers().size() > 1) {
      next_disk_progress_ = context.now + kDiskProgressInterval;
      disk_progress_.write_to(no_op);
    }
    upkeep.records.push_back({.record = std::move(no_op), .version = 0});
  }
  return upkeep;
}

Upkeep Controller::tend_level() {
  if (level_checked_) return {};
  Upkeep upkeep = raise_stored_level(view());
  level_checked_ = upkeep.records.empty();
  const bool is_news = std::exchange(level_note_, upkeep.note) != upkeep.note;
  return is_news || !upkeep.records.empty() ? upkeep : Upkeep();
}

Upkeep Controller::tend_tokens(const Context& context) {
  Upkeep upkeep;
  if (context.time_agreed && !tokens_redated_) {
    upkeep.records = redate_tokens(view(), context.wall_now);
  }
  tokens_redated_ = context.time_agreed && upkeep.records.empty();
  if (!upkeep.records.empty()) {
    upkeep.note = "dates back " +
                  base::counted(upkeep.records.size(), "token that was", "tokens that were") +
                  " issued by a clock that was ahead";
  } else if (context.now >= next_token_sweep_) {
    upkeep.records = sweep_tokens(view(), context.wall_now - context.doubt.count());
    if (upkeep.records.size() < kRecordsInDecisionMax) {
      next_token_sweep_ = context.now + as_duration(settings_.tokens.sweep_interval);
    }
    upkeep.note = "removes " + base::counted(upkeep.records.size(), "expired token");
  }
  return upkeep;
}

base::Instant Controller::wake_at() const {
  if (!active_) return base::kNever;
  base::Instant at = std::min({next_rebalance_, next_unclean_, next_no_op_, next_token_sweep_});
  for (const auto& [id, broker] : state_->image.brokers()) {
    if (!broker.fenced) at = std::min(at, sessions_.expires_at(id));
  }
  return at;
}

}  // namespace moldau::controller
