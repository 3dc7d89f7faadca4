// The decisions of the controller, one function each, spread over the .cc files by subject. A
// decision reads the view and returns records and an answer; it changes nothing.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "config/residency.h"
#include "controller/internal/comeback.h"
#include "controller/internal/partition_change.h"
#include "controller/internal/view.h"

namespace moldau::controller {

// --- brokers.cc: registrations and liveness ---
Decision<wire::BrokerRegistrationResponse> register_broker(
    const View& view, const Context& context, const DiskProgress& disks,
    const wire::BrokerRegistrationRequest& request);
bool may_move_leaders(const View& view, const wire::BrokerHeartbeatRequest& request);
Decision<wire::BrokerHeartbeatResponse> heartbeat(const View& view,
                                                  const wire::BrokerHeartbeatRequest& request);
Decision<wire::UnregisterBrokerResponse> unregister_broker(
    const View& view, const wire::UnregisterBrokerRequest& request);
// Returns whether cordoned.log.dirs=* is stored for the broker. The controller then cordons its
// directories by itself, since a broker that is down or starting reports no cordon.
bool is_drained(const metadata::Image& image, base::BrokerId broker);
// Appends the record that makes `cordoned` the broker's cordoned directories, unless they are.
void cordon_directories(const View& view, const metadata::BrokerRegistration& broker,
                        const std::optional<std::vector<base::DirectoryId>>& cordoned,
                        std::vector<metadata::Record>& records);
// Records that fence a broker and move what it leads.
std::vector<metadata::Record> fence_broker(const View& view,
                                           const metadata::BrokerRegistration& broker);

// --- controllers.cc ---
Decision<wire::ControllerRegistrationResponse> register_controller(
    const View& view, const wire::ControllerRegistrationRequest& request);
Decision<wire::UnregisterControllerResponse> unregister_controller(
    const View& view, const wire::UnregisterControllerRequest& request);
Upkeep activation(const View& view, std::span<const metadata::Record> bootstrap);

// --- topics.cc, partitions.cc ---
Decision<wire::CreateTopicsResponse> create_topics(const View& view, const Context& context,
                                                   const wire::CreateTopicsRequest& request);
Decision<wire::DeleteTopicsResponse> delete_topics(const View& view, const Context& context,
                                                   const wire::DeleteTopicsRequest& request);
Decision<wire::CreatePartitionsResponse> create_partitions(
    const View& view, const Context& context, const wire::CreatePartitionsRequest& request);

// A new partition's replicas and who of them is in sync from the start.
struct Assignment {
  std::vector<base::BrokerId> replicas;
  std::vector<base::BrokerId> isr;
  base::LeaderEpoch leader_epoch{0};
};
std::vector<metadata::Record> partition_records(const View& view, const base::TopicId& topic,
                                                std::int32_t first,
                                                const std::vector<Assignment>& assignments,
                                                const metadata::Minimum& minimum);
// An error when the cluster would have more partitions than it may.
ApiError check_partition_count(const View& view, std::size_t more);
// Places replicas; the error is one of Kafka's for this case. With `on_stopping`, a broker in
// controlled shutdown gets replicas like a fenced one if the others are too few.
std::expected<std::vector<Assignment>, ApiError> place(const View& view, std::int32_t partitions,
                                                       std::int32_t replication_factor,
                                                       base::Rng& chance,
                                                       const config::Values& settings,
                                                       bool on_stopping);
// Checks brokers that a client named. Those that hold the replica already may be cordoned.
ApiError check_replicas(const View& view, const std::vector<base::BrokerId>& brokers,
                        const metadata::Replicas& holders = {});
// Checks an assignment that a client made.
std::expected<Assignment, ApiError> check_assignment(const View& view,
                                                     const std::vector<base::BrokerId>& brokers,
                                                     std::optional<std::size_t> replication_factor,
                                                     std::int32_t partition);

// --- leaders.cc: ISR changes and elections ---
Decision<wire::AlterPartitionResponse> alter_partition(const View& view,
                                                       const wire::AlterPartitionRequest& request);
Decision<wire::ElectLeadersResponse> elect_leaders(const View& view,
                                                   const wire::ElectLeadersRequest& request);
// A replica that has lost records stays offline while another candidate may return
// (replica/repair.h). This record makes it the only candidate: it goes online, and is elected then.
std::optional<wire::PartitionChangeRecord> nominate_if_withdrawn(
    const View& view, const metadata::Topic& topic, base::PartitionIndex index,
    const metadata::Partition& partition, base::BrokerId replica);
// A change of one partition under this cluster's rules. `is_active` replaces the usual question
// whether a broker is active.
PartitionChange change_of(const View& view, const metadata::Topic& topic,
                          base::PartitionIndex index, const metadata::Partition& partition,
                          std::function<bool(base::BrokerId)> is_active = nullptr);

// How brokers come and go, for all partitions that it concerns; kNoBroker for none.
struct Departure {
  base::BrokerId removed = base::kNoBroker;  // leaves every ISR and leadership
  base::BrokerId added = base::kNoBroker;    // may lead, though it is still fenced
  std::optional<Comeback> comeback;          // of `removed`, when its incarnation ends
};
void move_leaders(const View& view, const Departure& departure,
                  const std::vector<base::TopicIdPartition>& partitions,
                  std::vector<metadata::Record>& records);
// The same for the partitions that have no leader.
void elect_missing_leaders(const View& view, const Departure& departure,
                           std::vector<metadata::Record>& records);
std::vector<base::TopicIdPartition> partitions_with_isr_member(const View& view,
                                                               base::BrokerId broker);
std::vector<base::TopicIdPartition> partitions_with_replica(const View& view,
                                                            base::BrokerId broker);
// Those that it could lead without an unclean election: in the ISR or ELR, or the last leader.
std::vector<base::TopicIdPartition> partitions_with_candidate(const View& view,
                                                              base::BrokerId broker);
// Elections that nobody asked for.
std::vector<metadata::Record> rebalance_leaders(const View& view, std::size_t count_max);
std::vector<metadata::Record> elect_unclean_leaders(const View& view, std::size_t count_max);

// --- restores.cc ---
// An unclean election that also takes a replica on a restored disk. The partition exists, and has
// no leader.
ApiError elect_designated(const View& view, const metadata::Topic& topic,
                          base::PartitionIndex index, base::BrokerId broker,
                          std::vector<metadata::Record>& records);

// --- stalled_disks.cc ---
// Whether the broker is to be fenced, or to stay so, for the disk stall in its last heartbeat.
bool is_fenced_for_disk(const View& view, const metadata::BrokerRegistration& broker);

// --- directories.cc: where on its broker a replica lies ---
Decision<wire::AssignReplicasToDirsResponse> assign_replicas_to_dirs(
    const View& view, const wire::AssignReplicasToDirsRequest& request);

// --- configs.cc ---
Decision<wire::IncrementalAlterConfigsResponse> incremental_alter_configs(
    const View& view, const Context& context, const wire::IncrementalAlterConfigsRequest& request);
Decision<wire::AlterConfigsResponse> alter_configs(const View& view, const Context& context,
                                                   const wire::AlterConfigsRequest& request);
// Whether a topic, new or not, may have these overrides; the layers are the view's.
ApiError check_topic_configs(const config::Layers& layers, const config::Values& overrides,
                             const config::Values& before);

// --- residency_rules.cc ---
config::Residency residency_of(const View& view, const metadata::Topic& topic);
// An error when one of the brokers is outside of the rule's regions.
ApiError check_residency(const View& view, std::string_view topic, const config::Residency& rule,
                         const std::vector<base::BrokerId>& brokers);
// An error when the settings have a new rule, and a replica lies outside of its regions.
ApiError check_new_residency(const View& view, const metadata::Topic& topic,
                             const config::Values& settings);
// An error when the settings would make a topic tiered whose rule does not allow the store's
// region.
ApiError check_store_residency(const View& view, std::string_view topic, const config::Values& next,
                               const config::Values& before);
// Gives the settings of a new topic the cluster's default rule, unless they name a rule or none.
void add_default_residency(const config::Layers& layers, config::Values& settings);
// Whether all topics of which the broker has replicas may be in that region.
bool may_return_in(const View& view, base::BrokerId broker, std::string_view region);

// --- link_changes.cc ---
Decision<wire::ChangeLinksResponse> change_links(const View& view, const Context& asked,
                                                 const wire::ChangeLinksRequest& request);

// --- copied_access.cc ---
std::expected<std::vector<metadata::Record>, ApiError> copy_access(
    const View& view, const Context& context, const wire::ChangeLinksRequest::Change& change);

// --- acls.cc ---
Decision<wire::CreateAclsResponse> create_acls(const View& view, const Context& context,
                                               const wire::CreateAclsRequest& request);
Decision<wire::DeleteAclsResponse> delete_acls(const View& view,
                                               const wire::DeleteAclsRequest& request);

// --- scram_users.cc, tokens.cc ---
Decision<wire::AlterUserScramCredentialsResponse> alter_scram_users(
    const View& view, const wire::AlterUserScramCredentialsRequest& request);
// Of the tokens that these deleted principals own or have asked for.
std::vector<metadata::Record> token_revocations(const View& view,
                                                const std::set<std::string>& principals);
Decision<wire::CreateDelegationTokenResponse> create_token(
    const View& view, const Context& context,
    const SentBy<wire::CreateDelegationTokenRequest>& request);
Decision<wire::RenewDelegationTokenResponse> renew_token(
    const View& view, const Context& context, TokenDigests& digests,
    const SentBy<wire::RenewDelegationTokenRequest>& request);
Decision<wire::ExpireDelegationTokenResponse> expire_token(
    const View& view, const Context& context, TokenDigests& digests,
    const SentBy<wire::ExpireDelegationTokenRequest>& request);
// Removes those that have expired.
std::vector<metadata::Record> sweep_tokens(const View& view, base::Timestamp now);
// A token from the future would outlive its lifetime, so it counts as issued now.
std::vector<metadata::Record> redate_tokens(const View& view, base::Timestamp now);

// --- client_quotas.cc, reassignments.cc ---
Decision<wire::AlterClientQuotasResponse> alter_client_quotas(
    const View& view, const wire::AlterClientQuotasRequest& request);
Decision<wire::AlterPartitionReassignmentsResponse> alter_reassignments(
    const View& view, const wire::AlterPartitionReassignmentsRequest& request);
Decision<wire::ListPartitionReassignmentsResponse> list_reassignments(
    const View& view, const wire::ListPartitionReassignmentsRequest& request);

// --- features.cc ---
// Everyone who would have to follow the level must know it: this node, brokers, other controllers.
std::optional<std::string> reason_not_supported(const View& view, std::string_view feature,
                                                std::int16_t level);
Decision<wire::UpdateFeaturesResponse> update_features(const View& view,
                                                       const wire::UpdateFeaturesRequest& request);

// --- eligible_leaders.cc: what ELR asks of configs ---
// Gives the cluster one min.insync.replicas, for all brokers must agree on when the high watermark
// stands still. It is the stored one, or that of this controller's file, or `otherwise`.
void unify_min_isr(const View& view, std::int32_t otherwise,
                   std::vector<metadata::Record>& records);
// Returns the one value that is closest to what is in force while none is stored.
[[nodiscard]] std::int32_t min_isr_for_all(const View& view);
// Calls unify_min_isr() if no value is stored, and a node would not follow Minimum::by_replicas:
// its file sets the key, or it runs Apache Kafka or 0.21.0. `joining_broker` may be null.
void agree_on_min_isr(const View& view, const metadata::Features* joining_broker,
                      std::vector<metadata::Record>& records);
// Appends what the records of a decision mean for the partitions whose minimum or racks they
// change: the end of the ELR, and a new partition epoch. They take effect together (batches.h).
void follow_minimums(const View& view, std::vector<metadata::Record>& records);

// --- producer_ids.cc ---
// The block begins no lower than one block for each millisecond before now.
Decision<wire::AllocateProducerIdsResponse> allocate_producer_ids(
    const View& view, const Context& context, const wire::AllocateProducerIdsRequest& request);

}  // namespace moldau::controller
