// Controller decides what happens to the cluster's metadata: registrations, fencing, topics,
// replicas' placement and leaders, configs, features, producer ids. A decision is const: it returns
// the records to append and the answer to give once they are committed; state changes only in
// replay(). Liveness of brokers is soft state (sessions), lost with the leadership. It owns no
// clock, log or socket: the driver brings `Context`, appends and parks answers. One owner, one
// loop. Answers carry Kafka's error codes and say what its clients show. Source:
// QuorumController.java and the *ControlManager.java beside it (4.4); KIP-500, 497, 631, 841, 858,
// 866, 868, 919, 966.
//
// The driver's part:
//   standby   replay() each committed batch; load() each snapshot.
//   elected   append activate()'s records; then serve requests.
//   request   d = decide(context, request); when d.records is not empty append them as one batch
//   that
//             starts at context.next_offset, then replay() them at once; answer when they are
//             committed. When the append is refused, forget the decision: nothing has changed.
//   commit    committed(end offset).
//   timer     at wake_at(): append and replay tick()'s records.
//   resigned  deactivate(): uncommitted records are undone.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"
#include "config/broker_config.h"
#include "controller/credentials.h"
#include "controller/disk_progress.h"
#include "controller/link_policy.h"
#include "controller/sessions.h"
#include "metadata/image.h"
#include "metadata/record.h"
#include "metadata/topic_rule.h"
#include "security/mutation_quota.h"
#include "wire/allocate_producer_ids_request.h"
#include "wire/allocate_producer_ids_response.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/alter_client_quotas_response.h"
#include "wire/alter_configs_request.h"
#include "wire/alter_configs_response.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/alter_partition_request.h"
#include "wire/alter_partition_response.h"
#include "wire/assign_replicas_to_dirs_request.h"
#include "wire/assign_replicas_to_dirs_response.h"
#include "wire/broker_heartbeat_request.h"
#include "wire/broker_heartbeat_response.h"
#include "wire/broker_registration_request.h"
#include "wire/broker_registration_response.h"
#include "wire/change_links_request.h"
#include "wire/change_links_response.h"
#include "wire/controller_registration_request.h"
#include "wire/controller_registration_response.h"
#include "wire/create_acls_request.h"
#include "wire/create_acls_response.h"
#include "wire/create_partitions_request.h"
#include "wire/create_partitions_response.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/delete_acls_request.h"
#include "wire/delete_acls_response.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/list_partition_reassignments_request.h"
#include "wire/list_partition_reassignments_response.h"
#include "wire/unregister_broker_request.h"
#include "wire/unregister_broker_response.h"
#include "wire/unregister_controller_request.h"
#include "wire/unregister_controller_response.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"

