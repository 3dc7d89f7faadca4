// Taker takes cuts, one at a time and in the order of asking.
// Its holds get a tenth of the time at most, whoever asks. Loop 0.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "apis/broker_services.h"
#include "coordinator/hold_budget.h"
#include "cuts/assembly.h"
#include "cuts/cuts.h"
#include "cuts/steps.h"
#include "rt/sync.h"

namespace moldau::cuts {

class Taker {
 public:
  explicit Taker(broker::BrokerServices& node);

  // The topics are distinct. Nothing when the known cut still has every transaction.
  rt::Task<Result<std::optional<wire::Cut>>> take(Question question, wire::Cut mirrored);
  void stop() { stop_.request_stop(); }

 private:
  using Brokers = std::set<base::BrokerId>;
  struct Round {
    wire::StepCutRequest request;
    std::vector<base::TopicId> led;  // those of its topics that have all their leaders
    Brokers holders;
    Brokers readers;
    base::Timestamp time{0};
    Report held;
    Report read;
    Report released;
  };

  rt::Task<Result<Report>> ask(Brokers brokers, Step step, const Round* round);
  rt::Task<Result<void>> read_in_turn(Round* round);
  rt::Task<Result<void>> read_under_hold(Round* round);

  broker::BrokerServices* node_;
  std::shared_ptr<rt::Mutex> turns_;  // in a simulated crash, a request may outlive the feature
  std::size_t waiting_ = 0;           // for their turn
  broker::HoldBudget budget_;
  base::Duration hold_time_;
  rt::StopSource stop_;
};

}  // namespace moldau::cuts
