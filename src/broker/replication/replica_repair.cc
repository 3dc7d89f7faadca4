// What a replica does when its own disk lets it down and other replicas exist. It tells the
// controller that its directory is offline, which takes the leadership from it and takes it out of
// the ISR. Only then does it take a role again, so whatever it has lost, it has lost in an old
// leader epoch. It fills its holes from the other replicas (hole_filler.h), and truncates only when
// the leader cannot fill them. PartitionHost::follow() names the real directory again.
#include "replication/replica_repair.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "base/planted.h"
#include "base/text.h"
#include "metadata/withdrawn_directory.h"
#include "replica/repair.h"
#include "replication/hole_filler.h"
#include "replication/kafka_controllers.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kRepairLook = std::chrono::milliseconds(100);
constexpr base::Duration kAskAgainAfter = std::chrono::milliseconds(500);
// After a filling that failed, for want of space perhaps.
constexpr base::Duration kFillAgainAfter = std::chrono::seconds(5);
// A replica on a running broker may still be loading its log. Until then no consumer skips records.
constexpr base::Duration kResponseWaitMax = std::chrono::seconds(5);
// With doubling pauses these outlast a request's timeout.
constexpr int kReturnReportsMax = 10;

void log_wait_for_copy(rt::Loop& loop, const Partition& partition,
                       const replica::RepairFacts& facts) {
  const std::string brokers =
      base::join(replica::other_candidates(facts), ",", &base::BrokerId::value);
  const std::string selection = "--topic " + partition.topic().value() + " --partition " +
                                std::to_string(partition.id().partition.value()) + " --without " +
                                brokers;
  LOG_ERROR(loop.log(), "replication",
            "{topic}-{partition} has no leader: this replica has lost records, and waits for the "
            "eligible replica on broker {brokers}. Bring that back, or give up the records with "
            "`moldau cluster elect {selection}`",
            partition.topic(), partition.id().partition, brokers, selection);
  loop.mark("damaged replica waits for a copy");
}

std::string loss_text(base::Offset from) {
  return "its log has lost records from offset " + std::to_string(from.value()) + " on";
}

// The controller ignores a report of the directory that it has on record.
base::DirectoryId other_offline_directory(const base::DirectoryId& recorded,
                                          const storage::Log& log) {
  const base::DirectoryId withdrawn = metadata::withdrawn_from(log.directory_id());
  return recorded == withdrawn ? base::kDirectoryLost : withdrawn;
}

// The store may have the records of missing files.
rt::Task<base::Offset> readable_start(storage::Log* log) {
  const base::Offset local = log->local_log_start_offset();
  if (local == log->log_start_offset()) co_return local;
  const auto read = co_await log->read({.from = local - 1, .upto = local, .bytes_max = 1});
  co_return read && !read->batches.empty() ? log->log_start_offset() : local;
}

}  // namespace

struct ReplicaRepair::Repair {
  base::Instant since;
  base::Instant waits_until;  // for responses
  bool wait_logged = false;
  std::optional<storage::Holes> holes;  // nothing: the log has changed
  std::size_t losses = 0;               // when they were found
  std::map<base::BrokerId, FillOutcome> asked;
  base::LeaderEpoch asked_in{-1};
  base::Instant asks_from;
  base::Instant fills_from;
  base::Offset start{0};  // of a log whose first files are missing

  // After look_for_holes() has yielded true.
  [[nodiscard]] const storage::Holes& found() const {
    ASSERT(holes.has_value());
    return *holes;
  }

  // A filling that failed because it met more damage is repeated at once.
  [[nodiscard]] bool is_put_off(const storage::Log& log, base::Instant now) const {
    return now < fills_from && losses == log.loss_count();
  }

  // Those that have no record that this log lacks.
  [[nodiscard]] std::vector<base::BrokerId> exhausted() const {
    std::vector<base::BrokerId> ids;
    for (const auto& [id, outcome] : asked) {
      if (outcome.kind != FillOutcome::Kind::kAsked || !holes || holes->unplaced) continue;
      if (holes->missing_from && outcome.log_start < start) continue;
      // That replica waits for this one, which has lost nothing at its end.
      const bool starts_later =
          holes->missing_from && holes->all.empty() && outcome.log_start > start;
      if (!outcome.has_more || starts_later) ids.push_back(id);
    }
    return ids;
  }

  [[nodiscard]] bool awaits_response(ReplicaManager& replicas) const {
    const auto is_silent = [&](const auto& one) {
      return one.second.kind == FillOutcome::Kind::kNoResponse &&
             replicas.brokers().locate(one.first);
    };
    return replicas.loop().now() < waits_until && std::ranges::any_of(asked, is_silent);
  }
};

