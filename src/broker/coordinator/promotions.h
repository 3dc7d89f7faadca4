// What the transaction coordinators of one loop need to know of topics that move between clusters.
// The feature that runs links provides it. Called on that loop.
#pragma once

#include <optional>

#include "rt/task.h"
#include "txn/requests.h"

namespace moldau::broker {

class Promotions {
 public:
  // Whether one of the topics is changing its writer, so that producers should wait.
  [[nodiscard]] virtual bool awaits_writer(const txn::Partitions& partitions) = 0;
  // Whether one of its topics has got another writer while the transaction was open.
  [[nodiscard]] virtual bool has_overtaken(const txn::Transaction& open) = 0;
  // Nothing when the producer cannot have come from another cluster. In a switchover this also
  // aborts the transaction that it has left open there.
  virtual rt::Task<std::optional<txn::Past>> arrive(txn::Producer producer,
                                                    const txn::Request* request) = 0;
  // Whether the id has not been used here since topics left that a switchover has brought back.
  [[nodiscard]] virtual bool has_slept(const txn::Transaction& known) = 0;
  // Whether another instance has written those topics meanwhile.
  virtual rt::Task<bool> has_successor(base::TransactionalId id) = 0;

 protected:
  ~Promotions() = default;
};

}  // namespace moldau::broker
