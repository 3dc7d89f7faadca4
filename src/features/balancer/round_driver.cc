#include "balancer/round_driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.h"
#include "config/balance_settings.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::balancer {
namespace {

using State = wire::BalanceStatus::State;

constexpr base::Duration kTick = std::chrono::milliseconds(200);
constexpr base::Duration kIdleTick = std::chrono::seconds(1);
// A report takes two heartbeats and the measuring. A broker that is slower sits this round out.
constexpr base::Duration kReportPatience = std::chrono::seconds(10);
constexpr base::Milliseconds32 kCommitPatience{10'000};
// A move that ends while the brokers measure outdates their reports, and they are asked again.
constexpr int kGatheringsMax = 3;

}  // namespace

RoundDriver::RoundDriver(broker::BrokerServices& node, MoveCounts& begun, rt::StopToken token)
    : node_(&node),
      loop_(&node.loop0()),
      begun_(&begun),
      token_(token),
      epoch_(node.raft().leader_and_epoch().epoch),
      mode_(mode_of(node.publisher().layers())),
      idle_(mode_ == Mode::kRepair) {
  ASSERT(mode_ != Mode::kOff);
}

bool RoundDriver::in_charge() const {
  const auto quorum = node_->raft().leader_and_epoch();
  return !token_.stop_requested() && node_->controller().active() && quorum.epoch == epoch_ &&
         quorum.leader == node_->node_id() && mode_of(node_->publisher().layers()) == mode_;
}

void RoundDriver::respond_to_heartbeat(base::BrokerId broker, const wire::UnknownTags& request,
                                       wire::UnknownTags& response) {
  if (idle_) return;
  if (auto usage = usage_in(request)) {
    reports_[broker] = std::make_shared<const Usage>(std::move(*usage));
  }
  response.push_back(balancing_tag(has_reported(broker) ? std::nullopt : request_));
  if (status_.state != State::kOff || mode_ == Mode::kRepair)
    response.push_back(wire::balance_status_tag(status_));
}

bool RoundDriver::has_reported(base::BrokerId broker) const {
  const auto report = reports_.find(broker);
  return request_ && report != reports_.end() && report->second->request_id == request_->id;
}

bool RoundDriver::awaits_reports() const {
  for (const auto& [id, broker] : image().brokers()) {
    if (broker.active() && reports_usage(broker) && !has_reported(id)) return true;
  }
  return false;
}

rt::Task<bool> RoundDriver::tick() {
  co_await rt::sleep_for(*loop_, idle_ ? kIdleTick : kTick, token_);
  downtimes_.observe_brokers(image(), loop_->now());
  co_return in_charge();
}

std::set<base::BrokerId> RoundDriver::open_brokers() const {
  std::set<base::BrokerId> open;
  for (const auto& [id, broker] : image().brokers()) {
    if (broker.active() && broker.has_uncordoned_dirs()) open.insert(id);
  }
  return open;
}

Facts RoundDriver::take_facts() {
  Facts facts{.image = image(),
              .layers = node_->config().layers,
              .reports = reports_,
              .downtimes = downtimes_,
              .peaks = std::exchange(peaks_, {}),
              .now = loop_->now()};
  facts.layers.set_dynamic({}, facts.image.configs(metadata::ResourceType::kBroker, ""));
  return facts;
}

rt::Task<> RoundDriver::look_for_repairs() {
  Facts facts = take_facts();
  idle_ = !co_await rt::run_work(*loop_, [&] {
    facts.observe();
    return needs_repair(facts);
  });
  downtimes_ = std::move(facts.downtimes);
  if (!idle_) co_return;
  request_.reset();
  reports_.clear();
  running_.clear();
  status_ = {};
}

rt::Task<> RoundDriver::run() {
  base::Instant began;
  bool again = true;
  config::BalanceSettings settings;
  std::set<base::BrokerId> brokers;
  while (co_await tick()) {
    const auto before =
        std::exchange(settings, config::resolve_balance(node_->publisher().layers()));
    // An internal topic may grow onto a broker that has joined.
    const auto known = std::exchange(brokers, open_brokers());
    const bool joined = mode_ == Mode::kRepair && !std::ranges::includes(known, brokers);
    const bool due = again || joined || settings != before ||
                     loop_->now() >= began + settings.interval ||
                     !brokers_of_ended(running_, image()).empty();
    if (!due) continue;
    began = loop_->now();
    if (mode_ == Mode::kRepair) co_await look_for_repairs();
    again = false;
    if (!idle_ && in_charge()) again = co_await run_round();
  }
}

rt::Task<> RoundDriver::gather_reports() {
  // The id is drawn, because a broker may still hold a report for an earlier driver.
  request_ = {.id = static_cast<std::int64_t>(loop_->rng().next()),
              .metadata_end = node_->raft().next_offset()};
  const metadata::Image asked = image();
  running_ = co_await rt::run_work(*loop_, [&] { return running_moves(asked); });
  const base::Instant deadline = loop_->now() + kReportPatience;
  while (awaits_reports() && loop_->now() < deadline) {
    if (!co_await tick()) break;
  }
}

rt::Task<bool> RoundDriver::run_round() {
  std::set<base::BrokerId> outdated;
  for (int gathering = 0; gathering < kGatheringsMax; ++gathering) {
    co_await gather_reports();
    if (!in_charge()) co_return false;
    outdated = brokers_of_ended(running_, image());
    if (outdated.empty()) break;
  }
  // The sizes of a broker that is down say nothing about what would be copied.
  std::erase_if(reports_, [&](const auto& entry) {
    const metadata::BrokerRegistration* broker = image().broker(entry.first);
    return broker == nullptr || broker->fenced;
  });
  Facts facts = take_facts();
  for (const auto& [id, report] : reports_) {
    if (has_reported(id) && !outdated.contains(id)) facts.current.insert(id);
  }
  Round round = co_await rt::run_work(*loop_, [&] {
    facts.observe();
    return plan_round(facts);
  });
  if (!in_charge()) co_return false;
  downtimes_ = std::move(facts.downtimes);
  peaks_ = std::move(facts.peaks);
  running_ = std::move(round.running);
  const std::size_t planned = round.steps.size();
  if (planned > 0) co_await take_steps(&facts.image, &round);
  const bool raised = co_await raise_min_isrs(&facts.image, &round);
  const bool again = raised || !outdated.empty() || round.steps.size() < planned;
  round.status.state = again || !running_.empty() ? State::kMoving : State::kIdle;
  if (!round.status.obstacles.empty()) round.status.state = State::kBlocked;
  if (mode_ == Mode::kRepair) round.status.state = State::kOff;
  publish(std::move(round.status));
  co_return again;
}

rt::Task<bool> RoundDriver::raise_min_isrs(const metadata::Image* planned, const Round* round) {
  using Request = wire::IncrementalAlterConfigsRequest;
  constexpr auto kTopic = metadata::ResourceType::kTopic;
  if (round->min_isrs.empty()) co_return false;
  broker::LastCheck<Request> fill = [&](const metadata::Image& now, Request& request) {
    if (!in_charge()) return wire::ErrorCode::kNotController;
    for (const auto& [topic, min_isr] : round->min_isrs) {
      if (now.configs(kTopic, topic.view()) != planned->configs(kTopic, topic.view())) continue;
      request.resources.push_back(
          {.resource_type = std::to_underlying(kTopic),
           .resource_name = topic.value(),
           .configs = {{.name = "min.insync.replicas", .value = std::to_string(min_isr)}}});
    }
    return wire::ErrorCode::kNone;
  };
  const auto response =
      co_await node_->controller().serve(Request(), nullptr, nullptr, {}, std::move(fill));
  bool raised = false;
  for (const auto& result : response.responses) {
    if (result.error_code == wire::ErrorCode::kNone) {
      raised = true;
      LOG_INFO(loop_->log(), "balance",
               "raised min.insync.replicas of {topic}, which is about to get more replicas",
               result.resource_name);
    } else {
      LOG_WARN(loop_->log(), "balance",
               "{topic} gets no more replicas, because its min.insync.replicas cannot be raised: "
               "{error}",
               result.resource_name,
               result.error_message.value_or(wire::to_string(result.error_code)));
    }
  }
  co_return raised;
}

// Removes the steps that are stale or unconfirmed from the round.
rt::Task<> RoundDriver::take_steps(const metadata::Image* planned, Round* round) {
  using Request = wire::AlterPartitionReassignmentsRequest;
  std::vector<Step>& steps = round->steps;
  // The request may wait for other decisions, so it is filled just before its own.
  broker::LastCheck<Request> fill = [&](const metadata::Image& now, Request& request) {
    if (!in_charge()) return wire::ErrorCode::kNotController;
    std::erase_if(steps, [&](const Step& step) { return is_stale(step, *planned, now); });
    for (const Step& step : steps) {
      request.topics.push_back(
          {.name = step.id.topic,
           .partitions = {{.partition_index = step.id.partition, .replicas = step.replicas}}});
    }
    return wire::ErrorCode::kNone;
  };
  if (steps.size() > controller::kRecordsInDecisionMax)
    steps.resize(controller::kRecordsInDecisionMax);
  const bool grows = std::ranges::count(steps, balance::Reason::kFactor, &Step::reason) > 0;
  Request request{.timeout_ms = kCommitPatience, .allow_replication_factor_change = grows};
  const auto response =
      co_await node_->controller().serve(std::move(request), nullptr, nullptr, {}, std::move(fill));
  if (response.error_code != wire::ErrorCode::kNone) {
    LOG_INFO(loop_->log(), "balance", "the quorum has not confirmed {steps} steps: {error}",
             steps.size(), wire::to_string(response.error_code));
    steps.clear();
    co_return;
  }
  ASSERT(response.responses.size() == steps.size());
  bool refused = false;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const auto& result = response.responses[i].partitions.front();
    if (result.error_code == wire::ErrorCode::kNone) {
      note_taken(steps[i]);
    } else if (!std::exchange(refused, true)) {
      round->status.obstacles.push_back(
          {.what = "the controller refuses to " + steps[i].text + ": " +
                   result.error_message.value_or(wire::to_string(result.error_code)),
           .fix = "remove that cause, or add the topic to moldau.balance.exclude.topics"});
    }
  }
}

