#include "linker/share_copier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "linker/link_pattern.h"
#include "rt/call_all.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kShareGroupsAtOnceMax = 32;
constexpr const char* kSharesUntold = "The source does not tell the offsets of share groups: ";

void want_share_starts(const base::GroupId& group, const base::TopicName& topic,
                       const std::map<base::PartitionIndex, SharePosition>& positions,
                       const links::Offsets& ends, Carried& carried, ShareStarts& wanted) {
  std::int64_t finished = 0;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const base::PartitionIndex partition(static_cast<std::int32_t>(i));
    const auto told = positions.lower_bound(partition);
    SharePosition position;
    if (told != positions.end() && told->first == partition) position = told->second;
    // The source begins at 0 in a partition that was added after the group's start.
    if (told == positions.end() || ends[i] == base::Offset(0))
      position = {.start = base::Offset(0)};
    if (ends[i] < base::Offset(0)) {
      carried.hold("A leader in this cluster has not told its end.", false);
    } else if (position.start < base::Offset(0)) {
      carried.groups_left.try_emplace(
          group, "The source tells no start offset of partition " + std::to_string(i) +
                     ". Without one here, the group begins as its share.auto.offset.reset says.");
    } else {
      wanted[{.topic = topic, .partition = partition}] = std::min(position.start, ends[i]);
      finished += std::max<std::int64_t>(position.finished(ends[i]), 0);
    }
  }
  if (finished == 0) return;
  carried.remark("The share group " + group.value() + " has finished " + std::to_string(finished) +
                 " record(s) beyond its start offsets, and gets them again here.");
}

ShareStarts wanted_share_starts(const base::GroupId& group, const SharePositions& told,
                                const MirroredTopics& topics, CarriedTopics& carried) {
  if (told.error == wire::ErrorCode::kGroupAuthorizationFailed) {
    // Whether it reads these topics is for the source to say (group_census.h).
    return {};
  }
  ShareStarts wanted;
  for (const auto& [name, topic] : topics) {
    const wire::ErrorCode error =
        told.topic_errors.contains(name) ? told.topic_errors.at(name) : told.error;
    if (error != wire::ErrorCode::kNone) {
      carried[name].hold(kSharesUntold + group_error_text(group, error),
                         !wire::is_retriable(error));
    } else if (told.topics.contains(name)) {
      want_share_starts(group, name, told.topics.at(name), topic.ends, carried[name], wanted);
    }
  }
  return wanted;
}

std::string share_refusal_text(wire::ErrorCode error) {
  switch (error) {
    case wire::ErrorCode::kUnsupportedVersion:
      return "share groups are off. Run: moldau cluster features upgrade --release-version 4.4";
    case wire::ErrorCode::kGroupIdNotFound:
      return "a group of another kind has its name. Delete that one, or change the link's "
             "--groups.";
    case wire::ErrorCode::kNonEmptyGroup:
      return "it has members, and its coordinator is older than 0.9.0. Stop the members.";
    default:
      return wire::to_string(error) + ".";
  }
}

rt::Task<std::expected<std::set<base::TopicName>, wire::ErrorCode>> subscriptions_of(
    client::Cluster* own, base::GroupId group, base::BrokerId coordinator) {
  wire::ShareGroupDescribeRequest request;
  request.group_ids.push_back(std::move(group));
  const auto told =
      co_await own->call_broker<wire::ShareGroupDescribeResponse>(coordinator, std::move(request));
  if (!told || told->groups.empty())
    co_return std::unexpected(wire::ErrorCode::kCoordinatorNotAvailable);
  const wire::ErrorCode error = told->groups.front().error_code;
  if (error != wire::ErrorCode::kNone && error != wire::ErrorCode::kGroupIdNotFound)
    co_return std::unexpected(error);
  std::set<base::TopicName> topics;
  for (const auto& member : told->groups.front().members) {
    for (const auto& topic : member.subscribed_topic_names) topics.emplace(topic);
  }
  co_return topics;
}

}  // namespace

rt::Task<client::ClientResult<void>> ShareCopier::read(client::Cluster* source,
                                                       std::string groups) {
  const Coordinators listed = CO_TRY(co_await list_share_groups(source));
  std::vector<std::string_view> ids;
  for (const auto& [group, coordinator] : listed) ids.push_back(group.view());
  std::vector<bool> matches;
  if (!ids.empty())
    matches = co_await chosen_by(&source->loop(), std::move(groups), std::move(ids));
  Coordinators chosen;
  for (std::size_t i = 0; const auto& group : listed) {
    if (matches[i++]) chosen.insert(group);
  }
  groups_ = CO_TRY(co_await read_share_groups(source, std::move(chosen)));
  co_return {};
}

