// FailoverClients are applications that know one address and are never restarted: idempotent
// senders, tellers with transactions, an exactly-once job and two consumers. One more consumer
// reads at the mirror. They note in the ledger what they are told. Called from outside the loops.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client/transactional_producer.h"
#include "sim/scenario/failover_ledger.h"
#include "sim/scenario/validating_reader.h"
#include "sim_runtime/node.h"

namespace moldau::sim {

// Of all their topics, each topic's in ascending order.
[[nodiscard]] std::vector<base::TopicPartition> failover_partitions();

class FailoverClients {
 public:
  FailoverClients(Simulation& world, FailoverLedger& ledger, base::Rng rng);
  FailoverClients(const FailoverClients&) = delete;
  FailoverClients& operator=(const FailoverClients&) = delete;
  ~FailoverClients();

  // Each value is its own key, so compaction takes only aborted records and repeats.
  void use_keys() { keyed_ = true; }
  void start();
  // It takes its producer id from the region that has the address now.
  void add_sender();
  // Until the next rest.
  void watch_mirror(client::ClusterOptions mirror);
  // Senders and tellers finish what they have begun, and wait. The job and the consumers go on.
  void rest(bool resting) { resting_ = resting; }
  // The tellers make no pauses.
  void rush(bool rushing) { rushing_ = rushing; }
  [[nodiscard]] bool is_at_rest() const { return busy_ == 0; }

 private:
  using Outcome = rt::Task<client::ClientResult<void>>;
  using Readers = std::vector<ValidatingReader>;

  rt::Task<> send(std::string name);
  rt::Task<> tell(std::string name, int version);
  Outcome transfer(client::TransactionalProducer* producer, std::string name);
  rt::Task<> run_job(int version);
  Outcome process(client::TransactionalProducer* producer, Readers* inputs);
  rt::Task<> recover(client::TransactionalProducer* producer, std::string name);
  rt::Task<> consume();
  rt::Task<> consume_with_ours();
  rt::Task<> watch(client::ClusterOptions mirror);

  rt::Task<> idle(base::Duration longest);
  void note(const std::string& text);
  void note_failure(const client::TransactionalProducer& producer, const std::string& name,
                    const client::ClientError& error);
  [[nodiscard]] client::ClusterOptions at_address(std::string name) const;
  [[nodiscard]] record::NewRecord record_of(const std::string& value) const;
  [[nodiscard]] rt::Loop& loop() const { return machine_->loop(0); }

  Simulation* world_;
  FailoverLedger* ledger_;
  base::Rng rng_;
  Node* machine_;
  std::vector<base::TopicPartition> partitions_ = failover_partitions();
  std::size_t senders_ = 0;
  std::size_t busy_ = 0;
  bool resting_ = false;
  bool rushing_ = false;
  bool keyed_ = false;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::sim
