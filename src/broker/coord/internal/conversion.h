// A classic group becomes one of the consumer protocol when the first such member joins, and turns
// back when the last one has gone. Its members keep their partitions. Pure; one loop. Source:
// GroupMetadataManager.java, convertToConsumerGroup(), convertToClassicGroup() (4.4).
#pragma once

#include <optional>
#include <string_view>

#include "coord/internal/consumer_step.h"
#include "wire/consumer_protocol_subscription.h"

namespace moldau::coord {

// Of a classic group with members. An error changes nothing.
[[nodiscard]] std::optional<GroupError> upgrade(ConsumerStep& turn, const Caller& caller);

// Whether only classic members are left, and the settings let the group turn back.
[[nodiscard]] bool may_downgrade(const ConsumerStep& turn);
// The classic group rebalances for `reason`; without one, only if the members had not settled.
void downgrade(ConsumerStep& turn, std::string_view reason);

// What a classic consumer joins with; nothing when the bytes are no subscription.
[[nodiscard]] std::optional<wire::ConsumerProtocolSubscription> read_classic_subscription(
    const base::SharedBytes& bytes);
// Without topics that do not exist.
[[nodiscard]] Places owned_places(const wire::ConsumerProtocolSubscription& subscription,
                                  const metadata::Image& image);
// What a SyncGroup gives a classic member, in the version of its subscription.
[[nodiscard]] base::SharedBytes classic_assignment(const ConsumerMember& member,
                                                   const metadata::Image& image);

}  // namespace moldau::coord
