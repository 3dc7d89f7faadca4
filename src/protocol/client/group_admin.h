// GroupAdmin looks at consumer groups from outside and changes them: who is in them, what they have
// committed, other offsets for a group that is not running. Each call finds the group's coordinator
// and tries again while that moves or loads. Works with the groups of consumers, whichever protocol
// they use (KIP-848's and the classic one), and with share and streams groups. One loop. Holds
// nothing but the Cluster, which outlives it. Source: KIP-222, KIP-396,
// clients/.../clients/admin/KafkaAdminClient.java.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"
#include "wire/last_rebalance.h"
#include "wire/waits_tags.h"

namespace moldau::client {

struct ListedGroup {
  base::GroupId id;
  std::string state;
  std::string type;           // "classic", "consumer", ...
  std::string protocol_type;  // "consumer"; empty for a group that only committed offsets
  base::BrokerId coordinator;
};

// A share group commits nothing. Its place in a partition is its start offset, before which it has
// finished all records.
enum class OffsetKind : std::uint8_t { kCommitted, kShareStart };

struct CommittedOffset {
  base::TopicPartition partition;
  base::Offset offset;
  // Of a share group: the records from its start offset on that it has not finished.
  std::optional<std::int64_t> unfinished = std::nullopt;
  // Why some of these wait, as far as the partition's leader has looked.
  std::optional<wire::ShareWaits> waits = std::nullopt;
  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

struct DescribedMember {
  std::string id;
  std::string instance_id;  // of a static member
  std::string client_id;
  std::string host;
  std::vector<base::TopicPartition> assigned;  // in order
  bool classic = true;  // a group of the consumer protocol may have such members too
  // In a streams group: its tasks, named SUBTOPOLOGY_PARTITION as in Kafka Streams' logs.
  std::vector<std::string> active_tasks;
  std::vector<std::string> standby_tasks;
};

struct GroupDescription {
  base::GroupId id;
  std::string state;
  std::string assignor;
  std::vector<DescribedMember> members;
  std::string type = "classic";  // as in ListedGroup
  // Only Moldau says it, and only of a rebalance under the group's present coordinator.
  std::optional<wire::LastRebalance> last_rebalance;
};

[[nodiscard]] inline OffsetKind offset_kind_of(const std::string& group_type) {
  return group_type == "share" ? OffsetKind::kShareStart : OffsetKind::kCommitted;
}

class GroupAdmin {
 public:
  explicit GroupAdmin(Cluster& cluster) : cluster_(&cluster) {}

  // Of all brokers, by name.
  rt::Task<ClientResult<std::vector<ListedGroup>>> list();
  rt::Task<ClientResult<GroupDescription>> describe(base::GroupId group);
  // kCommitted also for a group that does not exist.
  rt::Task<ClientResult<OffsetKind>> offset_kind(base::GroupId group);
  // By partition.
  rt::Task<ClientResult<std::vector<CommittedOffset>>> committed(
      base::GroupId group, OffsetKind kind = OffsetKind::kCommitted);
  // Only for a group without members: those would go on from where they are.
  rt::Task<ClientResult<void>> commit(base::GroupId group, std::vector<CommittedOffset> offsets,
                                      OffsetKind kind = OffsetKind::kCommitted);
  rt::Task<ClientResult<void>> remove(base::GroupId group);
  // Forgets what the group committed for these partitions; it must not be subscribed to them.
  rt::Task<ClientResult<void>> remove_offsets(base::GroupId group,
                                              std::vector<base::TopicPartition> partitions);
  // The same for a share group, which must have no members.
  rt::Task<ClientResult<void>> remove_share_offsets(base::GroupId group,
                                                    std::vector<base::TopicName> topics);

 private:
  rt::Task<ClientResult<std::vector<ListedGroup>>> list_once();
  rt::Task<ClientResult<GroupDescription>> describe_classic(base::GroupId group);
  rt::Task<ClientResult<GroupDescription>> describe_new(base::GroupId group);
  rt::Task<ClientResult<GroupDescription>> describe_share(base::GroupId group);
  rt::Task<ClientResult<GroupDescription>> describe_streams(base::GroupId group);
  rt::Task<ClientResult<std::vector<CommittedOffset>>> share_starts(base::GroupId group);
  rt::Task<ClientResult<void>> set_share_starts(base::GroupId group,
                                                std::vector<CommittedOffset> offsets);
  rt::Task<ClientResult<base::BrokerId>> coordinator(base::GroupId group);
  template <class Response, class Request>
  rt::Task<ClientResult<Response>> ask(base::GroupId group, Request request,
                                       std::int16_t version_max = Request::kStableVersion);

  Cluster* cluster_;
};

}  // namespace moldau::client
