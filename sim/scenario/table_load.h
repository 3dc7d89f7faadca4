// TableLoad is the clients of a topic whose keys are written, also in transactions, looked up, now
// and as of earlier times, and forked. Every response must fit the LookupLedger; a fork is whole or
// absent, and stays what it was. Called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/producer.h"
#include "client/topic_fork.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/lookup_ledger.h"

namespace moldau::sim {

struct TableLoadOptions {
  bool lookups = true;  // else only the forks have a key index
  bool forks = true;
  bool fills = true;    // it may begin with so many records that the index merges its runs
  bool tiered = false;  // then it is not compacted, which would keep all records on the disks
  TopicConfigs configs = {};
};

class TableLoad {
 public:
  TableLoad(ClusterWorld& world, TableLoadOptions options, base::Rng rng);
  TableLoad(const TableLoad&) = delete;
  TableLoad& operator=(const TableLoad&) = delete;
  ~TableLoad();

  [[nodiscard]] const base::TopicName& topic() const { return topic_; }

  // Creates the topic, and starts the clients.
  [[nodiscard]] bool start();
  // Begins one more fork, of a time in the first half of the topic's life.
  void fork_past() { scope_->spawn(make_fork(first_time_ + (some_time(rng_) - first_time_) / 2)); }
  [[nodiscard]] bool finish();
  [[nodiscard]] bool verify();

 private:
  struct Fork {
    base::TopicName name;
    std::uint64_t tick = 0;
    bool of_now = true;
    std::vector<client::ForkedPartition> partitions;  // empty: nobody was told that it is made
    std::vector<base::Offset> first_seen;             // by key
    ReplicaWatch::LocalStarts local_starts;           // of the source, before the fork
  };
  struct Written {
    std::size_t key = 0;
    std::size_t number = 0;
  };

  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }
  [[nodiscard]] client::ClusterOptions options(std::string name) const;
  [[nodiscard]] base::Timestamp some_time(base::Rng& rng) const {
    return first_time_ + rng.between(0, last_time_ - first_time_ + 1);
  }
  [[nodiscard]] bool fill();
  rt::Task<> create();
  // Yields whether the record was accepted.
  template <class Producer>
  rt::Task<bool> write(Producer* producer, std::size_t writer, base::Rng* rng,
                       std::vector<Written>* written);
  void take(const client::Delivery& delivery);
  rt::Task<> write_plain(std::size_t writer, base::Rng rng);
  rt::Task<> write_in_transactions(base::Rng rng);
  rt::Task<> look_up_some(base::Rng rng);
  rt::Task<> switch_index(base::Rng rng);
  rt::Task<> fork_some(base::Rng rng);
  rt::Task<> make_fork(std::optional<base::Timestamp> at);
  rt::Task<> verify_all();
  // Yields the offset of each key's version. Without `fork` it asks the source.
  rt::Task<client::ClientResult<std::vector<base::Offset>>> check_keys(
      client::Cluster* cluster, std::optional<base::Timestamp> at, const Fork* fork,
      base::Duration patience);
  rt::Task<> check_fork(client::Cluster* cluster, Fork* fork, base::Duration patience);

  Trial* trial_;
  Node* node_;
  base::Rng rng_;
  TableLoadOptions options_;
  base::TopicName topic_;
  bool compacted_;
  bool filling_;  // the plain writers hurry; those that begin so do not compress
  LookupLedger ledger_;
  base::Instant started_;  // Timestamps follow this clock, which makes no jumps.
  base::Timestamp first_time_{0};
  base::Timestamp last_time_{0};
  std::vector<std::unique_ptr<Fork>> forks_;
  bool closing_ = false;
  std::unique_ptr<rt::Scope> scope_;
};

}  // namespace moldau::sim
