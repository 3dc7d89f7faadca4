#include "backup/cut_plan.h"

#include <algorithm>
#include <set>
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
    if (one.transactional && !uncut.contains(id.topic_id)) continue;
    wire::entry_of_topic(group.topics, id.topic_id).partitions.push_back(std::move(one));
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

void set_offsets_to_cut(std::vector<wire::TierGroups::Group>& groups, const wire::Cut& cut) {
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
