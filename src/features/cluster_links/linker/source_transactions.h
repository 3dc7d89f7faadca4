// Queries and ends transactions at the coordinators of a link's source cluster, for producers that
// were redirected to this cluster. It uses only Kafka's own requests, and runs on event loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "linker/local_cluster.h"
#include "txn/requests.h"

namespace moldau::linker {

struct TransactionQuestion {
  std::string link;
  base::TransactionalId id;
  // The producer that has moved here, if any. If it has an open transaction at the source, that
  // transaction is ended first, provided that the link's principal may do so.
  std::optional<txn::Producer> departed;
  // True if the producer has requested a commit. Otherwise its transaction is aborted.
  bool commits = false;
  // True if the switchover has yet to copy the groups' offsets. If false, a transaction with
  // pending offsets is aborted even if `commits` is set, and the application repeats its work. A
  // commit would make the application rely on offsets that this cluster never receives.
  bool copies_offsets = false;
  // True to end the transaction without bumping the producer epoch. Set it only if the producer has
  // itself asked to end the transaction. Any other producer might return to the source and commit
  // the rest of it.
  bool keeps_epoch = false;
};

// Returns the state of the transactional id at the source, after ending its transaction if
// `question` asks for that.
rt::Task<txn::AtSource> ask_about_transaction(LocalCluster* local_cluster,
                                              TransactionQuestion question);

}  // namespace moldau::linker
