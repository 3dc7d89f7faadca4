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
#include "sql/internal/refusal_search.h"

namespace moldau::sql::internal {

[[nodiscard]] bool is_too_large(const client::ClientError& error);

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

  // A topic has refused a batch for what it holds, which ends the term.
  struct Refusal {
    client::ClientError error;
    bool alone =
        false;  // the transaction had only the last record of the stream, which is at fault
    bool of_dead_letter = false;
  };

  Transactor(client::Cluster& cluster, const EnrichmentOptions& options, base::TopicName stream,
             EnrichmentCounts& committed);

  // Once for each topic that is written, before the first term.
  rt::Task<client::ClientResult<Target>> describe(base::TopicName topic);

  // Yields its partitions with the group's offsets, kNoOffset where there is none.
  rt::Task<client::ClientResult<Positions>> begin_term(rt::StopToken cancelled);
  // Commits when that is due. False when a new term must go on from the last commit.
  rt::Task<client::ClientResult<bool>> write(const Piece* piece);
  // Aborts what is not committed. After the last term, readers see all that is.
  rt::Task<> end_term(bool last);
  rt::Task<> leave();

  // These may be called from the query's thread, between the calls above.
  // With so many records of the stream, a piece fills the transaction.
  [[nodiscard]] std::uint64_t room() const { return search_.records_max() - uncommitted_.read; }
  // Why write() has failed, if another term can get further.
  [[nodiscard]] const std::optional<Refusal>& refusal() const { return refusal_; }
  [[nodiscard]] base::Timestamp time_of_last_write() const { return written_at_; }

 private:
  [[nodiscard]] client::TransactionOptions id_of(base::PartitionIndex partition) const;
  rt::Task<> fence(std::vector<base::PartitionIndex>* partitions);
  rt::Task<client::ClientResult<bool>> send(const Piece* piece);
  rt::Task<Done> commit();
  void note_delivery(const client::Delivery& delivery);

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
  base::Timestamp written_at_;
  RefusalSearch search_;
  struct RefusedBatch {
    client::ClientError error;
    std::size_t records = 0;
    bool of_dead_letter = false;
  };
  std::optional<RefusedBatch> refused_batch_;  // the first of this term
  std::optional<Refusal> refusal_;
};

}  // namespace moldau::sql::internal
