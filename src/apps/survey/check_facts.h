// What `check` asks a running cluster, beyond cluster_facts: settings, the quorum, groups. Plain
// values, so that the rules need no cluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "apis/health.h"
#include "client/group_admin.h"
#include "client/txn_admin.h"
#include "config/properties.h"
#include "config/value.h"
#include "metadata/image.h"
#include "survey/cluster_facts.h"
#include "wire/balance_status.h"
#include "wire/describe_configs_response.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_response.h"

namespace moldau::survey {

struct BrokerSettings {
  config::Values in_force;
  config::Properties chosen;    // without defaults: what its file and the cluster set
  std::set<std::string> own{};  // keys with a dynamic value for this broker alone
  // Of `chosen`: the broker says that they have no effect. Apache Kafka says that of none.
  std::set<std::string> ignored{};
};

struct GroupPosition {
  base::TopicPartition partition;
  base::Offset committed;
  client::OffsetRange offsets;
  bool old = false;  // the first record that it has not read is older than kOldRecords
  std::optional<std::int64_t> unfinished = std::nullopt;  // of a share group
};
inline constexpr auto kOldRecords = std::chrono::hours(1);

struct GroupFacts {
  std::string name;
  bool has_members = false;
  std::vector<GroupPosition> positions;
};

inline constexpr auto kVoterLate = std::chrono::seconds(10);
// A voter that runs fetches twice a second.
inline constexpr auto kVoterSilent = std::chrono::seconds(3);
struct VoterFacts {
  base::BrokerId id;
  std::optional<base::Duration> behind;  // since it last had all records
  bool silent = false;                   // it has not fetched for kVoterSilent
  bool replaced = false;                 // an observer with its node id has fetched since it did

  [[nodiscard]] bool keeps_up() const {
    return behind && *behind < kVoterLate && !silent && !replaced;
  }
};
[[nodiscard]] std::vector<VoterFacts> voter_facts(
    const wire::DescribeQuorumResponse::PartitionData& quorum);

// What somebody has set and the nodes do not act on, as they say themselves.
struct UnusedSetting {
  std::string key;
  std::string reason;
  auto operator<=>(const UnusedSetting&) const = default;
};

struct CheckFacts {
  ClusterFacts cluster;
  std::map<std::string, config::Values, std::less<>> topics;  // settings in force, by topic
  std::set<std::pair<std::string, std::string>>
      set_on_topics;                                         // topic and key; others are inherited
  std::map<base::BrokerId, BrokerSettings> brokers;          // of those that answered
  std::map<UnusedSetting, std::vector<std::string>> unused;  // "topic orders", "group billing", ...
  std::map<base::BrokerId, broker::Health> health;           // as the brokers report it themselves
  std::vector<VoterFacts> voters;
  std::set<base::BrokerId> observers;  // that fetch, and do not have a voter's node id
  std::string quorum_silence;          // why no leader has described the quorum in time
  std::vector<GroupFacts> groups;
  std::map<std::string, base::Milliseconds64> delays{};  // moldau.share.delay.ms, by group
  std::vector<wire::DescribeLinksResponse::Link> links;
  std::vector<wire::DescribeLinksResponse::UnlinkedMirror> unlinked_mirrors;
  wire::DescribeResidencyResponse residency;
  std::vector<client::OpenTransaction> open_transactions;
  base::Timestamp now{0};             // when they were seen
  std::vector<std::string> not_seen;  // why something is missing here
  MinIsrs min_isrs{};                 // where `topics` was not read
  std::set<metadata::Acl> denials{};
  std::vector<metadata::QuotaEntity> quotas{};
  metadata::NodeRacks controller_racks{};
  std::optional<wire::BalanceStatus> balancing{};  // nothing if no broker has told its health
  client::OffsetRange default_letters{};           // of config::kDefaultLetterTopic
};

// Of all topics whose settings were seen, hidden ones too.
[[nodiscard]] MinIsrs min_isrs_of(const CheckFacts& facts);

// Addresses at which nothing has responded, each with the failure. A broker there is not asked
// again: each request to a hanging broker would take the whole timeout.
using SilentAddresses = std::map<std::string, std::string>;

// What cannot be asked is in `not_seen`; an error means that there is no cluster to talk to.
[[nodiscard]] rt::Task<client::ClientResult<CheckFacts>> check_facts(client::Cluster& cluster,
                                                                     SilentAddresses silent);

// Single steps of it, after `facts.cluster` is there.
void add_quorum(const wire::DescribeQuorumResponse::PartitionData& quorum, CheckFacts& facts);
rt::Task<client::ClientResult<void>> add_health(client::Cluster& cluster, CheckFacts& facts);
rt::Task<client::ClientResult<void>> add_voters(client::Cluster& cluster, CheckFacts& facts);
rt::Task<client::ClientResult<void>> add_topic_settings(client::Cluster& cluster,
                                                        CheckFacts& facts);
rt::Task<client::ClientResult<void>> add_broker_settings(client::Cluster& cluster,
                                                         CheckFacts& facts);

// The coordinator of a mirror's transaction is at the source.
[[nodiscard]] bool is_in_mirror(const CheckFacts& facts, const client::OpenTransaction& txn);

// A coordinator lists only the transactional ids that the user may describe, so the transactions of
// other ids look as if they hang. For such a user this moves them to `not_seen`.
rt::Task<> drop_unproven_hangs(client::Cluster* cluster, CheckFacts* facts);

using DescribedSetting = wire::DescribeConfigsResponse::DescribeConfigsResourceResult;
// Stored in the cluster for just this thing, so that `unset` takes it back.
[[nodiscard]] bool is_own(client::ConfigResource kind, const std::string& name,
                          const DescribedSetting& setting);

}  // namespace moldau::survey
