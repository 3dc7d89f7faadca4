// The task that follows the log, and keeps the record of the highest id.
#include "registry_host/registry_leader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "metadata/era_of.h"
#include "metadata/schemas_topic.h"
#include "record/builder.h"
#include "replication/replica_manager.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kRegistryReadBytes = std::size_t{256} << 10;
constexpr base::Duration kRegistryReloadPause = std::chrono::seconds(5);
constexpr base::Duration kIdsRecordPause = std::chrono::milliseconds(500);

class RegistryLeaders final : public PartitionFeature {
 public:
  RegistryLeaders(ReplicaManager& replicas, std::shared_ptr<RegistryStatus> status)
      : replicas_(&replicas), status_(std::move(status)) {}

  void configure(Partition& partition) override {
    if (partition.topic().view() != metadata::kSchemasTopic ||
        partition.id().partition != base::PartitionIndex(0) ||
        partition.attached<RegistryLeader>() != nullptr) {
      return;
    }
    partition.attach(std::make_unique<RegistryLeader>(*replicas_, partition, status_));
  }

 private:
  ReplicaManager* replicas_;
  std::shared_ptr<RegistryStatus> status_;
};

// The record of the skip is the first of the new epoch, so each restore and each era skips once.
bool ends_in_earlier_era(const Partition& partition, const metadata::Image& image) {
  const storage::Log& log = *partition.log();
  const base::LeaderEpoch era = metadata::era_epoch_of(image);
  const base::LeaderEpoch fork(partition.config().fork_epoch);
  // The history that was lost may have had another topic of this name.
  if (log.end_offset() == base::Offset(0)) return std::max(era, fork) > base::LeaderEpoch(0);
  const base::LeaderEpoch now = partition.replica()->leader_epoch();
  const base::LeaderEpoch last = log.epoch_for_offset(log.end_offset() - 1).value_or(now);
  return config::begins_between(era, last, now) || config::begins_between(fork, last, now);
}

}  // namespace

std::unique_ptr<PartitionFeature> make_registry_leaders(ReplicaManager& replicas,
                                                        std::shared_ptr<RegistryStatus> status) {
  return std::make_unique<RegistryLeaders>(replicas, std::move(status));
}

RegistryLeader::RegistryLeader(ReplicaManager& replicas, Partition& partition,
                               std::shared_ptr<RegistryStatus> status)
    : replicas_(&replicas),
      partition_(&partition),
      status_(std::move(status)),
      link_step_(partition.config().link.step),
      changed_(replicas.loop()),
      progress_(replicas.loop()),
      readers_(replicas.loop(), kHeavyCallsMax),
      heavy_turns_(replicas.loop(), kHeavyCallsMax, kHeavyCallsMax),
      changing_(replicas.loop()) {}

bool RegistryLeader::leads() const {
  return partition_->live() && partition_->is_leader() &&
         partition_->check_read(base::kNoLeaderEpoch) == wire::ErrorCode::kNone;
}

void RegistryLeader::setup_changed() {
  // A link's step may cut off committed records.
  const std::int64_t step = partition_->config().link.step;
  if (std::exchange(link_step_, step) != step || !leads()) begin_term();
  changed_.notify_all();
  start();
}

void RegistryLeader::role_changed() {
  const ImagePtr image = replicas_->image();
  const metadata::Topic* topic = image->topic(partition_->id().topic_id);
  const auto* now = topic == nullptr ? nullptr : topic->partitions.find(partition_->id().partition);
  // An only replica is elected in this way after each crash, too. It is empty after a wipe.
  if (now != nullptr && partition_->is_leader() &&
      now->leader_recovery_state == metadata::LeaderRecoveryState::kRecovering &&
      (now->replicas.size() > 1 || partition_->replica()->log_end() == base::Offset(0))) {
    elected_uncleanly_ = true;
    skipped_to_ = 0;
  }
  begin_term();
  start();
}

void RegistryLeader::begin_term() {
  ++term_;
  replayed_ = base::kNoOffset;
  changed_.notify_all();
  progress_.notify_all();
}

void RegistryLeader::start() {
  if (running_ || !leads() || !metadata::registry_is_on(*replicas_->image())) return;
  running_ = true;
  replicas_->spawn(run(std::make_unique<Partition::Use>(*partition_)));
}

