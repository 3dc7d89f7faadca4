// The side of an enrichment that lives on the client's loop: its place in the group, and its
// transactions. It works in terms: begin_term(), write() again and again, end_term().
//
// Exactly once rests on two things. Offsets are sent with the generation in which the term began,
// so the group refuses those of a member that has lost its partitions. And a term starts from
// offsets that no open transaction can still change. Taking over the ids of predecessors only
// shortens the wait for that.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "client/transactional_producer.h"
#include "sql/continuous.h"
#include "sql/internal/output.h"

namespace moldau::sql::internal {

class Transactor {
 public:
  using Done = client::ClientResult<void>;
  using Positions = std::map<base::PartitionIndex, base::Offset>;

  // What the query has made of some records, and where its partitions go on behind them.
  struct Piece {
    const Output* output = nullptr;
    Positions positions;
    EnrichmentCounts counts;
    bool commit_now = false;
  };

  Transactor(client::Cluster& cluster, const EnrichmentOptions& options, base::TopicName stream,
             EnrichmentCounts& committed);

  // Once for each topic that is written, before the first term.
  rt::Task<client::ClientResult<Target>> describe(base::TopicName topic);

  // Yields its partitions with the group's offsets, kNoOffset where there is none.
  rt::Task<client::ClientResult<Positions>> begin_term(rt::StopToken cancelled);
  // Commits when that is due. False when the partitions are to be dealt anew: all is committed.
  rt::Task<client::ClientResult<bool>> write(const Piece* piece);
  // Aborts what is not committed. After the last term, readers see all that is.
  rt::Task<> end_term(bool last);
  rt::Task<> leave();

 private:
  [[nodiscard]] client::TransactionOptions id_of(base::PartitionIndex partition) const;
  rt::Task<> fence(std::vector<base::PartitionIndex>* partitions);
  rt::Task<Done> commit();

  client::Cluster* cluster_;
  const EnrichmentOptions* options_;
  base::TopicName stream_;
  EnrichmentCounts* committed_;
  client::ProducerOptions producer_options_;
  client::GroupMember member_;
  client::GroupPlace place_;
  std::unique_ptr<client::TransactionalProducer> producer_;  // null without partitions
  Positions sent_;                                           // as the last commit has them
  Positions pending_;
  EnrichmentCounts uncommitted_;
  base::Instant commit_at_{};
};

}  // namespace moldau::sql::internal
