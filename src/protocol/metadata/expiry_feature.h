// The feature by which a node says that it takes part in expiry across nodes: it reports its clock
// to the active controller, and as a leader tells its followers of each compaction. Kafka's nodes
// and those of 0.6.2 do neither, so nobody waits for them. Pure; any loop.
#pragma once

#include <string_view>

namespace moldau::metadata {

// In the registrations of brokers and controllers. It is never finalized.
inline constexpr std::string_view kExpiryFeature = "moldau.expiry";

}  // namespace moldau::metadata