void ShareCopier::forget_outdated(const MirroredTopics& topics) {
  std::erase_if(copied_, [&](const auto& one) { return !groups_.contains(one.first); });
  for (auto& [group, partitions] : copied_) {
    std::erase_if(partitions, [&](const auto& one) {
      const auto topic = topics.find(one.first.topic);
      return topic == topics.end() || topic->second.id != one.second.mirror ||
             topic->second.since != one.second.since;
    });
  }
}

rt::Task<CarriedTopics> ShareCopier::copy(client::Cluster* source, client::Cluster* own,
                                          std::string groups, const MirroredTopics* topics,
                                          bool rechecks) {
  Pass pass{.own = own, .topics = topics};
  if (const auto told = co_await read(source, std::move(groups)); !told) {
    for (const auto& [name, topic] : *topics)
      pass.carried[name].hold(kSharesUntold + told.error().message, false);
    co_return std::move(pass.carried);
  }
  forget_outdated(*topics);
  const std::set<base::GroupId> unsettled = std::exchange(unsettled_, {});
  for (auto at = groups_.begin(); at != groups_.end();) {
    rt::CallAll<bool> calls(own->loop());
    for (std::size_t i = 0; i < kShareGroupsAtOnceMax && at != groups_.end(); ++i, ++at) {
      ShareStarts wanted = wanted_share_starts(at->first, at->second, *topics, pass.carried);
      const auto& copied = copied_[at->first];
      if (!rechecks && !unsettled.contains(at->first)) {
        std::erase_if(wanted, [&](const auto& one) {
          return copied.contains(one.first) && copied.at(one.first).start == one.second;
        });
      }
      if (!wanted.empty()) calls.add(own->loop(), copy_group(&pass, at->first, std::move(wanted)));
    }
    static_cast<void>(co_await calls);
  }
  co_return std::move(pass.carried);
}

rt::Task<bool> ShareCopier::copy_group(Pass* pass, base::GroupId group, ShareStarts wanted) {
  const wire::ErrorCode error = co_await settle(pass, group, &wanted);
  for (const auto& [id, start] : wanted) {
    if (error == wire::ErrorCode::kNone) {
      const MirroredTopic& topic = pass->topics->at(id.topic);
      copied_[group][id] = {.mirror = topic.id, .since = topic.since, .start = start};
      continue;
    }
    const std::string why = "The share group " + group.value() +
                            " cannot take its start offsets here: " + share_refusal_text(error);
    pass->carried[id.topic].hold(why, !wire::is_retriable(error));
    pass->carried[id.topic].groups_left[group] = why;
    unsettled_.insert(group);
  }
  co_return error == wire::ErrorCode::kNone;
}

rt::Task<wire::ErrorCode> ShareCopier::settle(Pass* pass, base::GroupId group,
                                              const ShareStarts* wanted) {
  const auto found = co_await find_coordinators(pass->own, std::vector{group});
  if (!found || !found->contains(group)) co_return wire::ErrorCode::kCoordinatorNotAvailable;
  auto all = co_await read_share_groups(pass->own, *found);
  if (!all) {
    co_return all.error().kind == client::ClientErrorKind::kUnsupported
        ? wire::ErrorCode::kUnsupportedVersion
        : wire::ErrorCode::kCoordinatorNotAvailable;
  }
  SharePositions& positions = (*all)[group];
  if (positions.error != wire::ErrorCode::kNone) co_return positions.error;
  const auto subscribed = co_await subscriptions_of(pass->own, group, found->at(group));
  if (!subscribed) co_return subscribed.error();
  ShareStarts news;
  for (const auto& [id, start] : *wanted) {
    if (positions.topic_errors.contains(id.topic)) co_return positions.topic_errors.at(id.topic);
    const SharePosition& here = positions.topics[id.topic][id.partition];
    const auto before = copied_[group].find(id);
    // Members that came before the first copy may have begun at the end, behind waiting records.
    const bool descends = before != copied_[group].end() && before->second.start <= start;
    const MirroredTopic& topic = pass->topics->at(id.topic);
    // The members at a former writer have followed the topic, and their sessions have yet to end.
    const bool returns = topic.last && topic.since > base::Timestamp(0) && here.start < start;
    const bool is_read = subscribed->contains(id.topic) && !returns;
    const base::Offset end = topic.ends[static_cast<std::size_t>(id.partition.value())];
    if (here.start == start && (descends || here.finished(end) <= 0)) continue;
    if (is_read && here.start >= base::Offset(0) && (descends || here.start < start)) {
      pass->carried[id.topic].groups_left.try_emplace(group, "Its members read the topic here.");
      unsettled_.insert(group);
    } else {
      news[id] = start;
    }
  }
  if (news.empty()) co_return wire::ErrorCode::kNone;
  co_return co_await set_share_starts(pass->own, group, found->at(group), std::move(news));
}

}  // namespace moldau::linker
