// The moves of a consumer group: epochs, targets, members that come and go, and their deadlines.
#include "coord/internal/consumer_step.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/number_text.h"
#include "coord/internal/conversion.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/memory.h"
#include "coord/internal/reconcile.h"
#include "coord/internal/shard.h"
#include "coord/internal/target.h"

namespace moldau::coord {

std::optional<std::int64_t> number_in(const metadata::ConfigValues& values, std::string_view key) {
  const auto found = values.find(key);
  if (found == values.end()) return std::nullopt;
  const std::string& text = found->second;
  const std::size_t first = std::min(text.find_first_not_of(" \t+"), text.size());
  return base::leading_integer(std::string_view(text).substr(first));
}

// The controller has checked the value against its own bounds, which may not be this broker's.
base::Milliseconds32 time_in(const metadata::ConfigValues& values, std::string_view key,
                             const BoundedTime& broker) {
  const auto number = number_in(values, key);
  if (!number || !std::in_range<std::int32_t>(*number)) return broker.value;
  const base::Milliseconds32 time(static_cast<std::int32_t>(*number));
  return std::max(broker.min, std::min(time, broker.max));
}

base::Milliseconds32 brokers_time(const Shard& shard, std::string_view key, BoundedTime from_file) {
  const std::string own = std::to_string(shard.settings.consumers.broker.value());
  for (const std::string_view broker : {std::string_view(), std::string_view(own)}) {
    from_file.value =
        time_in(shard.image->configs(metadata::ResourceType::kBroker, broker), key, from_file);
  }
  return from_file.value;
}

namespace {

ConsumerTimes times_of(const Shard& shard, const base::GroupId& id) {
  const ConsumerSettings& settings = shard.settings.consumers;
  const auto& own = shard.image->configs(metadata::ResourceType::kGroup, id.view());
  return {.session_timeout = time_in(own, "consumer.session.timeout.ms", settings.session_timeout),
          .heartbeat_interval =
              time_in(own, "consumer.heartbeat.interval.ms", settings.heartbeat_interval)};
}

// The cluster's, this broker's and the group's own, in rising rank.
base::Milliseconds32 assignment_interval(const Shard& shard, const base::GroupId& id) {
  const ConsumerSettings& settings = shard.settings.consumers;
  BoundedTime interval = settings.assignment_interval;
  interval.value = brokers_time(shard, "group.consumer.assignment.interval.ms", interval);
  return time_in(shard.image->configs(metadata::ResourceType::kGroup, id.view()),
                 "consumer.assignment.interval.ms", interval);
}

// What a member has failed to do; empty when it is in time.
std::string_view overdue(const LiveConsumer& deadlines, base::Instant now) {
  if (deadlines.session <= now) return "sent no heartbeat within its session timeout";
  if (deadlines.revocation <= now) return "did not give up partitions within its rebalance timeout";
  if (deadlines.join <= now) return "did not join again within its rebalance timeout";
  if (deadlines.sync <= now) return "sent no SyncGroup within its rebalance timeout";
  return {};
}

}  // namespace

GroupError group_is_full(std::int32_t size_max) {
  return {.code = wire::ErrorCode::kGroupMaxSizeReached,
          .message = "The consumer group has reached its maximum capacity of " +
                     std::to_string(size_max) + " members."};
}

GroupError groups_lack_memory() {
  return {.code = wire::ErrorCode::kCoordinatorNotAvailable,
          .message = "The groups of this broker have used up moldau.groups.bytes."};
}

const ConsumerGroup* consumer_group(const Shard& shard, const base::GroupId& id) {
  const GroupEntry* entry = shard.durable.entry(id);
  const StoredGroup* stored = entry == nullptr ? nullptr : entry->group.latest();
  return stored != nullptr && stored->type == GroupType::kConsumer ? &entry->consumer_state()
                                                                   : nullptr;
}

std::string_view assignor_of(const Shard& shard, const ConsumerGroup& group) {
  const auto& served = shard.settings.consumers.assignors;
  const auto found = std::ranges::find(served, group.preferred_assignor());
  return found == served.end() ? served.front() : *found;
}

void forget_consumer_group(Shard& shard, Step& step, const base::GroupId& id) {
  const ConsumerGroup& group = shard.durable.entry(id)->consumer_state();
  const auto forget = [&](const std::string& name, ConsumerValue none) {
    step.records.emplace_back(ConsumerRecord{.group = id, .name = name, .value = std::move(none)});
  };
  for (const auto& member : group.members()) forget(member.first, Stored<CurrentAssignment>());
  for (const auto& member : group.members()) forget(member.first, Stored<Places>());
  forget({}, Stored<TargetEpoch>());
  for (const auto& member : group.members()) forget(member.first, Stored<Subscription>());
  for (const auto& match : group.matches()) forget(match.first, Stored<MatchedTopics>());
  forget({}, Stored<TopicSizes>());
  forget({}, Stored<GroupEpoch>());
  step.sequels.emplace_back(ConsumersChanged{.group = id});
  shard.consumers.drop(id);
}

ConsumerStep::ConsumerStep(Shard& shard, Step& step, const base::GroupId& id)
    : shard_(&shard), step_(&step), id_(&id), times_(times_of(shard, id)) {}

const ConsumerGroup& ConsumerStep::group() const {
  static const ConsumerGroup kNoGroup;
  const ConsumerGroup* found = consumer_group(*shard_, *id_);
  return found == nullptr ? kNoGroup : *found;
}

LiveConsumerGroup& ConsumerStep::live() const { return shard_->consumers.open(*id_); }

void ConsumerStep::write(std::string name, ConsumerValue value) {
  step_->records.emplace_back(
      ConsumerRecord{.group = *id_, .name = std::move(name), .value = std::move(value)});
  replay_so_far(*shard_, *step_);
  if (!std::exchange(wrote_, true)) step_->sequels.emplace_back(ConsumersChanged{.group = *id_});
}

void ConsumerStep::respond(Token token, Response response) {
  respond_when_settled(*shard_, *step_, *id_, {.token = token, .response = std::move(response)});
}

std::optional<GroupError> ConsumerStep::check_room(const Caller& caller,
                                                   const ConsumerMember* before,
                                                   std::size_t bytes) const {
  const std::int32_t size_max = shard_->settings.consumers.size_max;
  if (before == nullptr && group().members().size() >= static_cast<std::size_t>(size_max)) {
    return group_is_full(size_max);
  }
  if (before == nullptr) {
    const bool exists = shard_->durable.entry(*id_) != nullptr;
    if (bytes + kMemberOverheadBytes <= caller.bytes_left_to_join(exists)) return std::nullopt;
  } else {
    const std::size_t had = std::max(kMemberBytesAlways, charged_bytes(before->subscription()));
    if (bytes <= had + caller.bytes_left_for_members()) return std::nullopt;
  }
  step_->group_refused = true;
  return groups_lack_memory();
}

void ConsumerStep::erase_member(const std::string& member_id) {
  write(member_id, Stored<CurrentAssignment>());
  write(member_id, Stored<Places>());
  write(member_id, Stored<Subscription>());
  live().members.erase(member_id);
}

void ConsumerStep::replace_member(const std::string& old_id, const std::string& new_id) {
  const ConsumerMember old = *group().find(old_id);
  CurrentAssignment current = old.current();
  current.epoch = 0;
  current.previous_epoch = 0;
  erase_member(old_id);
  write(new_id, to_stored(old.subscription()));
  write(new_id, to_stored(old.target()));
  write(new_id, to_stored(std::move(current)));
}

void ConsumerStep::forget_unused_matches() {
  std::vector<std::string> unused;
  for (const auto& [regex, topics] : group().matches()) {
    if (!group().uses_regex(regex)) unused.push_back(regex);
  }
  for (std::string& regex : unused) {
    live().matchings.erase(regex);
    write(std::move(regex), Stored<MatchedTopics>());
  }
}

bool ConsumerStep::subscribe(const std::string& member_id, Stored<Subscription> next,
                             FreshMatch match) {
  std::string reason;
  bool changed = false;
  if (next != nullptr) {
    const ConsumerMember* member = group().find(member_id);
    const Subscription& before = member == nullptr ? no_subscription() : member->subscription();
    const bool other_regex = regex_of(before) != regex_of(*next);
    changed = other_regex || before.subscribed_topic_names != next->subscribed_topic_names;
    if (changed) {
      reason =
          "member " + member_id + (member == nullptr ? " joined" : " changed its subscription");
    }
    const std::string_view assignor = assignor_of(*shard_, group());
    write(member_id, std::move(next));
    if (other_regex) forget_unused_matches();
    if (!changed && assignor != assignor_of(*shard_, group())) {
      reason = "most members ask for the assignor " + std::string(assignor_of(*shard_, group()));
    }
  }
  if (match) {
    const std::string regex(regex_of(group().find(member_id)->subscription()));
    MatchedTopics matched;
    matched.topics = std::move(*match);
    matched.timestamp = step_->moment.wall;
    write(regex, to_stored(std::move(matched)));
    if (reason.empty()) reason = "other topics match " + regex;
  }
  if (reason.empty()) {
    check_topics();
  } else {
    raise_epoch(reason);
  }
  return changed;
}

void ConsumerStep::check_topics() {
  const std::uint64_t version = shard_->topics_version;
  if (std::exchange(live().topics_version, version) == version) return;
  if (hash_topics(group(), *shard_->image) != group().topics_hash()) {
    raise_epoch("subscribed topics were created, deleted or given more partitions");
  }
}

void ConsumerStep::raise_epoch(std::string_view reason) {
  GroupEpoch next;
  next.epoch = std::min(group().epoch(), std::numeric_limits<std::int32_t>::max() - 1) + 1;
  next.metadata_hash = hash_topics(group(), *shard_->image);
  next.unknown_tags = next_idle_times(*shard_, *id_, step_->moment);
  const wire::LastRebalance& last = live().last_rebalance.emplace(step_->moment.wall, reason);
  live().topics_version = shard_->topics_version;
  step_->notes.push_back("group " + id_->value() + " (epoch " + std::to_string(next.epoch) + ", " +
                         std::to_string(group().members().size()) +
                         " members) rebalances: " + last.reason);
  write({}, to_stored(std::move(next)));
  if (group().has_topic_sizes()) write({}, Stored<TopicSizes>());
  ++shard_->totals.consumer_rebalances;
}

bool ConsumerStep::has_room_for_target(const Caller& caller) const {
  const ConsumerGroup& now = group();
  const std::size_t wanted = subscribed_partitions(now, *shard_->image) * kPlaceBytes;
  const std::size_t had =
      now.target_places() * kPlaceBytes + (live().vacated ? live().vacated->bytes() : 0);
  // Partitions outside the target that a member does not give up leave no room for others.
  const std::size_t stray = std::max(now.held_places() * kPlaceBytes, had) - had;
  // A group without partitions is a newcomer.
  const std::size_t room =
      had == 0 ? caller.bytes_left_to_join(true) : caller.bytes_left_for_members();
  return wanted == 0 || wanted + stray <= had + room;
}

void ConsumerStep::assign_if_due(const Caller& caller) {
  const ConsumerGroup& now = group();
  if (now.target_epoch() >= now.epoch()) return;
  const std::int64_t last = now.assigned_at().value();
  const std::int64_t wall = step_->moment.wall.value();
  if (last > 0 && last <= wall && wall - last < assignment_interval(*shard_, *id_).count()) return;
  const bool lacked_room = std::exchange(live().lacks_room, !has_room_for_target(caller));
  if (live().lacks_room) {
    step_->group_refused = true;
    if (lacked_room) return;
    step_->notes.push_back("group " + id_->value() +
                           " waits for its assignment until moldau.groups.bytes has room for it");
    return;
  }
  live().vacated.reset();
  TargetEpoch target;
  target.assignment_epoch = now.epoch();
  target.assignment_timestamp = step_->moment.wall;
  for (auto& [member_id, places] :
       changed_targets(now, assignor_of(*shard_, now), *shard_->image)) {
    write(std::move(member_id), to_stored(std::move(places)));
  }
  write({}, to_stored(std::move(target)));
}

void ConsumerStep::reconcile(const std::string& member_id, const Places* owned,
                             bool topics_changed) {
  const ConsumerGroup& now = group();
  const ConsumerMember& member = *now.find(member_id);
  const CurrentAssignment& current = member.current();
  const bool there = current.state == MemberState::kStable && current.epoch == now.target_epoch();
  if (there && !topics_changed) return;
  CurrentAssignment next = next_assignment(now, member, owned, *shard_->image);
  if (next == current) return;
  const bool revokes = next.state == MemberState::kUnrevoked && member.classic() == nullptr;
  const base::Milliseconds32 timeout = member.subscription().rebalance_timeout_ms;
  write(member_id, to_stored(std::move(next)));
  if (revokes) return set_deadline(member_id, &LiveConsumer::revocation, timeout);
  live().members[member_id].revocation = base::kNever;
}

void ConsumerStep::remove_members(const std::vector<std::string>& member_ids,
                                  std::string_view reason) {
  const std::size_t places = group().target_places();
  for (const std::string& member_id : member_ids) erase_member(member_id);
  std::shared_ptr<const MemoryCharge>& vacated = live().vacated;
  const std::size_t bytes =
      (places - group().target_places()) * kPlaceBytes + (vacated ? vacated->bytes() : 0);
  vacated = group().members().empty()
                ? nullptr
                : std::make_shared<const MemoryCharge>(shard_->member_bytes, bytes);
  if (may_downgrade(*this)) return downgrade(*this, reason);
  forget_unused_matches();
  raise_epoch(reason);
  if (!group().members().empty()) return;
  TargetEpoch target;
  target.assignment_epoch = group().epoch();
  write({}, to_stored(std::move(target)));
}

void ConsumerStep::set_deadline(const std::string& member_id, base::Instant LiveConsumer::* which,
                                base::Milliseconds32 timeout) {
  LiveConsumerGroup& soft = live();
  const base::Instant at = step_->moment.now + std::max(timeout, base::Milliseconds32(0));
  soft.members[member_id].*which = at;
  shard_->consumers.wake_by(*id_, soft, at);
}

void ConsumerStep::restart_session(const std::string& member_id) {
  const auto* classic = group().find(member_id)->classic();
  set_deadline(member_id, &LiveConsumer::session,
               classic == nullptr ? times_.session_timeout : classic->session_timeout_ms);
}

void ConsumerStep::watch_members() {
  const ConsumerGroup* now = consumer_group(*shard_, *id_);
  if (now == nullptr) return shard_->consumers.drop(*id_);
  LiveConsumerGroup& soft = live();
  soft.topics_version = 0;
  soft.matchings.clear();
  std::erase_if(soft.members, [&](const auto& one) { return now->find(one.first) == nullptr; });
  for (const auto& [member_id, member] : now->members()) {
    LiveConsumer& deadlines = soft.members[member_id];
    if (deadlines.session == base::kNever) restart_session(member_id);
    if (member.current().state != MemberState::kUnrevoked || member.classic() != nullptr ||
        member.current().epoch == kAwayEpoch) {
      deadlines.revocation = base::kNever;
    } else if (deadlines.revocation == base::kNever) {
      set_deadline(member_id, &LiveConsumer::revocation,
                   member.subscription().rebalance_timeout_ms);
    }
  }
}

void run_consumer_timers(Shard& shard, Step& step) {
  const base::GroupId id = shard.consumers.take_next();
  ConsumerStep turn(shard, step, id);
  LiveConsumerGroup& soft = turn.live();
  std::vector<std::string> late;
  std::string reason;
  base::Instant next = base::kNever;
  for (const auto& [member_id, deadlines] : soft.members) {
    const std::string_view fault = overdue(deadlines, step.moment.now);
    if (fault.empty() || late.size() == kMembersInTickMax) {
      next = std::min(next, deadlines.first_deadline());
      continue;
    }
    if (late.empty()) reason = "member " + member_id + " " + std::string(fault);
    late.push_back(member_id);
  }
  shard.consumers.wake_by(id, soft, next);
  if (late.size() > 1) reason += ", and " + std::to_string(late.size() - 1) + " more were late";
  if (!late.empty()) turn.remove_members(late, reason);
}

}  // namespace moldau::coord
