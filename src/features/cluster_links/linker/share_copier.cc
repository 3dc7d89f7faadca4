#include "linker/share_copier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "linker/complete_listing.h"
#include "linker/link_pattern.h"
#include "rt/call_all.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kShareGroupsAtOnceMax = 32;
constexpr const char* kSharesUntold = "The source does not tell the offsets of share groups: ";

void want_share_starts(const base::GroupId& group, const base::TopicName& topic,
                       const std::map<base::PartitionIndex, SharePosition>& positions,
                       const MirroredTopic& mirror, Carried& carried, ShareStarts& wanted) {
  const links::Offsets& ends = mirror.ends;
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
      const base::Offset first = mirror.last ? mirror.starts[i] : base::kNoOffset;
      wanted[{.topic = topic, .partition = partition}] =
          std::min(std::max(position.start, first), ends[i]);
      finished += std::max<std::int64_t>(position.finished(ends[i]), 0);
    }
  }
  if (finished == 0) return;
  carried.remark("The share group " + group.value() + " has finished " +
                 base::counted(finished, "record") +
                 std::string(wire::link_remark::kDeliveredAgain) +
                 base::plural(finished, "it", "them") + " again here.");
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
      want_share_starts(group, name, told.topics.at(name), topic, carried[name], wanted);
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

rt::Task<client::ClientResult<void>> ShareCopier::read(client::Cluster* source, std::string groups,
                                                       bool last) {
  GroupListing listing = list_share_groups(source);
  Coordinators listed =
      CO_TRY(co_await (last ? complete_listing(source, std::move(listing)) : std::move(listing)));
  co_await keep_chosen(&source->loop(), std::move(groups), &listed);
  groups_ = CO_TRY(co_await read_share_groups(source, std::move(listed)));
  co_return {};
}

rt::Task<CarriedTopics> ShareCopier::copy(LocalCluster* local_cluster, client::Cluster* source,
                                          client::Cluster* own, const links::LinkSpec* link,
                                          const MirroredTopics* topics) {
  Pass pass{.local_cluster = local_cluster, .link = link, .own = own, .topics = topics};
  const bool last = std::ranges::any_of(*topics, [](const auto& one) { return one.second.last; });
  const auto told =
      co_await read(source, std::string(link->get(wire::link_setting::kGroups)), last);
  if (!told) {
    for (const auto& [name, topic] : *topics)
      pass.carried[name].hold(kSharesUntold + told.error().message, false);
    co_return std::move(pass.carried);
  }
  std::erase_if(began_, [&](const auto& one) { return !groups_.contains(one.first); });
  for (auto at = groups_.begin(); at != groups_.end();) {
    rt::CallAll<bool> calls(own->loop());
    for (std::size_t i = 0; i < kShareGroupsAtOnceMax && at != groups_.end(); ++i, ++at) {
      ShareStarts wanted = wanted_share_starts(at->first, at->second, *topics, pass.carried);
      if (!wanted.empty()) calls.add(own->loop(), copy_group(&pass, at->first, std::move(wanted)));
    }
    static_cast<void>(co_await calls);
  }
  co_return std::move(pass.carried);
}

rt::Task<bool> ShareCopier::copy_group(Pass* pass, base::GroupId group, ShareStarts wanted) {
  const wire::ErrorCode error = co_await settle(pass, group, &wanted);
  if (error == wire::ErrorCode::kNone) co_return true;
  for (const auto& [id, start] : wanted) {
    const std::string why = "The share group " + group.value() +
                            " cannot take its start offsets here: " + share_refusal_text(error);
    pass->carried[id.topic].hold(why, !wire::is_retriable(error));
    pass->carried[id.topic].groups_left[group] = why;
  }
  co_return false;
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
  for (const auto& [id, start] : *wanted) {
    if (positions.topic_errors.contains(id.topic)) co_return positions.topic_errors.at(id.topic);
  }
  co_return co_await move_group(pass, group, wanted,
                                {.coordinator = found->at(group),
                                 .positions = std::move(positions),
                                 .subscribed = *subscribed});
}

rt::Task<wire::ErrorCode> ShareCopier::move_group(Pass* pass, base::GroupId group,
                                                  const ShareStarts* wanted, GroupHere here) {
  const broker::ImagePtr image = pass->local_cluster->broker().image();
  links::ShareBeginnings noted = links::share_beginnings(*image, *pass->link, group);
  links::ShareBeginnings before = std::exchange(began_[group], {});
  before.insert(noted.begin(), noted.end());
  // Those of deleted mirrors go.
  if (noted.size() >= links::kNotedSharePartitionsMax) noted.clear();
  links::ShareBeginnings moved;
  ShareStarts news;
  for (const auto& [id, start] : *wanted) {
    const MirroredTopic& topic = pass->topics->at(id.topic);
    const SharePosition& at = here.positions.topics[id.topic][id.partition];
    const links::AccessId key =
        links::share_partition_id({.topic_id = topic.id, .partition = id.partition}, topic.since);
    // Members that came before the first copy may have begun at the end, behind waiting records.
    const bool descends = before.contains(key) && before.at(key) <= start;
    // The members at a former writer have followed the topic, and their sessions have yet to end.
    const bool returns = topic.since > base::Timestamp(0) && at.start < start;
    const bool is_read = here.subscribed.contains(id.topic) && !(returns && topic.last);
    const base::Offset end = topic.ends[static_cast<std::size_t>(id.partition.value())];
    const bool is_ahead = at.start > start || (at.start == start && at.finished(end) > 0);
    noted.erase(key);
    if (at.start >= base::Offset(0) && (is_ahead ? descends : is_read)) {
      noted[key] = began_[group][key] = descends ? before.at(key) : at.start;
      if (at.start == start || returns) continue;
      pass->carried[id.topic].groups_left.try_emplace(
          group, is_read ? "Its members read the topic here." : "It has read further here.");
    } else {
      moved[key] = start;
      if (at.start != start || is_ahead) news[id] = start;
    }
  }
  // First, or the next manager could take a start that was copied for the group's own work.
  if (auto change = links::note_share_beginnings(*image, *pass->link, group, noted)) {
    const auto stored = co_await pass->local_cluster->store(std::vector{std::move(*change)});
    if (!news.empty() && stored.front().error_code != wire::ErrorCode::kNone) {
      co_return wire::ErrorCode::kRequestTimedOut;
    }
  }
  wire::ErrorCode error = wire::ErrorCode::kNone;
  if (!news.empty())
    error = co_await set_share_starts(pass->own, group, here.coordinator, std::move(news));
  if (error == wire::ErrorCode::kNone) began_[group].merge(moved);
  co_return error;
}

}  // namespace moldau::linker
