// How a topic was promoted, as its settings keep it, and what DescribeLinks tells a command that
// promotes. Pure; any loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "link_state/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/link_commands.h"

namespace moldau::links {

// The first partition whose leader lacks records that damage took, or -1.
[[nodiscard]] base::PartitionIndex first_damaged(const Reports& reports, const LocalTopic& topic);

// `change` seals the topic.
void record_promotion(Change& change, const LocalTopic& topic, wire::LinkCommand command,
                      std::size_t groups_left = 0,
                      base::PartitionIndex damaged = base::PartitionIndex(-1),
                      bool saw_all_groups = false);

// Completes `told`, which has its state and its partitions. `fresh_ends` may be null.
void tell_promotion(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                    const TopicNote* note, const Offsets* fresh_ends);

// Gives a mirror of a mirror a problem if the source's own links say that the source is behind.
void tell_upstream(wire::DescribeLinksResponse::Link& told,
                   const wire::DescribeLinksResponse& upstream);

}  // namespace moldau::links
