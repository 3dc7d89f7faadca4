// The course of a world of the scenario "operator": its layout, and the steps that it draws.
#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "sim/scenario/linked_regions.h"
#include "sim/scenario/operator_world.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

constexpr std::uint64_t kOperatorStream = 0x6F70657261746F72ULL;
constexpr std::array<std::string_view, 3> kOperatorsTopics = {"bets", "odds", "wins"};
// Each link's manager has had a round by then.
constexpr base::Duration kRestMin = std::chrono::milliseconds(1'200);
constexpr base::Duration kRestMax = std::chrono::seconds(60);
constexpr base::Duration kDrainingMax = std::chrono::seconds(5);

// Most regions are one node, which is cheap. An unclean election needs two.
std::array<std::size_t, kRegions> draw_region_sizes(std::uint64_t seed) {
  base::Rng rng(seed ^ kOperatorStream);
  std::array<std::size_t, kRegions> nodes{1, 1, 1};
  const std::size_t region = rng.chance(1, 2) ? 0 : rng.below(kRegions);
  nodes.at(region) = one_of<std::size_t>(rng, {1, 1, 1, 1, 1, 1, 2, 2, 2, 3});
  return nodes;
}

}  // namespace

OperatorWorld::OperatorWorld(const WorldOptions& options)
    : world_(options, draw_region_sizes(options.seed)) {}

WorldReport OperatorWorld::run() {
  if (world_.heal()) set_up();
  take_steps();
  if (!world_.failed()) end_stops();
  if (!world_.failed() && rng().chance(1, 4)) protect();
  // A copy that went on wrongly may show it only with new records.
  for (const auto& [place, seen] : desk_.glance().topics) {
    if (!world_.failed() && seen.writable && !place.topic.contains('.')) write_to(place);
  }
  rest();
  WorldReport report = world_.report();
  report.acknowledged = model_.acknowledged();
  return report;
}

void OperatorWorld::set_up() {
  compacts_ = rng().chance(2, 5);
  merges_ = rng().chance(2, 5);
  const std::size_t topics = one_of<std::size_t>(rng(), {1, 1, 2, 2, 3});
  names_.insert(kOperatorsTopics.begin(), kOperatorsTopics.begin() + topics);
  // Of three regions that would merge, the last one is often the standby of another.
  const std::size_t writers = merges_ ? 2 + rng().below(2) : 1;
  for (const std::string& name : names_) {
    if (name == kOperatorsTopics.back()) continue;
    const std::size_t partitions = 1 + rng().below(2);
    const bool compacted = compacts_ && rng().chance(1, 2);
    for (std::size_t region = 0; region < writers; ++region) {
      create({region, name}, partitions, compacted);
      // A merge refuses two tables that both have records.
      if (compacted && region > 0 && rng().chance(7, 8)) continue;
      if (rng().chance(2, 3) || model_.acknowledged() == 0) write_to({region, name});
    }
  }
  const std::uint64_t density = one_of<std::uint64_t>(rng(), {1, 2, 4});
  for (std::size_t into = 0; into < kRegions; ++into) {
    for (std::size_t from = 0; from < kRegions; ++from) {
      const bool merges = into < writers && from < writers;
      const bool wanted =
          (merges || (into == writers && from == 0)) || rng().chance(merges_            ? 0
                                                                     : into + from == 1 ? 3
                                                                                        : density,
                                                                     4);
      if (into != from && wanted) link({into, from}, merges, names_);
    }
  }
  rest();
  for (std::size_t region = 0; region < kRegions; ++region) {
    backups_.at(region) = world_.back_up(region);
  }
}

void OperatorWorld::take_steps() {
  struct Step {
    void (OperatorWorld::*take)();
    std::size_t weight;
  };
  using W = OperatorWorld;
  constexpr std::array<Step, 30> kSteps = {{{&W::commit, 4},
                                            {&W::transact, 3},
                                            {&W::join, 1},
                                            {&W::create_topic, 2},
                                            {&W::delete_topic, 2},
                                            {&W::grow, 1},
                                            {&W::alter_policy, 2},
                                            {&W::alter_residency, 1},
                                            {&W::trim, 1},
                                            {&W::fork, 1},
                                            {&W::cut, 3},
                                            {&W::crash, 2},
                                            {&W::back_up, 1},
                                            {&W::restore, 2},
                                            {&W::elect_unclean, 3},
                                            {&W::fall_behind, 2},
                                            {&W::stop_output, 2},
                                            {&W::create_link, 3},
                                            {&W::delete_link, 1},
                                            {&W::alter_link, 1},
                                            {&W::pause_or_resume, 1},
                                            {&W::skip_or_rejoin, 1},
                                            {&W::forget, 1},
                                            {&W::switch_over, 6},
                                            {&W::look_at_switchover, 1},
                                            {&W::abandon_switchover, 1},
                                            {&W::revoke_switchover, 1},
                                            {&W::rehearse, 2},
                                            {&W::fail_over, 4},
                                            {&W::verify, 2}}};
  // A world has only some kinds of step, so that these meet each other often.
  std::vector<void (OperatorWorld::*)()> drawn{&W::end_stops};
  for (const Step& step : kSteps) {
    if (rng().chance(1, 2)) drawn.insert(drawn.end(), step.weight, step.take);
  }
  for (std::int64_t left = rng().between(6, 14); left > 0 && !world_.failed(); --left) {
    look();
    while (rng().chance(1, 2)) write();
    (this->*drawn[rng().below(drawn.size())])();
    if (!world_.recover()) return;
    if (!settled_ && rng().chance(1, 2)) {
      rest();
    } else {
      pause(one_of<base::Duration>(rng(), {std::chrono::milliseconds(20), kRestMin}));
    }
  }
}

