#include "coord/internal/upkeep.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coord/internal/groups.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/offsets.h"
#include "coord/internal/present_topic.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_groups.h"

namespace moldau::coord {
namespace {

// So many offsets take as long to look at as the settings of one topic.
constexpr std::size_t kOffsetsLikeOneTopic = 50;

// What is left of a slice.
struct Budget {
  std::size_t offsets = kOffsetsInTickMax;
  std::size_t tombstones = kTombstonesInTickMax;
  // Resolving a topic's settings costs more than all else that is done for an offset.
  std::map<base::TopicName, base::Milliseconds64> retentions;

  [[nodiscard]] bool used_up() const { return offsets == 0 || tombstones == 0; }
};

// Of a classic group with members only a stable one of consumers tells what they read.
bool tells_its_topics(const GroupStatus& status) {
  if (status.type != GroupType::kClassic || status.is_empty()) return true;
  return status.knows_topics() && status.state == GroupState::kStable && status.live != nullptr &&
         status.live->knows_subscriptions();
}

// Since when no member reads the topic: -1 in a group that never had one. Nothing when a member
// reads it, or when the group's record does not have the time yet.
std::optional<base::Timestamp> unread_since(const GroupStatus& status, const IdleTimes& times,
                                            const base::TopicName& topic) {
  if (!status.is_empty()) {
    return status.is_subscribed_to(topic) ? std::nullopt : times.unsubscribed_since(topic);
  }
  if (times.written_at == kUnconfirmedTime) return std::nullopt;
  if (status.type == GroupType::kClassic) return std::max(status.state_since, times.written_at);
  return times.written_at == base::kNoTimestamp ? std::nullopt : std::optional(times.written_at);
}

bool has_expired(const CommittedOffset& offset, base::Timestamp unread, base::Timestamp now,
                 base::Milliseconds64 retention) {
  if (offset.expire_timestamp != base::kNoTimestamp) return now >= offset.expire_timestamp;
  // Without a difference, which could overflow: a record may name any time.
  return std::max(unread, offset.commit_timestamp) <= now - retention.count();
}

base::Milliseconds64 longer_retention(const Shard& shard, const base::TopicName& topic,
                                      Budget& budget) {
  if (!shard.settings.longer_retention) return base::Milliseconds64(0);
  const auto [at, is_new] = budget.retentions.try_emplace(topic);
  if (is_new) {
    at->second = shard.settings.longer_retention(*shard.image, topic.view());
    budget.offsets -= std::min(budget.offsets, kOffsetsLikeOneTopic);
  }
  return at->second;
}

enum class Progress : std::uint8_t { kDone, kMoreOffsets };

// Removes the group's offsets of deleted topics, and those that `wants` wants gone. `kept` is set
// when one stays.
template <class Wants>
Progress remove_offsets(Shard& shard, Step& step, const base::GroupId& id, const GroupEntry& entry,
                        Budget& budget, bool& kept, Wants wants) {
  for (const auto& [topic, partitions] : entry.topics) {
    const PresentTopic present(shard, topic);
    for (const auto& [partition, timeline] : partitions) {
      const PartitionOffsets* offsets = timeline.latest();
      if (offsets == nullptr) continue;
      // A tombstone also takes what an open transaction has written for a new topic of the name.
      const bool counts = present.committed(offsets) != nullptr || present.in_transaction(*offsets);
      if (counts && !wants(topic, *offsets)) {
        kept = true;
        continue;
      }
      if (budget.tombstones == 0) return Progress::kMoreOffsets;
      --budget.tombstones;
      if (counts) ++shard.totals.offset_expirations;
      step.records.push_back(offset_tombstone(id, topic, partition));
    }
    budget.offsets -= std::min(budget.offsets, partitions.size());
  }
  return Progress::kDone;
}

Progress clean_share_group(const Shard& shard, Step& step, const base::GroupId& id,
                           Budget& budget) {
  const std::size_t before = step.records.size();
  forget_deleted_share_topics(shard, step, id);
  // Such a record may be large, so it ends the slice.
  if (step.records.size() > before) budget.tombstones = 0;
  return Progress::kDone;
}

void remove_group(Shard& shard, Step& step, const base::GroupId& id, Budget& budget) {
  const std::size_t before = step.records.size();
  delete_group(shard, step, id);
  budget.tombstones -= std::min(budget.tombstones, step.records.size() - before);
}

bool has_no_member(const GroupStatus& status) {
  // A pending member has got its id, and is about to join with it.
  return status.is_empty() && (status.live == nullptr || status.live->pending() == 0);
}

Progress expire_group(Shard& shard, Step& step, const base::GroupId& id, const GroupEntry& entry,
                      Budget& budget) {
  const GroupStatus status = status_of(shard, id);
  if (!status.exists) return Progress::kDone;
  // A share group never expires: the next member would skip what has come meanwhile.
  if (status.shares != nullptr) return clean_share_group(shard, step, id, budget);
  const bool expires = tells_its_topics(status);
  const IdleTimes times = stored_idle_times(shard, id);
  bool kept = false;
  const std::size_t before = step.records.size();
  const auto wants = [&](const base::TopicName& topic, const PartitionOffsets& offsets) {
    if (!expires || !offsets.committed || !offsets.transactional.empty()) return false;
    std::optional<base::Timestamp> unread = unread_since(status, times, topic);
    if (unread && offsets.committed->unconfirmed) {
      if (!shard.upkeep.confirmed_since) return false;
      unread = std::max(*unread, *shard.upkeep.confirmed_since);
    }
    const auto is_older_than = [&](base::Milliseconds64 retention) {
      return has_expired(*offsets.committed, *unread, step.moment.earliest(), retention);
    };
    return unread && is_older_than(shard.settings.offsets_retention) &&
           is_older_than(longer_retention(shard, topic, budget));
  };
  const Progress progress = remove_offsets(shard, step, id, entry, budget, kept, wants);
  if (progress != Progress::kDone) return progress;
  if (!kept && has_no_member(status)) {
    remove_group(shard, step, id, budget);
  } else if (kept && expires && step.moment.confirmed && step.records.size() == before) {
    // Such a record may be large, so it ends the slice.
    if (complete_idle_times(shard, step, id)) budget.tombstones = 0;
  }
  return progress;
}

Progress clean_group(Shard& shard, Step& step, const base::GroupId& id, const GroupEntry& entry,
                     Budget& budget) {
  if (share_group(shard, id) != nullptr) return clean_share_group(shard, step, id, budget);
  bool kept = false;
  return remove_offsets(shard, step, id, entry, budget, kept, [](const auto&...) { return false; });
}

Progress remove_if_finished(Shard& shard, Step& step, const base::GroupId& id,
                            const GroupEntry& entry, Budget& budget) {
  if (!entry.topics.empty() || !entry.consumer_state().share_topics().empty())
    return Progress::kDone;
  const GroupStatus status = status_of(shard, id);
  if (status.exists && has_no_member(status)) remove_group(shard, step, id, budget);
  return Progress::kDone;
}

// Goes on from the cursor until the budget is used up; without a cursor the pass is over.
void run_slice(Shard& shard, Step& step) {
  Upkeep& upkeep = shard.upkeep;
  auto* visit = expire_group;
  if (upkeep.sweep == Sweep::kDeletedTopics) visit = clean_group;
  if (upkeep.sweep == Sweep::kFinishedGroups) visit = remove_if_finished;
  Budget budget;
  const auto& groups = shard.durable.groups();
  auto at = groups.lower_bound(*upkeep.cursor);
  while (at != groups.end() && !budget.used_up()) {
    if (visit(shard, step, at->first, at->second, budget) == Progress::kMoreOffsets) break;
    // A group costs something, also without offsets.
    budget.offsets -= std::min<std::size_t>(budget.offsets, 1);
    ++at;
  }
  upkeep.cursor = at == groups.end() ? std::nullopt : std::optional(at->first);
}

}  // namespace

base::Duration upkeep_interval(const GroupSettings& settings) {
  constexpr base::Milliseconds64 kYear = std::chrono::hours(24 * 365);
  return std::min(settings.retention_check_interval, kYear);
}

void run_upkeep(Shard& shard, Step& step) {
  Upkeep& upkeep = shard.upkeep;
  if (step.moment.now < upkeep.wake_at()) return;
  if (step.moment.now >= upkeep.next_check) {
    upkeep.next_check = step.moment.now + upkeep_interval(shard.settings);
    upkeep.ask_for(Sweep::kExpired);
  }
  if (!upkeep.cursor) {
    upkeep.sweep = upkeep.asked.front();
    upkeep.asked.erase(upkeep.asked.begin());
    upkeep.cursor.emplace();
  }
  if (!upkeep.confirmed_since && step.moment.confirmed) upkeep.confirmed_since = step.moment.wall;
  const std::size_t before = step.records.size();
  run_slice(shard, step);
  if (step.records.size() > before) {
    upkeep.waiting = true;
    step.sequels.push_back(OffsetsRemoved{.group = {}, .sweep = upkeep.sweep});
  }
}

}  // namespace moldau::coord
