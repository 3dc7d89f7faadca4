// What the promotion of mirror topics means for the requests of a transactional producer. Pure
// functions.
//
// Transactional ids are not copied between clusters. A producer that arrives from the cluster that
// wrote the topics before ends its transaction with the outcome that the promoted topics show, and
// gets a producer id of this cluster. So only one cluster ever coordinates a producer id.
#pragma once

#include <optional>

#include "txn/internal/transitions.h"

namespace moldau::txn {

// Decides a request that a promotion affects. Returns nullopt if the ordinary decide() applies.
// EndTxn carries no timeout, so a transactional id that it creates gets `timeout_max`, unless the
// source cluster has reported one.
[[nodiscard]] std::optional<Verdict> decide_at_promotion(const Transaction* known,
                                                         const Request& request,
                                                         const Circumstances& at,
                                                         base::Milliseconds64 timeout_max);

}  // namespace moldau::txn
