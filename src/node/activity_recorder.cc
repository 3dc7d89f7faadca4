// Samples the loops of a broker, and reads the lags of its groups.
#include "node/activity_recorder.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/broker.h"
#include "node/remote_lags.h"
#include "node/shard.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// So many consoles as there may be cost one reading in this time.
constexpr auto kActivityFreshFor = std::chrono::seconds(1);
// Without a look for so long, nobody watches.
constexpr auto kActivityWatchedFor = std::chrono::minutes(1);
constexpr std::size_t kFlowsInTurnMax = 2'000;

std::int64_t activity_millis(base::Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

Flow flow_of_traffic(const Traffic& traffic) {
  return {.bytes_in = static_cast<std::int64_t>(traffic.appended_bytes),
          .bytes_out = static_cast<std::int64_t>(traffic.read_bytes),
          .records_in = static_cast<std::int64_t>(traffic.appended_records)};
}

void add_to_flow(Flow& sum, const Flow& more) {
  sum.bytes_in += more.bytes_in;
  sum.bytes_out += more.bytes_out;
  sum.records_in += more.records_in;
}

// Totals of a topic begin again when it is deleted and made anew.
Flow flow_between(const Flow& before, const Flow& after, base::Duration passed) {
  return {.millis = activity_millis(passed),
          .bytes_in = std::max<std::int64_t>(0, after.bytes_in - before.bytes_in),
          .bytes_out = std::max<std::int64_t>(0, after.bytes_out - before.bytes_out),
          .records_in = std::max<std::int64_t>(0, after.records_in - before.records_in)};
}

rt::Task<ActivityRecorder::Totals> totals_of_shard(Shard* shard) {
  ActivityRecorder::Totals totals{.traffic = shard->stats().traffic, .produce = {}};
  for (const ApiStats& api : shard->stats().apis()) {
    if (api.key == wire::ApiKey::kProduce) totals.produce = api.total;
  }
  co_return totals;
}

TieredSize tiered_size_of(const Partition& partition) {
  TieredSize size{.topic = partition.topic(), .partition = partition.id().partition.value()};
  if (!partition.is_leader()) return size;
  const RemoteLog::Extent extent = partition.remote_log()->extent();
  if (extent.copied_upto == base::kNoOffset) return size;
  size.stored_bytes = static_cast<std::int64_t>(extent.stored_bytes);
  size.uncopied_bytes = static_cast<std::int64_t>(extent.uncopied_bytes);
  return size;
}

rt::Task<ActivityRecorder::TopicTotals> topic_totals_of_shard(Shard* shard) {
  ActivityRecorder::TopicTotals totals;
  std::size_t seen = 0;
  for (const base::TopicIdPartition& id : shard->partitions().ids()) {
    if (++seen % kFlowsInTurnMax == 0) co_await rt::sleep_for(shard->loop(), {});
    Partition* partition = shard->partitions().find_awake(id);
    if (partition == nullptr || partition->opening()) continue;
    if (partition->remote_log() != nullptr) totals.tiered.push_back(tiered_size_of(*partition));
    if (partition->is_leader() && partition->log() != nullptr &&
        partition->transactions().stable_offset_holder()) {
      totals.unstable.push_back(partition->topic());
    }
  }
  const ImagePtr image = shard->image();
  const TopicTraffic::Totals by_topic = shard->replicas().topic_traffic().all();
  for (const auto& [id, traffic] : by_topic) {
    if (++seen % kFlowsInTurnMax == 0) co_await rt::sleep_for(shard->loop(), {});
    const Flow flow = flow_of_traffic(*traffic);
    const metadata::Topic* topic = flow == Flow{} ? nullptr : image->topic(id);
    if (topic != nullptr) totals.flows[topic->name] = flow;
  }
  co_return totals;
}

std::vector<ActivityLag> lags_in_order(const std::vector<GroupLag>& read) {
  std::vector<ActivityLag> lags;
  lags.reserve(read.size());
  for (const GroupLag& lag : read) {
    lags.push_back({.group = lag.group,
                    .topic = lag.partition.topic,
                    .records = lag.records,
                    .age_ms = lag.age ? activity_millis(*lag.age) : -1,
                    .lost = std::max<std::int64_t>(0, lag.start - lag.committed - lag.finished),
                    .partition = lag.partition.partition,
                    .committed = lag.committed,
                    .end = lag.end});
  }
  std::ranges::sort(lags, [](const ActivityLag& a, const ActivityLag& b) {
    return std::tie(a.group, a.topic, a.partition) < std::tie(b.group, b.topic, b.partition);
  });
  return lags;
}

rt::Task<std::vector<ActivityLag>> order_off_loop(rt::Loop* loop, std::vector<GroupLag> read) {
  if (read.empty()) co_return std::vector<ActivityLag>();
  co_return co_await rt::run_work(*loop, [lags = std::move(read)] { return lags_in_order(lags); });
}

}  // namespace

