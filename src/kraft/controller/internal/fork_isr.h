// The first ISR of a fork. A fork begins with committed records, so its ISR must hold them as it
// would after a write with acks=all: every member has them, and there are enough members.
#pragma once

#include <cstdint>
#include <vector>

#include "controller/internal/decisions.h"
#include "security/fork_ticket.h"
#include "wire/fork_receipts.h"

namespace moldau::controller {

struct ForkEvidence {
  security::ForkTicket ticket;
  std::vector<wire::ForkReceipt> receipts;  // a broker without one is trusted: 0.2.0 gives none
};

// Removes the replicas that may lack the staged files from each ISR. Fails when too few are left.
[[nodiscard]] ApiError narrow_fork_isr(const View& view, const Context& context,
                                       const ForkEvidence& evidence,
                                       const metadata::Minimum& minimum,
                                       std::vector<Assignment>& assignments);

}  // namespace moldau::controller
