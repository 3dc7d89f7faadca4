#include "node/group_lag.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <set>
#include <tuple>

#include "apis/append.h"
#include "apis/share/share_offsets.h"
#include "config/share_settings.h"
#include "coordinator/group_host.h"
#include "node/broker.h"
#include "node/remote_lags.h"
#include "node/shard.h"
#include "replication/route.h"
#include "rt/call_all.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// Partitions that are looked at before others have their turn on the loop: some 100 us.
constexpr std::size_t kLagsInTurnMax = 500;
// A reading begins no further range after this time, so that a scrape ends within Prometheus' 10 s.
constexpr base::Duration kReadingTimeMax = std::chrono::seconds(2);
// Positions whose oldest unread record is remembered: some 20 MB. Others cost a look at the log.
constexpr std::size_t kKnownPositionsMax = 100'000;

// A share group's offset is its start offset, and it may have finished records behind that.
struct GroupPlace : coord::ListedOffset {
  std::size_t coordinator = GroupRange::kEnd;
  std::int64_t finished = 0;
  std::optional<base::Milliseconds64> delay{};
};

using GroupPlaces = std::vector<GroupPlace>;

// Numbers the coordinators of all loops without a repeat. A number changes only when partitions of
// the offsets topic come or go.
template <class Visit>
void for_each_numbered(Shard& shard, Visit visit) {
  std::size_t number = shard.loop().index();
  shard.groups().for_each([&](const GroupDriver& driver) {
    visit(number, driver);
    number += shard.broker().shard_count();
  });
}

// By the number of the coordinator.
using OffsetCounts = std::map<std::size_t, std::uint64_t>;

rt::Task<OffsetCounts> count_offsets_here(Shard* shard) {
  OffsetCounts counts;
  for_each_numbered(*shard, [&](std::size_t number, const GroupDriver& driver) {
    if (const std::uint64_t count = driver.offset_count(); count > 0) counts[number] = count;
  });
  co_return counts;
}

rt::Task<OffsetCounts> count_offsets(Broker* broker) {
  rt::CallAll<OffsetCounts> calls(broker->loop0());
  for (std::size_t i = 0; i < broker->shard_count(); ++i) {
    calls.add(broker->shard(i).loop(), count_offsets_here(&broker->shard(i)));
  }
  OffsetCounts counts;
  for (OffsetCounts& of_loop : co_await calls) counts.merge(of_loop);
  co_return counts;
}

// From the coordinator `first` on, as many as it takes to have so many offsets.
GroupRange range_from(const OffsetCounts& counts, std::size_t first, std::size_t offsets) {
  auto next = counts.lower_bound(first);
  for (std::uint64_t taken = 0; next != counts.end() && taken < offsets; ++next) {
    taken += next->second;
  }
  return {.first = first, .last = next == counts.end() ? GroupRange::kEnd : next->first - 1};
}

std::optional<base::Milliseconds64> delay_of(const metadata::Image& image,
                                             const base::GroupId& group) {
  const auto& own = image.configs(metadata::ResourceType::kGroup, group.view());
  return own.empty() ? std::nullopt : config::resolve_share_group({}, own).delay;
}

rt::Task<GroupPlaces> list_here(Shard& shard, GroupRange range) {
  GroupPlaces listed;
  for_each_numbered(shard, [&](std::size_t number, const GroupDriver& driver) {
    if (number < range.first || number > range.last) return;
    for (coord::ListedOffset& one : driver.list_offsets(SIZE_MAX)) {
      listed.push_back({std::move(one), number});
    }
  });
  if (range.last != GroupRange::kEnd) co_return listed;
  const auto starts = co_await share_group_starts(&shard, SIZE_MAX);
  for (const ShareGroupStart& start : starts) {
    const metadata::Topic* topic = shard.image()->topic(start.key.topic);
    if (topic == nullptr) continue;
    listed.push_back({{.group = start.key.group,
                       .partition = {.topic = topic->name, .partition = start.key.partition},
                       .topic_id = topic->id,
                       .offset = start.start_offset},
                      GroupRange::kEnd,
                      std::max(start.delivery_complete_count, 0),
                      delay_of(*shard.image(), start.key.group)});
  }
  co_return listed;
}

