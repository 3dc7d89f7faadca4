// The driver's check that this version serves the feature levels of its quorum. Levels are judged
// when the replica has caught up, because one of the past may have been lowered since. A leader's
// levels are judged by its controller, which keeps some on a node that is alone.
#include <utility>

#include "quorum/loop_raft_driver.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// How long a voter that abstains looks for a leader: longer than an election among the others.
constexpr base::Duration kAbstainTimeout = std::chrono::seconds(5);

}  // namespace

void LoopRaftDriver::start_level_checks() {
  scope_.spawn(watch_levels(scope_.token()));
  auto problem = recovered_.levels.problem();
  if (!problem || core_.voters().is_only_voter(options_.raft.self)) return;
  core_.set_abstains(true);
  scope_.spawn(fail_without_leader(std::move(*problem), scope_.token()));
}

void LoopRaftDriver::check_levels() {
  const auto committed = core_.leader_high_watermark();
  if (!committed || feed_.next_offset() < *committed || core_.leading()) return;
  if (auto problem = levels_.problem()) {
    fail_permanently(std::move(*problem));
    return;
  }
  levels_served_ = true;
  core_.set_abstains(false);
}

rt::Task<> LoopRaftDriver::watch_levels(rt::StopToken token) {
  while (!failed_ && co_await feed_.told().wait(token)) check_levels();
}

rt::Task<> LoopRaftDriver::fail_without_leader(std::string problem, rt::StopToken token) {
  while (co_await rt::sleep_for(*loop_, kAbstainTimeout, token) && !levels_served_) {
    if (!in_touch()) fail(problem);
  }
}

bool LoopRaftDriver::joins_unchecked() const {
  return !levels_served_ && options_.raft.can_become_voter && !core_.is_voter() && !core_.leading();
}

// A leader adds a voter that fetches from the end of its log, so that fetch waits for the check.
rt::Task<> LoopRaftDriver::check_levels_before_joining() {
  if (!joins_unchecked()) co_return;
  while (!failed_ && feed_.next_offset() < committed_) {
    if (!co_await feed_.told().wait(scope_.token())) co_return;
  }
  check_levels();
}

}  // namespace moldau::broker
