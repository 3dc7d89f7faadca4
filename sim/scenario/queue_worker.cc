#include "sim/scenario/queue_worker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/trace.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// A broker's loops learn of a new leader a moment after its metadata has it.
constexpr base::Duration kLeaderChangeSettles = 100ms;
// A server's clock that was set back may have run on for so long after the last look at it.
constexpr base::Milliseconds64 kClockUnseen = 25ms;
// Nobody can process the records at these offsets, so they reach the delivery limit.
constexpr std::int64_t kPoisonEvery = 23;

JobPlace job_place_of(const client::RecordLock& lock) {
  return {.partition = lock.acquisition->partition.partition, .offset = lock.offset};
}

}  // namespace

void QueueDesk::look_at_leaders() {
  const Servers& servers = trial_->servers();
  std::vector<std::set<base::LeaderEpoch>> epochs;
  std::vector<std::set<base::BrokerId>> leaders;
  std::vector<const BrokerProcess*> processes;
  for (std::size_t i = 0; i < servers.brokers(); ++i) processes.push_back(&servers.process(i));
  for (const FormerServer& former : servers.former()) processes.push_back(former.process.get());
  for (const BrokerProcess* process : processes) {
    if (!process->serving()) continue;
    latest_time = std::max(latest_time, process->broker().loop0().read_clocks().wall);
    const auto image = process->broker().image();
    const metadata::Topic* topic = image->topic(topic_.view());
    if (topic == nullptr) continue;
    epochs.resize(topic->partitions.size());
    leaders.resize(epochs.size());
    for (std::size_t p = 0; p < epochs.size(); ++p) {
      const base::PartitionIndex index(static_cast<std::int32_t>(p));
      epochs[p].insert(topic->partitions.find(index)->leader_epoch);
      leaders[p].insert(topic->partitions.find(index)->leader);
    }
  }
  // When the servers' clocks leap, locks end before their time by the members' clocks.
  const std::uint64_t skips = trial_->marked("long outage");
  if (std::exchange(time_skips_, skips) != skips) agreed_.clear();
  agreed_.resize(epochs.size());
  for (std::size_t p = 0; p < epochs.size(); ++p) {
    const base::BrokerId leader = leaders[p].size() == 1 ? *leaders[p].begin() : base::kNoBroker;
    if (leaders_stay && agreed_[p].epoch && leader == agreed_[p].leader) continue;
    const auto epoch = epochs[p].size() == 1 ? std::optional(*epochs[p].begin()) : std::nullopt;
    if (epoch != agreed_[p].epoch) agreed_[p] = {epoch, trial_->world().now(), leader};
  }
}

QueueLedger::SteadyEpoch QueueDesk::epoch_since(base::PartitionIndex partition,
                                                base::Instant since) {
  const auto index = static_cast<std::size_t>(partition.value());
  if (index >= agreed_.size() || agreed_[index].since + kLeaderChangeSettles > since) return {};
  return agreed_[index].epoch;
}

QueueWorker::QueueWorker(QueueDesk& desk, QueueLedger& ledger, base::GroupId group,
                         const std::string& machine, base::Rng rng)
    : desk_(&desk),
      ledger_(&ledger),
      group_(std::move(group)),
      node_(&desk.trial().world().add_node({.name = machine, .loops = 1})),
      rng_(rng) {}

QueueWorker::~QueueWorker() { crash(); }

// Frames first, then what they use.
void QueueWorker::crash() {
  if (running()) {
    const std::uint64_t unseen = consumer_->failed_fetches() - failed_fetches_ + 1;
    for (std::uint64_t i = 0; i < unseen; ++i) ledger_->fetch_lost(desk_->trial().world().now());
  }
  if (node_->alive()) node_->crash(CrashKind::kProcess);
  scope_.reset();
  consumer_.reset();
  held_.clear();
}

void QueueWorker::start() {
  if (running()) return;
  crash();
  node_->restart();
  name_ = node_->name() + "." + std::to_string(node_->incarnation());
  failed_fetches_ = 0;
  slow_ = rng_.chance(1, 3);
  leaving_ = false;
  ended_ = false;
  client::ClusterOptions cluster = patient_client(desk_->trial().world(), name_);
  cluster.channel.request_timeout = one_of<base::Duration>(rng_, {800ms, 3s});
  consumer_ = std::make_unique<client::ShareConsumer>(
      loop(), std::move(cluster),
      client::ShareConsumerOptions{.group = group_,
                                   .topics = {desk_->topic()},
                                   .wait_max = 400ms,
                                   .bytes_max = one_of(rng_, {100, 1 << 20, 1 << 20}),
                                   .records_max = one_of(rng_, {4, 30, 500})});
  scope_ = std::make_unique<rt::Scope>(loop());
  scope_->spawn(live());
}

rt::Task<> QueueWorker::live() {
  const auto exactly_max = rng_.chance(1, 4) ? std::optional(one_of(rng_, {3, 20})) : std::nullopt;
  while (!leaving_) {
    if (held_.empty()) {
      if (desk_->tiered()) {
        local_starts_ = desk_->trial().watch().local_starts(desk_->topic());
        local_starts_at_ = loop().now();
      }
      const auto fetched = co_await consumer_->fetch(loop().now() + 500ms, exactly_max);
      if (!fetched) {
        desk_->trial().problems().add(name_ + " cannot go on: " + fetched.error().message);
        break;
      }
    }
    collect();
    if (!held_.empty()) co_await work();
  }
  co_await consumer_->leave();
  collect();
  co_await consumer_->close();
  ended_ = true;
}