std::vector<base::BrokerId> ReplicaRepair::other_replicas() const {
  const ImagePtr image = replicas()->image();
  const metadata::Partition* registration = image->partition(partition().id());
  if (registration == nullptr) return {};
  std::vector<base::BrokerId> others = registration->replicas.to_vector();
  std::erase(others, replicas()->node_id());
  return others;
}

bool ReplicaRepair::withdrawn() const { return state().withdrawn(); }

bool ReplicaRepair::may_withdraw() const {
  if (base::planted(base::PlantedBug::kDamagedReplicaStays)) return false;
  const auto version = replicas()->image()->metadata_version();
  return replicated() && partition().replica() != nullptr && version &&
         version->directory_assignment();
}

void ReplicaRepair::append_failed(const storage::Error& error) {
  if (error.code != storage::ErrorCode::kKafkaStorageError || error.offline) return;
  // A replica without space does not return as a spare one, so the leadership cannot go in circles.
  const bool in_isr = partition().as_follower().in_isr();
  if (in_isr && isr_has_spare_ && may_withdraw()) withdraw(error.message);
}

void ReplicaRepair::check_for_loss(storage::Log& checked) {
  const std::optional<base::Offset> from = checked.lost_from();
  if (from && may_withdraw()) withdraw(loss_text(*from));
  if (from && remote() != nullptr) remote()->log_damaged();
  seek_wanted();
}

bool ReplicaRepair::withdraws_for_loss(const metadata::Partition& registration) {
  const std::optional<base::Offset> from = log()->lost_from();
  if (!from || !may_withdraw()) return false;
  if (leads_with_loss_ && !registration.has_leader()) return false;
  if (leads_with_loss_ && registration.leader == replicas()->node_id()) {
    if (!partition().is_leader()) replicas()->spawn(settle_loss_of(replicas(), partition().id()));
    return false;
  }
  withdraw(loss_text(*from));
  return true;
}

rt::Task<> ReplicaRepair::settle_loss_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || !partition->is_leader()) co_return;
  const Partition::Use use(*partition);
  LOG_ERROR(replicas->loop().log(), "replication",
            "{topic}-{partition} goes on without the records that it has lost: no other replica "
            "is eligible, or the election was unclean. Consumers wait at the gap until every other "
            "replica has responded, so start or replace the brokers that are down",
            partition->topic(), id.partition);
  replicas->loop().mark("last replica leads with a loss");
  // Should this fail, the replica withdraws once more after its next start.
  static_cast<void>(co_await partition->log()->settle_loss());
}

void ReplicaRepair::withdraw(std::string_view cause) {
  if (state().withdrawn() || state().stopped()) return;
  begin_withdrawal();
  leads_with_loss_ = false;
  fence_directory_.reset();
  const ImagePtr image = replicas()->image();
  const metadata::Partition* registration = image->partition(partition().id());
  const bool follows = partition().as_follower().fetcher() != nullptr;
  if (follows && registration != nullptr && replicas()->is_offline(*registration)) {
    fence_directory_ =
        other_offline_directory(registration->directory_of(replicas()->node_id()), *log());
  }
  if (replicated()) {
    LOG_WARN(replicas()->loop().log(), "replication",
             "this replica of {topic}-{partition} leaves the ISR, and another one leads: {error}; "
             "it copies what it lacks as soon as it can",
             partition().topic(), partition().id().partition, cause);
  } else {
    LOG_WARN(replicas()->loop().log(), "replication",
             "the only replica of {topic}-{partition} asks to be elected again: {error}",
             partition().topic(), partition().id().partition, cause);
  }
  replicas()->loop().mark("replica withdrew");
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  replicas()->tell_directory(partition().id(), metadata::withdrawn_from(log()->directory_id()));
  replicas()->spawn(repair_of(replicas(), partition().id()));
}

rt::Task<> ReplicaRepair::repair_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition != nullptr && partition->recovery().repair.withdrawn()) {
    co_await partition->recovery().repair.repair();
  }
}

rt::Task<std::optional<metadata::Partition>> ReplicaRepair::wait_until_offline() {
  while (!state().stopped()) {
    const ImagePtr image = replicas()->image();
    const metadata::Partition* registration = image->partition(partition().id());
    if (registration != nullptr && !state().truncating() && log()->failure() == nullptr &&
        replicas()->is_offline(*registration)) {
      co_return *registration;
    }
    // A log does not tell when it takes records again.
    co_await pause_for(kRepairLook);
  }
  co_return std::nullopt;
}

