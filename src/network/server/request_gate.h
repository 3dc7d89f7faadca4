// What a request has to wait for before its handler may take memory. Any loop.
#pragma once

#include <cstddef>

#include "wire/api_key.h"

namespace moldau::broker {

// The response is about as small as the request. One such request of a connection goes on while
// memory is short: so members stay in their groups, and nodes can log in and find their offsets.
[[nodiscard]] constexpr bool is_brief(wire::ApiKey key, std::size_t frame_bytes) {
  constexpr std::size_t kBriefFrameBytes = 2048;
  using enum wire::ApiKey;
  if (frame_bytes > kBriefFrameBytes) return false;
  return key == kApiVersions || key == kSaslHandshake || key == kSaslAuthenticate ||
         key == kHeartbeat || key == kConsumerGroupHeartbeat || key == kStreamsGroupHeartbeat ||
         key == kOffsetCommit || key == kProduce || key == kListOffsets ||
         key == kOffsetForLeaderEpoch || key == kWriteTxnMarkers || key == kAddPartitionsToTxn;
}

// The response may hold all that a node stores of its kind. An edge or a routed listener cannot
// estimate what other nodes store, so in a container such a request takes half of its room.
[[nodiscard]] constexpr bool gathers_state(wire::ApiKey key) {
  using enum wire::ApiKey;
  return key == kListGroups || key == kDescribeGroups || key == kConsumerGroupDescribe ||
         key == kStreamsGroupDescribe || key == kOffsetFetch || key == kListTransactions ||
         key == kDescribeTransactions || key == kDescribeProducers || key == kDescribeLogDirs;
}

}  // namespace moldau::broker