void RoundDriver::note_taken(const Step& step) {
  LOG_INFO(loop_->log(), "balance", "decided to {step}; reason: {reason}", step.text,
           balance::to_string(step.reason));
  loop_->mark(step.replicas ? "balancing began a move" : "balancing cancelled a move");
  if (step.replicas) ++(*begun_)[step.reason];
  const metadata::Topic* topic = image().topic(step.id.topic.view());
  if (topic == nullptr) return;
  // A step that copies nothing has ended already, and so starts the next round.
  const base::TopicIdPartition id{topic->id, step.id.partition};
  if (const auto* partition = image().partition(id)) running_[id] = partition->replicas;
}

void RoundDriver::publish(wire::BalanceStatus status) {
  for (const base::BrokerId broker : status.dead_brokers) {
    if (std::ranges::count(status_.dead_brokers, broker) > 0) continue;
    LOG_WARN(loop_->log(), "balance",
             "broker {broker_id} counts as dead: it has been down for moldau.balance.down.ms",
             broker);
  }
  for (const auto& obstacle : status.obstacles) {
    // The counts in `what` may differ in each round.
    const auto& told = status_.obstacles;
    if (std::ranges::count(told, obstacle.fix, &wire::BalanceStatus::Obstacle::fix) > 0) continue;
    LOG_WARN(loop_->log(), "balance", "balancing is blocked: {what}; {fix}", obstacle.what,
             obstacle.fix);
  }
  if (status.state != status_.state && status.state != State::kBlocked) {
    LOG_INFO(loop_->log(), "balance", "balancing is {state}", wire::to_string(status.state));
  }
  status_ = std::move(status);
}

}  // namespace moldau::balancer
