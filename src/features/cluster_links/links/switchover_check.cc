// Holds each mirror against its description and against what the source shows now.
#include "links/switchover_check.h"

#include <set>
#include <utility>

#include "base/text.h"
#include "links/description.h"
#include "links/plan.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

using ShownTopic = wire::DescribeLinksResponse::Topic;

template <class Topic>
std::map<base::TopicName, const Topic*> indexed_by_name(const std::vector<Topic>& topics) {
  std::map<base::TopicName, const Topic*> index;
  for (const Topic& topic : topics) index[topic.name] = &topic;
  return index;
}

std::string state_and_problem(const ShownTopic& shown) {
  return "It is " + shown.state + "." + (shown.problem.empty() ? "" : " " + shown.problem);
}

// Empty when there is none.
std::string obstacle_of(const LocalTopic& mirror, const ShownTopic& shown, const SeenSource& source,
                        const std::string& own_cluster_id) {
  namespace said = wire::link_word;
  if (shown.state == said::kStopped || shown.state == said::kRefused ||
      shown.state == said::kFailingBack) {
    return state_and_problem(shown);
  }
  if (mirror.state() != config::LinkState::kMirror) return {};
  const auto found = source.topics.find(mirror.topic().name);
  if (found == source.topics.end()) {
    return "The source has no topic of that name, or the link's principal may not see it.";
  }
  const SeenTopic& seen = found->second;
  if (seen.partitions == 0 && !seen.refusal.empty()) return seen.refusal;
  if (!mirror.has_source(seen.id)) {
    return "The source's topic is not the one that was mirrored.";
  }
  if (!seen.refusal.empty()) return seen.refusal;
  if (seen.partitions > mirror.partitions()) {
    return "The source has " + std::to_string(seen.partitions) + " partitions, and this cluster " +
           std::to_string(mirror.partitions()) + ". " +
           (shown.problem.empty() ? "Try again when the link has added them." : shown.problem);
  }
  if (!source.is_moldau) return {};
  return fence_refusal(mirror.name(), read_state(seen.linked), own_cluster_id, mirror.id(),
                       seen.may_alter);
}

// After the switchover the link would not bring a revocation that is missing now.
std::string access_obstacle(const wire::DescribeLinksResponse::Link& told) {
  for (const auto& access : told.access) {
    if (access.problem.empty()) continue;
    return access_trouble(access.kind, access.problem) +
           " To go on without them, change --copy with moldau link alter.";
  }
  return {};
}

// Empty if the range no longer matters to anybody.
std::string harm_of(const base::TopicName& topic, const wire::DescribeLinksResponse::Skipped& range,
                    base::Offset own_start, base::Offset source_start,
                    const std::optional<LowestOffsets>& lowest) {
  const std::string copy_again = " Delete the mirror to have it copied again.";
  if (range.compacted) return "deleted keys may be back here." + copy_again;
  // What the source has below the mirror's log start is judged by lack_of_oldest().
  if (source_start >= base::Offset(0) && std::max(source_start, own_start) < range.end_offset)
    return "the source has records there." + copy_again;
  if (!lowest) return "the source does not tell whether its groups have passed them. Try again.";
  const auto group = lowest->find({.topic = topic, .partition = range.partition});
  if (group == lowest->end()) {
    // A consumer without a group may still read up to the hole.
    return own_start >= range.end_offset ? ""
                                         : "no group shows that its consumers have passed them.";
  }
  if (group->second.first >= range.end_offset) return {};
  return "the group " + group->second.second.value() +
         " has not passed them. At the source, reset or delete each group below offset " +
         std::to_string(range.end_offset.value()) + ".";
}

}  // namespace

std::vector<Remark> switchover_obstacles(const std::vector<LocalTopic>& mirrors,
                                         const wire::DescribeLinksResponse::Link& told,
                                         const LinkNote* note, const SeenSource& source,
                                         const std::string& own_cluster_id) {
  const auto shown = indexed_by_name(told.topics);
  std::map<base::TopicName, const TopicNote*> notes;
  if (note != nullptr) notes = indexed_by_name(note->topics);
  std::vector<Remark> obstacles;
  for (const LocalTopic& mirror : mirrors) {
    const base::TopicName& name = mirror.topic().name;
    const auto described = shown.find(name);
    if (described == shown.end()) continue;
    std::string reason = obstacle_of(mirror, *described->second, source, own_cluster_id);
    const auto noted = notes.find(name);
    if (reason.empty() && noted != notes.end() && mirror.state() == config::LinkState::kMirror) {
      reason = noted->second->groups_problem;
    }
    if (reason.empty() && mirror.state() == config::LinkState::kMirror)
      reason = access_obstacle(told);
    if (!reason.empty()) obstacles.push_back({.topic = name, .reason = std::move(reason)});
  }
  return obstacles;
}

std::vector<Remark> topics_left_out(const std::vector<LocalTopic>& mirrors,
                                    const wire::DescribeLinksResponse::Link& told,
                                    const SeenSource& source) {
  std::set<base::TopicName> taken;
  for (const LocalTopic& mirror : mirrors) taken.insert(mirror.topic().name);
  const auto shown = indexed_by_name(told.topics);
  std::vector<Remark> left;
  for (const auto& [name, seen] : source.topics) {
    if (!seen.matches || taken.contains(name)) continue;
    const auto described = shown.find(name);
    if (described == shown.end()) {
      left.push_back({.topic = name,
                      .reason = seen.refusal.empty()
                                    ? "The link has not begun to copy it. Try again."
                                    : seen.refusal});
    } else if (wire::link_remark::is_leftover(described->second->problem)) {
      continue;
    } else if (described->second->state != wire::link_word::kStandby ||
               !described->second->problem.empty()) {
      left.push_back({.topic = name, .reason = state_and_problem(*described->second)});
    }
  }
  if (source.hidden > 0) {
    left.push_back(
        {.reason = "The source's ACLs hide " + base::counted(source.hidden, "topic") +
                   " from the link. Give its principal Read there, or change --topics."});
  }
  return left;
}

std::string doubt_of_skips(const ShownTopic& shown, const Offsets& own_starts,
                           const Offsets& source_starts,
                           const std::optional<LowestOffsets>& lowest) {
  for (const auto& range : shown.skipped) {
    const auto i = static_cast<std::size_t>(range.partition.value());
    const std::string harm =
        harm_of(shown.name, range, offset_at(own_starts, i),
                i < source_starts.size() ? source_starts[i] : base::kNoOffset, lowest);
    if (harm.empty()) continue;
    return fmt::format("The link has skipped {}offsets {} to {} of partition {}, and {}",
                       range.compacted ? "tombstones among " : "", range.from_offset.value(),
                       range.end_offset.value() - 1, i, harm);
  }
  return {};
}

}  // namespace moldau::links
