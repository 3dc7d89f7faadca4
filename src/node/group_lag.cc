#include "node/group_lag.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>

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

// A share group's offset is its start offset, and it may have finished records behind that.
struct GroupPlace : coord::ListedOffset {
  std::int64_t finished = 0;
  std::optional<base::Milliseconds64> delay{};
};

struct ListedOffsets {
  std::vector<GroupPlace> offsets;
  std::size_t left_out = 0;
};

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

std::optional<base::Milliseconds64> delay_of(const metadata::Image& image,
                                             const base::GroupId& group) {
  const auto& own = image.configs(metadata::ResourceType::kGroup, group.view());
  return own.empty() ? std::nullopt : config::resolve_share_group({}, own).delay;
}

rt::Task<ListedOffsets> list_here(Shard& shard, GroupRange range, std::size_t count_max) {
  ListedOffsets listed;
  for_each_numbered(shard, [&](std::size_t number, const GroupDriver& driver) {
    if (number < range.first || number > range.last) return;
    const std::uint64_t count = driver.offset_count();
    const std::size_t room = count_max - listed.offsets.size();
    auto offsets = driver.list_offsets(room);
    if (offsets.size() == room) listed.left_out += count - std::min<std::uint64_t>(count, room);
    for (coord::ListedOffset& one : offsets) listed.offsets.push_back({std::move(one)});
  });
  if (range.last != GroupRange::kEnd) co_return listed;
  const auto starts = co_await share_group_starts(&shard, count_max - listed.offsets.size());
  for (const ShareGroupStart& start : starts) {
    const metadata::Topic* topic = shard.image()->topic(start.key.topic);
    if (topic == nullptr) continue;
    listed.offsets.push_back(
        {{.group = start.key.group,
          .partition = {.topic = topic->name, .partition = start.key.partition},
          .topic_id = topic->id,
          .offset = start.start_offset},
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

// All offsets of a group are on one loop, so each loop may bring as many as there may be.
rt::Task<ListedOffsets> list_all(Broker& broker, GroupRange range, std::size_t offsets_max) {
  rt::CallAll<ListedOffsets> calls(broker.loop0());
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    calls.add(broker.shard(i).loop(), list_here(broker.shard(i), range, offsets_max));
  }
  ListedOffsets all;
  for (ListedOffsets& listed : co_await calls) {
    all.left_out += listed.left_out;
    const std::size_t taken = std::min(listed.offsets.size(), offsets_max - all.offsets.size());
    all.left_out += listed.offsets.size() - taken;
    std::move(listed.offsets.begin(), listed.offsets.begin() + static_cast<std::ptrdiff_t>(taken),
              std::back_inserter(all.offsets));
  }
  co_return all;
}

}  // namespace

rt::Task<GroupLags> GroupLagReader::read() { co_return co_await read_range({}, nullptr); }

rt::Task<GroupLags> GroupLagReader::read_next(std::size_t offsets, LeaderChannels* channels) {
  offsets_ahead_ -= std::min(offsets_ahead_, offsets);
  if (offsets_ahead_ >= offsets || !broker_->serving()) co_return GroupLags{};
  rt::CallAll<OffsetCounts> calls(broker_->loop0());
  for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
    calls.add(broker_->shard(i).loop(), count_offsets_here(&broker_->shard(i)));
  }
  OffsetCounts counts;
  for (OffsetCounts& of_loop : co_await calls) counts.merge(of_loop);
  GroupRange range{.first = next_coordinator_, .unasked = true};
  auto next = counts.lower_bound(range.first);
  for (std::uint64_t taken = 0; next != counts.end() && taken < offsets; ++next) {
    taken += next->second;
  }
  if (next != counts.end()) range.last = next->first - 1;
  co_return co_await read_range(range, channels);
}

void GroupLagReader::end_range(GroupRange range, std::size_t offsets) {
  if (range.unasked) offsets_ahead_ += offsets;
  next_coordinator_ = range.last == GroupRange::kEnd ? 0 : range.last + 1;
  if (next_coordinator_ > 0) return;
  std::erase_if(known_, [this](const auto& known) { return known.second.pass != pass_; });
  ++pass_;
}

rt::Task<GroupLags> GroupLagReader::read_range(GroupRange range, LeaderChannels* channels) {
  if (!broker_->serving()) co_return GroupLags{};
  const ListedOffsets listed = co_await list_all(*broker_, range, offsets_max_);
  // By the loop of the partition.
  std::vector<std::vector<LagPosition>> asked(broker_->shard_count());
  std::map<base::BrokerId, std::vector<LagPosition>> remote;
  const ImagePtr image = broker_->image();
  for (std::size_t i = 0; i < listed.offsets.size(); ++i) {
    const coord::ListedOffset& one = listed.offsets[i];
    const metadata::Topic* topic = image->topic(one.partition.topic.view());
    // The topic is gone, or another one has its name.
    if (topic == nullptr || (!one.topic_id.is_zero() && one.topic_id != topic->id)) continue;
    const base::TopicIdPartition id{.topic_id = topic->id, .partition = one.partition.partition};
    const metadata::Partition* registered = image->partition(id);
    if (registered == nullptr || !registered->has_leader()) continue;
    LagPosition standing{.number = i, .id = id, .committed = one.offset, .from = one.offset};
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
  GroupLags result{.lags = {}, .left_out = listed.left_out};
  const base::Timestamp now = broker_->loop0().wall_now();
  for (const std::vector<LagPosition>& standings : co_await looks) {
    for (const LagPosition& standing : standings) {
      if (standing.end == base::kNoOffset) continue;
      const GroupPlace& one = listed.offsets[standing.number];
      const std::int64_t records = records_of(standing, one.finished);
      result.lags.push_back({.group = one.group,
                             .partition = one.partition,
                             .committed = standing.committed,
                             .records = records,
                             .age = records == 0 ? base::Duration(0) : age_of(standing, one, now),
                             .start = standing.start,
                             .end = standing.end,
                             .finished = one.finished,
                             .delay = one.delay});
      if (standing.from > standing.end) continue;  // The log was cut.
      known_[{one.group, one.partition}] = {
          .topic_id = standing.id.topic_id,
          .committed = standing.committed,
          .offset = standing.from,
          .time = standing.oldest && standing.settled ? standing.time : std::nullopt,
          .pass = pass_};
    }
  }
  end_range(range, listed.offsets.size());
  co_return result;
}

}  // namespace moldau::broker
