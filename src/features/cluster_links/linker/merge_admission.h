// Asks two topics what links/merge_members.h needs to know before a link first merges one into the
// other. It changes neither. The code runs on event loop 0.
#pragma once

#include <map>
#include <vector>

#include "client/cluster.h"
#include "linker/local_cluster.h"

namespace moldau::linker {

using FilledTopics = std::map<base::TopicName, bool>;
using Founders = std::map<base::TopicName, base::TopicId>;

// Asks which topics have records. A topic is left out unless all its leaders have responded.
rt::Task<FilledTopics> which_have_records(client::Cluster* cluster,
                                          std::vector<base::TopicName> names);

// For each of `topics` that has no plan yet, returns the founder to name to the source. A topic
// that the link must not merge, or not yet, gets a plan in `plans` that says why.
rt::Task<Founders> admit_sources(LocalCluster* local_cluster, client::Cluster* source,
                                 const metadata::Image* image,
                                 const std::vector<links::SourceTopic>* topics,
                                 std::map<base::TopicName, links::Plan>* plans);

// Postpones each local table that was admitted as an empty one, and has got records during the
// round trips to the source since. `founders` is the result of admit_sources().
rt::Task<> postpone_filled_tables(LocalCluster* local_cluster, const metadata::Image* image,
                                  const Founders* founders,
                                  std::map<base::TopicName, links::Plan>* plans);

}  // namespace moldau::linker
