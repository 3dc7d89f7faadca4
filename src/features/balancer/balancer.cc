#include "balancer/balancer.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "balancer/measure.h"
#include "balancer/round_driver.h"
#include "rt/scope.h"
#include "wire/balancing_tags.h"

namespace moldau::balancer {
namespace {

class Balancer final : public broker::Feature {
 public:
  explicit Balancer(broker::BrokerServices& node)
      : node_(&node), measuring_(node.loop0()), driving_(node.loop0()) {}

  void stop() override { driving_.stop(); }
  rt::Task<> join() override { co_await measuring_.join(); }
  // A round may wait for the quorum, which stops after join().
  rt::Task<> close() override { co_await driving_.join(); }

  void add_to_heartbeat(wire::UnknownTags& request) override {
    if (const auto usage = std::exchange(unsent_, std::nullopt)) {
      std::ranges::move(usage_tags(*usage), std::back_inserter(request));
    }
  }

  void respond_to_heartbeat(base::BrokerId broker, const wire::UnknownTags& request,
                            wire::UnknownTags& response) override {
    const Mode mode = mode_of(node_->publisher().layers());
    if (mode == Mode::kOff) return;
    if (driver_ == nullptr && !driving_.stop_requested()) {
      driver_ = std::make_unique<RoundDriver>(*node_, begun_, driving_.token());
      driving_.spawn(drive());
    }
    if (driver_ != nullptr && driver_->in_charge()) {
      driver_->respond_to_heartbeat(broker, request, response);
    } else if (mode == Mode::kBalance) {
      response.push_back(balancing_tag(std::nullopt));
    }
  }

  void heartbeat_accepted(const wire::UnknownTags& response) override {
    const bool on = wire::has_tag(response, wire::kBalancingTag);
    node_->throttles().balancing.store(on, std::memory_order_relaxed);
    if (!on) {
      if (heard_) forget_full_directories(node_);
      return heard_.reset();
    }
    // The last status stands until a new controller has ended its first round.
    if (auto status = wire::balance_status_in(response)) heard_ = std::move(status);
    if (!heard_) heard_ = {.state = wire::BalanceStatus::State::kIdle};
    // The controller repeats its request until a report arrives.
    const auto request = usage_request_in(response);
    if (request && !unsent_ && measuring_.size() == 0 && node_->serving()) {
      measuring_.spawn(measure(*request));
    }
  }

  void add_beside_health(wire::UnknownTags& response) const override {
    if (heard_) response.push_back(wire::balance_status_tag(*heard_));
  }

  rt::Task<broker::MetricFamilies> metrics() override {
    if (!node_->config().is_controller) co_return {};
    broker::MetricFamily moves{"moldau_balance_moves_total",
                               "Moves that this controller's balancing has begun."};
    using enum balance::Reason;
    for (const balance::Reason reason : {kDead, kRack, kDisk, kReplicas, kLeaders, kFactor}) {
      moves.add({{"reason", std::string(balance::to_string(reason))}}, begun_[reason]);
    }
    broker::MetricFamily blocked{"moldau_balance_blocked",
                                 "1 on the active controller while balancing needs an operator."};
    blocked.add({}, driver_ != nullptr && driver_->blocked());
    co_return broker::MetricFamilies{std::move(moves), std::move(blocked)};
  }

 private:
  rt::Task<> drive() {
    co_await driver_->run();
    driver_.reset();
  }
  rt::Task<> measure(UsageRequest request) { unsent_ = co_await measure_usage(node_, request); }

  broker::BrokerServices* node_;
  // As a broker.
  std::optional<wire::BalanceStatus> heard_;
  std::optional<Usage> unsent_;
  // As a controller.
  MoveCounts begun_;
  std::unique_ptr<RoundDriver> driver_;
  // Last: their frames use the members above.
  rt::Scope measuring_;
  rt::Scope driving_;
};

}  // namespace

std::unique_ptr<broker::Feature> make_balancer(broker::BrokerServices& node) {
  return std::make_unique<Balancer>(node);
}

}  // namespace moldau::balancer
