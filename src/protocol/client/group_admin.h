// GroupAdmin looks at consumer groups from outside and changes them: who is in them, what they have
// committed, other offsets for a group that is not running. Each call finds the group's coordinator
// and tries again while that moves or loads. Works with the groups of consumers, whichever protocol
// they use (KIP-848's and the classic one). One loop. Holds nothing but the Cluster, which outlives
// it. Source: KIP-222, KIP-396, clients/.../clients/admin/KafkaAdminClient.java.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"
#include "wire/last_rebalance.h"

namespace moldau::client {

struct ListedGroup {
  base::GroupId id;
  std::string state;
  std::string type;           // "classic", "consumer", ...
  std::string protocol_type;  // "consumer"; empty for a group that only committed offsets
  base::BrokerId coordinator;
};

struct CommittedOffset {
  base::TopicPartition partition;
  base::Offset offset;
  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

struct DescribedMember {
  std::string id;
  std::string instance_id;  // of a static member
  std::string client_id;
  std::string host;
  std::vector<base::TopicPartition> assigned;  // in order
  bool classic = true;  // a group of the consumer protocol may have such members too
};

struct GroupDescription {
  base::GroupId id;
  std::string state;
  std::string assignor;
  std::vector<DescribedMember> members;
  bool classic = true;
  // Only Moldau says it, and only of a rebalance under the group's present coordinator.
  std::optional<wire::LastRebalance> last_rebalance;
};

class GroupAdmin {
 public:
  explicit GroupAdmin(Cluster& cluster) : cluster_(&cluster) {}

  // Of all brokers, by name.
  rt::Task<ClientResult<std::vector<ListedGroup>>> list();
  rt::Task<ClientResult<GroupDescription>> describe(base::GroupId group);
  // By partition.
  rt::Task<ClientResult<std::vector<CommittedOffset>>> committed(base::GroupId group);
  // Only for a group without members: those would go on from where they are.
  rt::Task<ClientResult<void>> commit(base::GroupId group, std::vector<CommittedOffset> offsets);
  rt::Task<ClientResult<void>> remove(base::GroupId group);
  // Forgets what the group committed for these partitions; it must not be subscribed to them.
  rt::Task<ClientResult<void>> remove_offsets(base::GroupId group,
                                              std::vector<base::TopicPartition> partitions);

 private:
  rt::Task<ClientResult<std::vector<ListedGroup>>> list_once();
  rt::Task<ClientResult<GroupDescription>> describe_classic(base::GroupId group);
  rt::Task<ClientResult<GroupDescription>> describe_new(base::GroupId group);
  rt::Task<ClientResult<base::BrokerId>> coordinator(base::GroupId group);
  template <class Response, class Request>
  rt::Task<ClientResult<Response>> ask(base::GroupId group, Request request,
                                       std::int16_t version_max = Request::kStableVersion);

  Cluster* cluster_;
};

}  // namespace moldau::client
