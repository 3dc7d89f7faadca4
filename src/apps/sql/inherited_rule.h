// What a query writes holds what it has read, so its topics need the residency rules of all of its
// tables. On the client's loop.
#pragma once

#include <vector>

#include "client/cluster.h"
#include "config/residency.h"

namespace moldau::sql {

// The regions that all of these topics allow; an error when there is none. It needs Read on them.
[[nodiscard]] rt::Task<client::ClientResult<config::Residency>> strictest_rule(
    client::Cluster* cluster, std::vector<base::TopicName> inputs);

// An error when an output may be where some input may not, or does not show its rule.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_inherited_rule(
    client::Cluster* cluster, std::vector<base::TopicName> inputs,
    std::vector<base::TopicName> outputs);

}  // namespace moldau::sql
