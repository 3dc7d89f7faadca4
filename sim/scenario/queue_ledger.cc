#include "sim/scenario/queue_ledger.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "base/assert.h"

namespace moldau::sim {
namespace {

std::int64_t queue_millis(base::Instant at) {
  return at.since_start / std::chrono::milliseconds(1);
}

}  // namespace

void QueueLedger::complain(JobPlace place, const std::string& text) {
  problems_->add(fmt::format("group {}, partition {}, offset {}: {}", group_,
                             place.partition.value(), place.offset.value(), text));
}

void QueueLedger::check_waits(const Delivery& delivery, const Job& job) {
  if (rules_.delay && delivery.age_max < *rules_.delay) {
    complain(delivery.place,
             fmt::format("delivered {} ms early", (*rules_.delay - delivery.age_max).count()));
  }
  if (const auto& last = job.released; last && delivery.count > last->count &&
                                       delivery.asked > last->sent &&
                                       delivery.received < last->sent + rules_.backoff) {
    complain(delivery.place,
             fmt::format("delivered in its back-off at {} ms, released at {} ms",
                         queue_millis(delivery.received), queue_millis(last->sent)));
  }
  if (!rules_.ordered) return;
  auto& of_key = keys_[delivery.key];
  for (auto later = of_key.upper_bound(delivery.place); later != of_key.end(); ++later) {
    if (later->first.partition != delivery.place.partition) break;
    if (later->second >= delivery.asked) continue;
    complain(delivery.place,
             fmt::format("out of order at {} ms: offset {} of its key was delivered at {} ms",
                         queue_millis(delivery.received), later->first.offset.value(),
                         queue_millis(later->second)));
    break;
  }
  if (!of_key.empty() && of_key.rbegin()->first < delivery.place) {
    const Job& last = jobs_[of_key.rbegin()->first];
    const bool of_another = !last.tenures.empty() && last.tenures.back().member != delivery.member;
    if (of_another && last.accept_sent && !last.confirmed) ++hand_overs_;
  }
  of_key.try_emplace(delivery.place, delivery.received);
}

void QueueLedger::delivered(const Delivery& delivery) {
  Job& job = jobs_[delivery.place];
  if (!job.tenures.empty() && job.value != delivery.value) {
    complain(delivery.place, "it was " + job.value + ", and now is " + delivery.value);
  }
  if (rules_.read_committed && !delivery.commit_asked) {
    complain(delivery.place, delivery.value + " is delivered, and is aborted or open");
  }
  if (job.confirmed_at < delivery.asked) {
    complain(delivery.place,
             fmt::format("delivered again at {} ms, after the {} that was confirmed at {} ms",
                         queue_millis(delivery.received),
                         job.confirmed == client::Verdict::kAccept ? "accept" : "reject",
                         queue_millis(job.confirmed_at)));
  }
  if (delivery.count < 1 || delivery.count > rules_.delivery_limit) {
    complain(delivery.place, fmt::format("delivered with the count {}, and the limit is {}",
                                         delivery.count, rules_.delivery_limit));
  }
  check_waits(delivery, job);
  job.value = delivery.value;
  job.count = std::max(job.count, delivery.count);
  job.tenures.push_back({.member = delivery.member,
                         .count = delivery.count,
                         .asked = delivery.asked,
                         .from = delivery.received,
                         .expires = delivery.asked + delivery.lock_time,
                         .lock_time = delivery.lock_time,
                         .until = delivery.received});
}

// A later record of its key can only come once this one is finished, so after a further delivery.
void QueueLedger::worked(const std::string& member, JobPlace place, base::Instant received,
                         base::Instant until) {
  if (!rules_.ordered) return;
  const std::vector<Tenure>& tenures = jobs_[place].tenures;
  const auto own = std::ranges::find_if(
      tenures, [&](const Tenure& one) { return one.member == member && one.from == received; });
  ASSERT(own != tenures.end());
  for (const Tenure& other : tenures) {
    if (other.asked <= received || other.from >= std::min(until, own->expires)) continue;
    complain(place, fmt::format("overtaken at {} ms by {}, while {} worked under its lock",
                                queue_millis(other.from), other.member, member));
  }
}

void QueueLedger::truncated(JobPlace from) {
  auto job = jobs_.lower_bound(from);
  while (job != jobs_.end() && job->first.partition == from.partition) {
    if (!job->second.tenures.empty()) lost_.insert(job->first);
    job = jobs_.erase(job);
  }
}

void QueueLedger::decided(JobPlace place, client::Verdict verdict) {
  Job& job = jobs_[place];
  job.accept_sent = job.accept_sent || verdict == client::Verdict::kAccept;
  job.reject_sent = job.reject_sent || verdict == client::Verdict::kReject;
}

void QueueLedger::responded(const Response& response) {
  Job& job = jobs_[response.place];
  const bool locked = extend_tenure(job, response);
  const bool final =
      response.verdict == client::Verdict::kAccept || response.verdict == client::Verdict::kReject;
  if (!response.confirmed || !final) return;
  if (locked) job.binding = response.verdict;
  if (job.confirmed) return;
  job.confirmed = response.verdict;
  job.confirmed_at = response.ended;
  ++confirmed_;
}

// A lock ends by its time, with its session, or by the member's word. So a response in the session
// shows that the member had it until it spoke, or until the time was over.
bool QueueLedger::extend_tenure(Job& job, const Response& response) {
  const auto own =
      std::ranges::find(job.tenures.rbegin(), job.tenures.rend(), response.member, &Tenure::member);
  ASSERT(own != job.tenures.rend());
  // The member has acquired it again since, and the response may be about that lock.
  if (own->from != response.received || !response.epoch) return false;
  own->until = std::max(own->until, std::min(response.sent, own->expires));
  own->epoch = response.epoch;
  // A late renewal is confirmed too, when the start offset has passed the record.
  const bool in_time = response.ended < own->expires;
  if (in_time && response.confirmed && response.verdict == client::Verdict::kRenew) {
    own->expires = std::max(own->expires, response.sent + own->lock_time);
  }
  if (in_time && response.confirmed && response.verdict == client::Verdict::kRelease) {
    job.released = {.count = own->count, .sent = response.sent};
  }
  for (const Tenure& other : job.tenures) {
    const base::Instant both = std::max(own->from, other.from);
    if (&other == &*own || other.epoch != own->epoch || both >= std::min(own->until, other.until)) {
      continue;
    }
    complain(response.place, fmt::format("locked twice at {} ms, for {} and {}", queue_millis(both),
                                         other.member, own->member));
  }
  return in_time;
}

void QueueLedger::judge_after_outage(JobPlace place, const Job& job) {
  if (!outage_end_ || job.judged) return;
  const auto unseen = lost_fetches_.end() - std::ranges::lower_bound(lost_fetches_, *outage_end_);
  const bool given_up = !job.accept_sent && !job.reject_sent;
  const int counted = given_up ? rules_.delivery_limit : job.count;
  if (std::ssize(job.tenures) + unseen >= counted) return;
  complain(place, fmt::format("counted unseen in an outage: {} deliveries, and members had {}",
                              counted, job.tenures.size()));
}

void QueueLedger::judge_letter(JobPlace place, int count) {
  const Job& job = jobs_[place];
  if (job.binding == client::Verdict::kAccept) {
    complain(place, "it has a dead letter, and its accept was confirmed");
  } else if (!job.reject_sent && count < rules_.delivery_limit) {
    complain(place, fmt::format("it has a dead letter after {} deliveries, and nobody rejected it",
                                count));
  }
}

void QueueLedger::judge(const JobLog& log, const std::map<JobPlace, int>& letters) {
  for (const auto& [place, job] : jobs_) {
    const auto span = log.whole.find(place.partition);
    if (!job.tenures.empty() && !log.values.contains(place) && span != log.whole.end() &&
        place.offset >= span->second.first && place.offset < span->second.end) {
      complain(place, job.value + " was delivered, and is aborted or not in the log");
    }
  }
  for (const auto& [place, count] : letters) judge_letter(place, count);
  for (const auto& [place, value] : log.values) {
    Job& job = jobs_[place];
    judge_after_outage(place, job);
    job.judged = true;
    if (!job.tenures.empty() && job.value != value) {
      complain(place, job.value + " was delivered, and the log has " + value);
    }
    if (letters.contains(place) || (job.accept_sent && job.binding != client::Verdict::kReject)) {
      continue;
    }
    if (!job.reject_sent && job.count < rules_.delivery_limit) {
      complain(place, fmt::format("{} is lost: nobody accepted or rejected it in {} deliveries",
                                  value, job.count));
    } else if (rules_.dead_letters || !job.reject_sent) {
      complain(place, value + " was given up, and has no dead letter");
    }
  }
  outage_end_.reset();
}

}  // namespace moldau::sim
