// Groups the draining topics by their switchover, and makes their plans agree.
#include "links/switchover_plan.h"

#include <utility>

#include "links/description.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// Whether all are drained.
bool make_plans_agree(const Switchover& switchover, Plans& plans) {
  bool drained = true;
  const LocalTopic* cancelled = nullptr;
  for (const LocalTopic& topic : switchover) {
    const auto found = plans.find(topic.topic().name);
    if (found == plans.end()) {
      drained = false;
      continue;
    }
    const Plan& plan = found->second;
    drained = drained && plan.drained;
    if (plan.state == wire::link_word::kMirroring && !plan.changes.empty()) cancelled = &topic;
  }
  if (drained) return true;
  for (const LocalTopic& topic : switchover) {
    const auto found = plans.find(topic.topic().name);
    if (cancelled != nullptr && cancelled != &topic) {
      plans[topic.topic().name] = {
          .state = wire::link_word::kMirroring,
          .problem = "The switchover is cancelled because of topic " + cancelled->name() + ".",
          .changes = {topic.step_to(Mirror{})}};
    } else if (found != plans.end() && found->second.drained) {
      found->second.changes.clear();
    }
  }
  return false;
}

}  // namespace

std::string_view switchover_of(const LocalTopic& topic) {
  const auto* draining = topic.stored().in<Draining>();
  return draining == nullptr ? std::string_view() : draining->switchover;
}

std::vector<Switchover> drained_switchovers(const Situation& situation, std::string_view link,
                                            Plans& plans) {
  std::map<std::string, Switchover> running;
  for (const LocalTopic& topic : topics_of_link(*situation.image, link)) {
    if (topic.link() != link || topic.state() != config::LinkState::kDraining) continue;
    running[std::string(switchover_of(topic))].push_back(topic);
  }
  std::vector<Switchover> drained;
  for (auto& [id, switchover] : running) {
    if (make_plans_agree(switchover, plans)) {
      drained.push_back(std::move(switchover));
    }
  }
  return drained;
}

}  // namespace moldau::links
