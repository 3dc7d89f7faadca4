// What a follower shows of its log, and what a leader does if that is more (replica/log_claim.h).
#include "replication/log_claims.h"

#include <algorithm>

#include "metadata/replica_status.h"
#include "replica/log_claim.h"
#include "replication/kafka_controllers.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

bool is_lost(const metadata::Image& image, const metadata::Partition& registration,
             base::BrokerId replica) {
  return metadata::status_of(image, registration, replica).records == metadata::Records::kLost;
}

// A controller of Apache Kafka would elect a lost replica again as soon as it names its directory.
bool can_wait_for_eligible(const metadata::Image& image, const metadata::Partition& registration) {
  return !has_controller_of_kafka(image) &&
         std::ranges::any_of(registration.eligible_leader_replicas,
                             [&](auto replica) { return !is_lost(image, registration, replica); });
}

bool is_candidate(const metadata::Partition& registration, base::BrokerId replica) {
  return registration.isr.contains(replica) ||
         registration.eligible_leader_replicas.contains(replica);
}

// Behind it the leader has only records of which it knows whether they are committed.
base::Offset inherited_end(const replica::Replica& leader) {
  return std::min(leader.own_from(), leader.unshared_from().value_or(leader.own_from()));
}

}  // namespace

// The metadata also calls it unclean when the last leader returns without being eligible, and
// nobody has asked for that.
bool LogClaims::is_elected_on_request(const metadata::Partition& registration) {
  const base::BrokerId self = replicas()->node_id();
  const bool unclean =
      registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering;
  if (registration.leader != self) {
    // An operator's election puts a withdrawn replica into the ISR.
    const bool leads_again = registration.last_known_elr.contains(self) &&
                             !registration.isr.contains(self) &&
                             !is_lost(*replicas()->image(), registration, self);
    // A damaged replica withdraws once more after an operator has elected it.
    needs_operator_ = !registration.has_leader() && (!leads_again || (needs_operator_ && unclean));
    return false;
  }
  return unclean && (needs_operator_ || partition().config().unclean_leader_election);
}

std::optional<replica::LogClaim> LogClaims::claim() const {
  const std::optional<base::Offset> unshared = log()->unshared_from();
  const base::Offset end = unshared.value_or(log()->end_offset());
  if (log()->lost_from() || end == base::Offset(0)) return std::nullopt;
  auto shown = replica::claim_of(log()->epochs(), log()->high_watermark(), end);
  if (!shown && end == log()->log_start_offset()) {
    shown = replica::claim_of_emptied(unshared ? std::nullopt : log()->latest_epoch(), end);
  }
  // A log that has just begun anew does not know why its leader starts there.
  if (shown && log()->latest_epoch())
    shown->deleted_below = partition().recovery().keeper.missing_start().from;
  return shown;
}

void LogClaims::weigh_claim(const replica::FetchPosition& position, const replica::LogClaim& claim,
                            ReadOutcome& outcome) {
  using enum wire::ErrorCode;
  if (outcome.error != kNone && outcome.error != kOffsetOutOfRange) return;
  const ImagePtr image = replicas()->image();
  // Without a record the follower names no last epoch, by which it could be found to diverge.
  const bool emptied =
      position.last_fetched_epoch == base::kNoLeaderEpoch && claim.end > core().log_start();
  if (outcome.decision.diverging || emptied) {
    const metadata::Partition* registration = image->partition(partition().id());
    const metadata::BrokerRegistration* broker = image->broker(position.replica);
    // The follower asks again when the metadata has come.
    if (registration == nullptr || broker == nullptr || position.broker_epoch != broker->epoch ||
        registration->leader_epoch != core().leader_epoch()) {
      outcome = {.error = kLeaderNotAvailable};
      return;
    }
    if (partition().recovery().keeper.copy_facts().rewinding) return;
    const bool eligible = is_candidate(*registration, position.replica);
    base::Offset common = replica::common_end(claim, log()->epochs(), log()->end_offset());
    // Nothing was committed without it, whatever it remembers of its epochs.
    if (emptied && eligible) common = std::max(inherited_end(core()), core().high_watermark());
    if (common < claim.end && yields_to(*image, position.replica, claim, common)) {
      outcome = {.error = kLeaderNotAvailable};
    } else if (common < claim.end && emptied && !eligible) {
      // It has deleted other records than this leader has at those offsets, and has to copy all.
      outcome.error = kNone;
      outcome.decision.diverging = {.epoch = core().leader_epoch(),
                                    .end_offset = core().log_start()};
    }
    if (common < claim.end) return;
  }
  if (outcome.error == kNone) note_missed_deletion(claim.deleted_below);
}

bool LogClaims::yields_to(const metadata::Image& image, base::BrokerId follower,
                          const replica::LogClaim& claim, base::Offset common) {
  const metadata::Partition* registration = image.partition(partition().id());
  const metadata::BrokerRegistration* broker = image.broker(follower);
  ASSERT(registration != nullptr && broker != nullptr);
  const base::Offset own_from = inherited_end(core());
  const replica::ClaimFacts facts{
      .leader_committed = core().high_watermark() > common,
      .leader_inherited = own_from > common,
      .leader_trusted = core().trusted(),
      .leader_overrules = core().overrules(),
      .follower_committed = claim.high_watermark > common,
      .follower_newer = claim.epochs.back().epoch >
                        log()->epoch_for_offset(own_from - 1).value_or(base::kNoLeaderEpoch),
      .follower_eligible = is_candidate(*registration, follower),
      // A replica that has only withdrawn, as for a handover, may have the last committed records.
      .follower_lost = is_lost(image, *registration, follower),
      .cut_on_purpose = partition().recovery().keeper.copy_facts().may_have_rewound};
  if (!replica::upholds_claim(facts)) return false;
  // This log is an older copy, and the follower may lack committed records too. So the partition
  // goes on as if the controller had noticed the restore.
  if (facts.follower_committed && !facts.follower_eligible &&
      can_wait_for_eligible(image, *registration)) {
    LOG_WARN(replicas()->loop().log(), "replication",
             "broker {follower} has committed offsets of {topic}-{partition} from {offset} on, "
             "which this leader lacks. It gives up its role, and an eligible replica leads; if "
             "none returns, run `moldau cluster elect`",
             follower, partition().topic(), partition().id().partition, common);
    replicas()->loop().mark("leader learns that it is an older copy");
    apply(core().step(replica::YieldTo{.committed = true}, now()));
    replicas()->tell_directory(partition().id(), base::kDirectoryLost);
    return true;
  }
  const replica::IsrMember successor{.id = follower, .epoch = broker->epoch};
  const replica::Output output = core().step(
      replica::YieldTo{.successor = successor, .committed = facts.follower_committed}, now());
  if (output.alter_partition) {
    LOG_WARN(replicas()->loop().log(), "replication",
             "broker {follower} has the offsets from {offset} to {last} of {topic}-{partition}, "
             "which this leader lacks and which {are} committed; it asks the controller to elect "
             "that broker",
             follower, common, claim.end - 1, partition().topic(), partition().id().partition,
             std::string_view(facts.follower_committed ? "are" : "may be"));
    replicas()->loop().mark("leader yields to a longer log");
  }
  apply(output);
  return true;
}

}  // namespace moldau::broker