rt::Task<> look(Partition& partition, LagPosition& standing) {
  const Partition::Use use(partition);
  storage::Log& log = *partition.log();
  standing.start = log.log_start_offset();
  standing.end = partition.readable_end(false);
  // Retention, or DeleteRecords, may have passed the group by; and a log that was cut may end
  // before what the group has read.
  base::Offset oldest = std::max(standing.from, log.log_start_offset());
  // Compaction may take the record that the group stands before.
  // What lies in tiered storage may not have been downloaded at the last look.
  const bool known = standing.oldest == oldest && !partition.config().cleanup_compact &&
                     (standing.time || oldest >= log.local_log_start_offset());
  standing.oldest.reset();
  if (oldest >= standing.end) co_return;
  if (standing.unasked && !known && oldest < log.local_log_start_offset()) {
    standing.oldest = oldest;
    standing.time.reset();
    co_return;
  }
  // A log that cannot be read says so where it is served.
  const base::Offset stable = partition.readable_end(true);
  storage::Result<base::Offset> first = oldest;
  if (!known) first = co_await log.first_record_from(oldest);
  oldest = first.value_or(oldest);
  standing.from = std::min(oldest, standing.end);
  if (oldest >= standing.end) co_return;
  standing.oldest = oldest;
  standing.settled = oldest < stable && oldest < partition.readable_end(true);
  if (known) co_return;
  standing.time.reset();
  if (first) standing.time = (co_await log.time_at(oldest)).value_or(std::nullopt);
}

rt::Task<std::vector<LagPosition>> look_here(Shard& shard, std::vector<LagPosition> standings) {
  std::size_t in_turn = 0;
  for (LagPosition& standing : standings) {
    Partition* partition = standing.unasked ? shard.partitions().find_awake(standing.id)
                                            : shard.partitions().find(standing.id);
    const bool serves = partition != nullptr && !partition->opening() &&
                        partition->check_read(base::kNoLeaderEpoch) == wire::ErrorCode::kNone;
    if (serves) co_await look(*partition, standing);
    if (++in_turn % kLagsInTurnMax == 0) co_await rt::sleep_for(shard.loop(), base::Duration(0));
  }
  co_return std::move(standings);
}

// What can still be read, as `moldau group` counts. What retention has taken is lost to the group:
// it cannot catch up on it.
std::int64_t records_of(const LagPosition& standing, std::int64_t finished) {
  if (!standing.oldest) return 0;
  const std::int64_t unfinished = standing.end - standing.committed - finished;
  return std::max<std::int64_t>(0, std::min(standing.end - *standing.oldest, unfinished));
}

// A record that waits for its group's delay is not late.
std::optional<base::Duration> age_of(const LagPosition& standing, const GroupPlace& place,
                                     base::Timestamp now) {
  if (!standing.oldest) return base::Duration(0);
  if (!standing.time) return std::nullopt;
  const base::Milliseconds64 delay = place.delay.value_or(base::Milliseconds64(0));
  return std::max(base::Milliseconds64(now - *standing.time), delay) - delay;
}

GroupLag lag_of(const LagPosition& standing, const GroupPlace& place, base::Timestamp now) {
  const std::int64_t records = records_of(standing, place.finished);
  return {.group = place.group,
          .partition = place.partition,
          .committed = standing.committed,
          .records = records,
          .age = records == 0 ? base::Duration(0) : age_of(standing, place, now),
          .start = standing.start,
          .end = standing.end,
          .finished = place.finished,
          .delay = place.delay};
}

