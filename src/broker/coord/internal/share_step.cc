// The moves of a share group: epochs, targets, members that go, and their deadlines.
#include "coord/internal/share_step.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "coord/internal/memory.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_assignor.h"
#include "coord/internal/target.h"

namespace moldau::coord {
namespace {

// So that a message fits a string of the wire.
constexpr std::size_t kQuotedShareIdBytesMax = 1'000;

// The cluster's, this broker's and the group's own, in rising rank.
base::Milliseconds32 share_assignment_interval(const Shard& shard, const base::GroupId& id) {
  BoundedTime interval = shard.settings.shares.assignment_interval;
  interval.value = brokers_time(shard, "group.share.assignment.interval.ms", interval);
  return time_in(shard.image->configs(metadata::ResourceType::kGroup, id.view()),
                 "share.assignment.interval.ms", interval);
}

// Of all that the target depends on beside the members.
std::int64_t hash_share_topics(const ConsumerGroup& group, const metadata::Image& image) {
  base::Fnv64 hash;
  hash.add(hash_topics(group, image));
  for (const auto& [id, topic] : group.share_topics()) {
    const metadata::Topic* known = image.topic(id);
    if (known == nullptr || topic.initialized.empty()) continue;
    if (!group.topics().contains(known->name.view())) continue;
    hash.add(known->name.view());
    hash.add(topic.initialized.size());
  }
  return static_cast<std::int64_t>(hash.value());
}

ConsumerRecord share_record(const base::GroupId& id, std::string name, ConsumerValue value) {
  return {.group = id, .name = std::move(name), .value = std::move(value), .of_share_group = true};
}

std::string not_a_share_group(const base::GroupId& id, bool exists) {
  return "Group " + id.value().substr(0, kQuotedShareIdBytesMax) +
         (exists ? " is not a share group." : " not found.");
}

void describe_share_members(const Shard& shard, const ConsumerGroup& group,
                            wire::ShareGroupDescribeResponse::DescribedGroup& described) {
  described.group_state = share_group_state(group);
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.target_epoch();
  described.assignor_name = "simple";
  for (const auto& [id, member] : group.members()) {
    const Subscription& subscription = member.subscription();
    auto& one = described.members.emplace_back();
    one.member_id = id;
    one.rack_id = subscription.rack_id;
    one.member_epoch = member.current().epoch;
    one.client_id = subscription.client_id;
    one.client_host = subscription.client_host;
    one.subscribed_topic_names = subscription.subscribed_topic_names;
    auto& topics = one.assignment.topic_partitions;
    list_places(places_of(member.current().assigned), topics);
    std::erase_if(topics,
                  [&](const auto& topic) { return shard.image->topic(topic.topic_id) == nullptr; });
    for (auto& topic : topics) topic.topic_name = shard.image->topic(topic.topic_id)->name;
  }
}

}  // namespace

const ConsumerGroup* share_group(const Shard& shard, const base::GroupId& id) {
  const GroupEntry* entry = shard.durable.entry(id);
  const StoredGroup* stored = entry == nullptr ? nullptr : entry->group.latest();
  return stored != nullptr && stored->type == GroupType::kShare ? &entry->consumer_state()
                                                                : nullptr;
}

const ConsumerGroup& ShareStep::group() const {
  static const ConsumerGroup kNoShareGroup;
  const ConsumerGroup* found = share_group(*shard_, *id_);
  return found == nullptr ? kNoShareGroup : *found;
}

LiveConsumerGroup& ShareStep::live() const { return shard_->shares.open(*id_); }

ConsumerTimes ShareStep::times() const {
  const ShareSettings& settings = shard_->settings.shares;
  const auto& own = shard_->image->configs(metadata::ResourceType::kGroup, id_->view());
  ConsumerTimes times{
      .session_timeout = time_in(own, "share.session.timeout.ms", settings.session_timeout),
      .heartbeat_interval =
          time_in(own, "share.heartbeat.interval.ms", settings.heartbeat_interval)};
  // Members that did as they are told would lose their session.
  if (times.heartbeat_interval >= times.session_timeout) {
    times.heartbeat_interval = times.session_timeout / 2;
  }
  return times;
}

std::expected<void, GroupError> ShareStep::check_group(const Caller* creator) const {
  const StoredGroup* stored = shard_->durable.group(*id_);
  if (stored != nullptr && stored->type == GroupType::kShare) return {};
  if (stored != nullptr || creator == nullptr) {
    return std::unexpected(GroupError{.code = wire::ErrorCode::kGroupIdNotFound,
                                      .message = not_a_share_group(*id_, stored != nullptr)});
  }
  if (!creator->groups_full) {
    return check_room(kGroupOverheadBytes + kCopiesOfGroupId * id_->view().size(),
                      creator->bytes_left);
  }
  step_->group_refused = true;
  return std::unexpected(
      GroupError{.code = wire::ErrorCode::kCoordinatorNotAvailable,
                 .message = "This broker has as many groups as moldau.groups.max allows."});
}

std::expected<void, GroupError> ShareStep::check_room(std::size_t bytes,
                                                      std::size_t bytes_left) const {
  if (bytes <= bytes_left) return {};
  step_->group_refused = true;
  return std::unexpected(groups_lack_memory());
}

void ShareStep::write(std::string name, ConsumerValue value) {
  step_->records.emplace_back(share_record(*id_, std::move(name), std::move(value)));
  replay_so_far(*shard_, *step_);
  if (!std::exchange(wrote_, true)) step_->sequels.emplace_back(SharesChanged{.group = *id_});
}

void ShareStep::raise_epoch(std::string_view reason) {
  if (std::exchange(raised_, true)) return;
  GroupEpoch next;
  next.epoch = std::min(group().epoch(), std::numeric_limits<std::int32_t>::max() - 1) + 1;
  next.metadata_hash = hash_share_topics(group(), *shard_->image);
  const wire::LastRebalance& last = live().last_rebalance.emplace(step_->moment.wall, reason);
  live().topics_version = shard_->topics_version;
  live().share.all_initialized = false;
  step_->notes.push_back("share group " + id_->value() + " (epoch " + std::to_string(next.epoch) +
                         ", " + std::to_string(group().members().size()) +
                         " members) rebalances: " + last.reason);
  write({}, to_stored(std::move(next)));
  ++shard_->totals.share_rebalances;
}

void ShareStep::check_topics() {
  const std::uint64_t version = shard_->topics_version;
  if (std::exchange(live().topics_version, version) == version) return;
  if (hash_share_topics(group(), *shard_->image) != group().topics_hash()) {
    raise_epoch("other partitions can be assigned");
  }
}

void ShareStep::assign_if_due(const Caller& caller) {
  const ConsumerGroup& now = group();
  if (now.target_epoch() >= now.epoch()) return;
  const std::int64_t last = now.assigned_at().value();
  const std::int64_t wall = step_->moment.wall.value();
  const std::int64_t interval = share_assignment_interval(*shard_, *id_).count();
  if (last > 0 && last <= wall && wall - last < interval) return;
  std::vector<Places> targets = share_targets(now, *shard_->image);
  std::size_t places = 0;
  for (const Places& target : targets) places += target.size();
  // What members that have left had is not charged any more, and must go to the others.
  const std::size_t had = std::max(now.target_places(), live().share.places_vacated);
  const std::size_t more = (places - std::min(places, had)) * kPlaceBytes;
  live().lacks_room = !check_room(
      more, had == 0 ? caller.bytes_left_to_join(true) : caller.bytes_left_for_members());
  if (live().lacks_room) return;
  live().share.places_vacated = 0;
  std::vector<std::pair<std::string, Places>> changed;
  auto target = targets.begin();
  for (const auto& [member_id, member] : now.members()) {
    if (!member.stored_target || member.target() != *target) {
      changed.emplace_back(member_id, std::move(*target));
    }
    ++target;
  }
  TargetEpoch epoch;
  epoch.assignment_epoch = now.epoch();
  epoch.assignment_timestamp = step_->moment.wall;
  for (auto& [member_id, next] : changed) write(std::move(member_id), to_stored(std::move(next)));
  write({}, to_stored(std::move(epoch)));
}

void ShareStep::close_epoch_if_empty() {
  if (!group().members().empty()) return;
  live().share.places_vacated = 0;
  TargetEpoch target;
  target.assignment_epoch = group().epoch();
  write({}, to_stored(std::move(target)));
}

void ShareStep::remove_members(const std::vector<std::string>& member_ids,
                               std::string_view reason) {
  live().share.places_vacated = std::max(live().share.places_vacated, group().target_places());
  for (const std::string& member_id : member_ids) {
    write(member_id, Stored<CurrentAssignment>());
    write(member_id, Stored<Places>());
    write(member_id, Stored<Subscription>());
    live().members.erase(member_id);
  }
  raise_epoch(reason);
  close_epoch_if_empty();
}

void ShareStep::restart_session(const std::string& member_id) {
  LiveConsumerGroup& soft = live();
  const base::Instant at = step_->moment.now + times().session_timeout;
  soft.members[member_id].session = at;
  shard_->shares.wake_by(*id_, soft, at);
}

bool ShareStep::works() const {
  const LiveConsumerGroup* soft = shard_->shares.find(*id_);
  return soft != nullptr && soft->share.ticket != 0 && step_->moment.now < soft->share.next_try;
}

void ShareStep::begin_work(ShareTopics intent, ShareWork& work) {
  write({}, to_stored(std::move(intent)));
  work.ticket = shard_->chance.next() | 1;
  work.state_epoch = group().epoch();
  live().share.ticket = work.ticket;
  live().share.next_try = step_->moment.now + shard_->settings.shares.initialize_retry_interval;
  live().share.all_initialized = false;
  step_->sequels.emplace_back(SharesChanged{.group = *id_, .ticket = work.ticket});
}

void serve_share_group(Shard& shard, Step& step, const Caller& caller,
                       const ShareRequest& request) {
  ShareStep turn(shard, step, request.group_id);
  ShareResult result =
      std::visit([&](const auto& what) { return serve_share(turn, caller, what); }, request.what);
  ShareOutcome outcome;
  if (result) {
    outcome = std::move(*result);
  } else {
    outcome.error_code = result.error().code;
    outcome.error_message = std::move(result.error().message);
  }
  respond_when_settled(shard, step, request.group_id,
                       {.token = caller.token, .response = std::move(outcome)});
}

wire::ShareGroupDescribeResponse describe_share_groups(
    const Shard& shard, const wire::ShareGroupDescribeRequest& request) {
  wire::ShareGroupDescribeResponse response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    const GroupEntry* entry = shard.durable.entry(id);
    const bool exists = entry != nullptr && entry->shown() != nullptr;
    if (!exists || entry->shown()->type != GroupType::kShare) {
      described.error_code = wire::ErrorCode::kGroupIdNotFound;
      described.error_message = not_a_share_group(id, exists);
      continue;
    }
    describe_share_members(shard, entry->consumer_state(), described);
    const LiveConsumerGroup* soft = shard.shares.find(id);
    if (soft == nullptr || !wire::asks_for_last_rebalance(request.unknown_tags)) continue;
    if (const auto& last = soft->last_rebalance) described.unknown_tags.push_back(to_tag(*last));
  }
  return response;
}

