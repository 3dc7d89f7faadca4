#include "cmd/moldau/group/group_changes.h"

#include <utility>

namespace moldau::cmd {
namespace {

constexpr std::size_t kUuidLetters = 36;
constexpr std::size_t kUuidLettersShown = 8;

std::string owner_in(const GroupSnapshot& group, const base::TopicPartition& partition) {
  const auto found = group.owners.find(partition);
  return found == group.owners.end() ? std::string() : found->second;
}

}  // namespace

std::vector<GroupChange> changes_between(const GroupSnapshot& before, const GroupSnapshot& now) {
  std::vector<GroupChange> changes;
  for (const auto& [id, from] : before.members) {
    if (!now.members.contains(id)) changes.push_back({.kind = GroupChange::Kind::kLeft, .now = id});
  }
  for (const auto& [id, from] : now.members) {
    if (!before.members.contains(id))
      changes.push_back({.kind = GroupChange::Kind::kJoined, .now = id});
  }
  if (before.state != now.state) {
    changes.push_back(
        {.kind = GroupChange::Kind::kState, .before = before.state, .now = now.state});
  }
  std::map<base::TopicPartition, std::string> all = before.owners;
  all.insert(now.owners.begin(), now.owners.end());
  std::map<std::pair<std::string, std::string>, std::vector<base::TopicPartition>> moved;
  for (const auto& [partition, owner] : all) {
    std::pair way(owner_in(before, partition), owner_in(now, partition));
    if (way.first != way.second) moved[std::move(way)].push_back(partition);
  }
  for (auto& [way, partitions] : moved) {
    changes.push_back({.kind = GroupChange::Kind::kMoved,
                       .before = way.first,
                       .now = way.second,
                       .partitions = std::move(partitions)});
  }
  return changes;
}

std::string short_member(std::string_view id) {
  const bool has_uuid = id.size() > kUuidLetters && id[id.size() - kUuidLetters - 1] == '-';
  return std::string(id.substr(
      0, has_uuid ? id.size() - kUuidLetters + kUuidLettersShown : std::string_view::npos));
}

std::string short_list(const std::vector<base::TopicPartition>& partitions) {
  std::string text;
  for (std::size_t i = 0; i < partitions.size();) {
    const bool same_topic = i > 0 && partitions[i].topic == partitions[i - 1].topic;
    const std::int32_t first = partitions[i].partition.value();
    std::int32_t last = first;
    const base::TopicName& topic = partitions[i].topic;
    for (++i; i < partitions.size() && partitions[i].topic == topic &&
              partitions[i].partition.value() == last + 1;
         ++i) {
      ++last;
    }
    if (!text.empty()) text += same_topic ? "," : ", ";
    if (!same_topic) text += topic.value() + " ";
    text += std::to_string(first);
    if (last > first) text += "-" + std::to_string(last);
  }
  return text;
}

}  // namespace moldau::cmd
