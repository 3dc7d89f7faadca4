// What commands do about a topic that the cluster does not have.
#pragma once

#include <string>

#include "client/cluster.h"

namespace moldau::cmd {

// Adds "did you mean" to an error that says that the topic is unknown, if another has a similar
// name. Any other error stays as it is.
[[nodiscard]] rt::Task<client::ClientError> with_similar_topic(client::Cluster* cluster,
                                                               base::TopicName name,
                                                               client::ClientError error);

// Fails at once when the topic is unknown and another has a similar name. Otherwise waits for it as
// Cluster::topic() does: somebody may be creating it.
[[nodiscard]] rt::Task<client::ClientResult<client::TopicInfo>> find_topic(client::Cluster* cluster,
                                                                           base::TopicName name);

// The same, but creates the topic where auto.create.topics.enable allows it, and says so.
// `residency`: the regions of a topic that it creates; empty for the cluster's default.
[[nodiscard]] rt::Task<client::ClientResult<client::TopicInfo>> find_or_create_topic(
    client::Cluster* cluster, base::TopicName name, std::string residency = {});

}  // namespace moldau::cmd
