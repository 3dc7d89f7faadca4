// Records in a topic's settings how it was promoted, and fills in the parts of a DescribeLinks
// response that the promotion commands read. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "link_state/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/link_commands.h"

namespace moldau::links {

// Returns the first partition whose leader lacks records because of disk damage, or -1 if none
// does.
[[nodiscard]] base::PartitionIndex first_damaged(const Reports& reports, const LocalTopic& topic);

// Adds the details of the promotion to `change`, which must be the change that moves the topic to
// the phase Sealing.
void record_promotion(Change& change, const LocalTopic& topic, wire::LinkCommand command,
                      std::size_t groups_left = 0,
                      base::PartitionIndex damaged = base::PartitionIndex(-1),
                      bool saw_all_groups = false);

// Adds the facts about promotion to a topic's description `told`, whose state and partitions must
// be filled in already. `note` and `fresh_ends` may be null.
void describe_promotion(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                        const TopicNote* note, const Offsets* fresh_ends);

// Reports a problem in `told` for each mirror whose source topic is itself a mirror, and is not
// keeping up with its own source. `upstream` is the source cluster's DescribeLinks response.
void describe_upstream_lag(wire::DescribeLinksResponse::Link& told,
                           const wire::DescribeLinksResponse& upstream);

}  // namespace moldau::links
