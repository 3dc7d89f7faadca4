#include "backup/cut_plan.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "backup/backup_file.h"
#include "replication/topic_lookup.h"
#include "wire/topic_entry.h"

namespace moldau::backup {
namespace {

void set_group_to_cut(wire::TierGroups::Group& group, const wire::Cut::Group& then,
                      const std::set<base::TopicId>& uncut) {
  std::map<base::TopicIdPartition, wire::TierGroups::Partition> offsets;
  for (auto& topic : std::exchange(group.topics, {})) {
    for (auto& one : topic.partitions) {
      const base::TopicIdPartition id{topic.topic_id, one.partition_index};
      offsets[id] = std::move(one);
    }
  }
  for (const wire::Cut::Committed& one : then.offsets) {
    const base::TopicIdPartition id{one.topic_id, one.partition_index};
    const auto later = offsets.find(id);
    if (!one.transactional && (later == offsets.end() || !later->second.transactional)) continue;
    offsets[id] = {.partition_index = id.partition, .offset = one.offset, .metadata = one.metadata};
  }
  for (auto& [id, one] : offsets) {
    // The group had no offset there at the cut.
    if (one.transactional && !uncut.contains(id.topic_id))
      one = {.partition_index = id.partition, .offset = base::kNoOffset};
    wire::entry_of_topic(group.topics, id.topic_id).partitions.push_back(std::move(one));
  }
}

using Place = std::tuple<std::string_view, base::TopicId, base::PartitionIndex>;
using Commit = std::pair<base::Offset, std::string_view>;

// `otherwise` is the bound of an offset that `earlier` lacks.
void lower_to(Groups& groups, const std::map<Place, Commit>& earlier, base::Offset otherwise) {
  for (wire::TierGroups::Group& group : groups) {
    for (wire::TierGroups::Topic& topic : group.topics) {
      for (wire::TierGroups::Partition& one : topic.partitions) {
        const auto found =
            earlier.find({group.group_id.view(), topic.topic_id, one.partition_index});
        const Commit then = found == earlier.end() ? Commit(otherwise, "") : found->second;
        if (then.first >= one.offset) continue;
        one.offset = then.first;
        one.metadata = then.second;
      }
    }
  }
}

}  // namespace

std::vector<wire::Cut> cuts_in(const wire::TierBackup& backup) {
  std::vector<wire::Cut> cuts;
  for (const base::SharedBytes& bytes : backup.cuts) {
    if (auto cut = message_in<wire::Cut>(bytes)) cuts.push_back(std::move(*cut));
  }
  return cuts;
}

Ends needs_of(const wire::Cut& cut, const wire::TierBackup& backup) {
  std::set<base::TopicId> tiered;
  for (const auto& topic : backup.topics) {
    if (topic.tiered) tiered.insert(topic.topic_id);
  }
  Ends read;
  for (const wire::Cut::Group& group : cut.groups) {
    for (const wire::Cut::Committed& one : group.offsets) {
      if (!one.transactional) continue;
      base::Offset& highest = read[{one.topic_id, one.partition_index}];
      highest = std::max(highest, one.offset);
    }
  }
  Ends needs;
  for (const wire::Cut::Topic& topic : cut.topics) {
    if (!tiered.contains(topic.topic_id)) continue;
    for (std::size_t i = 0; i < topic.ends.size(); ++i) {
      const base::TopicIdPartition id{topic.topic_id,
                                      base::PartitionIndex(static_cast<std::int32_t>(i))};
      const base::Offset marked =
          i < topic.commit_ends.size() ? topic.commit_ends[i] : topic.ends[i];
      const base::Offset need = std::min(std::max(marked, read[id]), topic.ends[i]);
      if (need > base::Offset(0)) needs[id] = need;
    }
  }
  return needs;
}

Ends unmet(Ends needs, const Ends& stored) {
  std::erase_if(needs, [&](const auto& need) {
    const auto has = stored.find(need.first);
    return has != stored.end() && has->second >= need.second;
  });
  return needs;
}

void drop_spare_cuts(std::vector<wire::Cut>& cuts, const wire::TierBackup& backup,
                     const Ends& stored) {
  auto next = cuts.end();
  while (next != cuts.begin() && !unmet(needs_of(*(next - 1), backup), stored).empty()) --next;
  // Where no leader tells, the first may be the one that the store has reached.
  if (next != cuts.begin()) cuts.erase(cuts.begin(), next - 1);
  if (cuts.size() > 3) cuts.erase(cuts.begin() + 2, cuts.end() - 1);
}

bool has_transactions(const wire::TierBackup& backup, const std::vector<wire::Cut>& cuts) {
  const auto coordinates = [](const auto& topic) {
    return topic.name.view() == broker::kTransactionsTopic;
  };
  return std::ranges::any_of(backup.topics, coordinates) ||
         (!cuts.empty() && std::ranges::any_of(cuts.back().topics, &wire::Cut::Topic::has_commits));
}

std::optional<wire::Cut> own_cut_of(const wire::TierBackup& backup) {
  if (backup.cuts.empty() || !backup.cut_problem.empty()) return std::nullopt;
  auto cut = message_in<wire::Cut>(backup.cuts.back());
  return cut ? std::optional(std::move(*cut)) : std::nullopt;
}

Ends ends_of(const wire::Cut& cut) {
  Ends ends;
  for (const wire::Cut::Topic& topic : cut.topics) {
    std::int32_t index = 0;
    for (const base::Offset end : topic.ends) {
      ends[{topic.topic_id, base::PartitionIndex(index++)}] = end;
    }
  }
  return ends;
}

Ends unknown_ends(const wire::TierBackup& backup) {
  const std::vector<wire::Cut> cuts = cuts_in(backup);
  // Releases before 0.9.0 took no cuts.
  if (cuts.empty() && backup.cut_problem.empty()) return {};
  std::set<base::TopicId> uncut;
  for (std::size_t i = 0; !cuts.empty() && i < cuts.back().topics.size(); ++i) {
    const wire::Cut::Topic& topic = cuts.back().topics[i];
    if (topic.ends.empty() && topic.led_ends.empty()) uncut.insert(topic.topic_id);
  }
  Ends ends;
  for (const wire::TierBackup::Topic& topic : backup.topics) {
    if (!topic.tiered || uncut.contains(topic.topic_id)) continue;
    for (std::int32_t i = 0; i < std::min(topic.partitions, kOldPartitionsMax); ++i) {
      ends[{topic.topic_id, base::PartitionIndex(i)}] = base::Offset(INT64_MAX);
    }
  }
  return ends;
}

Ends ends_at(const wire::Cut& cut, Ends later) {
  std::map<base::TopicId, const std::vector<base::Offset>*> listed;
  for (const wire::Cut::Topic& topic : cut.topics) {
    listed[topic.topic_id] = topic.ends.empty() ? &topic.led_ends : &topic.ends;
  }
  for (auto& [id, end] : later) {
    const std::vector<base::Offset>* ends = listed[id.topic_id];
    if (ends != nullptr && ends->empty()) continue;
    const auto place = static_cast<std::size_t>(id.partition.value());
    const base::Offset then =
        ends != nullptr && place < ends->size() ? (*ends)[place] : base::Offset(0);
    if (then != base::kNoOffset) end = std::min(end, then);
  }
  return later;
}

Groups groups_in(const wire::TierBackup& backup) {
  Groups all;
  for (const auto& coordinator : backup.coordinators) {
    auto some = message_in<wire::TierGroups>(coordinator.groups);
    if (some) std::ranges::move(some->groups, std::back_inserter(all));
  }
  return all;
}

void lower_offsets(Groups& groups, const Groups& earlier) {
  std::map<Place, Commit> then;
  for (const wire::TierGroups::Group& group : earlier) {
    for (const wire::TierGroups::Topic& topic : group.topics) {
      for (const wire::TierGroups::Partition& one : topic.partitions) {
        then[{group.group_id.view(), topic.topic_id, one.partition_index}] = {one.offset,
                                                                              one.metadata};
      }
    }
  }
  lower_to(groups, then, base::kNoOffset);
}

void lower_offsets(Groups& groups, const wire::Cut& cut) {
  std::map<Place, Commit> then;
  for (const wire::Cut::Group& group : cut.groups) {
    for (const wire::Cut::Committed& one : group.offsets) {
      if (one.offset < base::Offset(0)) continue;
      then[{group.group_id.view(), one.topic_id, one.partition_index}] = {one.offset, one.metadata};
    }
  }
  lower_to(groups, then, base::Offset(INT64_MAX));
}

void set_offsets_to_cut(Groups& groups, const wire::Cut& cut) {
  std::set<base::TopicId> uncut;
  for (const wire::Cut::Topic& topic : cut.topics) {
    if (topic.ends.empty()) uncut.insert(topic.topic_id);
  }
  std::map<base::GroupId, const wire::Cut::Group*> then;
  for (const wire::Cut::Group& group : cut.groups) then[group.group_id] = &group;
  const wire::Cut::Group none;
  for (wire::TierGroups::Group& group : groups) {
    const auto found = then.extract(group.group_id);
    if (!group.shares) set_group_to_cut(group, found.empty() ? none : *found.mapped(), uncut);
  }
  for (const auto& [id, group] : then) {
    groups.push_back({.group_id = id});
    set_group_to_cut(groups.back(), *group, uncut);
  }
}

}  // namespace moldau::backup
