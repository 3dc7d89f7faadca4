// BrokerProcess is the broker on one simulated machine as an operator sees it: it is started,
// serves, is killed or loses power, is started again with what its disk kept, or stops in order. An
// empty data directory is formatted by the first start, as `moldau start` does. Called from outside
// the loops.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "config/broker_config.h"
#include "node/broker.h"
#include "node/format_node.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

class BrokerProcess {
 public:
  BrokerProcess(Simulation& world, Node& node, config::BrokerConfig config,
                broker::Guards guards = {}, storage::LogStoreOptions store = {},
                broker::LargeDecisions large = {});
  BrokerProcess(const BrokerProcess&) = delete;
  BrokerProcess& operator=(const BrokerProcess&) = delete;
  ~BrokerProcess();

  // From now on an empty directory is formatted so, as an operator does for a node of a cluster.
  void format_as(broker::FormatRequest request) { format_ = std::move(request); }
  // From its next start on, in place of the store of its settings.
  void use_stores(objects::Stores::Opener opener) { stores_ = std::move(opener); }
  // Begins to start it; serving() or failure() tells how that went.
  void start();
  [[nodiscard]] bool serving() const { return serving_; }
  [[nodiscard]] bool stopping() const { return stopping_; }
  // What the node said when it could not start, or could not go on.
  [[nodiscard]] const std::optional<std::string>& failure() const { return failure_; }
  [[nodiscard]] bool running() const { return broker_ != nullptr; }
  [[nodiscard]] bool has_quorum() const { return running() && broker_->has_quorum(); }
  [[nodiscard]] const storage::LogStoreOptions& store_options() const { return store_options_; }
  [[nodiscard]] Node& machine() const { return *node_; }
  // Of a running one.
  [[nodiscard]] broker::Broker& broker() { return *broker_; }
  [[nodiscard]] const broker::Broker& broker() const { return *broker_; }

  // Ends the process at once; the machine stays off until restart().
  CrashKind crash(CrashKind kind);
  void restart();
  // A stop in order, as by SIGTERM, to its end; the process is gone then.
  void stop();

 private:
  rt::Task<> run();
  rt::Task<bool> format();
  rt::Task<> watch();
  void forget();

  Simulation* world_;
  Node* node_;
  config::BrokerConfig config_;
  broker::Guards guards_;
  storage::LogStoreOptions store_options_;
  broker::LargeDecisions large_decisions_;
  std::optional<broker::FormatRequest> format_;
  objects::Stores::Opener stores_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<rt::Scope> scope_;
  std::unique_ptr<rt::Scope> watching_;
  bool serving_ = false;
  bool stopping_ = false;
  std::optional<std::string> failure_;
};

}  // namespace moldau::sim
