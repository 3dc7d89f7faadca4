// Which nodes have a say about the time, and what most of them say.
#include "controller/clock_judge.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "metadata/expiry_feature.h"

namespace moldau::controller {
namespace {

std::int64_t clock_ticket_at(base::Instant now) {
  return now.since_start / std::chrono::milliseconds(1);
}

bool holds_some_replica(const metadata::Image& image, base::BrokerId broker) {
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.replicas.contains(broker)) return true;
    }
  }
  return false;
}

}  // namespace

std::optional<base::Timestamp> time_of_majority(std::vector<base::Timestamp> times,
                                                std::size_t nodes) {
  if (times.empty()) return std::nullopt;
  std::ranges::sort(times);
  const base::Timestamp middle = times[(times.size() - 1) / 2];
  const auto agreeing = std::ranges::count_if(times, [middle](base::Timestamp time) {
    return std::abs(time - middle) <= kClockAgreement.count();
  });
  if (std::cmp_less_equal(2 * agreeing, nodes)) return std::nullopt;
  return middle;
}

wire::ClockVerdict ClockJudge::judge(const wire::ClockReport& report, const metadata::Image& image,
                                     std::span<const base::BrokerId> voters, base::Instant now) {
  hear(report, now);
  if (now >= has_replica_until_) {
    has_replica_.clear();
    has_replica_until_ = now + kClockReportLife;
  }
  wire::ClockVerdict verdict{.ticket = clock_ticket_at(now),
                             .wrong_controllers = wrong_controllers(report.node, image)};
  std::vector<base::Timestamp> times;
  for (const auto& [node, heard] : heard_) {
    if (heard.offset_ms) times.emplace_back(*heard.offset_ms + verdict.ticket);
  }
  const std::size_t nodes = heard_.size() + count_silent(image, voters);
  if (nodes == 1) {
    verdict.kind = wire::ClockVerdict::Kind::kAlone;
  } else if (const auto time = time_of_majority(times, nodes)) {
    verdict.kind = wire::ClockVerdict::Kind::kAgreed;
    verdict.time = *time;
  } else if (has_heard_most(voters, image)) {
    times.push_back(report.time);
    verdict.time = std::ranges::max(times);
  }
  return verdict;
}

// The reports that wait while this process is paused would all agree on a time of the past. So one
// counts only with the ticket of a recent verdict.
void ClockJudge::hear(const wire::ClockReport& report, base::Instant now) {
  std::erase_if(heard_, [now](const auto& one) { return now - one.second.at > kClockReportLife; });
  if (heard_.size() >= kJudgedClocksMax && !heard_.contains(report.node)) return;
  const std::int64_t ticket = clock_ticket_at(now);
  Heard& heard = heard_[report.node] = {.at = now, .offset_ms = {}, .wrong = report.wrong};
  if (report.ticket >= std::max<std::int64_t>(ticket - kClockReportLife.count(), 0) &&
      report.ticket <= ticket) {
    heard.offset_ms = report.time.value() - ticket;
  }
}

std::size_t ClockJudge::count_silent(const metadata::Image& image,
                                     std::span<const base::BrokerId> voters) {
  std::set<base::BrokerId> silent;
  const auto is_silent = [&](const auto& node) {
    return !heard_.contains(node.id) && node.features.contains(metadata::kExpiryFeature);
  };
  for (const auto& [id, controller] : image.controllers()) {
    if (is_silent(controller) && std::ranges::count(voters, id) > 0) silent.insert(id);
  }
  for (const auto& [id, broker] : image.brokers()) {
    if (!is_silent(broker)) continue;
    if (broker.fenced && !has_replica_.contains(id)) {
      has_replica_[id] = holds_some_replica(image, id);
    }
    if (!broker.fenced || has_replica_[id]) silent.insert(id);
  }
  return silent.size();
}

// Most voters run, or there would be no active controller. Those that never report are not awaited.
bool ClockJudge::has_heard_most(std::span<const base::BrokerId> voters,
                                const metadata::Image& image) const {
  std::set<base::BrokerId> awaited(voters.begin(), voters.end());
  for (const auto& [node, heard] : heard_) {
    if (heard.offset_ms) awaited.erase(node);
  }
  for (const auto& [id, controller] : image.controllers()) {
    if (!controller.features.contains(metadata::kExpiryFeature)) awaited.erase(id);
  }
  return 2 * awaited.size() < voters.size();
}

// Only the first broker that serves gets them, so that each is named once.
std::vector<base::BrokerId> ClockJudge::wrong_controllers(base::BrokerId asking,
                                                          const metadata::Image& image) const {
  std::vector<base::BrokerId> wrong;
  std::optional<base::BrokerId> speaker;
  for (const auto& [node, heard] : heard_) {
    const metadata::BrokerRegistration* broker = image.broker(node);
    if (broker != nullptr && !broker->fenced && !speaker) speaker = node;
    if (broker == nullptr && heard.wrong) wrong.push_back(node);
  }
  if (speaker != asking) wrong.clear();
  return wrong;
}

}  // namespace moldau::controller