rt::Task<> RegistryLeader::run(std::unique_ptr<Partition::Use> use) {
  rt::Loop& loop = replicas_->loop();
  while (leads()) {
    const std::uint64_t term = term_;
    const auto followed = co_await follow(term);
    replayed_ = base::kNoOffset;
    state_.reset();
    status_->loaded = false;
    if (followed || !lasts(term)) continue;
    if (std::exchange(load_error_, followed.error()) != followed.error()) {
      LOG_ERROR(loop.log(), "registry", "the schema registry cannot read {topic}: {error}",
                partition_->topic(), load_error_);
    }
    status_->problem.store(
        std::make_shared<const std::string>("it cannot be read: " + load_error_));
    progress_.notify_all();
    const base::Instant until = loop.now() + kRegistryReloadPause;
    while (lasts(term) && loop.now() < until) co_await changed_.wait(until);
  }
  load_error_.clear();
  status_->problem.store(nullptr);
  running_ = false;
  progress_.notify_all();
  use.reset();
}

rt::Task<std::expected<void, std::string>> RegistryLeader::follow(std::uint64_t term) {
  storage::Log& log = *partition_->log();
  const auto prepared = co_await log.prepare();
  if (!prepared) co_return std::unexpected(prepared.error().message);
  co_await consult_witness();
  if (!lasts(term)) co_return {};
  state_ = std::make_shared<registry::State>();
  base::Offset at = log.log_start_offset();
  while (lasts(term)) {
    const base::Offset end = partition_->replica()->high_watermark();
    if (at < log.log_start_offset() || at > partition_->replica()->log_end()) break;
    if (at < end) {
      static_cast<void>(co_await readers_.acquire(kHeavyCallsMax));
      state_->remember(std::exchange(learned_, {}));
      std::expected<void, std::string> read;
      if (lasts(term)) {
        read = co_await replay_range(replicas_, partition_, this, at, end, kRegistryReadBytes);
      }
      readers_.release(kHeavyCallsMax);
      CO_TRY(std::move(read));
      if (!lasts(term)) break;
      at = end;
    }
    // Before a response tells of the id.
    co_await note_replayed_ids();
    if (!lasts(term)) break;
    replayed_ = at;
    load_error_.clear();
    // A log that has a record of its own no longer goes on from the store.
    const bool defers =
        may_be_behind_store() && !change_waits_ && seen_.risk == IdsSeen::IdRisk::kCopied;
    if (at == partition_->replica()->log_end() && ids_need_record() && !defers) record_ids();
    report();
    progress_.notify_all();
    if (!lasts(term) || at < partition_->replica()->high_watermark()) continue;
    co_await changed_.wait(ids_need_record() ? replicas_->loop().now() + kIdsRecordPause
                                             : base::kNever);
  }
  co_return {};
}

rt::Task<> RegistryLeader::consult_witness() {
  IdWitness& witness = status_->witness;
  seen_ = co_await rt::call(replicas_->loop(), witness.loop(), witness.seen());
  if (!std::exchange(elected_uncleanly_, false)) co_return;
  // The skip may have to wait for other replicas, and this broker may restart meanwhile.
  co_await tell_witness({.highest = seen_.highest, .risk = IdsSeen::IdRisk::kUncleanElection});
}

rt::Task<> RegistryLeader::tell_witness(IdsSeen seen) {
  if (std::exchange(seen_, seen) == seen) co_return;
  IdWitness& witness = status_->witness;
  co_await rt::call(replicas_->loop(), witness.loop(), witness.note(seen));
}

rt::Task<> RegistryLeader::note_replayed_ids() {
  const std::int32_t highest = state_->ids().highest;
  const bool has_skipped = skipped_to_ > 0 && highest >= skipped_to_;
  co_await tell_witness({.highest = std::max(seen_.highest, highest),
                         .risk = has_skipped ? IdsSeen::IdRisk::kNone : seen_.risk});
}

std::expected<void, std::string> RegistryLeader::replay(const coord::LoadedRecord& loaded) {
  const auto& [key, value] = loaded.record;
  state_->replay(key.text(), value ? std::optional(value->text()) : std::nullopt);
  return {};
}

void RegistryLeader::report() {
  status_->subjects = state_->subjects().size();
  status_->versions = state_->version_count();
  status_->bytes = state_->bytes();
  status_->passed_over = state_->passed_over();
  status_->loaded = true;
  std::string problem = misfit();
  if (problem.empty() && state_->bytes() > status_->bytes_max - (status_->bytes_max / 100)) {
    problem = "It has used up its memory. Delete unused subjects permanently.";
  }
  status_->problem.store(problem.empty() ? nullptr : std::make_shared<const std::string>(problem));
}

