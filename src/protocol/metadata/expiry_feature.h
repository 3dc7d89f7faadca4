// By this feature a node announces that it coordinates expiry with other nodes: it reports its
// clock to the active controller, and as a leader it notifies its followers of each compaction.
// Nodes of Kafka do neither, so no node waits for them. It may be used on any loop.
#pragma once

#include <string_view>

namespace moldau::metadata {

// Brokers and controllers list this feature in their registrations. It is never finalized.
inline constexpr std::string_view kExpiryFeature = "moldau.expiry";

}  // namespace moldau::metadata
