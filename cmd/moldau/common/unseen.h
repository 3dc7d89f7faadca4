// Finds out whether ACLs, or a partition without a leader, keep something out of the lists that a
// command goes by. Each check fails with a sentence for the user. Apache Kafka does not tell what
// its ACLs hide, so there the checks fail if they may hide something (kafka_acls.h).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/group_admin.h"

namespace moldau::cmd {

// What a command would have to change in the topics that ACLs hide from its user.
struct HiddenWork {
  std::function<bool(const client::PartitionInfo&)> is_needed;  // null: nothing
  std::string state;  // of such partitions, as in "without a leader"
  bool in_internal_topics = true;
};
// Fails if there is such work, because the command cannot name those partitions.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_hidden_work(client::Cluster* cluster,
                                                                     HiddenWork work);

// Fails if the group has offsets in a topic that ACLs hide.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_hidden_offsets(client::Cluster* cluster,
                                                                        base::GroupId group,
                                                                        client::OffsetKind kind);

enum class Coordinated : std::uint8_t { kGroups, kTransactions };
// Fails if some have no coordinator, so that no broker lists them.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_coordinators(client::Cluster* cluster,
                                                                      Coordinated kind);
// These two fail for that cause, and if ACLs hide a group, or an open transaction of the producers.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_all_groups_listed(
    client::Cluster* cluster);
[[nodiscard]] rt::Task<client::ClientResult<void>> check_all_owners_listed(
    client::Cluster* cluster, std::vector<base::ProducerId> producers);

}  // namespace moldau::cmd