rt::Task<GroupPlaces> list_all(Broker& broker, GroupRange range) {
  rt::CallAll<GroupPlaces> calls(broker.loop0());
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    calls.add(broker.shard(i).loop(), list_here(broker.shard(i), range));
  }
  GroupPlaces all;
  for (GroupPlaces& listed : co_await calls) append(all, std::move(listed));
  co_return all;
}

// An alert reads the worst lag of a group, then that of each of its topics. A position that
// retention has passed counts as much, since a danger is found by it.
void keep_worst(std::vector<CoordinatedLag>& lags, std::size_t count_max) {
  if (lags.size() <= count_max) return;
  // Names break ties, so that the same series stay from one scrape to the next.
  std::ranges::sort(lags, {}, [](const CoordinatedLag& one) {
    return std::tuple(-one.lag.age.value_or(base::Duration(0)), -one.lag.records,
                      one.lag.group.view(), one.lag.partition.topic.view(),
                      one.lag.partition.partition);
  });
  std::set<std::string_view> groups;
  std::set<std::pair<std::string_view, std::string_view>> topics;
  std::vector<std::pair<int, std::size_t>> ranked;
  for (std::size_t i = 0; i < lags.size(); ++i) {
    const GroupLag& lag = lags[i].lag;
    const bool of_group = groups.insert(lag.group.view()).second;
    const bool of_topic = topics.emplace(lag.group.view(), lag.partition.topic.view()).second;
    const bool passed = lag.committed < lag.start;
    ranked.emplace_back(of_group ? 0 : (of_topic || passed ? 1 : 2), i);
  }
  std::ranges::sort(ranked);
  ranked.resize(count_max);
  std::vector<CoordinatedLag> kept;
  kept.reserve(count_max);
  for (const auto& [rank, index] : ranked) kept.push_back(std::move(lags[index]));
  lags = std::move(kept);
}

GroupLags without_coordinators(std::vector<CoordinatedLag> lags) {
  GroupLags plain;
  for (CoordinatedLag& one : lags) plain.lags.push_back(std::move(one.lag));
  return plain;
}

}  // namespace

rt::Task<GroupLags> GroupLagReader::read() {
  if (!broker_->serving()) co_return GroupLags{};
  const base::Instant deadline = broker_->loop0().now() + kReadingTimeMax;
  const OffsetCounts counts = co_await count_offsets(broker_);
  std::size_t offsets = 0;
  for (const auto& [coordinator, count] : counts) offsets += count;
  // Scrapes may overlap, so each works on a copy.
  std::vector<CoordinatedLag> worst = worst_;
  std::size_t next = offsets > offsets_max_ ? resume_at_ : 0;
  while (true) {
    const GroupRange range = range_from(counts, next, offsets_max_);
    std::erase_if(worst, [&](const CoordinatedLag& one) {
      return one.coordinator >= range.first && one.coordinator <= range.last;
    });
    append(worst, co_await read_range(range, nullptr));
    keep_worst(worst, offsets_max_);
    next = range.last == GroupRange::kEnd ? 0 : range.last + 1;
    if (next == 0 || broker_->loop0().now() >= deadline) break;
  }
  resume_at_ = next;
  offsets += share_offsets_;
  const bool is_capped = offsets > offsets_max_;
  worst_ = is_capped ? worst : std::vector<CoordinatedLag>();
  GroupLags result = without_coordinators(std::move(worst));
  if (is_capped) result.left_out = offsets - result.lags.size();
  co_return result;
}

rt::Task<GroupLags> GroupLagReader::read_next(std::size_t offsets, LeaderChannels* channels) {
  offsets_ahead_ -= std::min(offsets_ahead_, offsets);
  if (offsets_ahead_ >= offsets || !broker_->serving()) co_return GroupLags{};
  const OffsetCounts counts = co_await count_offsets(broker_);
  GroupRange range = range_from(counts, next_coordinator_, offsets);
  range.unasked = true;
  std::vector<CoordinatedLag> lags = co_await read_range(range, channels);
  keep_worst(lags, offsets_max_);
  co_return without_coordinators(std::move(lags));
}

