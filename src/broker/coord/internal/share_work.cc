// The state of a share group's partitions, as its coordinator orders it: initialized for members
// and by AlterShareGroupOffsets, and deleted. Initializing forgets what was acknowledged. So each
// attempt has a new epoch, which fences the attempts before it, and only an administrator or a link
// initializes a partition that may have been assigned.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_step.h"

namespace moldau::coord {
namespace {

PartitionList all_partitions(const metadata::Topic& topic) {
  PartitionList all;
  for (std::int32_t i = 0; std::cmp_less(i, topic.partitions.size()); ++i) all.emplace_back(i);
  return all;
}

// `known`: null when the group has never had the topic. `is_new`: see ShareTopic.
void add_missing_starts(const metadata::Topic& topic, const ShareTopic* known, bool is_new,
                        std::vector<ShareStart>& starts) {
  const bool has_begun = known != nullptr && !known->initialized.empty();
  if (has_begun && known->initialized.size() >= topic.partitions.size()) return;
  // A first attempt is repeated as it was, so that partitions that came since count as added.
  const bool repeats = known != nullptr && !has_begun && !known->initializing.empty();
  for (const base::PartitionIndex index : repeats ? known->initializing : all_partitions(topic)) {
    if (has_begun && known->has(index)) continue;
    // All records of an added partition or a new topic are newer than the group's start.
    const bool added = has_begun ? index.value() >= known->first_partitions : is_new;
    starts.push_back({.place = {.topic_id = topic.id, .partition = index},
                      .offset = added ? base::Offset(0) : base::kNoOffset});
  }
}

std::map<base::TopicId, PartitionList> starts_by_topic(const std::vector<ShareStart>& starts) {
  std::map<base::TopicId, PartitionList> topics;
  for (const ShareStart& start : starts) {
    topics[start.place.topic_id].push_back(start.place.partition);
  }
  return topics;
}

// What the group's topics are while the starts are being stored.
std::expected<ShareTopics, GroupError> intent_to_initialize(const ShareStep& turn,
                                                            const std::vector<ShareStart>& starts,
                                                            std::size_t bytes_left) {
  const ShareTopics& before = turn.group().share_topics();
  ShareTopics next = before;
  for (auto& [id, partitions] : starts_by_topic(starts)) {
    ShareTopic& topic = next[id];
    const metadata::Topic& present = *turn.shard().image->topic(id);
    if (topic.initializing.empty() && topic.initialized.empty() &&
        partitions.size() < present.partitions.size()) {
      topic.first_partitions = static_cast<std::int32_t>(present.partitions.size());
    }
    topic.name = present.name;
    topic.deleting = false;
    std::erase_if(partitions, [&](base::PartitionIndex index) { return topic.has(index); });
    add_partitions(topic.initializing, partitions);
  }
  TRY(turn.check_room(charged_bytes(next), charged_bytes(before) + bytes_left));
  return next;
}

std::expected<void, GroupError> check_at_rest(const ShareStep& turn,
                                              bool may_have_members = false) {
  if (!may_have_members && !turn.group().members().empty()) {
    return std::unexpected(
        GroupError{.code = wire::ErrorCode::kNonEmptyGroup, .message = "The group is not empty."});
  }
  if (!turn.works()) return {};
  return std::unexpected(
      GroupError{.code = wire::ErrorCode::kCoordinatorLoadInProgress,
                 .message = "Another change of the group's offsets is under way. Try again."});
}

}  // namespace

ShareWork initialize_subscribed(ShareStep& turn, const Caller& caller) {
  LiveShares& soft = turn.live().share;
  if (soft.all_initialized || turn.step().moment.now < soft.next_try) return {};
  const ShareTopics& topics = turn.group().share_topics();
  std::set<base::TopicId>& older = turn.live().older_topics;
  std::erase_if(older, [&](const auto& id) { return turn.shard().image->topic(id) == nullptr; });
  ShareWork work;
  std::vector<base::TopicId> new_topics;
  for (const auto& [name, subscribers] : turn.group().topics()) {
    const metadata::Topic* topic = turn.shard().image->topic(name);
    if (topic == nullptr) continue;
    const auto found = topics.find(topic->id);
    const ShareTopic* known = found == topics.end() ? nullptr : &found->second;
    // A coordinator that has not seen the subscription begin takes the topic for new: the step that
    // subscribes to an existing topic also stores it, unless other work is under way.
    const bool is_new = known == nullptr ? !older.contains(topic->id) : known->is_new;
    if (is_new) new_topics.push_back(topic->id);
    add_missing_starts(*topic, known, is_new, work.to_initialize);
  }
  soft.all_initialized = work.empty();
  if (work.empty()) {
    older.clear();
    return {};
  }
  auto intent = intent_to_initialize(turn, work.to_initialize, caller.bytes_left_to_join(true));
  if (!intent) return {};
  for (const base::TopicId& id : new_topics) (*intent)[id].is_new = true;
  turn.raise_epoch("the state of its partitions is initialized");
  turn.begin_work(std::move(*intent), work);
  return work;
}

ShareResult serve_share(ShareStep& turn, const Caller& caller, const ShareReset& reset) {
  TRY(turn.check_group(&caller));
  TRY(check_at_rest(turn, reset.by_link));
  ShareOutcome outcome;
  for (const ShareStart& start : reset.starts) {
    if (turn.shard().image->partition(start.place) == nullptr) continue;
    outcome.work.to_initialize.push_back(start);
  }
  if (outcome.work.empty()) return outcome;
  ShareTopics intent =
      TRY(intent_to_initialize(turn, outcome.work.to_initialize, caller.bytes_left));
  turn.raise_epoch("its offsets were set");
  turn.close_epoch_if_empty();
  turn.begin_work(std::move(intent), outcome.work);
  return outcome;
}

ShareResult serve_share(ShareStep& turn, const Caller&, const ShareRemoval& removal) {
  TRY(turn.check_group(nullptr));
  TRY(check_at_rest(turn));
  ShareOutcome outcome;
  ShareTopics intent;
  for (const auto& [id, topic] : turn.group().share_topics()) {
    const metadata::Topic* known = turn.shard().image->topic(id);
    if (known == nullptr) continue;
    const auto& named = removal.topics;
    if (named && std::ranges::find(*named, id) == named->end()) {
      intent.emplace(id, topic);
      continue;
    }
    intent[id] = {.name = known->name, .initializing = {}, .initialized = {}, .deleting = true};
    for (const base::PartitionIndex index : all_partitions(*known)) {
      outcome.work.to_delete.push_back({.topic_id = id, .partition = index});
    }
  }
  if (!outcome.work.empty()) {
    turn.begin_work(std::move(intent), outcome.work);
  } else if (intent != turn.group().share_topics()) {
    turn.write({}, to_stored(std::move(intent)));
  }
  return outcome;
}

ShareResult serve_share(ShareStep& turn, const Caller&, const ShareWorkDone& done) {
  const LiveConsumerGroup* soft = turn.shard().shares.find(turn.id());
  if (soft == nullptr || soft->share.ticket != done.work.ticket) {
    return std::unexpected(GroupError{
        .code = wire::ErrorCode::kCoordinatorNotAvailable,
        .message = "The group's coordinator has changed or given up meanwhile. Try again."});
  }
  const auto failed = [&](const base::TopicId& id) {
    return std::ranges::find(done.failed, id) != done.failed.end();
  };
  ShareTopics next = turn.group().share_topics();
  for (const auto& [id, partitions] : starts_by_topic(done.work.to_initialize)) {
    const auto found = next.find(id);
    if (found == next.end() || failed(id)) continue;
    ShareTopic& topic = found->second;
    add_partitions(topic.initialized, partitions);
    topic.is_new = false;
    const auto added =
        std::ranges::lower_bound(topic.initialized, base::PartitionIndex(topic.first_partitions));
    if (added - topic.initialized.begin() == topic.first_partitions) topic.first_partitions = 0;
    std::erase_if(topic.initializing, [&](base::PartitionIndex index) { return topic.has(index); });
  }
  for (const base::TopicIdPartition& place : done.work.to_delete) {
    if (!failed(place.topic_id)) next.erase(place.topic_id);
  }
  LiveConsumerGroup& live = turn.live();
  live.topics_version = 0;
  live.share.ticket = 0;
  live.share.next_try = turn.step().moment.now;
  if (!done.failed.empty())
    live.share.next_try = live.share.next_try + turn.times().heartbeat_interval;
  if (next != turn.group().share_topics()) turn.write({}, to_stored(std::move(next)));
  return ShareOutcome{};
}

}  // namespace moldau::coord