rt::Task<bool> ReplicaRepair::look_for_holes(Repair* repair) {
  if (repair->losses != log()->loss_count()) {
    repair->asked.clear();
    repair->holes.reset();
    repair->fills_from = now();
  }
  if (!repair->holes) {
    repair->losses = log()->loss_count();
    auto holes = co_await log()->holes();
    if (!holes) repair->fills_from = now() + kFillAgainAfter;
    if (!holes || repair->losses != log()->loss_count()) co_return false;
    repair->holes = std::move(*holes);
  }
  if (repair->found().missing_from) repair->start = co_await readable_start(log());
  co_return repair->losses == log()->loss_count();
}

rt::Task<> ReplicaRepair::fill_from_others(Repair* repair) {
  for (const base::BrokerId other : other_replicas()) {
    if (repair->is_put_off(*log(), now()) || !co_await look_for_holes(repair)) co_return;
    if (!replicas()->brokers().locate(other) || state().stopped()) continue;
    const auto known = repair->asked.find(other);
    if (known != repair->asked.end() && known->second.kind == FillOutcome::Kind::kAsked &&
        !known->second.has_more && known->second.log_start >= repair->start) {
      continue;
    }
    HoleFiller filler(*replicas(), partition(), other, HoleFiller::Mode::kFill);
    const std::uint64_t past = log()->past_changes();
    const FillOutcome outcome = co_await filler.run(repair->found().all);
    repair->asked[other] = outcome;
    if (past != log()->past_changes()) repair->holes.reset();
    if (outcome.found && past == log()->past_changes())
      repair->fills_from = now() + kFillAgainAfter;
  }
  static_cast<void>(co_await look_for_holes(repair));
}

rt::Task<> ReplicaRepair::repair_from_leader(base::BrokerId leader, Repair* repair) {
  if (repair->is_put_off(*log(), now()) || !co_await look_for_holes(repair)) co_return;
  storage::Holes holes = repair->found();
  const base::Offset unplaced = holes.unplaced.value_or(base::Offset(INT64_MAX));
  std::erase_if(holes.all, [&](const storage::Hole& hole) { return hole.from >= unplaced; });
  const std::uint64_t past = log()->past_changes();
  HoleFiller filler(*replicas(), partition(), leader, HoleFiller::Mode::kFromLeader);
  FillOutcome outcome = co_await filler.run(holes.all);
  if (past != log()->past_changes()) repair->holes.reset();
  if (outcome.kind == FillOutcome::Kind::kUnsupported) {
    outcome = {.copy_from = holes.all.empty() ? holes.unplaced : holes.all.front().from};
  }
  // A log has no room before its start, so it takes the leader's earlier records by a whole copy.
  if (holes.missing_from && outcome.log_start < repair->start)
    outcome.copy_from = holes.missing_from;
  if (outcome.kind == FillOutcome::Kind::kFailed) repair->fills_from = now() + kFillAgainAfter;
  if (outcome.kind != FillOutcome::Kind::kAsked || !outcome.leads || state().stopped()) co_return;
  if (outcome.copy_from || holes.unplaced) {
    const base::Offset end = outcome.copy_from.value_or(unplaced);
    repair->holes.reset();
    const auto truncated = co_await truncate_log({.end = end, .for_damage = true});
    if (!truncated) {
      LOG_WARN(replicas()->loop().log(), "replication",
               "{topic}-{partition} cannot drop its damage yet: {error}", partition().topic(),
               partition().id().partition, truncated.error().message);
      repair->fills_from = now() + kFillAgainAfter;
      co_return;
    }
    replicas()->loop().mark("replica dropped its damage");
    // The next look finds what is left: the truncation may have met more damage.
    if (log()->lost_from() < log()->end_offset()) co_return;
  } else {
    // What the leader lacks too, a third replica may have.
    if (!co_await look_for_holes(repair)) co_return;
    const std::size_t losses = repair->losses;
    if (!repair->found().all.empty()) co_await fill_from_others(repair);
    if (losses != log()->loss_count() || !repair->holes) co_return;
  }
  // After a failure the next look finds the loss again.
  static_cast<void>(co_await log()->settle_loss());
}

