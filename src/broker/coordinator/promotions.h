// What the transaction coordinators of one loop need to know of topics that move between clusters.
// The feature that runs links provides it. Called on that loop.
#pragma once

#include <optional>

#include "rt/task.h"
#include "txn/requests.h"

namespace moldau::broker {

class Promotions {
 public:
  // Whether the topic of one of the partitions is moving from one cluster to another, so that
  // producers should wait.
  [[nodiscard]] virtual bool awaits_writer(const txn::Partitions& partitions) = 0;
  // Whether the writes to one of the transaction's topics have moved to a different cluster while
  // the transaction was open.
  [[nodiscard]] virtual bool has_overtaken(const txn::Transaction& open) = 0;
  // Looks up what the topics of cluster links hold of a producer that this coordinator does not
  // know. Returns nullopt if the producer cannot have come from another cluster. In a switchover
  // this also aborts the transaction that the producer has left open in the source cluster.
  virtual rt::Task<std::optional<txn::Past>> arrive(txn::Producer producer,
                                                    const txn::Request* request) = 0;
  // Whether the transactional id has been unused in this cluster since before some topics moved to
  // another cluster, from which a switchover has since brought them back.
  [[nodiscard]] virtual bool has_slept(const txn::Transaction& known) = 0;
  // For an id for which has_slept() is true: whether another producer with this transactional id
  // wrote the moved topics while they were in the other cluster.
  virtual rt::Task<bool> has_successor(base::TransactionalId id) = 0;

 protected:
  ~Promotions() = default;
};

}  // namespace moldau::broker
