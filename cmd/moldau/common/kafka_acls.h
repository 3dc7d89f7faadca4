// A broker of Apache Kafka does not say that its ACLs have kept something out of a list. It does
// refuse to describe a hidden name, whether that exists or not. These functions ask for names.
#pragma once

#include "client/cluster.h"
#include "metadata/acl.h"

namespace moldau::cmd {

// A broker that does not respond counts as one of Moldau: it serves no list and no write.
[[nodiscard]] rt::Task<bool> runs_kafka(client::Cluster* cluster, base::BrokerId broker);
[[nodiscard]] rt::Task<bool> has_broker_of_kafka(client::Cluster* cluster);

// Returns whether ACLs may hide a topic, a group or a transactional id from the user's lists. A
// user who may not describe the cluster cannot learn of an ACL that hides only some names.
[[nodiscard]] rt::Task<client::ClientResult<bool>> kafka_may_hide(client::Cluster* cluster,
                                                                  metadata::AclResource type);

}  // namespace moldau::cmd
