// KeyedLoad is the clients' side of the scenario compaction: producers that write and delete keys
// of their own, a reader that goes over the topic again and again, and somebody who changes the
// topic's settings. All on the loop of one simulated machine, which never crashes. Called from
// outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "client/cluster.h"
#include "client/producer.h"
#include "rt/scope.h"
#include "sim/scenario/keyed_ledger.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

struct KeyedLoadOptions {
  base::TopicName topic{kCompactedTopic};
  std::int32_t partitions = 1;
  std::vector<std::pair<std::string, std::string>> configs;
  bool tombstones_stay = false;
  std::uint64_t writers = 2;
  bool settings_change = true;
};

class KeyedLoad {
 public:
  KeyedLoad(const Servers& servers, KeyedLoadOptions options, base::Rng rng, Problems& problems);
  KeyedLoad(const KeyedLoad&) = delete;
  KeyedLoad& operator=(const KeyedLoad&) = delete;
  ~KeyedLoad();

  void create_topic();
  // Later writes leave the keys that were written so far as they are.
  void use_new_keys() { ++key_set_; }
  // Every writer begins to write so many records.
  void write(std::uint64_t records);
  [[nodiscard]] bool finished() const { return running_ == 0; }
  [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }
  // When nobody writes: everything is read and held against what was written.
  void verify();

 private:
  rt::Task<> create();
  rt::Task<> write_some(std::uint64_t writer, std::uint64_t records, base::Rng rng);
  rt::Task<> read_on();
  rt::Task<> change_settings(base::Rng rng);
  rt::Task<> verify_all();
  // One pass over all partitions.
  using Passes = std::vector<std::vector<KeyedLedger::Read>>;
  rt::Task<Passes> read(client::Cluster& cluster);
  void take(const client::Delivery& delivery);

  const Servers* servers_;
  Simulation* world_;
  Node* node_;
  KeyedLoadOptions options_;
  base::Rng rng_;
  Problems* problems_;
  std::vector<KeyedLedger> ledgers_;  // by partition
  std::unique_ptr<rt::Scope> scope_;
  std::uint64_t key_set_ = 0;
  std::size_t writing_ = 0;
  std::size_t running_ = 0;
  std::uint64_t acknowledged_ = 0;
};

}  // namespace moldau::sim
