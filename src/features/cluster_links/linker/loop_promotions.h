// LoopPromotions implements broker::Promotions for the transaction coordinators of one event loop.
// Through it they learn whether a topic is moving between clusters, and what a producer did in the
// other cluster before it was redirected to this one.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "coordinator/promotions.h"
#include "linker/local_cluster.h"
#include "linker/source_transactions.h"
#include "linker/writer_states.h"

namespace moldau::linker {

class LoopPromotions final : public broker::Promotions {
 public:
  LoopPromotions(broker::ApiContext& shard, LocalCluster& local_cluster);

  [[nodiscard]] bool awaits_writer(const txn::Partitions& partitions) override;
  [[nodiscard]] bool has_overtaken(const txn::Transaction& open) override;
  rt::Task<std::optional<txn::Past>> arrive(txn::Producer producer,
                                            const txn::Request* request) override;
  [[nodiscard]] bool has_slept(const txn::Transaction& known) override;
  rt::Task<bool> has_successor(base::TransactionalId id) override;

  // Aborts transactions that are at least `age` old, have pending group offsets, and whose producer
  // has written a topic that has moved to another cluster. Such a producer has followed the topic
  // and will not end its transaction here. Its pending offsets would block its consumer group, and
  // keep the local topic from becoming a mirror of the moved one (the failback).
  rt::Task<> abort_abandoned(base::Milliseconds64 age);

 private:
  rt::Task<std::optional<txn::Past>> past_of(base::ProducerId producer);
  rt::Task<txn::AtSource> ask_source(TransactionQuestion question);

  broker::ApiContext* shard_;
  LocalCluster* local_cluster_;
  WriterStates states_;
  // A short-lived cache of past_of(), which looks up what the logs of linked topics know about a
  // producer. A producer sends several requests in a row, and each lookup queries all brokers.
  std::map<base::ProducerId, std::optional<txn::Past>> pasts_;
  metadata::Image::Configs pasts_settings_;
  base::Instant pasts_until_;
  // The number of past_of() lookups in progress.
  int looks_ = 0;
  // The producers in `pasts_` about which this broker has already asked the source cluster, during
  // a switchover that is still running.
  std::set<base::ProducerId> announced_;
  // The number of ask_source() calls in progress.
  int questions_ = 0;
  // After a source has failed to respond, no source is asked until this time. An unreachable source
  // must not delay every producer.
  base::Instant silent_until_;
};

}  // namespace moldau::linker
