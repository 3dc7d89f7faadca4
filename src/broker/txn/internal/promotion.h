// What the promotion of mirror topics means for the requests of a transactional producer. Pure
// functions.
//
// A promotion makes a mirror topic, the read-only copy of another cluster's topic, writable.
// Transactional ids are not copied between clusters. So when a producer moves here from the cluster
// that wrote the topics before, its transaction ends with the outcome that the promoted topics
// show, and it gets a producer id of this cluster. Thus only one cluster ever coordinates a
// producer id.
#pragma once

#include <optional>

#include "txn/internal/transitions.h"

namespace moldau::txn {

// Decides a request that is affected by a promotion, in which mirror topics become writable.
// Returns nullopt if the ordinary decide() applies. EndTxn carries no timeout, so a transactional
// id that it creates gets `timeout_max`, unless the source cluster has reported a timeout for it.
[[nodiscard]] std::optional<Verdict> decide_at_promotion(const Transaction* known,
                                                         const Request& request,
                                                         const Circumstances& at,
                                                         base::Milliseconds64 timeout_max);

}  // namespace moldau::txn
