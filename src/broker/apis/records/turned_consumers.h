// Consumers of a linked topic, whose position may come from another cluster. They learn where their
// term has ended, and wait for what a mirror has yet to copy. On the partition's loop.
#pragma once

#include <expected>
#include <optional>
#include <string_view>

#include "replication/partition.h"

namespace moldau::broker {

class ApiContext;

// A link proves its copy by the epochs of this very log.
[[nodiscard]] bool copies_log(std::string_view client_id);

// Where that epoch ends; nothing when the log tells it. Only when the log is prepared.
[[nodiscard]] std::expected<std::optional<base::Offset>, wire::ErrorCode> end_across_terms(
    ApiContext& shard, Partition& partition, base::LeaderEpoch requested);

// False when the log alone decides on the fetch, as it does on most.
[[nodiscard]] bool may_be_turned(ApiContext& shard, const Partition& partition,
                                 const replica::FetchPosition& position);
// In the place of Partition::read(). An epoch that it has accepted is removed from the terms.
rt::Task<ReadOutcome> read_across_terms(ApiContext* shard, Partition* partition, ReadTerms* terms);

}  // namespace moldau::broker