namespace moldau::controller {

struct State;
class View;

// Kafka's limits for one request, and so for one atomic batch.
inline constexpr std::size_t kRecordsInDecisionMax = 10'000;
inline constexpr std::int64_t kPartitionsInRequestMax = 10'000;
// New topics need a record each, and one for each config, beside those of their partitions.
inline constexpr std::size_t kRecordsInCreationMax = 30'000;
inline constexpr std::size_t kElectionsInTickMax = 1'000;
inline constexpr std::int64_t kProducerIdBlock = 1'000;
// Appended and not yet committed batches that can be undone one by one; the driver holds back more.
inline constexpr std::size_t kBatchesInFlightMax = 1'024;
// As the previous epoch in a registration: the broker knows that it may have lost synced records.
inline constexpr base::BrokerEpoch kEpochAfterLoss{-2};

// Bytes of moldau.metadata.bytes that the caller of a decision may take.
struct CallersRoom {
  std::size_t bulk = 0;  // for topics, partitions and tokens
  std::size_t any = 0;
  std::size_t partitions = 0;  // of moldau.partitions.max
};

// The limits for which decisions have refused something.
struct FullLimits {
  bool bytes = false;
  bool partitions = false;
  bool acls = false;
};

[[nodiscard]] constexpr std::int64_t bulk_bytes_of(std::int64_t metadata_bytes_max) {
  return metadata_bytes_max / 8 * 7;
}

struct Settings {
  base::BrokerId node_id{-1};
  bool combined = false;  // this node is a broker too
  std::string cluster_id;
  std::string inter_broker_listener;
  config::Layers layers;  // of this node's file: defaults that topics fall back to
  config::TopicCreationSettings topics;
  config::ControllerSettings controller;
  base::Milliseconds64 idle_interval_max{500};  // 0: no NoOp records
  // Node ids of the voters, for UpdateFeatures: a voter that never registered may not know a
  // feature.
  std::vector<base::BrokerId> voters;
  std::int16_t kraft_version = 0;
  std::int32_t acls_max = 100'000;
  config::TokenSettings tokens = {};
  bool audit = false;
  std::vector<metadata::TopicRule> topic_rules = {};  // of the features
  const LinkPolicy* links = &kNoLinks;
};
[[nodiscard]] Settings settings_of(const config::BrokerConfig& config, std::string cluster_id,
                                   std::vector<metadata::TopicRule> topic_rules,
                                   const LinkPolicy& links);

struct Context {
  base::Instant now;
  base::Offset next_offset;  // where the log would put the next record
  base::Rng& chance;
  security::MutationQuota* quota = nullptr;  // null: no limit
  // By a broker, which has checked what only it can know.
  bool forwarded = false;
  base::Timestamp wall_now{0};
  bool by_link = false;         // it may change a topic's moldau.link.* settings
  bool defers_fencing = false;  // tick() only names the broker
  bool time_agreed = false;     // by most of several nodes, or by both bounds
  // Until then, how far the latest clock of the nodes is ahead of wall_now.
  base::Milliseconds64 latest_clock_ahead{0};
  base::Milliseconds64 doubt{0};  // how far wall_now may be ahead
  bool clock_leapt = false;       // the cluster's time may be about to leap to stamp_time()

  // For what must not come too early.
  [[nodiscard]] base::Timestamp stamp_time() const { return wall_now + latest_clock_ahead.count(); }

  [[nodiscard]] bool may_change(std::size_t partitions) const {
    return quota == nullptr || quota->take(partitions);
  }
};

template <class Response>
struct Decision {
  std::vector<metadata::Record> records;
  Response response;
};

// Records that no client waits for.
struct Upkeep {
  std::vector<metadata::Record> records;
  std::string note;  // why, for the log; empty when it is not worth a line
  // With Context::defers_fencing: the caller appends fence() of it, before it asks anything else.
  std::optional<base::BrokerId> to_fence = std::nullopt;
};

// The answer to an election that is refused as a whole. The error stands beside each partition too:
// version 0 has no other place for it.
[[nodiscard]] wire::ElectLeadersResponse refuse_election(const wire::ElectLeadersRequest& request,
                                                         wire::ErrorCode code,
                                                         const std::optional<std::string>& message);

struct ReplayError {
  std::string message;
};

class Controller {
 public:
  explicit Controller(Settings settings);
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;
  ~Controller();

  // --- state ---
  // Why this version cannot lead a cluster with the levels that the log has finalized, or that
  // `bootstrap` would: to be asked before activate(), which writes.
  [[nodiscard]] std::optional<std::string> why_refused(
      std::span<const metadata::Record> bootstrap) const;
  // Replaces all state by a snapshot's. Only while not active.
  [[nodiscard]] std::expected<void, ReplayError> load(const metadata::Image& image,
                                                      base::Offset last_offset);
  // Applies a batch: all of it or, with an error, nothing. An error means that this log and this
  // code do not agree on the state of the cluster: the node must not go on as controller.
  [[nodiscard]] std::expected<void, ReplayError> replay(std::span<const metadata::Record> records,
                                                        base::Offset base_offset);
  // All records below `end` are committed.
  void committed(base::Offset end);
  [[nodiscard]] bool may_append() const { return in_flight_.size() < kBatchesInFlightMax; }

