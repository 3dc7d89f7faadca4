// Which member of a consumer group reads which partition, as the member that leads the group
// decides it. Any subscriber may come from another client: only what Kafka's assignors of the same
// names put into a subscription is looked at. Pure. Source: RangeAssignor.java,
// CooperativeStickyAssignor.java (4.4); KIP-429.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/consumer_protocol_subscription.h"

namespace moldau::client {

struct Subscriber {
  std::string member_id;
  std::optional<std::string> instance_id;
  wire::ConsumerProtocolSubscription subscription;
};
using PartitionCounts = std::map<base::TopicName, std::int32_t>;
// By member id; each subscriber has an entry.
using GroupAssignment = std::map<std::string, std::vector<base::TopicPartition>>;

// "range": of each topic a run of neighbours, static members first, so that they keep theirs.
[[nodiscard]] GroupAssignment assign_ranges(std::vector<Subscriber> members,
                                            const PartitionCounts& topics);

// "cooperative-sticky": members keep what they own as far as loads differ by one at most. What
// moves is nobody's in this generation: its owner gives it up first, and joins again.
[[nodiscard]] GroupAssignment assign_cooperatively(std::vector<Subscriber> members,
                                                   const PartitionCounts& topics);

}  // namespace moldau::client
