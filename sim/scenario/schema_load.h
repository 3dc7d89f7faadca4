// SchemaLoad is the clients of a schema registry. They register new schemas and old ones, and read
// ids, at any broker. What they see goes into a SchemaLedger. What yields false has found a
// problem. Called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/rng.h"
#include "client/cluster.h"
#include "rt/scope.h"
#include "schema_client/registry.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/schema_ledger.h"

namespace moldau::sim {

class SchemaLoad {
 public:
  // The world outlives it.
  SchemaLoad(ClusterWorld& world, base::Rng rng);
  SchemaLoad(const SchemaLoad&) = delete;
  SchemaLoad& operator=(const SchemaLoad&) = delete;
  ~SchemaLoad();

  [[nodiscard]] SchemaLedger& ledger() { return ledger_; }

  // At the cluster whose registry takes changes.
  void start(const client::ClusterOptions& options);
  // At a cluster that mirrors `_schemas`, and so may lack any id.
  void start_reader(const client::ClusterOptions& options);
  // Until a few more new schemas have got their ids.
  [[nodiscard]] bool progress();
  [[nodiscard]] bool stop();
  // While no client runs: holds all schemas of that cluster against the ledger. Yields how many
  // registrations it has given up.
  [[nodiscard]] std::optional<std::size_t> verify(const client::ClusterOptions& options);

 private:
  rt::Task<> work(client::ClusterOptions options, bool at_writer, base::Rng rng);
  rt::Task<> register_one(schema_client::Registry* registry, base::Rng* rng);
  rt::Task<> read_one(schema_client::Registry* registry, bool at_writer, base::Rng* rng);

  ClusterWorld* world_;
  base::Rng rng_;
  SchemaLedger ledger_;
  Node* clients_;
  std::uint64_t schemas_ = 0;  // that were sent
  std::uint64_t new_ids_ = 0;
  std::size_t running_ = 0;
  bool stopping_ = false;
  rt::Scope scope_;
};

}  // namespace moldau::sim