  // The latest state, uncommitted records included.
  [[nodiscard]] const metadata::Image& image() const [[clang::lifetimebound]];
  [[nodiscard]] base::Offset last_offset() const;
  // What that state counts against moldau.metadata.bytes.
  [[nodiscard]] std::int64_t stored_bytes() const;
  [[nodiscard]] std::int64_t stored_bytes_max() const;
  [[nodiscard]] std::size_t partitions_max() const {
    return static_cast<std::size_t>(settings_.topics.partitions_in_cluster_max);
  }
  [[nodiscard]] std::size_t acls_max() const {
    return static_cast<std::size_t>(settings_.acls_max);
  }
  // Since the last call.
  [[nodiscard]] FullLimits take_full_limits() { return std::exchange(full_limits_, {}); }
  // For the decisions that follow. Nothing: all that is left.
  void set_callers_room(std::optional<CallersRoom> room) { callers_room_ = room; }
  // Whether that state has a metadata transaction that is still open.
  [[nodiscard]] bool in_transaction() const;
  [[nodiscard]] const LinkPolicy& links() const { return *settings_.links; }
  [[nodiscard]] bool active() const { return active_; }

  // --- leadership ---
  // Begins to lead: returns the records to append first (none, when the log is in order).
  // `bootstrap` is what the directory was formatted with, used when the log holds no
  // metadata.version yet.
  [[nodiscard]] Upkeep activate(const Context& context,
                                std::span<const metadata::Record> bootstrap);
  void deactivate();
  void set_voters(std::vector<base::BrokerId> voters, std::int16_t kraft_version);

  // --- decisions: only while active ---
  // A copy that decides as this one would now, on any thread. It shares the state.
  [[nodiscard]] std::unique_ptr<const Controller> frozen() const;
  [[nodiscard]] std::vector<metadata::Record> fence(base::BrokerId broker) const;
  // The response to a heartbeat of an unfenced broker that changes nothing. It moves no leader to
  // find that out.
  [[nodiscard]] std::optional<wire::BrokerHeartbeatResponse> plain_response(
      const wire::BrokerHeartbeatRequest& request) const;
  [[nodiscard]] Decision<wire::BrokerRegistrationResponse> decide(
      const Context& context, const wire::BrokerRegistrationRequest& request) const;
  // Call heard() first: a heartbeat keeps the session even when it decides nothing.
  [[nodiscard]] Decision<wire::BrokerHeartbeatResponse> decide(
      const Context& context, const wire::BrokerHeartbeatRequest& request) const;
  [[nodiscard]] Decision<wire::ControllerRegistrationResponse> decide(
      const Context& context, const wire::ControllerRegistrationRequest& request) const;
  [[nodiscard]] Decision<wire::UnregisterBrokerResponse> decide(
      const Context& context, const wire::UnregisterBrokerRequest& request) const;
  [[nodiscard]] Decision<wire::UnregisterControllerResponse> decide(
      const Context& context, const wire::UnregisterControllerRequest& request) const;
  [[nodiscard]] Decision<wire::CreateTopicsResponse> decide(
      const Context& context, const wire::CreateTopicsRequest& request) const;
  [[nodiscard]] Decision<wire::DeleteTopicsResponse> decide(
      const Context& context, const wire::DeleteTopicsRequest& request) const;
  [[nodiscard]] Decision<wire::CreatePartitionsResponse> decide(
      const Context& context, const wire::CreatePartitionsRequest& request) const;
  [[nodiscard]] Decision<wire::IncrementalAlterConfigsResponse> decide(
      const Context& context, const wire::IncrementalAlterConfigsRequest& request) const;
  [[nodiscard]] Decision<wire::AlterConfigsResponse> decide(
      const Context& context, const wire::AlterConfigsRequest& request) const;
  [[nodiscard]] Decision<wire::CreateAclsResponse> decide(
      const Context& context, const wire::CreateAclsRequest& request) const;
  [[nodiscard]] Decision<wire::DeleteAclsResponse> decide(
      const Context& context, const wire::DeleteAclsRequest& request) const;
  [[nodiscard]] Decision<wire::AlterUserScramCredentialsResponse> decide(
      const Context& context, const wire::AlterUserScramCredentialsRequest& request) const;
  [[nodiscard]] Decision<wire::CreateDelegationTokenResponse> decide(
      const Context& context, const SentBy<wire::CreateDelegationTokenRequest>& request) const;
  [[nodiscard]] Decision<wire::RenewDelegationTokenResponse> decide(
      const Context& context, const SentBy<wire::RenewDelegationTokenRequest>& request) const;
  [[nodiscard]] Decision<wire::ExpireDelegationTokenResponse> decide(
      const Context& context, const SentBy<wire::ExpireDelegationTokenRequest>& request) const;
  [[nodiscard]] Decision<wire::AlterPartitionResponse> decide(
      const Context& context, const wire::AlterPartitionRequest& request) const;
  [[nodiscard]] Decision<wire::AssignReplicasToDirsResponse> decide(
      const Context& context, const wire::AssignReplicasToDirsRequest& request) const;
  [[nodiscard]] Decision<wire::ElectLeadersResponse> decide(
      const Context& context, const wire::ElectLeadersRequest& request) const;
  [[nodiscard]] Decision<wire::AlterPartitionReassignmentsResponse> decide(
      const Context& context, const wire::AlterPartitionReassignmentsRequest& request) const;
  [[nodiscard]] Decision<wire::ListPartitionReassignmentsResponse> decide(
      const Context& context, const wire::ListPartitionReassignmentsRequest& request) const;
  [[nodiscard]] Decision<wire::AlterClientQuotasResponse> decide(
      const Context& context, const wire::AlterClientQuotasRequest& request) const;
  [[nodiscard]] Decision<wire::AllocateProducerIdsResponse> decide(
      const Context& context, const wire::AllocateProducerIdsRequest& request) const;
  [[nodiscard]] Decision<wire::ChangeLinksResponse> decide(
      const Context& context, const wire::ChangeLinksRequest& request) const;
  [[nodiscard]] Decision<wire::UpdateFeaturesResponse> decide(
      const Context& context, const wire::UpdateFeaturesRequest& request) const;

