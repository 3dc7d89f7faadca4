#include "erasure/verdict.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/assert.h"

namespace moldau::erasure {
namespace {

using Response = wire::CompactLogsResponse;

Remaining in_replica(base::BrokerId broker, std::string reason) {
  return {.place = std::string(kInReplica), .broker = broker, .reason = std::move(reason)};
}

// Each broker speaks for the replicas that its own metadata gives it, so all must have the same.
void add_unknown(const Survey& survey, std::string_view topic, std::vector<Remaining>& all) {
  const Response& newest = *std::ranges::max_element(survey.responses, {}, &Response::placement);
  std::set<base::BrokerId> silent;
  std::set<base::PartitionIndex> led;
  for (const Response& response : survey.responses) {
    silent.insert(response.brokers.begin(), response.brokers.end());
    for (const Response::Replica& replica : response.replicas) {
      if (replica.leads) led.insert(replica.partition_index);
    }
    if (response.placement == newest.placement) continue;
    all.push_back(in_replica(response.broker_id, "its metadata of the topic is behind"));
  }
  for (const Response& response : survey.responses) silent.erase(response.broker_id);
  for (const Remaining& failure : survey.failures) silent.erase(failure.broker);
  for (const base::BrokerId broker : silent) all.push_back(in_replica(broker, "it was not asked"));
  if (std::ssize(led) >= newest.partition_count) return;
  all.push_back(in_replica(base::kNoBroker,
                           fmt::format("{} of the partitions of {} have no leader that responds",
                                       newest.partition_count - std::ssize(led), topic)));
}

Offsets log_ends_of(const Survey& survey) {
  Offsets ends;
  for (const Response& response : survey.responses) {
    for (const Response::Replica& replica : response.replicas) {
      base::Offset& end = ends.try_emplace(replica.partition_index, 0).first->second;
      end = std::max(end, replica.end_offset);
    }
  }
  return ends;
}

}  // namespace

std::vector<Remaining> remaining_in(const Survey& survey, std::string_view topic) {
  std::vector<Remaining> all = survey.failures;
  if (survey.responses.empty()) {
    if (all.empty()) all.push_back(in_replica(base::kNoBroker, "no broker was asked"));
    return all;
  }
  add_unknown(survey, topic, all);
  for (const Response& response : survey.responses) {
    for (const Response::Replica& replica : response.replicas) {
      // One that is not in sync may have records that its leader lacks, and so no read has seen.
      if (replica.compacted && replica.in_sync) continue;
      all.push_back(in_replica(
          response.broker_id,
          fmt::format("{}-{} is not {}", topic, replica.partition_index.value(),
                      replica.compacted ? "in sync" : "compacted: " + replica.obstacle)));
    }
    for (const Response::Leftover& left : response.leftovers) {
      all.push_back({left.place, response.broker_id, left.reason, left.lasting});
    }
  }
  return all;
}

void Verdict::surveyed(const Survey& survey) {
  ASSERT(next_ == Step::kSurvey);
  remaining_ = remaining_in(survey, topic_);
  const bool compacted = std::ranges::count(remaining_, kInReplica, &Remaining::place) == 0;
  has_read_ = has_read_ && compacted;
  if (!remaining_.empty()) {
    log_ends_.reset();
    has_read_ends_ = false;
    // The long read runs while journals are wiped and objects replaced.
    if (compacted && !has_read_) {
      next_ = Step::kReadAll;
    } else if (std::ranges::all_of(remaining_, &Remaining::lasting)) {
      next_ = Step::kGiveUp;
    }
    return;
  }
  if (has_read_ends_) {
    next_ = Step::kErased;
    return;
  }
  // A read cannot catch up with ends that writers move, nor reach one that a truncation has undone.
  Offsets ends = log_ends_of(survey);
  for (const auto& [partition, end] : log_ends_.value_or(Offsets())) {
    if (ends.contains(partition)) ends[partition] = std::min(ends[partition], end);
  }
  log_ends_ = std::move(ends);
  next_ = has_read_ ? Step::kReadOn : Step::kReadAll;
}

void Verdict::read(const Reading& reading) {
  ASSERT(next_ == Step::kReadAll || next_ == Step::kReadOn);
  has_read_ = reading.remains.empty();
  remaining_.insert(remaining_.end(), reading.remains.begin(), reading.remains.end());
  for (const auto& [partition, end] : log_ends_.value_or(Offsets())) {
    const auto reached = reading.ends.find(partition);
    if (!has_read_ || (reached != reading.ends.end() && reached->second >= end)) continue;
    remaining_.push_back(
        in_replica(base::kNoBroker,
                   fmt::format("{}-{} has records below offset {} that are not committed, and so "
                               "cannot be read",
                               topic_, partition.value(), end.value())));
  }
  has_read_ends_ = remaining_.empty();
  next_ = std::ranges::any_of(reading.remains, &Remaining::lasting) ? Step::kGiveUp : Step::kSurvey;
}

}  // namespace moldau::erasure
