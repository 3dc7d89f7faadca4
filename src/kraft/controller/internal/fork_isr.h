// Chooses the first ISR of a fork, a new topic that starts with the records of another. Those
// records count as committed, so the ISR must hold them as it would after a write with acks=all:
// every member has them, and there are enough members.
#pragma once

#include <cstdint>
#include <vector>

#include "controller/internal/decisions.h"
#include "security/fork_ticket.h"
#include "wire/fork_receipts.h"

namespace moldau::controller {

struct ForkEvidence {
  security::ForkTicket ticket;
  // The brokers' confirmations of the files that they have staged. Only a void one takes its broker
  // out of the ISR.
  std::vector<wire::ForkReceipt> receipts;
};

// Removes from each ISR the replicas that may lack the fork's staged files. Returns an error if too
// few replicas remain.
[[nodiscard]] ApiError narrow_fork_isr(const View& view, const Context& context,
                                       const ForkEvidence& evidence,
                                       const metadata::Minimum& minimum,
                                       std::vector<Assignment>& assignments);

}  // namespace moldau::controller
