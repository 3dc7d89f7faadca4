#include "coordinator/commit_gate.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kHoldsMax = 64;
// All takers together keep commits waiting for a quarter of the time at most.
constexpr int kGateTimeParts = 4;
// Beyond so many names in all ties, the gate forgets them and begins anew.
constexpr std::size_t kTiedNamesMax = 20'000;
constexpr base::Duration kTieLifetime = std::chrono::hours(1);
constexpr std::uint64_t kCommitsInMsMax = 100'000;
constexpr std::size_t kCommitsUnsweptMin = 64;

const base::TopicPartition* unmarked_in(const MarkerJob& job, const CommitGate::Topics& topics) {
  for (const base::TopicPartition& each : job.markers.partitions) {
    if (topics.contains(each.topic)) return &each;
  }
  return nullptr;
}

}  // namespace

CommitGate::CommitGate(rt::Loop& loop, std::function<void(const JobPtr&)> begin)
    : loop_(&loop),
      begin_(std::move(begin)),
      budget_(kGateTimeParts, kHoldMax),
      changed_(loop),
      released_(loop),
      scope_(loop) {}

void CommitGate::note_tie(const txn::Markers& markers) {
  Tie tie;
  for (const base::TopicPartition& each : markers.partitions) {
    if (!tie.topics.empty() && tie.topics.back() == each.topic) continue;
    tie.topics.push_back(each.topic);
    if (each.topic.view() == kOffsetsTopic) tie.producer_id = markers.producer.id;
  }
  if (tied_names_ > kTiedNamesMax) {
    ties_.clear();
    tied_names_ = 0;
    forgotten_upto_ = commit_count_;
  }
  const auto [at, added] =
      ties_.insert_or_assign(std::move(tie), Seen{.commit = ++commit_count_, .time = loop_->now()});
  if (added) tied_names_ += at->first.topics.size();
}

void CommitGate::pass(const JobPtr& job) {
  ASSERT(job->markers.commit);
  note_tie(job->markers);
  if (base::planted(base::PlantedBug::kMarkersNotHeld)) return begin_(job);
  if (commits_.size() >= sweep_at_) {
    std::erase_if(commits_, [](const auto& one) { return one.expired(); });
    sweep_at_ = (2 * commits_.size()) + kCommitsUnsweptMin;
  }
  commits_.push_back(job);
  for (auto& [id, hold] : holds_) {
    if (unmarked_in(*job, *hold.topics) == nullptr) continue;
    hold.waiting.push_back(job);
    ++job->holds;
  }
  if (job->holds == 0) begin_(job);
}

void CommitGate::void_holds() {
  // By the clock, so that no process repeats the numbers of an earlier one.
  const auto by_clock = static_cast<std::uint64_t>(loop_->wall_now().value()) * kCommitsInMsMax;
  forgotten_upto_ = commit_count_ = std::max(commit_count_ + 1, by_clock);
  for (auto& [id, hold] : holds_) hold.is_void = true;
  changed_.notify_all();
}

std::uint64_t CommitGate::last_commit(const Topics& topics) const {
  const auto is_asked = [&](const base::TopicName& name) { return topics.contains(name); };
  std::uint64_t last = forgotten_upto_;
  for (const auto& [tie, seen] : ties_) {
    if (seen.commit > last && std::ranges::any_of(tie.topics, is_asked)) last = seen.commit;
  }
  return last;
}

std::vector<CommitGate::Tie> CommitGate::recent_ties() const {
  std::vector<Tie> recent;
  const base::Instant now = loop_->now();
  for (const auto& [tie, seen] : ties_) {
    if (now - seen.time <= kTieLifetime) recent.push_back(tie);
  }
  return recent;
}

// The successor of a coordinator that has resigned writes its markers again.
std::vector<CommitGate::JobPtr> CommitGate::unfinished_in(const Topics& topics) const {
  std::vector<JobPtr> jobs;
  for (const auto& commit : commits_) {
    JobPtr job = commit.lock();
    if (job == nullptr || job->term.expired() || unmarked_in(*job, topics) == nullptr) continue;
    jobs.push_back(std::move(job));
  }
  return jobs;
}

const base::TopicPartition* CommitGate::stuck_partition(const Topics& topics) const {
  for (const JobPtr& job : unfinished_in(topics)) {
    if (job->retried || loop_->now() - job->began > kHoldMax) return unmarked_in(*job, topics);
  }
  return nullptr;
}

bool CommitGate::lasts(std::int64_t id) const {
  const auto at = holds_.find(id);
  return at != holds_.end() && !at->second.is_void;
}

rt::Task<std::expected<void, CommitGate::Refusal>> CommitGate::hold(
    std::int64_t id, std::shared_ptr<const Topics> topics, base::Duration time) {
  if (scope_.stop_requested() || holds_.contains(id)) co_return std::unexpected(Refusal::kEnded);
  if (loop_->now() < budget_.next_hold_at() || holds_.size() >= kHoldsMax) {
    co_return std::unexpected(Refusal::kOverBudget);
  }
  const std::vector<JobPtr> under_way = unfinished_in(*topics);
  // If this hold waited for such a commit, two takers could wait for each other.
  if (std::ranges::any_of(under_way, [](const JobPtr& job) { return job->holds > 0; })) {
    co_return std::unexpected(Refusal::kOtherHold);
  }
  holds_[id].topics = topics;
  scope_.spawn(release_at(id, loop_->now() + std::min(time, kHoldMax)));
  for (const JobPtr& job : under_way) {
    while (lasts(id) && unmarked_in(*job, *topics) != nullptr) co_await changed_.wait();
  }
  if (!lasts(id)) co_return std::unexpected(Refusal::kEnded);
  co_return std::expected<void, Refusal>();
}

rt::Task<> CommitGate::release_at(std::int64_t id, base::Instant deadline) {
  while (holds_.contains(id) && loop_->now() < deadline) {
    if (!co_await released_.wait(deadline, scope_.token())) break;
  }
  release(id);
}

bool CommitGate::release(std::int64_t id) {
  const auto ended = holds_.extract(id);
  if (ended.empty()) return false;
  changed_.notify_all();
  released_.notify_all();
  const std::vector<JobPtr>& waiting = ended.mapped().waiting;
  if (!waiting.empty()) budget_.charge(waiting[0]->began, loop_->now() - waiting[0]->began);
  for (const JobPtr& job : waiting) {
    if (--job->holds == 0) begin_(job);
  }
  return !ended.mapped().is_void;
}

}  // namespace moldau::broker
