// A replica that follows: what it asks for, what it appends, where it cuts its log.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "raft/control_records.h"
#include "raft/raft.h"

namespace moldau::raft {

using internal::Follower;

bool Raft::poll_follower() {
  const auto& follower = std::get<Follower>(state_);
  if (shutting_down_) return false;
  if (may_stand()) {
    if (now_.instant >= follower.fetch_deadline) {
      become_prospective();
      return true;
    }
    wake_by(follower.fetch_deadline);
  }
  fetch_from_best(follower);
  return false;
}

bool Raft::may_fetch() const {
  // The leader takes a voter's fetch offset for durable.
  const bool counts = options_.can_become_voter || is_voter();
  return !counts || durable_end_ == log_.end_offset();
}

void Raft::fetch_from_best(const Follower& follower) {
  if (!may_fetch()) return;                                      // Durable comes
  if (follower.download && follower.download->complete) return;  // SnapshotFetched comes
  const auto address = address_of(follower.leader_endpoints, options_.default_listener);
  if (!address) return;
  const bool timed_out = peers_.timed_out(follower.leader, now_.instant);
  if (timed_out || peers_.backing_off(follower.leader, now_.instant)) {
    if (timed_out) peers_.answered(follower.leader, false, now_.instant);
    // The node that has the leader's address now may be the only one to ask.
    silent_ = follower.reached_other_node && !timed_out ? HostPort{} : *address;
    silent_until_ = now_.instant + options_.timeouts.request;
    fetch_from_any_bootstrap();
    return;
  }
  if (peers_.any_in_flight(now_.instant)) return;
  if (!follower.download) {
    send_fetch(follower.leader, *address);
    return;
  }
  const base::CorrelationId correlation = next_correlation_;
  next_correlation_ += 1;
  peers_.sent(follower.leader, correlation, now_.instant);
  out_.send.push_back({.to = follower.leader,
                       .address = *address,
                       .correlation = correlation,
                       .request = FetchSnapshotRequest{
                           .replica = options_.self,
                           .current_leader_epoch = epoch_,
                           .id = follower.download->id,
                           .position = static_cast<std::int64_t>(follower.download->position),
                           .bytes_max = options_.fetch_snapshot_bytes_max}});
}

// The bootstrap servers and the voters, each address once. Neither alone will do: the settings may
// be as old as the first voter, and so may the log of a replica that was away.
std::vector<std::pair<base::BrokerId, HostPort>> Raft::whom_to_ask() const {
  std::vector<std::pair<base::BrokerId, HostPort>> targets;
  const auto own = address_of(options_.listeners, options_.default_listener);
  const auto add = [&](base::BrokerId id, const HostPort& address) {
    if (id == options_.self.id || address == own) return;
    if (std::ranges::count(targets, address, &std::pair<base::BrokerId, HostPort>::second) == 0) {
      targets.emplace_back(id, address);
    }
  };
  std::int32_t made_up = -2;
  for (const HostPort& address : options_.bootstrap_servers)
    add(base::BrokerId(made_up--), address);
  for (const auto& [id, node] : voters().by_id()) {
    if (const auto address = address_of(node.endpoints, options_.default_listener)) {
      add(id, *address);
    }
  }
  if (targets.size() > 1 && now_.instant < silent_until_) {
    std::erase_if(targets, [this](const auto& target) { return target.second == silent_; });
  }
  return targets;
}

// Any node may know the leader: its answer to a fetch says so.
void Raft::fetch_from_any_bootstrap() {
  if (!may_fetch() || peers_.any_in_flight(now_.instant)) return;
  const auto targets = whom_to_ask();
  if (targets.empty()) return;
  const std::size_t first = rng_.below(targets.size());
  for (std::size_t i = 0; i < targets.size(); ++i) {
    const auto& [id, address] = targets[(first + i) % targets.size()];
    if (!peers_.ready(id, now_.instant)) continue;
    send_fetch(id, address);
    return;
  }
}

// The leader's process is gone, so waiting for the fetch timeout would gain nothing. Should that be
// wrong, the pre-vote fails among the voters that still reach the leader, and nothing has changed.
void Raft::leader_does_not_listen(Follower& follower) {
  doubted_epoch_ = epoch_;
  if (follower.gone != Follower::Gone::kNo) return;
  follower.gone = Follower::Gone::kNobodyListens;
  follower.has_fetched = false;
  const auto before_us = std::ranges::count_if(voters().by_id(), [&](const auto& voter) {
    return voter.first != follower.leader && voter.first < options_.self.id;
  });
  follower.fetch_deadline =
      std::min(follower.fetch_deadline, now_.instant + kStandingGap * before_us);
}

void Raft::send_fetch(base::BrokerId to, const HostPort& address) {
  const base::CorrelationId correlation = next_correlation_;
  next_correlation_ += 1;
  peers_.sent(to, correlation, now_.instant);
  current_fetch_ = correlation;
  const OffsetAndEpoch end = log_.end();
  out_.send.push_back(
      {.to = to,
       .address = address,
       .correlation = correlation,
       .request = FetchRequest{.replica = options_.self,
                               .current_leader_epoch = epoch_,
                               .fetch_offset = end.offset,
                               .last_fetched_epoch = end.epoch,
                               .high_watermark = high_watermark_.value_or(base::kNoOffset),
                               .wait_max = options_.timeouts.fetch_wait_max,
                               .bytes_max = options_.fetch_bytes_max}});
}

void Raft::fetched(Follower& follower) {
  if (follower.gone == Follower::Gone::kResigned) return;  // overtaken by EndQuorumEpoch
  follower.gone = Follower::Gone::kNo;
  follower.has_fetched = true;
  met_leader_ = true;
  doubted_epoch_.reset();
  follower.fetch_deadline = now_.instant + options_.timeouts.fetch;
}

bool Raft::append_fetched(const FetchResponse& response) {
  if (response.records.empty()) return true;
  auto scan = scan_batches(
      response.records.flatten(),
      {.next_offset = log_.end_offset(), .epoch_min = log_.last_epoch(), .epoch_max = epoch_});
  if (!scan.problem.empty()) fault("of what the leader sent: " + scan.problem);
  if (scan.batches.empty()) return scan.problem.empty();
  for (const BatchSummary& batch : scan.batches) log_.append(batch);
  log_operation(log_op::Append{.batches = std::move(scan.batches), .bytes = std::move(scan.bytes)});
  return scan.problem.empty();
}

bool Raft::truncate_diverging(const OffsetAndEpoch& leader_end) {
  const base::Offset to = log_.truncation_offset(leader_end);
  if (!keeps_committed(to)) return false;
  if (to == log_.end_offset()) return true;
  log_.truncate_to(to);
  log_operation(log_op::TruncateTo{to});
  return true;
}

void Raft::start_download(SnapshotId id) {
  if (log_.snapshots().contains(id)) return;
  auto& follower = std::get<Follower>(state_);
  if (follower.download && follower.download->id == id) return;
  if (follower.download) log_operation(log_op::DropPartialSnapshot{follower.download->id});
  follower.download = Follower::Download{.id = id};
}

void Raft::raise_high_watermark(base::Offset offset) {
  if (offset.value() < 0) return;
  log_.commit_to(offset);
  if (!high_watermark_ || offset > *high_watermark_) high_watermark_ = offset;
}

}  // namespace moldau::raft