std::string RegistryLeader::misfit() const {
  const config::TopicConfig& config = partition_->config();
  const ImagePtr image = replicas_->image();
  const metadata::Topic* topic = image->topic(partition_->id().topic_id);
  if (topic != nullptr && topic->partitions.size() > 1) {
    return "The topic _schemas has more than one partition, and the registry reads only the first. "
           "Copy the records into a topic of that name with one partition.";
  }
  if (config.link.merged) {
    return "The topic _schemas is merged with other regions, which could give one id to different "
           "schemas. Take it out of the link, and mirror it.";
  }
  if (!config.cleanup_compact || config.cleanup_delete) {
    return "The topic _schemas would lose old schemas. Run moldau config set topic _schemas "
           "cleanup.policy=compact.";
  }
  return {};
}

std::string RegistryLeader::read_only() const {
  const config::LinkState link = partition_->config().link.state;
  if (link != config::LinkState::kOpen) {
    return "The registry is read-only, because a link has _schemas in the state " +
           std::string(to_string(link)) +
           ". Change schemas in the cluster that writes the topic, or promote it here.";
  }
  if (!metadata::registry_is_on(*replicas_->image())) return "The registry has been turned off.";
  return misfit();
}

// The term of a topic that has been promoted ends in its step.
std::string RegistryLeader::promotion() const {
  const ImagePtr image = replicas_->image();
  const std::string_view term =
      config::text_at(image->configs(metadata::ResourceType::kTopic, metadata::kSchemasTopic),
                      config::kLinkTermKey);
  return term.contains('/') ? std::string(term) : std::string();
}

// It counts only when the whole log is replayed.
std::string_view RegistryLeader::reason_to_skip() const {
  const std::string promoted = promotion();
  if (!promoted.empty() && promoted != state_->ids().promotion) return "was promoted from a mirror";
  if (seen_.risk == IdsSeen::IdRisk::kUncleanElection) return "had an unclean election";
  if (seen_.risk == IdsSeen::IdRisk::kCopied) {
    return "is led by a broker whose files look restored or copied";
  }
  if (ends_in_earlier_era(*partition_, *replicas_->image()))
    return "was restored, or has gone back";
  if (seen_.highest > state_->ids().highest) return "ends below an id that this broker has seen";
  const bool has_skipped = skipped_to_ > 0 && state_->ids().highest >= skipped_to_;
  if (change_waits_ && !has_skipped && may_be_behind_store()) {
    return "has not been compared with the store since this broker's start";
  }
  return {};
}

// Only the store shows that the disks are an older snapshot.
bool RegistryLeader::may_be_behind_store() const {
  const RemoteStorage* remote = replicas_->remote_storage();
  return remote != nullptr && remote->awaits_comparison() && metadata::era_of(*replicas_->image());
}

bool RegistryLeader::ids_need_record() const {
  return read_only().empty() && (state_->ids_unsaved() || !reason_to_skip().empty());
}

void RegistryLeader::record_ids() {
  registry::IdsValue ids = state_->ids();
  const std::string_view reason = reason_to_skip();
  const bool skips = !reason.empty();
  if (std::string promoted = promotion(); !promoted.empty()) ids.promotion = std::move(promoted);
  ids.highest = std::max(ids.highest, seen_.highest);
  rt::Loop& loop = replicas_->loop();
  if (skips) ids = registry::after_skip(std::move(ids), loop.rng().next());
  if (!append({ids.record()}) || !skips) return;
  skipped_to_ = ids.highest;
  ++status_->skips;
  LOG_WARN(loop.log(), "registry",
           "{topic} {event}, so it may lack the newest schemas; the registry skips the ids after "
           "{known} up to {highest}. Records with such an id cannot be decoded until you import "
           "their schema",
           partition_->topic(), reason, state_->ids().highest, ids.highest);
}

std::expected<base::Offset, wire::ErrorCode> RegistryLeader::append(
    const std::vector<registry::Record>& records) {
  if (!replicas_->log_store().has_room()) return std::unexpected(wire::ErrorCode::kRequestTimedOut);
  record::BatchBuilder builder(
      {.compression = {},
       .size_max = static_cast<std::size_t>(partition_->config().message_bytes_max)});
  for (const registry::Record& one : records) {
    record::NewRecord added{.timestamp = replicas_->loop().wall_now(),
                            .key = base::as_bytes(one.key),
                            .value = {},
                            .headers = {}};
    if (one.value) added.value = base::as_bytes(*one.value);
    if (!builder.add(added)) return std::unexpected(wire::ErrorCode::kMessageTooLarge);
  }
  auto batch = builder.finish(replicas_->codec_contexts());
  if (!batch) return std::unexpected(wire::ErrorCode::kMessageTooLarge);
  return partition_->append_own(std::move(*batch));
}

}  // namespace moldau::broker
