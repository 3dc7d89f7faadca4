#include "quorum/quorum_meter.h"

#include <chrono>
#include <variant>

namespace moldau::broker {
namespace {

// As long as Kafka's two windows of samples.
constexpr base::Duration kElectionShownFor = std::chrono::minutes(1);

base::BrokerId voted_in(const raft::ElectionState& election) {
  return election.voted ? election.voted->id : base::kNoBroker;
}

std::string_view kafka_state(const raft::Raft& core, bool has_voted) {
  const raft::Role role = core.role();
  if (role == raft::Role::kFollower && !core.is_voter()) return "observer";
  if (role == raft::Role::kUnattached && has_voted) return "unattached-voted";
  if (role == raft::Role::kProspective && has_voted) return "prospective-voted";
  return raft::to_string(role);
}

}  // namespace

QuorumMeter::QuorumMeter(const std::optional<raft::ElectionState>& stored) {
  if (stored) stats_.voted = voted_in(*stored);
}

void QuorumMeter::note(const raft::Raft& core, const raft::Output& out, base::Instant now) {
  if (out.election) stats_.voted = voted_in(*out.election);
  note_election(core.role(), now);
  const bool leads = core.role() == raft::Role::kLeader;
  if (!leads) uncommitted_.clear();
  for (const raft::LogOperation& operation : out.log) {
    const auto* append = std::get_if<raft::log_op::Append>(&operation.what);
    if (append == nullptr) continue;
    for (const raft::BatchSummary& batch : append->batches) {
      (leads ? stats_.appended_records : stats_.fetched_records) +=
          static_cast<std::uint64_t>(batch.last_offset - batch.base_offset + 1);
      if (leads && !batch.control) uncommitted_.emplace_back(batch.last_offset, now);
    }
  }
  const base::Offset committed = out.high_watermark.value_or(base::Offset(0));
  while (!uncommitted_.empty() && uncommitted_.front().first < committed) {
    ++stats_.commits;
    stats_.commit_time += now - uncommitted_.front().second;
    uncommitted_.pop_front();
  }
}

void QuorumMeter::note_election(raft::Role role, base::Instant now) {
  using enum raft::Role;
  if ((role == kProspective || role == kCandidate) && !election_began_) election_began_ = now;
  if (!election_began_ || (role != kLeader && role != kFollower)) return;
  const base::Duration took = now - *election_began_;
  election_began_.reset();
  if (stats_.election_time > took && now - election_ended_ < kElectionShownFor) return;
  stats_.election_time = took;
  election_ended_ = now;
}

QuorumStats QuorumMeter::stats(const raft::Raft& core, base::Instant now) const {
  QuorumStats stats = stats_;
  stats.state = kafka_state(core, stats.voted != base::kNoBroker);
  if (now - election_ended_ >= kElectionShownFor) stats.election_time.reset();
  return stats;
}

}  // namespace moldau::broker
