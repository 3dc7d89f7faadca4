// The scenarios of transactions: a ClusterWorld with a Bank. The first has all troubles; each of
// the others does again and again what broke transactions in a released system of this family.
#pragma once

#include "sim/scenario/scenario.h"

namespace moldau::sim {

// The troubles and faults of the scenario cluster.
[[nodiscard]] WorldReport run_transfers(const WorldOptions& options);
// A Produce arrives after its transaction was aborted.
[[nodiscard]] WorldReport run_late_produce(const WorldOptions& options);
// A copy of an EndTxn arrives during a later transaction.
[[nodiscard]] WorldReport run_late_end(const WorldOptions& options);
// A commit arrives about when the coordinator aborts the transaction for its timeout.
[[nodiscard]] WorldReport run_late_commit(const WorldOptions& options);
// Transaction coordinators move while transactions are open.
[[nodiscard]] WorldReport run_moved_coordinator(const WorldOptions& options);
// The leaders of accounts are killed while half of all transactions abort.
[[nodiscard]] WorldReport run_aborted_read(const WorldOptions& options);
// Most transactions abort, in every codec, and all nodes start again.
[[nodiscard]] WorldReport run_aborted_codecs(const WorldOptions& options);
// An operator elects a replica that lacks committed records, of an account or of the coordinator.
[[nodiscard]] WorldReport run_unclean_election(const WorldOptions& options);

}  // namespace moldau::sim