ActivityRecorder::ActivityRecorder(Broker& broker)
    : broker_(&broker),
      lag_reader_(broker, kActivityOffsetsMax),
      lags_(std::make_shared<const std::vector<ActivityLag>>()),
      reading_lags_(broker.loop0()),
      scope_(broker.loop0()) {}

void ActivityRecorder::start() {
  scope_.spawn(sample_load());
  if (broker_->config().network.http) begin_sampling_lags();
}

rt::Task<ActivityRecorder::Totals> ActivityRecorder::totals() {
  rt::CallAll<Totals> calls(broker_->loop0());
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    calls.add(broker_->shard(i).loop(), totals_of_shard(&broker_->shard(i)));
  }
  Totals all;
  for (const Totals& part : co_await calls) {
    all.traffic += part.traffic;
    all.produce.merge(part.produce);
  }
  co_return all;
}

// Periods end at multiples on the wall clock, so that those of different brokers can be added.
rt::Task<> ActivityRecorder::sample_load() {
  rt::Loop& loop = broker_->loop0();
  const std::int64_t period = activity_millis(kActivityPeriod);
  Totals before;
  base::Instant before_at = loop.now();
  for (;;) {
    const std::int64_t now = loop.wall_now().value();
    const std::int64_t end = (now + period / 10) / period * period + period;
    if (!co_await rt::sleep_for(loop, std::chrono::milliseconds(end - now), scope_.token())) break;
    const Totals after = co_await totals();
    RequestTimes times = after.produce;
    times.subtract(before.produce);
    const auto micros = [&times](std::uint64_t per_mille) -> std::int64_t {
      return times.count() == 0 ? -1 : times.percentile(per_mille).count() / 1000;
    };
    load_.push_back({.at = base::Timestamp(end),
                     .flow = flow_between(flow_of_traffic(before.traffic),
                                          flow_of_traffic(after.traffic), loop.now() - before_at),
                     .produce_p50_us = micros(500),
                     .produce_p99_us = micros(990)});
    if (load_.size() > kActivitySamplesMax) load_.pop_front();
    before = after;
    before_at = loop.now();
    if (rates_ != nullptr && loop.now() - rates_->at > kActivityWatchedFor) rates_.reset();
  }
}

void ActivityRecorder::record_backup(base::Timestamp time) {
  backed_up_ = std::max(backed_up_.value_or(time), time);
}

rt::Task<Activity> ActivityRecorder::load(ActivityWish wish) {
  Activity activity;
  if (wish.load) activity.load.assign(load_.begin(), load_.end());
  if (wish.load && backed_up_) {
    const base::Timestamp now = std::max(broker_->loop0().wall_now(), *backed_up_);
    activity.backup_age_ms = *backed_up_ == base::Timestamp(0) ? -1 : now - *backed_up_;
  }
  if (wish.topics && broker_->serving()) co_await add_topics(&activity);
  co_return activity;
}

rt::Task<> ActivityRecorder::add_topics(Activity* activity) {
  rt::CallAll<TopicTotals> calls(broker_->loop0());
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    calls.add(broker_->shard(i).loop(), topic_totals_of_shard(&broker_->shard(i)));
  }
  std::map<base::TopicName, Flow> totals;
  std::set<base::TopicName> unstable;
  for (const TopicTotals& part : co_await calls) {
    for (const auto& [topic, flow] : part.flows) add_to_flow(totals[topic], flow);
    unstable.insert(part.unstable.begin(), part.unstable.end());
    activity->tiered.insert(activity->tiered.end(), part.tiered.begin(), part.tiered.end());
  }
  activity->unstable.assign(unstable.begin(), unstable.end());
  const base::Instant now = broker_->loop0().now();
  if (rates_ == nullptr) {
    rates_ = std::make_unique<Rates>(Rates{.at = now, .totals = std::move(totals), .flows = {}});
  } else if (now - rates_->at >= kActivityFreshFor) {
    std::vector<TopicFlow> flows;
    for (const auto& [topic, total] : totals) {
      const Flow& before = rates_->totals[topic];
      if (before != total) flows.push_back({topic, flow_between(before, total, now - rates_->at)});
    }
    *rates_ = {.at = now, .totals = std::move(totals), .flows = std::move(flows)};
  }
  activity->has_flows = rates_->flows.has_value();
  activity->flows = rates_->flows.value_or(std::vector<TopicFlow>());
}

