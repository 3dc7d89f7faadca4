// What a promotion means for the requests of a transactional producer. Functions of values.
//
// Transactional ids are not copied between clusters. A producer that arrives from the former writer
// ends its transaction as the promoted topics have it, and gets a producer id of this cluster. So
// only one cluster ever coordinates a producer id.
#pragma once

#include <optional>

#include "txn/internal/transitions.h"

namespace moldau::txn {

// Nothing when decide() applies. EndTxn tells no timeout, so an id that it creates gets
// `timeout_max` unless the source has told one.
[[nodiscard]] std::optional<Verdict> decide_at_promotion(const Transaction* known,
                                                         const Request& request,
                                                         const Circumstances& at,
                                                         base::Milliseconds64 timeout_max);

}  // namespace moldau::txn
