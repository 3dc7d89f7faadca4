// A request as a connection hands it to its handler, and what the handler hands back. Values; the
// loop of the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/time.h"
#include "server/frame_budget.h"
#include "server/recipient.h"
#include "server/request_context.h"
#include "wire/api_key.h"
#include "wire/error_counts.h"

namespace moldau::broker {

// What goes back to the client.
struct Answer {
  // Response header and body, without the size; nothing when the request wants no answer (acks=0).
  std::optional<base::ByteChain> frame;
  // The request was unreadable, or the protocol asks to hang up.
  bool close = false;
  // Says that this node is not the active controller: who forwarded the request looks for the one
  // that is.
  bool not_controller = false;
  // The connection is a follower's: from now on it never waits for memory that clients hold.
  bool to_follower = false;
  // How long the connection is not read after this: quotas, and polls that may not wait.
  base::Milliseconds32 throttle{0};
  // What it tells of errors, for the metrics.
  wire::ErrorCounts errors{};
  // Of the time that the handler took: until the records were on disk, and for records to come.
  base::Duration committing{0};
  base::Duration waiting{0};
};

// A request as it came: `body_from` is where the request's body starts in the frame.
struct Request {
  RequestContext context;
  base::SharedBytes frame;
  std::size_t body_from = 0;
  // What the frame holds of the loop's budget, until the answer is sent; null in some tests.
  FrameBudget::Share* share = nullptr;
  // What the response holds of the node's overdraft, until it is sent; null in some tests.
  Allowance::Charge* overdrawn = nullptr;
  Recipient* recipient = nullptr;  // null in some tests
};

// What building the response to a request may take, beyond what is charged with the request.
struct ResponseEstimate {
  std::size_t bytes = 0;
  bool awaits_nodes = false;  // the handler waits for other nodes
};

// The answer may come only when others have done something, however fast the node is.
[[nodiscard]] constexpr bool may_wait_for_others(wire::ApiKey key) {
  return key == wire::ApiKey::kJoinGroup || key == wire::ApiKey::kSyncGroup ||
         key == wire::ApiKey::kFetch || key == wire::ApiKey::kShareFetch;
}

// What a connection has to know of an API that its listener serves.
struct ServedApi {
  wire::ApiKey key;
  std::int16_t min_version;
  std::int16_t max_version;
  // Later requests of the connection start before this one has its response.
  bool pipelined = false;
  // Operators send it, and neither producers nor consumers do.
  bool administers = false;

  // All the time until the answer counts as that; a broker's fetch tells it itself.
  [[nodiscard]] bool waits_for_others(ListenerKind listener) const {
    return may_wait_for_others(key) &&
           (key != wire::ApiKey::kFetch || listener == ListenerKind::kController);
  }
  [[nodiscard]] bool fetches_records() const {
    return key == wire::ApiKey::kFetch || key == wire::ApiKey::kShareFetch;
  }
  // Followers send it as consumers do, and only its handler can tell them apart.
  [[nodiscard]] bool serves_followers() const { return key == wire::ApiKey::kFetch; }
  // The request may change metadata, which then has to know the account that asks.
  [[nodiscard]] bool may_commit() const {
    return key != wire::ApiKey::kProduce && !fetches_records();
  }
  // The response is not sent if the user was deleted meanwhile. A fetch would bring it later
  // records, and Kafka's controller makes a token that comes after the deletion.
  [[nodiscard]] bool must_not_outlast_account() const {
    return fetches_records() || key == wire::ApiKey::kCreateDelegationToken;
  }
  // A controller's listener serves this version to nodes alone.
  [[nodiscard]] bool only_nodes_send(std::int16_t version) const {
    using enum wire::ApiKey;
    // The responses to the oldest fetches cannot even tell of a refusal.
    constexpr std::int16_t kQuorumFetchSince = 12;
    if (key == kFetch) return version >= kQuorumFetchSince;
    return key == kFetchSnapshot || key == kVote || key == kBeginQuorumEpoch ||
           key == kEndQuorumEpoch || key == kUpdateRaftVoter || key == kBrokerRegistration ||
           key == kBrokerHeartbeat || key == kControllerRegistration || key == kAlterPartition ||
           key == kAllocateProducerIds || key == kAssignReplicasToDirs || key == kEnvelope;
  }
};

}  // namespace moldau::broker