rt::Task<LagReading> ActivityRecorder::lags(std::optional<base::GroupId> group) {
  if (!broker_->serving()) co_return LagReading{.lags = lags_, .history = {}};
  begin_sampling_lags();
  co_await read_lags();
  LagReading reading{.lags = lags_, .history = {}};
  if (!group || !std::ranges::binary_search(*lags_, *group, {}, &ActivityLag::group)) {
    co_return reading;
  }
  if (!histories_.contains(*group) && histories_.size() >= kLagHistoriesMax) {
    histories_.erase(std::ranges::min_element(
        histories_, {}, [](const auto& history) { return history.second.asked; }));
  }
  LagHistory& history = histories_[*group];
  history.asked = broker_->loop0().now();
  reading.history.assign(history.samples.begin(), history.samples.end());
  co_return reading;
}

rt::Task<> ActivityRecorder::read_lags() {
  const auto guard = co_await reading_lags_.lock();
  if (lags_read_ != base::kNever && broker_->loop0().now() - lags_read_ < kActivityFreshFor) {
    co_return;
  }
  GroupLags read = co_await lag_reader_.read();
  lags_ = std::make_shared<const std::vector<ActivityLag>>(
      co_await order_off_loop(&broker_->loop0(), std::move(read.lags)));
  lags_read_ = broker_->loop0().now();
  remember_lags(*lags_);
}

// Groups that are not behind get half of the places: the others are for those that are.
void ActivityRecorder::remember_lags(const std::vector<ActivityLag>& lags) {
  const base::Timestamp now = broker_->loop0().wall_now();
  const std::int64_t period = activity_millis(kActivityPeriod);
  const base::Timestamp oldest(now.value() -
                               period * static_cast<std::int64_t>(kActivitySamplesMax));
  for (auto lag = lags.begin(); lag != lags.end();) {
    const base::GroupId& group = lag->group;
    ActivityLag sum;
    for (; lag != lags.end() && lag->group == group; ++lag) sum.add(*lag);
    const LagSample sample{.at = now, .records = sum.records, .age_ms = sum.age_ms};
    const std::size_t places = sample.records > 0 ? kLagHistoriesMax : kLagHistoriesMax / 2;
    if (histories_.size() >= places && !histories_.contains(group)) continue;
    std::deque<LagSample>& samples = histories_[group].samples;
    if (samples.empty() || now - samples.back().at >= period) samples.push_back(sample);
  }
  for (auto history = histories_.begin(); history != histories_.end();) {
    std::deque<LagSample>& samples = history->second.samples;
    while (!samples.empty() && samples.front().at < oldest) samples.pop_front();
    history = samples.empty() ? histories_.erase(history) : std::next(history);
  }
}

void ActivityRecorder::begin_sampling_lags() {
  if (!std::exchange(samples_lags_, true)) scope_.spawn(sample_lags());
}

rt::Task<> ActivityRecorder::sample_lags() {
  rt::Loop& loop = broker_->loop0();
  LeaderChannels channels{.token = scope_.token(), .by_leader = {}};
  while (co_await rt::sleep_for(loop, kUnwatchedLagPeriod, scope_.token())) {
    const auto guard = co_await reading_lags_.lock();
    // The readings of an open console are samples too.
    if (lags_read_ != base::kNever && loop.now() - lags_read_ < kActivityPeriod) continue;
    lags_ = std::make_shared<const std::vector<ActivityLag>>();
    GroupLags read = co_await lag_reader_.read_next(kUnwatchedOffsetsMax, &channels);
    remember_lags(co_await order_off_loop(&loop, std::move(read.lags)));
  }
  for (const auto& [leader, channel] : channels.by_leader) {
    if (channel != nullptr) co_await channel->close_and_join();
  }
}

}  // namespace moldau::broker
