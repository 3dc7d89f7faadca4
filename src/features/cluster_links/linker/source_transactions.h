// Asks the transaction coordinators of a link's source, with Kafka's own requests. Loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "linker/home.h"
#include "txn/requests.h"

namespace moldau::linker {

struct TransactionQuestion {
  std::string link;
  base::TransactionalId id;
  // Its open transaction is ended first, if the link's principal may do that.
  std::optional<txn::Producer> departed;
  bool commits = false;  // the producer has asked for that; otherwise the transaction is aborted
  // The switchover has yet to copy the groups' offsets. After that a job would be told that offsets
  // are committed which this cluster never gets, so it has to abort and repeat its work.
  bool copies_offsets = false;
  // Only for a producer that has ended the transaction itself. Any other might return, and commit
  // the rest of it.
  bool keeps_epoch = false;
};

rt::Task<txn::AtSource> ask_about_transaction(Home* home, TransactionQuestion question);

}  // namespace moldau::linker
