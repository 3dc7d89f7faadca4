// The driver's part in changes of the voters: what the leader must ask over the network before it
// decides, and what a follower asks of the leader for itself.
#include <algorithm>
#include <utility>

#include "base/text.h"
#include "metadata/moldau_version.h"
#include "quorum/loop_raft_driver.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

using ChangeKind = raft::VoterChangeRequest::Kind;

// A change that comes a moment too early, behind another or while the new voter catches up, waits.
// Not for long: requests that its broker forwards later wait behind it.
constexpr base::Duration kChangePatience = std::chrono::seconds(3);
constexpr base::Duration kChangeRetry = std::chrono::milliseconds(50);
constexpr base::Duration kOwnEntryLook = std::chrono::milliseconds(500);

std::string voters_text(const raft::VoterSet& voters) {
  return base::join(voters.by_id(), ", ",
                    [](const auto& voter) { return voter.second.key.to_string(); });
}

}  // namespace

rt::Task<raft::VoterChangeResponse> LoopRaftDriver::ask_change(raft::VoterChangeRequest request) {
  request.needs_lineage = levels_.is_finalized(metadata::kMoldauVersionFeature);
  auto response = co_await ask(std::move(request));
  if (response) co_return std::get<raft::VoterChangeResponse>(std::move(*response));
  co_return raft::VoterChangeResponse{.error = wire::ErrorCode::kNotLeaderOrFollower,
                                      .message = "This node stops."};
}

rt::Task<raft::VoterChangeResponse> LoopRaftDriver::change_voters(
    raft::VoterChangeRequest request) {
  if (request.kind == ChangeKind::kUpdate) co_return co_await ask_change(std::move(request));
  const base::Instant until = loop_->now() + std::min(kChangePatience, request.timeout / 2);
  raft::VoterChangeRequest trial = request;
  trial.validate_only = true;
  for (;;) {
    raft::VoterChangeResponse tried = co_await ask_change(trial);
    if (tried.error == wire::ErrorCode::kNone) break;
    if (tried.error != wire::ErrorCode::kRequestTimedOut || loop_->now() >= until) co_return tried;
    co_await rt::sleep_for(*loop_, kChangeRetry, scope_.token());
  }
  const auto address = raft::address_of(request.voter.endpoints, options_.raft.default_listener);
  if (request.kind == ChangeKind::kAdd && address && channel_ != nullptr) {
    const auto supported = co_await channel_->kraft_versions(*address, scope_.token());
    if (!supported) {
      co_return raft::VoterChangeResponse{
          .error = wire::ErrorCode::kRequestTimedOut,
          .message = "The leader cannot reach the new voter: " + supported.error() + "."};
    }
    request.voter.supported = *supported;
  }
  co_return co_await ask_change(std::move(request));
}

rt::Task<> LoopRaftDriver::keep_own_entry(rt::StopToken token) {
  // A voter that is removed stays out until it is started again.
  bool may_join = options_.auto_join;
  base::LeaderEpoch announced_in{-1};
  std::string last_problem;
  while (channel_ != nullptr && co_await rt::sleep_for(*loop_, kOwnEntryLook, token)) {
    if (core_.is_voter() && in_touch()) may_join = false;
    auto change = core_.own_change(may_join && levels_served_);
    const auto leader = leader_address(options_.raft.default_listener);
    const base::LeaderEpoch epoch = core_.epoch();
    const bool fixed = kraft_version() < raft::kKRaftVersion1;
    if (!change || !leader || (fixed && announced_in == epoch)) continue;
    const auto result =
        co_await channel_->send({.to = core_.leader_and_epoch().leader.value_or(base::kNoBroker),
                                 .address = *leader,
                                 .correlation = {},
                                 .request = std::move(*change)},
                                token);
    if (!result) {
      if (result.error() == raft::RpcFailure::kUnsupportedVersion) announced_in = epoch;
      continue;
    }
    const auto& response = std::get<raft::VoterChangeResponse>(*result);
    if (response.error == wire::ErrorCode::kNone ||
        response.error == wire::ErrorCode::kUnsupportedVersion) {
      announced_in = epoch;
    } else if (!response.message.empty() && response.message != last_problem) {
      last_problem = response.message;
      LOG_INFO(loop_->log(), "raft", "this node has not joined the voters yet: {error}",
               last_problem);
    }
  }
}

void LoopRaftDriver::log_voters() {
  if (core_.log().voters_offset() == voters_logged_) return;
  voters_logged_ = core_.log().voters_offset();
  LOG_INFO(loop_->log(), "raft", "the voters are {voters}", voters_text(core_.voters()));
}

}  // namespace moldau::broker