std::optional<Places> share_partitions(const Shard& shard, const base::GroupId& id) {
  const ConsumerGroup* group = share_group(shard, id);
  if (group == nullptr) return std::nullopt;
  Places places;
  for (const auto& [topic_id, topic] : group->share_topics()) {
    for (const base::PartitionIndex index : topic.initialized) {
      places.push_back({.topic_id = topic_id, .partition = index});
    }
  }
  return places;
}

void watch_share_members(Shard& shard, Step& step, const base::GroupId& id) {
  const ConsumerGroup* group = share_group(shard, id);
  if (group == nullptr) return shard.shares.drop(id);
  ShareStep turn(shard, step, id);
  LiveConsumerGroup& soft = turn.live();
  soft.topics_version = 0;
  soft.share.all_initialized = false;
  std::erase_if(soft.members, [&](const auto& one) { return group->find(one.first) == nullptr; });
  for (const auto& [member_id, member] : group->members()) {
    if (!soft.members.contains(member_id)) turn.restart_session(member_id);
  }
}

void run_share_timers(Shard& shard, Step& step) {
  const base::GroupId id = shard.shares.take_next();
  ShareStep turn(shard, step, id);
  LiveConsumerGroup& soft = turn.live();
  std::vector<std::string> late;
  base::Instant next = base::kNever;
  for (const auto& [member_id, deadlines] : soft.members) {
    if (deadlines.session > step.moment.now || late.size() == kMembersInTickMax) {
      next = std::min(next, deadlines.session);
    } else {
      late.push_back(member_id);
    }
  }
  shard.shares.wake_by(id, soft, next);
  if (late.empty()) return;
  std::string reason = "member " + late.front() + " sent no heartbeat within its session timeout";
  if (late.size() > 1) reason += ", and " + std::to_string(late.size() - 1) + " more were late";
  turn.remove_members(late, reason);
}

