// What a leader does about a follower that has more than itself (replica/log_claim.h).
#include "config/lineage_settings.h"
#include "metadata/moldau_version.h"
#include "metadata/replica_status.h"
#include "replica/log_claim.h"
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

}  // namespace

// The metadata also calls it unclean when the last leader returns without being eligible, and
// nobody has asked for that.
bool Partition::is_elected_on_request(const metadata::Partition& registration) {
  const base::BrokerId self = replicas_->node_id();
  if (registration.leader != self) {
    const bool leads_again =
        registration.last_known_elr.contains(self) && !replicas_->is_offline(registration);
    needs_operator_ = !registration.has_leader() && !leads_again;
    return false;
  }
  return registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering &&
         (needs_operator_ || config_->unclean_leader_election);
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
  const replica::Output output =
      core().step(replica::YieldTo{.successor = {.id = follower, .epoch = broker->epoch},
                                   .committed = facts.follower_committed},
                  now());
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