rt::Task<bool> ReplicaRepair::repair_loss(metadata::Partition registration, Repair* repair) {
  if (!log()->lost_from()) co_return true;
  // Another replica may have led meanwhile.
  if (std::exchange(repair->asked_in, registration.leader_epoch) != registration.leader_epoch) {
    repair->asked.clear();
    repair->asks_from = now();
    repair->waits_until = now() + kResponseWaitMax;
  }
  if (!registration.has_leader()) {
    if (now() < repair->asks_from) co_return false;
    const std::size_t losses = log()->loss_count();
    co_await fill_from_others(repair);
    if (losses != log()->loss_count()) co_return false;
    repair->asks_from = now() + kAskAgainAfter;
    // That took time, and the step has to fit the present metadata.
    const ImagePtr image = replicas()->image();
    const metadata::Partition* present = image->partition(partition().id());
    if (state().stopped() || present == nullptr ||
        present->partition_epoch != registration.partition_epoch) {
      co_return false;
    }
  }
  const base::DirectoryId recorded = registration.directory_of(replicas()->node_id());
  const base::DirectoryId fence = fence_directory_.value_or(recorded);
  const bool is_current = repair->holes && repair->losses == log()->loss_count();
  const replica::RepairFacts facts{
      .self = replicas()->node_id(),
      .has_leader = registration.has_leader(),
      .isr = registration.isr.to_vector(),
      .eligible = registration.eligible_leader_replicas.to_vector(),
      .unclean_election = partition().config().unclean_leader_election,
      .may_be_joining = recorded != fence,
      .exhausted = is_current ? repair->exhausted() : std::vector<base::BrokerId>(),
      .is_filled = is_current && repair->holes->all.empty() && !repair->holes->unplaced &&
                   !repair->holes->missing_from,
      .awaits_response = repair->awaits_response(*replicas())};
  switch (replica::next_repair_step(facts)) {
    case replica::RepairStep::kWaitForCopy:
      if (!std::exchange(repair->wait_logged, true)) {
        log_wait_for_copy(replicas()->loop(), partition(), facts);
      }
      co_return false;
    case replica::RepairStep::kAskAgain:
      co_return false;
    case replica::RepairStep::kGoOnWhole:
      static_cast<void>(co_await log()->settle_loss());
      co_return false;
    case replica::RepairStep::kLeadWithLoss:
      leads_with_loss_ = true;
      co_return true;
    case replica::RepairStep::kLeaveIsr:
      replicas()->tell_directory(partition().id(), metadata::withdrawn_from(log()->directory_id()));
      co_return false;
    case replica::RepairStep::kLeaveElr:
      replicas()->tell_directory(partition().id(), other_offline_directory(recorded, *log()));
      co_return false;
    case replica::RepairStep::kFenceJoin:
      replicas()->tell_directory(partition().id(), fence);
      co_return false;
    case replica::RepairStep::kCopyFromLeader:
      co_await repair_from_leader(registration.leader, repair);
      break;
  }
  co_return false;
}

// A controller of Apache Kafka elects by the directories from before a report. So it records the
// replica's return and leaves the partition without a leader, until it hears the same again.
// A report that is made while the first one awaits its response is not sent, so it takes several.
rt::Task<> ReplicaRepair::repeat_return_for_kafka() {
  int reports = 0;
  base::Instant due = replicas()->loop().now();
  while (!state().stopped() && !state().withdrawn() && !partition().as_leader().handed_over()) {
    const ImagePtr image = replicas()->image();
    const metadata::Partition* registration = image->partition(partition().id());
    if (registration == nullptr || registration->has_leader() || log() == nullptr ||
        !registration->replicas.contains(replicas()->node_id()) ||
        !has_controller_of_kafka(*image)) {
      co_return;
    }
    if (!replicas()->is_offline(*registration) && replicas()->loop().now() >= due) {
      replicas()->tell_directory(partition().id(), log()->directory_id());
      if (++reports == kReturnReportsMax) co_return;
      due = replicas()->loop().now() + kRepairLook * (1 << reports);
    }
    co_await pause_for(kRepairLook);
  }
}

rt::Task<> ReplicaRepair::repair() {
  const Partition::Use use(partition());
  Repair repair{.since = now()};
  for (;;) {
    const std::optional<metadata::Partition> registration = co_await wait_until_offline();
    if (!registration) co_return;
    const bool gives_up = base::planted(base::PlantedBug::kDamagedReplicaOutwaits) &&
                          !registration->has_leader() &&
                          now() - repair.since > std::chrono::minutes(1);
    if (gives_up) leads_with_loss_ = true;
    if (gives_up || co_await repair_loss(*registration, &repair)) {
      end_withdrawal();
      replicas()->partitions().follow(partition(), *registration);
      co_await repeat_return_for_kafka();
      co_return;
    }
    co_await pause_for(kRepairLook);
  }
}

}  // namespace moldau::broker
