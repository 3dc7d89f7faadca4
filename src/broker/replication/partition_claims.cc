// What a leader does about a follower that has more than itself (replica/log_claim.h).
#include <algorithm>

#include "config/lineage_settings.h"
#include "metadata/moldau_version.h"
#include "metadata/replica_status.h"
#include "replica/log_claim.h"
#include "replication/kafka_controllers.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// Only a cluster that keeps lineages notes which topics a link has rewound.
bool may_have_rewound(const metadata::Image& image, const Partition& partition) {
  if (partition.config().link.step == 0) return false;
  const auto& settings = image.configs(metadata::ResourceType::kTopic, partition.topic().view());
  return settings.contains(config::kLineageRewoundKey) ||
         image.feature_level(metadata::kMoldauVersionFeature) < metadata::kLineageLevel;
}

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

}  // namespace

// The metadata also calls it unclean when the last leader returns without being eligible, and
// nobody has asked for that.
bool Partition::is_elected_on_request(const metadata::Partition& registration) {
  const base::BrokerId self = replicas_->node_id();
  const bool unclean =
      registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering;
  if (registration.leader != self) {
    // An operator's election puts a withdrawn replica into the ISR.
    const bool leads_again = registration.last_known_elr.contains(self) &&
                             !registration.isr.contains(self) &&
                             !is_lost(*replicas_->image(), registration, self);
    // A damaged replica withdraws once more after an operator has elected it.
    needs_operator_ = !registration.has_leader() && (!leads_again || (needs_operator_ && unclean));
    return false;
  }
  return unclean && (needs_operator_ || config_->unclean_leader_election);
}

bool Partition::yields_to(const replica::FetchPosition& position, const replica::LogClaim& claim) {
  const ImagePtr image = replicas_->image();
  const metadata::Partition* registration = image->partition(id_);
  const base::BrokerId follower = position.replica;
  const metadata::BrokerRegistration* broker = image->broker(follower);
  // The follower asks again when the metadata has come.
  if (registration == nullptr || broker == nullptr || position.broker_epoch != broker->epoch ||
      registration->leader_epoch != core().leader_epoch()) {
    return true;
  }
  const base::Offset common = replica::common_end(claim, log_->epochs(), log_->end_offset());
  if (common >= claim.end || config_->link.state == config::LinkState::kRewinding) return false;
  const base::Offset own_from = core().own_from();
  const replica::ClaimFacts facts{
      .leader_committed = core().high_watermark() > common,
      .leader_inherited = own_from > common,
      .leader_trusted = core().trusted(),
      .leader_overrules = core().overrules(),
      .follower_committed = claim.high_watermark > common,
      .follower_newer = claim.epochs.back().epoch >
                        log_->epoch_for_offset(own_from - 1).value_or(base::kNoLeaderEpoch),
      .follower_eligible = registration->isr.contains(follower) ||
                           registration->eligible_leader_replicas.contains(follower),
      .follower_offline = metadata::is_offline(*broker, *registration),
      .cut_on_purpose = may_have_rewound(*image, *this)};
  if (!replica::upholds_claim(facts)) return false;
  // This log is an older copy, and the follower may lack committed records too. So the partition
  // goes on as if the controller had noticed the restore.
  if (facts.follower_committed && !facts.follower_eligible &&
      can_wait_for_eligible(*image, *registration)) {
    LOG_WARN(replicas_->loop().log(), "replication",
             "broker {follower} has committed offsets of {topic}-{partition} from {offset} on, "
             "which this leader lacks. It gives up its role, and an eligible replica leads; if "
             "none returns, run `moldau cluster elect`",
             follower, topic_, id_.partition, common);
    replicas_->loop().mark("leader learns that it is an older copy");
    apply(core().step(replica::YieldTo{.committed = true}, now()));
    replicas_->tell_directory(id_, base::kDirectoryLost);
    return true;
  }
  const replica::IsrMember successor{.id = follower, .epoch = broker->epoch};
  const replica::Output output = core().step(
      replica::YieldTo{.successor = successor, .committed = facts.follower_committed}, now());
  if (output.alter_partition) {
    LOG_WARN(replicas_->loop().log(), "replication",
             "broker {follower} has the offsets from {offset} to {last} of {topic}-{partition}, "
             "which this leader lacks and which {are} committed; it asks the controller to elect "
             "that broker",
             follower, common, claim.end - 1, topic_, id_.partition,
             std::string_view(facts.follower_committed ? "are" : "may be"));
    replicas_->loop().mark("leader yields to a longer log");
  }
  apply(output);
  return true;
}

}  // namespace moldau::broker
