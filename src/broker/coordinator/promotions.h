// What the transaction coordinators of one loop need to know of topics that move between clusters.
// The feature that runs links provides it. Called on that loop.
#pragma once

#include <optional>

#include "rt/task.h"
#include "txn/requests.h"

namespace moldau::broker {

class Promotions {
 public:
  // Whether one of the partitions' topics is changing the cluster that writes it, so that producers
  // should wait.
  [[nodiscard]] virtual bool awaits_writer(const txn::Partitions& partitions) = 0;
  // Whether another cluster became the writer of one of the transaction's topics while the
  // transaction was open.
  [[nodiscard]] virtual bool has_overtaken(const txn::Transaction& open) = 0;
  // Looks up what the linked topics hold of a producer that this coordinator does not know. Returns
  // nullopt if the producer cannot have come from another cluster. In a switchover this also aborts
  // the transaction that the producer has left open there.
  virtual rt::Task<std::optional<txn::Past>> arrive(txn::Producer producer,
                                                    const txn::Request* request) = 0;
  // Whether the transactional id was last used here before topics moved to another cluster, from
  // which a switchover has since brought them back.
  [[nodiscard]] virtual bool has_slept(const txn::Transaction& known) = 0;
  // Whether another producer with this transactional id wrote those topics while the other cluster
  // had them.
  virtual rt::Task<bool> has_successor(base::TransactionalId id) = 0;

 protected:
  ~Promotions() = default;
};

}  // namespace moldau::broker
