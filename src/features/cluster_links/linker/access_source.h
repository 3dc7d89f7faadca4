// Reads the ACLs, client quotas and SCRAM users of a link's source cluster. A Moldau source sends
// them only when they have changed. Apache Kafka returns full lists (DescribeAcls,
// DescribeClientQuotas), so it is polled less often the longer the lists are. The code runs on one
// event loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "linker/access_cache.h"
#include "links/access_mark.h"

namespace moldau::linker {

// What the link knows about one kind of item (ACLs, quotas or users) at the source.
struct SourceAccess {
  std::string digest;
  // Why the items could not be read. If this is not empty, nothing else is known.
  std::string problem;
  AccessSetPtr items;
  // The items that the source has itself copied from this cluster, over a link in the other
  // direction.
  links::Ledger taken;
  // A position in the source's metadata log that the link has yet to store in its ledger (the link
  // settings that record what has been copied). Empty if there is no new position.
  std::string mark;
  // Whether the source's metadata was rolled back since the `mark` that the link stored last.
  links::SourcePast past = links::SourcePast::kKept;
  // For Apache Kafka, which has no `mark`: how far its metadata log reached, according to a
  // DescribeQuorum request that was sent after the items were read.
  std::optional<links::QuorumReach> reach;
};

using SourceAccesses = std::map<metadata::AccessKind, SourceAccess>;

// Refreshes every entry of `known` from the source. Returns how long to wait before the next call.
rt::Task<base::Duration> ask_for_access(client::Cluster* source, std::string own_cluster_id,
                                        config::Values ledger, SourceAccesses* known);

}  // namespace moldau::linker
