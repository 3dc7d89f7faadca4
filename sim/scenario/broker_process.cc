#include "sim/scenario/broker_process.h"

#include <utility>

#include "node/format_node.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {

BrokerProcess::BrokerProcess(Simulation& world, Node& node, config::BrokerConfig config,
                             broker::Guards guards, storage::LogStoreOptions store,
                             broker::LargeDecisions large)
    : world_(&world),
      node_(&node),
      config_(std::move(config)),
      guards_(guards),
      store_options_(store),
      large_decisions_(large) {}

BrokerProcess::~BrokerProcess() {
  if (running() && node_->alive()) crash(CrashKind::kProcess);
}

void BrokerProcess::start() {
  serving_ = false;
  failure_.reset();
  broker_ = std::make_unique<broker::Broker>(node_->loops(), config_, guards_, store_options_,
                                             large_decisions_);
  if (stores_) broker_->object_stores().replace(stores_);
  scope_ = std::make_unique<rt::Scope>(node_->loop(0));
  watching_ = std::make_unique<rt::Scope>(node_->loop(0));
  scope_->spawn(run());
}

rt::Task<bool> BrokerProcess::format() {
  rt::Loop& loop = node_->loop(0);
  const auto formatted = co_await (format_ ? broker::format_node(loop, config_, *format_)
                                           : broker::format_first_start(loop, config_));
  // An operator asks for a new log once. A crash may have hidden that it was made.
  if (format_ && format_->new_metadata_log &&
      (formatted || formatted.error().contains("has a metadata log"))) {
    format_->new_metadata_log = false;
    co_return co_await format();
  }
  if (!formatted) failure_ = formatted.error();
  co_return formatted.has_value();
}

rt::Task<> BrokerProcess::run() {
  if (!co_await format()) co_return;
  const auto started = co_await broker_->start();
  if (!started) {
    failure_ = "cannot start: " + started.error();
    co_return;
  }
  serving_ = true;
  watching_->spawn(watch());
}

rt::Task<> BrokerProcess::watch() {
  const std::string why = co_await broker_->failure(watching_->token());
  if (!why.empty()) failure_ = "cannot go on: " + why;
}

void BrokerProcess::forget() {
  serving_ = false;
  stopping_ = false;
  scope_.reset();
  watching_.reset();
  broker_.reset();
}

CrashKind BrokerProcess::crash(CrashKind kind) {
  const CrashKind chosen = node_->crash(kind);
  forget();
  return chosen;
}

void BrokerProcess::restart() {
  node_->restart();
  start();
}

void BrokerProcess::stop() {
  serving_ = false;
  stopping_ = true;
  run_task(*world_, node_->loop(0), watching_->stop_and_join());
  run_task(*world_, node_->loop(0), broker_->stop());
  // The objects are gone before the process ends: nothing of them may be left on the loops.
  forget();
  node_->crash(CrashKind::kProcess);
}

}  // namespace moldau::sim
