// Asks a link's source for its ACLs, quotas and users. Moldau sends them only when they have
// changed. Apache Kafka and older releases list them whole by Kafka's requests, so they are asked
// less often the more they have. One loop.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "linker/access_cache.h"
#include "links/access_mark.h"

namespace moldau::linker {

// One kind at the source.
struct SourceAccess {
  std::string digest;
  std::string problem;  // then nothing else is known
  AccessSetPtr items;
  links::Ledger taken;
  std::string mark;                                   // that the ledger has yet to get
  links::SourcePast past = links::SourcePast::kKept;  // since the mark in the ledger
  bool gives_marks = false;
  std::optional<links::QuorumReach> reach;  // otherwise, as of after the items were read
};

using SourceAccesses = std::map<metadata::AccessKind, SourceAccess>;

// Brings the kinds in `known` up to date, and yields the time after which to ask again.
rt::Task<base::Duration> ask_for_access(client::Cluster* source, std::string own_cluster_id,
                                        config::Values ledger, SourceAccesses* known);

}  // namespace moldau::linker
