#include "linker/failover_groups.h"

#include <chrono>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "linker/complete_listing.h"
#include "linker/group_offsets.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kGroupsLookTimeMax = std::chrono::seconds(3);
constexpr std::size_t kRepeatsNamedMax = 100;

std::string start_text(const base::GroupId& group, const base::TopicPartition& id,
                       base::Offset copied, base::Offset start) {
  const std::string lacks = copied == start
                                ? ""
                                : " Its copied offset " + std::to_string(copied.value()) +
                                      " points at records that this cluster does not have.";
  return "The group " + group.value() + " begins at the first offset of " + id.topic.value() + "-" +
         std::to_string(id.partition.value()) + ", and may repeat records." + lacks +
         " Start it with auto.offset.reset=earliest, or it skips records once that offset has "
         "expired.";
}

rt::Task<GroupsAtStart> raise_copied_offsets(client::Cluster* own,
                                             std::vector<base::TopicName> mirrors,
                                             bool has_coordinators) {
  std::ignore = co_await own->refresh(mirrors, own->default_deadline());
  const links::EndsByTopic starts = co_await offsets_at(own, mirrors, Edge::kStart);
  links::EndsByTopic ends = co_await offsets_at(own, mirrors, Edge::kEnd);
  const auto listed = co_await list_consumer_groups(own, nullptr);
  const ReadOffsets here = co_await read_offsets(own, listed, OffsetReading::kOrigins);
  std::map<std::pair<base::GroupId, base::TopicName>, std::string> texts;
  std::vector<GroupCommit> commits;
  for (const auto& [group, offsets] : here.offsets) {
    GroupCommit commit{.group = group, .coordinator = listed->at(group), .copied = true};
    for (const auto& [id, at] : offsets) {
      if (!starts.contains(id.topic) || !at.origin || !at.origin->copied) continue;
      const auto index = static_cast<std::size_t>(id.partition.value());
      const base::Offset start = links::offset_at(starts.at(id.topic), index);
      if (at.committed.offset > start || links::offset_at(ends[id.topic], index) <= start) continue;
      std::string text = start_text(group, id, at.committed.offset, start);
      if (at.committed.offset == start) {
        texts.try_emplace({group, id.topic}, std::move(text));
        continue;
      }
      texts[{group, id.topic}] = std::move(text);
      commit.offsets[id] = {.offset = start, .transactional = at.committed.transactional};
    }
    if (!commit.offsets.empty()) commits.push_back(std::move(commit));
  }
  const auto results = co_await commit_offsets(own, commits);
  for (std::size_t i = 0; i < results.size(); ++i) {
    for (const auto& [id, offset] : commits[i].offsets) {
      if (results[i] && !results[i]->contains(id.topic)) continue;
      texts[{commits[i].group, id.topic}] =
          "The offsets of the group " + commits[i].group.value() + " point at records of " +
          id.topic.value() + " that this cluster does not have. Reset it to the earliest offsets.";
    }
  }
  GroupsAtStart found{.time = own->loop().wall_now()};
  for (const auto& [key, text] : texts) found.topics.insert(key.second);
  std::vector<links::Remark>& remarks = found.remarks;
  for (auto& [key, text] : texts) {
    if (remarks.size() == kRepeatsNamedMax) {
      remarks.back().reason +=
          " " + base::counted(texts.size() - kRepeatsNamedMax, "more group is", "more groups are") +
          " not named.";
      break;
    }
    remarks.push_back({.topic = key.second, .reason = std::move(text)});
  }
  if (has_coordinators && here.check()) co_return found;
  remarks.push_back({.topic = mirrors.front(),
                     .reason = "The offsets of some groups could not be checked, because a broker "
                               "of this cluster does not respond. Start the groups of all promoted "
                               "topics with auto.offset.reset=earliest."});
  co_return found;
}

}  // namespace

rt::Task<GroupsAtStart> bring_groups_into_logs(LocalCluster* local_cluster,
                                               std::vector<base::TopicName> mirrors) {
  auto options = own_options(local_cluster->broker().shard(0).replicas());
  if (!options || mirrors.empty()) co_return GroupsAtStart();
  options->patience = base::Duration(0);
  ShortLivedClient own(local_cluster->loop(), std::move(*options), kGroupsLookTimeMax);
  GroupsAtStart found = co_await raise_copied_offsets(
      own.get(), std::move(mirrors), !lacks_coordinator(*local_cluster->broker().image()));
  co_await own.close();
  co_return found;
}

}  // namespace moldau::linker