// Of a group that is at the end there is nothing to remember.
void GroupLagReader::remember(Key key, const LagPosition& standing) {
  if (standing.from > standing.end) return;  // The log was cut.
  const auto time = standing.oldest && standing.settled ? standing.time : std::nullopt;
  if (!time && standing.from == standing.committed) {
    known_.erase(key);
  } else if (known_.size() < kKnownPositionsMax || known_.contains(key)) {
    known_[std::move(key)] = {.topic_id = standing.id.topic_id,
                              .committed = standing.committed,
                              .offset = standing.from,
                              .time = time,
                              .pass = pass_};
  }
}

void GroupLagReader::end_range(GroupRange range, std::size_t offsets) {
  if (range.unasked) offsets_ahead_ += offsets;
  next_coordinator_ = range.last == GroupRange::kEnd ? 0 : range.last + 1;
  if (next_coordinator_ > 0) return;
  std::erase_if(known_, [this](const auto& known) { return known.second.pass != pass_; });
  ++pass_;
}

rt::Task<std::vector<CoordinatedLag>> GroupLagReader::read_range(GroupRange range,
                                                                 LeaderChannels* channels) {
  std::vector<CoordinatedLag> lags;
  if (!broker_->serving()) co_return lags;
  const GroupPlaces listed = co_await list_all(*broker_, range);
  if (range.last == GroupRange::kEnd) {
    share_offsets_ = static_cast<std::size_t>(
        std::ranges::count(listed, GroupRange::kEnd, &GroupPlace::coordinator));
  }
  // By the loop of the partition.
  std::vector<std::vector<LagPosition>> asked(broker_->shard_count());
  std::map<base::BrokerId, std::vector<LagPosition>> remote;
  const ImagePtr image = broker_->image();
  for (std::size_t i = 0, group = 0; i < listed.size(); ++i) {
    const coord::ListedOffset& one = listed[i];
    if (one.group != listed[group].group) group = i;
    const metadata::Topic* topic = image->topic(one.partition.topic.view());
    // The topic is gone, or another one has its name.
    if (topic == nullptr || (!one.topic_id.is_zero() && one.topic_id != topic->id)) continue;
    const base::TopicIdPartition id{.topic_id = topic->id, .partition = one.partition.partition};
    const metadata::Partition* registered = image->partition(id);
    if (registered == nullptr || !registered->has_leader()) continue;
    LagPosition standing{.number = i, .id = id, .committed = one.offset, .from = one.offset};
    standing.group = group;
    standing.unasked = range.unasked;
    const auto known = known_.find({one.group, one.partition});
    if (known != known_.end() && known->second.topic_id == topic->id &&
        known->second.committed == one.offset) {
      standing.from = known->second.offset;
      if (known->second.time) standing.oldest = known->second.offset;
      standing.time = known->second.time;
    }
    const bool led_here = registered->leader == broker_->node_id();
    (led_here ? asked[loop_of(id, asked.size())] : remote[registered->leader]).push_back(standing);
  }
  rt::CallAll<std::vector<LagPosition>> looks(broker_->loop0());
  for (std::size_t i = 0; i < asked.size(); ++i) {
    looks.add(broker_->shard(i).loop(), look_here(broker_->shard(i), std::move(asked[i])));
  }
  for (auto& [leader, standings] : remote) {
    looks.add(broker_->loop0(), look_at_leader(broker_, leader, std::move(standings), channels));
  }
  const base::Timestamp now = broker_->loop0().wall_now();
  for (const std::vector<LagPosition>& standings : co_await looks) {
    for (const LagPosition& standing : standings) {
      if (standing.end == base::kNoOffset) continue;
      const GroupPlace& one = listed[standing.number];
      lags.push_back({.coordinator = one.coordinator, .lag = lag_of(standing, one, now)});
      remember({one.group, one.partition}, standing);
    }
  }
  end_range(range, listed.size());
  co_return lags;
}

}  // namespace moldau::broker
