// Finds what a switchover would wait for while its source is fenced, apart from the lag. It is for
// `moldau link switchover --dry-run`. The code runs on event loop 0.
#pragma once

#include <string>
#include <vector>

#include "linker/local_cluster.h"
#include "links/switchover_check.h"

namespace moldau::linker {

// Asks the source about its leaders, coordinators and open transactions. `groups` is the link's
// pattern of group ids, and the client must know the topics' leaders.
rt::Task<std::vector<links::Remark>> waits_at_source(client::Cluster* source,
                                                     std::vector<base::TopicName> topics,
                                                     std::string groups);

// `note` is the report of the link's manager, and may be null.
[[nodiscard]] std::vector<links::Remark> waits_here(const metadata::Image& image,
                                                    const std::vector<links::LocalTopic>& mirrors,
                                                    const links::Reports& reports,
                                                    const links::LinkNote* note);

}  // namespace moldau::linker
