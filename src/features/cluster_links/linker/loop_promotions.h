// Tells the transaction coordinators of one loop what promotions mean for their producers.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "coordinator/promotions.h"
#include "linker/home.h"
#include "linker/source_transactions.h"
#include "linker/writer_states.h"

namespace moldau::linker {

class LoopPromotions final : public broker::Promotions {
 public:
  LoopPromotions(broker::ApiContext& shard, Home& home);

  [[nodiscard]] bool awaits_writer(const txn::Partitions& partitions) override;
  [[nodiscard]] bool has_overtaken(const txn::Transaction& open) override;
  rt::Task<std::optional<txn::Past>> arrive(txn::Producer producer,
                                            const txn::Request* request) override;
  [[nodiscard]] bool has_slept(const txn::Transaction& known) override;
  rt::Task<bool> has_successor(base::TransactionalId id) override;

  // Failing back and groups wait for offsets in open transactions, whose producers have gone to the
  // new writer. Aborts those of this age whose producers have written a topic of that writer.
  rt::Task<> abort_abandoned(base::Milliseconds64 age);

 private:
  rt::Task<std::optional<txn::Past>> past_of(base::ProducerId producer);
  rt::Task<txn::AtSource> ask_source(TransactionQuestion question);

  broker::ApiContext* shard_;
  Home* home_;
  WriterStates states_;
  // A producer asks several times in a row, and each look goes to all brokers.
  std::map<base::ProducerId, std::optional<txn::Past>> pasts_;
  metadata::Image::Configs pasts_settings_;
  base::Instant pasts_until_;
  int looks_ = 0;                         // under way
  std::set<base::ProducerId> announced_;  // of pasts_, to a source that drains
  int questions_ = 0;                     // under way
  base::Instant silent_until_;            // a source that is gone must not delay each producer
};

}  // namespace moldau::linker
