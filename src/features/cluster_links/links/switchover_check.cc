// Holds each mirror against its description and against what the source shows now.
#include "links/switchover_check.h"

#include <set>
#include <utility>

#include "links/description.h"
#include "links/plan.h"
#include "wire/link_commands.h"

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
      left.push_back({.topic = name, .reason = "The link has not begun to copy it."});
    } else if (described->second->state != wire::link_word::kStandby ||
               !described->second->problem.empty()) {
      left.push_back({.topic = name, .reason = state_and_problem(*described->second)});
    }
  }
  return left;
}

}  // namespace moldau::links
