// Which nodes have a say about the time, and what most of them say.
#include "controller/clock_judge.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>
#include <variant>

#include "controller/internal/holds_a_replica.h"
#include "metadata/expiry_feature.h"

namespace moldau::controller {
namespace {

std::int64_t clock_ticket_at(base::Instant now) {
  return now.since_start / std::chrono::milliseconds(1);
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
  wire::ClockVerdict verdict{.ticket = clock_ticket_at(now),
                             .wrong_controllers = wrong_controllers(report.node, image)};
  std::vector<base::Timestamp> times;
  std::set<base::BrokerId> nodes;
  for (const auto& [node, heard] : heard_) {
    nodes.insert(node);
    if (heard.offset_ms) times.emplace_back(*heard.offset_ms + verdict.ticket);
  }
  for (const auto& [id, node] : image.controllers()) {
    if (node.features.contains(metadata::kExpiryFeature) && std::ranges::count(voters, id) > 0) {
      nodes.insert(id);
    }
  }
  std::vector<base::BrokerId> away;
  for (const auto& [id, node] : image.brokers()) {
    if (!node.features.contains(metadata::kExpiryFeature)) continue;
    if (nodes.insert(id).second && node.fenced) away.push_back(id);
  }
  // A broker that was drained and stopped may never return. The walk is made only if it matters.
  for (const base::BrokerId id : away) {
    if (!time_of_majority(times, nodes.size()) && !holds_a_replica(image, id)) nodes.erase(id);
  }
  if (nodes.size() == 1) {
    verdict.kind = wire::ClockVerdict::Kind::kAlone;
    agreed_offset_ms_.reset();
  } else if (const auto time = time_of_majority(times, nodes.size())) {
    verdict.kind = wire::ClockVerdict::Kind::kAgreed;
    verdict.time = *time;
    agreed_offset_ms_ = time->value() - verdict.ticket;
  } else if (has_heard_most(voters, image)) {
    const bool of_most = 2 * times.size() > nodes.size();
    times.push_back(report.time);
    set_bounds(verdict, std::move(times), of_most);
  }
  return verdict;
}

// Among the clocks of most nodes one is right. Stamps go by the latest, because that loses nothing.
void ClockJudge::set_bounds(wire::ClockVerdict& verdict, std::vector<base::Timestamp> times,
                            bool of_most) {
  std::ranges::sort(times);
  verdict.slowest = times.front();
  verdict.time = times.back();
  if (of_most) verdict.reached = times.front();
  if (!agreed_offset_ms_) return;
  const base::Timestamp agreed(*agreed_offset_ms_ + verdict.ticket);
  // A clock that has leapt years ahead stamps only if no other fits the last agreed time.
  for (const base::Timestamp time : times) {
    const base::Milliseconds64 ahead(time - agreed);
    if (ahead >= -kClockAgreement && ahead <= kClockOutageMax) verdict.time = time;
  }
  verdict.time = std::max(verdict.time, agreed);
  // All clocks were reset, perhaps in a long outage. Nothing vouches for the stamps then.
  if (agreed - times.back() > kClockOutageMax.count()) return;
  verdict.reached = std::max(verdict.reached, agreed);
  // The lags of short restarts shall not add up.
  if (times.front() > agreed && times.front() - agreed <= kClockAgreement.count()) {
    agreed_offset_ms_ = times.front().value() - verdict.ticket;
  }
}

void ClockJudge::write_to(std::span<metadata::Record> batch, base::Instant now) const {
  auto* no_op = batch.empty() ? nullptr : std::get_if<wire::NoOpRecord>(&batch.back().record);
  if (no_op == nullptr || !agreed_offset_ms_) return;
  const base::Timestamp time(*agreed_offset_ms_ + clock_ticket_at(now));
  no_op->unknown_tags.push_back(wire::agreed_time_tag({.time = time}));
}

void ClockJudge::replay(std::span<const metadata::Record> batch, base::Instant now) {
  const auto* no_op = batch.empty() ? nullptr : std::get_if<wire::NoOpRecord>(&batch.back().record);
  if (no_op == nullptr) return;
  const auto agreed = wire::agreed_time_in(no_op->unknown_tags);
  if (agreed && agreed->time > base::Timestamp(0) && agreed->time <= wire::kClockTimeMax) {
    agreed_offset_ms_ = agreed->time.value() - clock_ticket_at(now);
  }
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