void abandon_share_work(Shard& shard, const SharesChanged& changed) {
  const LiveConsumerGroup* soft = shard.shares.find(changed.group);
  if (soft == nullptr || changed.ticket == 0 || soft->share.ticket != changed.ticket) return;
  shard.shares.open(changed.group).share = {};
}

void forget_share_group(Shard& shard, Step& step, const base::GroupId& id) {
  step.records.emplace_back(share_record(id, {}, Stored<TargetEpoch>()));
  step.records.emplace_back(share_record(id, {}, Stored<ShareTopics>()));
  step.records.emplace_back(share_record(id, {}, Stored<GroupEpoch>()));
  shard.shares.drop(id);
}

// Whoever stored a topic had it in an image that is no newer than this coordinator's election. So a
// topic that the image lacks was deleted, and the share coordinators drop its state by themselves.
void forget_deleted_share_topics(const Shard& shard, Step& step, const base::GroupId& id) {
  const ConsumerGroup* group = share_group(shard, id);
  if (group == nullptr) return;
  const auto deleted = [&](const auto& one) { return shard.image->topic(one.first) == nullptr; };
  if (std::ranges::none_of(group->share_topics(), deleted)) return;
  ShareTopics kept = group->share_topics();
  std::erase_if(kept, deleted);
  step.records.emplace_back(share_record(id, {}, to_stored(std::move(kept))));
}

}  // namespace moldau::coord
