// Taker coordinates the brokers to take cuts, sets of end offsets that split no transaction. It
// takes one cut at a time, in the order of the requests. Whoever asks, it holds back commit markers
// for at most a tenth of the time. It runs on loop 0.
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

  // Takes a cut of the requested topics, which must be distinct. `mirrored` is the cut that cluster
  // links have stored for those that are mirrors. Returns std::nullopt if the cut that the caller
  // already has (Question::known_stamp) still includes every committed transaction.
  rt::Task<Result<std::optional<wire::Cut>>> take(Question question, wire::Cut mirrored);
  void stop() { stop_.request_stop(); }

 private:
  using Brokers = std::set<base::BrokerId>;
  struct Round {
    wire::StepCutRequest request;
    // The requested topics in which every partition has a leader.
    std::vector<base::TopicId> led;
    // The brokers that are transaction coordinators.
    Brokers holders;
    // The brokers that lead the partitions which topics_to_read() names.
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
  // Lets one cut run at a time. It is shared because, in a simulated crash, a request may outlive
  // the Taker.
  std::shared_ptr<rt::Mutex> turns_;
  // The number of requests that wait for `turns_`.
  std::size_t waiting_ = 0;
  broker::HoldBudget budget_;
  base::Duration hold_time_;
  rt::StopSource stop_;
};

}  // namespace moldau::cuts
