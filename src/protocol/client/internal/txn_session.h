// TxnSession is what a transactional producer and its coordinator have agreed on: the producer's id
// and epoch, the version of the protocol, the partitions of the open transaction. Each call tries
// again while that can help, at most the cluster's call_timeout. One loop. close() is awaited
// before destruction; the Cluster outlives it. Source:
// clients/.../internals/TransactionManager.java.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/internal/coordinator_link.h"
#include "client/transactional_producer.h"

namespace moldau::client::internal {

class TxnSession {
 public:
  using Result = ClientResult<void>;

  TxnSession(Cluster& cluster, TransactionOptions options);

  [[nodiscard]] const base::TransactionalId& id() const { return options_.id; }
  [[nodiscard]] base::ProducerId producer_id() const { return producer_id_; }
  [[nodiscard]] base::ProducerEpoch epoch() const { return epoch_; }
  // Version 2: leaders add the partitions, and each transaction has an epoch of its own.
  [[nodiscard]] bool implicit() const { return implicit_; }

  // Whether a batch may go there without add().
  [[nodiscard]] bool has(const base::TopicPartition& partition) const {
    return implicit_ || partitions_.contains(partition);
  }
  // The coordinator may know of the open transaction from now on.
  void start() { started_ = true; }
  // The open transaction cannot be committed any more. The first reason stays.
  void doom(const ClientError& reason) {
    if (!doomed_by_) doomed_by_ = reason;
  }
  [[nodiscard]] const std::optional<ClientError>& doomed_by() const { return doomed_by_; }
  // Whether a request for the commit was sent whose effect is not known.
  [[nodiscard]] bool in_doubt() const { return in_doubt_; }

  // Takes the id over from whoever has it.
  rt::Task<Result> init();
  rt::Task<Result> add(std::vector<base::TopicPartition> partitions);
  rt::Task<Result> send_offsets(GroupPlace place, std::vector<GroupOffset> offsets);
  rt::Task<ClientResult<std::vector<GroupOffset>>> committed(
      base::GroupId group, std::vector<base::TopicPartition> partitions);
  rt::Task<Result> commit();
  rt::Task<Result> abort();

  void stop();
  rt::Task<> close();

 private:
  template <class Response, class Request>
  rt::Task<ClientResult<Response>> ask(CoordinatorLink* link, Request request,
                                       std::int16_t version_max, bool* repeated = nullptr);
  rt::Task<Result> next_epoch(base::ProducerId known_id, base::ProducerEpoch known_epoch);
  rt::Task<Result> end(bool commit, bool* repeated);
  CoordinatorLink* link_to(const base::GroupId& group);
  void forget_transaction();

  Cluster* cluster_;
  TransactionOptions options_;
  CoordinatorLink coordinator_;
  std::map<base::GroupId, std::unique_ptr<CoordinatorLink>> group_links_;
  base::ProducerId producer_id_ = base::kNoProducerId;
  base::ProducerEpoch epoch_ = base::kNoProducerEpoch;
  bool implicit_ = false;
  bool stopped_ = false;

  // Of the open transaction.
  std::set<base::TopicPartition> partitions_;
  std::set<base::GroupId> groups_;
  std::optional<ClientError> doomed_by_;
  bool started_ = false;
  bool aborted_ = false;  // version 1: only the new epoch is missing
  bool in_doubt_ = false;
};

// The coordinator says that no attempt has committed the transaction, and that it may be aborted.
[[nodiscard]] inline bool denies_commit(const ClientError& error) {
  return error.code == wire::ErrorCode::kTransactionAbortable ||
         error.code == wire::ErrorCode::kUnknownProducerId;
}

}  // namespace moldau::client::internal