  // --- soft state ---
  // A heartbeat came in, whatever its answer will be.
  void heard(const wire::BrokerHeartbeatRequest& request, base::Instant now);
  // The process with this registration is gone: its session ends now.
  void died(base::BrokerId broker, base::BrokerEpoch epoch);
  // This node has not run for a while, so heartbeats may lie unread: they get time to be heard.
  void stalled(base::Instant now);
  // Upkeep that is due: fences one broker whose session is over, raises a stored moldau.version,
  // elects leaders for partitions without one, moves leadership back to preferred replicas, writes
  // a NoOp record each idle interval. Call again at once while it returns records.
  [[nodiscard]] Upkeep tick(const Context& context);
  // When tick() has something to do.
  [[nodiscard]] base::Instant wake_at() const;

 private:
  [[nodiscard]] Upkeep tend_tokens(const Context& context);
  [[nodiscard]] Upkeep tend_level();
  struct InFlight {
    base::Offset end;                     // of the batch
    std::shared_ptr<const State> before;  // state without it
  };
  [[nodiscard]] View view() const;

  Settings settings_;
  std::shared_ptr<const State> state_;
  std::deque<InFlight> in_flight_;
  base::Offset committed_end_{0};
  std::optional<CallersRoom> callers_room_;
  mutable FullLimits full_limits_;  // no decision reads it
  bool active_ = false;
  // Soft state.
  Sessions sessions_;
  DiskProgress disk_progress_;
  base::Instant next_disk_progress_{};
  base::Instant next_rebalance_ = base::kNever;
  base::Instant next_unclean_ = base::kNever;
  base::Instant next_no_op_ = base::kNever;
  base::Instant next_token_sweep_ = base::kNever;
  bool tokens_redated_ = false;  // since the time was agreed
  bool level_checked_ = false;   // since the last change that could allow a raise
  std::string level_note_;       // the last one that was logged
  mutable TokenDigests token_digests_;
};

}  // namespace moldau::controller
