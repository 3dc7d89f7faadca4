// The state machine of one transactional id: what a request, a timeout or the last marker makes of
// it. Functions of values; who waits, and for what, is TransactionCoordinator's. Errors and their
// order are Kafka's, except where a comment says otherwise. Source: TransactionCoordinator.scala,
// TransactionMetadata.java (4.4); KIP-98, 360, 890.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "txn/requests.h"
#include "txn/transaction.h"

namespace moldau::txn {

struct Circumstances {
  base::Timestamp wall;
  std::int16_t feature_level = 0;  // of transaction.version
  base::ProducerId unused_id = base::kNoProducerId;
};

struct Verdict {
  Reply reply;
  std::optional<Transaction> changed;
  bool may_wait = false;  // for the markers, in place of the reply
};

// `known`: null for an id that is new.
[[nodiscard]] Verdict decide(const Transaction* known, const Init& init, const Circumstances& at);
[[nodiscard]] Verdict decide(const Transaction* known, const Add& add, const Circumstances& at);
[[nodiscard]] Verdict decide(const Transaction* known, const Verify& verify,
                             const Circumstances& at);
[[nodiscard]] Verdict decide(const Transaction* known, const End& end, const Circumstances& at);

// An ongoing transaction that the coordinator aborts, with an epoch that its producer does not
// have.
[[nodiscard]] Transaction fenced(const Transaction& ongoing, const Circumstances& at);
// A prepared one whose markers are written.
[[nodiscard]] Transaction completed(const Transaction& prepared, base::Timestamp wall);

}  // namespace moldau::txn