rt::Task<> QueueWorker::work_slowly() {
  co_await rt::sleep_for(loop(), kJobLockTime / 2 + up_to(rng_, kJobLockTime / 2));
  collect();
  const base::Instant since = std::max(desk_->connections_last_since, session_lost_at_);
  for (const client::RecordLock& lock : held_) {
    if (of_world(lock.acquisition->asked) <= since) continue;
    ledger_->worked(name_, job_place_of(lock), of_world(lock.acquisition->received),
                    of_world(loop().now()));
    if (ledger_->rules().ordered) loop().mark("slow work while a leader stops");
  }
}

rt::Task<> QueueWorker::work() {
  using enum client::Verdict;
  const bool slow = desk_->connections_last_since != base::kNever || (slow_ && !desk_->calm);
  if (slow && rng_.chance(1, 2)) co_await work_slowly();
  const bool stalls = !desk_->calm && rng_.chance(1, 40);
  for (std::uint64_t left = rng_.chance(1, 40) ? 2 + rng_.below(2) : 0; left > 0; --left) {
    co_await rt::sleep_for(loop(), up_to(rng_, kJobLockTime * 2 / 3));
    for (const client::RecordLock& lock : held_) consumer_->acknowledge(lock, kRenew);
    co_await consumer_->commit();
    collect();
  }
  co_await rt::sleep_for(loop(), up_to(rng_, stalls ? 2 * kJobLockTime : 30ms));
  for (const client::RecordLock& lock : std::exchange(held_, {})) {
    if (!desk_->calm && rng_.chance(1, 100)) continue;
    client::Verdict verdict = rng_.chance(4, 5) ? kAccept : one_of(rng_, {kRelease, kReject});
    if (lock.offset.value() % kPoisonEvery == 0) verdict = kRelease;
    ledger_->decided(job_place_of(lock), verdict);
    consumer_->acknowledge(lock, verdict);
  }
  if (rng_.chance(1, 3)) co_await consumer_->commit();
}

void QueueWorker::collect() {
  desk_->look_at_leaders();
  client::AcquiredRecord one;
  for (;;) {
    const auto more = consumer_->next(one);
    if (!more) desk_->trial().problems().add(name_ + ": " + more.error().message);
    if (!more.value_or(false)) break;
    const client::Acquisition& from = *one.lock.acquisition;
    const std::string value(base::as_text(one.record.value.value_or(base::Bytes())));
    LOG_INFO(loop().log(), "sim", "{member} has {partition} at {offset} for time {count}", name_,
             from.partition.to_string(), one.lock.offset.value(), one.delivery_count);
    if (one.delivery_count > 1) loop().mark("record delivered again");
    const JobPlace place = job_place_of(one.lock);
    if (ledger_->is_reused(place)) loop().mark("reused offset delivered");
    if (from.asked >= local_starts_at_ &&
        is_only_in_store(local_starts_, place.partition, place.offset)) {
      loop().mark("queue delivered from the store");
    }
    ledger_->delivered({.member = name_,
                        .place = place,
                        .value = value,
                        .count = one.delivery_count,
                        .asked = of_world(from.asked),
                        .received = of_world(from.received),
                        .lock_time = from.lock_time,
                        .commit_asked = !desk_->uncommitted.contains(value),
                        .key = std::string(base::as_text(one.record.key.value_or(base::Bytes()))),
                        .age_max = base::Milliseconds64(desk_->latest_time - one.record.timestamp) +
                                   kClockUnseen});
    if (ledger_->rules().ordered) loop().mark("record delivered in its key's order");
    held_.push_back(one.lock);
  }
  for (const client::AcknowledgeOutcome& outcome : consumer_->take_outcomes()) take(outcome);
  for (; failed_fetches_ < consumer_->failed_fetches(); ++failed_fetches_) {
    session_lost_at_ = desk_->trial().world().now();
    ledger_->fetch_lost(desk_->trial().world().now());
  }
}

void QueueWorker::take(const client::AcknowledgeOutcome& outcome) {
  const bool refused =
      !outcome.result && outcome.result.error().code == wire::ErrorCode::kInvalidRecordState;
  if (refused) loop().mark("acknowledgement without a lock refused");
  const bool in_session = outcome.result || refused;
  if (!in_session) session_lost_at_ = desk_->trial().world().now();
  // Behind one address the session with the leader may have ended, and its locks, while the
  // member's goes on.
  const bool direct = desk_->trial().servers().setup().front == Front::kNone;
  for (const auto& [lock, verdict] : outcome.acknowledgements) {
    const client::Acquisition& from = *lock.acquisition;
    LOG_INFO(loop().log(), "sim", "{member} said {verdict} of {partition} at {offset}: {result}",
             name_, static_cast<int>(verdict), from.partition.to_string(), lock.offset.value(),
             outcome.result ? std::string("confirmed") : outcome.result.error().message);
    if (!in_session || verdict == client::Verdict::kGap) continue;
    if (!refused && verdict == client::Verdict::kRenew) loop().mark("lock renewed");
    ledger_->responded(
        {.member = name_,
         .place = job_place_of(lock),
         .received = of_world(from.received),
         .verdict = verdict,
         .sent = of_world(outcome.sent),
         .ended = of_world(outcome.ended),
         .confirmed = !refused,
         .epoch = direct ? desk_->epoch_since(from.partition.partition, of_world(from.asked))
                         : std::nullopt});
  }
}

}  // namespace moldau::sim