void OperatorWorld::rest() {
  if (world_.failed() || !world_.heal()) return;
  for (const std::size_t region : std::exchange(group_.members, {})) desk_.leave(region);
  cut_off_ = false;
  const base::Instant began = world_.world().now();
  std::string wrong;
  for (base::Duration wait = kRestMin; world_.run_for(wait) && !world_.failed();) {
    const base::Duration waited = world_.world().now() - began;
    view_ = {};
    desk_.add_links(view_, true);
    view_.topics = desk_.glance().topics;
    desk_.add_logs(view_);
    wrong = view_.unrest();
    for (const auto& [place, seen] : view_.topics) {
      if (seen.draining && waited < 2 * kDrainingMax) wrong = place.text() + " is in a switchover";
    }
    wrong = wrong.empty() ? model_.judge(view_) : "no rest: " + wrong;
    if (wrong.empty() || waited > kRestMax) break;
    wait = std::max<base::Duration>(std::chrono::milliseconds(500), waited / 4);
    if (waited >= kDrainingMax) clear_the_way();
  }
  for (const std::string& line : view_.lines()) world_.note("at rest: " + line);
  expect(wrong);
  model_.accept(view_);
  settled_ = true;
}

void OperatorWorld::clear_the_way() {
  for (const auto& [route, seen] : view_.links) {
    for (const auto& [name, told] : seen.topics) {
      const SeenTopic* copy = view_.topic(route.into, name);
      if (copy != nullptr && copy->draining) {
        manage(route.into,
               client::link_request(wire::LinkCommand::kCancelSwitchover, route.name()));
      }
      if (told.state == wire::link_word::kFailingBack &&
          group_.in_transaction.contains({route.into, name})) {
        desk_.abort_any_transaction(route.into);
      }
    }
  }
}

void OperatorWorld::look() {
  view_ = {};
  desk_.add_links(view_, false);
  view_.topics = desk_.glance().topics;
  desk_.add_logs(view_);
}

void OperatorWorld::pause(base::Duration longest) {
  static_cast<void>(world_.run_for(up_to(rng(), longest)));
}

void OperatorWorld::expect(const std::string& wrong) {
  if (!wrong.empty() && !world_.failed()) world_.fail(wrong);
}

void OperatorWorld::mark(std::string_view what) {
  world_.loop().mark("operator: " + std::string(what));
}

std::optional<TopicAt> OperatorWorld::any_topic(const TopicTest& test) {
  std::vector<TopicAt> found;
  for (const auto& [place, seen] : view_.topics) {
    if (names_.contains(place.topic) && (!test || test(seen))) found.push_back(place);
  }
  if (found.empty()) return std::nullopt;
  return found[rng().below(found.size())];
}

std::optional<LinkRoute> OperatorWorld::any_link() {
  if (view_.links.empty()) return std::nullopt;
  const auto index = static_cast<std::ptrdiff_t>(rng().below(view_.links.size()));
  return std::next(view_.links.begin(), index)->first;
}

std::optional<LinkRoute> OperatorWorld::any_mirror_link() {
  std::vector<LinkRoute> found;
  for (const auto& [route, seen] : view_.links) {
    for (const auto& [name, told] : seen.topics) {
      const bool copies = told.state == wire::link_word::kMirroring || told.is_halted();
      if (!seen.merges && copies) found.push_back(route);
    }
  }
  if (rng().chance(1, 10)) return any_link();
  if (found.empty()) return std::nullopt;
  return found[rng().below(found.size())];
}

TopicSet OperatorWorld::any_pattern() {
  TopicSet pattern = names_;
  std::erase_if(pattern, [this](const std::string&) { return rng().chance(1, 3); });
  if (pattern.empty()) pattern.insert("none");
  return pattern;
}

WorldReport run_operator(const WorldOptions& options) { return OperatorWorld(options).run(); }

}  // namespace moldau::sim
