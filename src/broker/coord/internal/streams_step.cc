// The moves of a streams group: epochs, targets, members that come and go, and their deadlines.
#include "coord/internal/streams_step.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "base/text.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/shard.h"
#include "coord/internal/streams_reconcile.h"

namespace moldau::coord {
namespace {

std::vector<std::string> rack_tags_in(std::string_view list) {
  std::vector<std::string> tags;
  while (!list.empty()) {
    const std::string_view word = list.substr(0, list.find(','));
    list.remove_prefix(std::min(word.size() + 1, list.size()));
    std::string tag(base::trim(word, " \t"));
    if (tag.empty()) continue;
    if (std::ranges::find(tags, tag) == tags.end()) tags.push_back(std::move(tag));
  }
  return tags;
}

StreamsTerms streams_terms_of(const Shard& shard, const base::GroupId& id) {
  using Ms = base::Milliseconds32;
  const StreamsSettings& broker = shard.settings.streams;
  const auto& own = shard.image->configs(metadata::ResourceType::kGroup, id.view());
  BoundedTime interval{broker.assignment_interval, broker.assignment_interval_min,
                       broker.assignment_interval_max};
  interval.value = brokers_time(shard, "group.streams.assignment.interval.ms", interval);
  const auto standbys = number_in(own, "streams.num.standby.replicas");
  const auto tags = own.find("streams.rack.aware.assignment.tags");
  return {.session_timeout = time_in(
              own, "streams.session.timeout.ms",
              {broker.session_timeout, broker.session_timeout_min, broker.session_timeout_max}),
          .heartbeat_interval = time_in(own, "streams.heartbeat.interval.ms",
                                        {broker.heartbeat_interval, broker.heartbeat_interval_min,
                                         broker.heartbeat_interval_max}),
          .assignment_interval = time_in(own, "streams.assignment.interval.ms", interval),
          .task_offset_interval =
              time_in(own, "streams.task.offset.interval.ms",
                      {broker.task_offset_interval, broker.task_offset_interval_min, Ms::max()}),
          .initial_delay = time_in(own, "streams.initial.rebalance.delay.ms",
                                   {broker.initial_delay, Ms(0), Ms::max()}),
          .standbys = standbys ? static_cast<std::int32_t>(
                                     std::clamp<std::int64_t>(*standbys, 0, broker.standbys_max))
                               : broker.standbys,
          .acceptable_recovery_lag = number_in(own, "streams.acceptable.recovery.lag")
                                         .value_or(broker.acceptable_recovery_lag),
          .rack_tags = rack_tags_in(tags == own.end() ? broker.rack_tags : tags->second)};
}

// As Kafka stores them, to notice when they change.
std::vector<StreamsEpoch::LastAssignmentConfig> assignment_configs(const StreamsTerms& terms) {
  std::vector<StreamsEpoch::LastAssignmentConfig> configs{
      {.key = "num.standby.replicas", .value = std::to_string(terms.standbys), .unknown_tags = {}}};
  const std::string tags = base::join(terms.rack_tags, ",");
  if (!tags.empty()) {
    configs.push_back({.key = "rack.aware.assignment.tags", .value = tags, .unknown_tags = {}});
  }
  return configs;
}

}  // namespace

const StreamsGroup* streams_group(const Shard& shard, const base::GroupId& id) {
  const GroupEntry* entry = shard.durable.entry(id);
  const StoredGroup* stored = entry == nullptr ? nullptr : entry->group.latest();
  return stored != nullptr && stored->type == GroupType::kStreams ? &entry->streams_state()
                                                                  : nullptr;
}

void forget_streams_group(Shard& shard, Step& step, const base::GroupId& id) {
  const StreamsGroup& group = shard.durable.entry(id)->streams_state();
  const auto forget = [&](const std::string& name, StreamsValue none) {
    step.records.emplace_back(StreamsRecord{.group = id, .name = name, .value = std::move(none)});
  };
  for (const auto& member : group.members()) forget(member.first, Stored<HeldTasks>());
  for (const auto& member : group.members()) forget(member.first, Stored<TaskCopies>());
  forget({}, Stored<StreamsTargetEpoch>());
  for (const auto& member : group.members()) forget(member.first, Stored<StreamsProfile>());
  forget({}, Stored<StreamsEpoch>());
  forget({}, Stored<Topology>());
  step.sequels.emplace_back(StreamsChanged{.group = id});
  shard.streams.drop(id);
}

StreamsStep::StreamsStep(Shard& shard, Step& step, const base::GroupId& id)
    : shard_(&shard), step_(&step), id_(&id), terms_(streams_terms_of(shard, id)) {}

const StreamsGroup& StreamsStep::group() const {
  static const StreamsGroup kNoGroup;
  const StreamsGroup* found = streams_group(*shard_, *id_);
  return found == nullptr ? kNoGroup : *found;
}

LiveStreamsGroup& StreamsStep::live() const { return shard_->streams.open(*id_); }

void StreamsStep::write(std::string name, StreamsValue value) {
  step_->records.emplace_back(
      StreamsRecord{.group = *id_, .name = std::move(name), .value = std::move(value)});
  replay_so_far(*shard_, *step_);
  if (!std::exchange(wrote_, true)) step_->sequels.emplace_back(StreamsChanged{.group = *id_});
}

void StreamsStep::erase_member(const std::string& member_id) {
  write(member_id, Stored<HeldTasks>());
  write(member_id, Stored<TaskCopies>());
  write(member_id, Stored<StreamsProfile>());
  live().members.erase(member_id);
}

void StreamsStep::replace_member(const std::string& old_id, const std::string& new_id) {
  const StreamsMember old = *group().find(old_id);
  HeldTasks held = old.held();
  held.epoch = 0;
  held.previous_epoch = 0;
  erase_member(old_id);
  // All that were asked to shut down have done so.
  if (group().members().empty()) live().shutdown_by.reset();
  write(new_id, to_stored(old.profile()));
  write(new_id, to_stored(old.target()));
  write(new_id, to_stored(std::move(held)));
}

void StreamsStep::update_epoch(const StreamsLayout& layout, std::string reason) {
  const StreamsEpoch& last = group().epoch_record();
  const std::int32_t validated = layout.ready() ? layout.topology->epoch : -1;
  auto configs = assignment_configs(terms_);
  if (reason.empty() &&
      (last.metadata_hash != layout.topics_hash || last.validated_topology_epoch != validated)) {
    reason = "its topics were created, deleted, moved or given more partitions";
  }
  if (reason.empty() && last.last_assignment_configs != configs) reason = "its settings changed";
  if (reason.empty()) return;
  StreamsEpoch next = last;
  next.metadata_hash = layout.topics_hash;
  next.validated_topology_epoch = validated;
  next.last_assignment_configs = std::move(configs);
  raise_epoch(std::move(next), reason);
}

void StreamsStep::raise_epoch(StreamsEpoch next, std::string_view reason) {
  next.epoch = std::min(next.epoch, std::numeric_limits<std::int32_t>::max() - 1) + 1;
  next.unknown_tags = next_idle_times(*shard_, *id_, step_->moment);
  const wire::LastRebalance& last = live().last_rebalance.emplace(step_->moment.wall, reason);
  step_->notes.push_back("streams group " + id_->value() + " (epoch " + std::to_string(next.epoch) +
                         ", " + std::to_string(group().members().size()) +
                         " members) rebalances: " + last.reason);
  write({}, to_stored(std::move(next)));
  ++shard_->totals.streams_rebalances;
}

// Empty when there is room for the target.
std::string StreamsStep::lack_of_room(const Caller& caller, const StreamsLayout& layout) const {
  if (!layout.ready()) return {};
  if (layout.partitions_read > kStreamsPartitionsMax) {
    return "its tasks would read " + std::to_string(layout.partitions_read) +
           " partitions, and the limit is " + std::to_string(kStreamsPartitionsMax);
  }
  const std::size_t members = group().members().size();
  std::set<std::string_view> processes;
  for (const auto& member : group().members()) processes.insert(member.second.profile().process_id);
  const std::size_t copies =
      std::min(processes.size(), 1 + static_cast<std::size_t>(terms_.standbys));
  std::size_t wanted = 0;
  // Each member has its subtopologies' ids twice. Those of usual length are within kTaskCopyBytes.
  std::size_t ids = 0;
  for (const auto& [id, part] : layout.subtopologies) {
    const std::size_t count = static_cast<std::size_t>(part.tasks) * (part.stateful() ? copies : 1);
    wanted += count * kTaskCopyBytes;
    if (id.size() > kTaskCopyBytes / 8) ids += 2 * id.size() * std::min(count, 2 * members);
  }
  const std::size_t had =
      group().target_copies() * kTaskCopyBytes + (live().vacated ? live().vacated->bytes() : 0);
  // A group without tasks is a newcomer.
  const std::size_t room =
      had == 0 ? caller.bytes_left_to_join(true) : caller.bytes_left_for_members();
  if (wanted + ids <= had + room) return {};
  step_->group_refused = true;
  return "the groups of this broker have used up moldau.groups.bytes";
}

std::optional<AssignmentDelay> StreamsStep::assign_if_due(const Caller& caller,
                                                          const StreamsLayout& layout) {
  const Moment& moment = step_->moment;
  if (moment.now < live().assigns_from) {
    return AssignmentDelay{
        .why = "Assignment delayed due to the configured initial rebalance delay.",
        .left = live().assigns_from - moment.now};
  }
  if (group().target_epoch() >= group().epoch()) return std::nullopt;
  const std::int64_t last = group().assigned_at().value();
  const std::int64_t wall = moment.wall.value();
  if (last > 0 && last <= wall && wall - last < terms_.assignment_interval.count()) {
    return AssignmentDelay{.why = "Assignment delayed due to the configured assignment interval.",
                           .left = terms_.assignment_interval - base::Milliseconds64(wall - last)};
  }
  const std::string lack = lack_of_room(caller, layout);
  const bool lacked_room = std::exchange(live().lacks_room, !lack.empty());
  if (lack.empty()) {
    assign(layout);
    return std::nullopt;
  }
  if (!lacked_room) {
    step_->notes.push_back("streams group " + id_->value() + " gets no new assignment: " + lack);
  }
  return AssignmentDelay{.why = "The group gets no new assignment: " + lack + ".", .left = {}};
}

void StreamsStep::assign(const StreamsLayout& layout) {
  LiveStreamsGroup& soft = live();
  soft.vacated.reset();
  StickyInput input;
  input.standbys = static_cast<std::size_t>(terms_.standbys);
  for (const auto& [id, part] : layout.subtopologies) {
    if (!layout.ready()) break;
    input.subtopologies.push_back(
        {.id = part.id, .tasks = part.tasks, .stateful = part.stateful()});
  }
  const StreamsGroup::Members& members = group().members();
  for (const auto& [id, member] : members) {
    input.members.push_back({.process = member.profile().process_id,
                             .held = &member.held(),
                             .target = &member.target(),
                             .offsets = &soft.members[id].task_offsets.offsets});
  }
  std::vector<TaskCopies> targets = assign_sticky(input);
  auto target = targets.begin();
  // Writing a target adds and removes no member.
  for (const auto& [id, member] : members) {
    if (!member.stored_target || member.target() != *target)
      write(id, to_stored(std::move(*target)));
    ++target;
  }
  StreamsTargetEpoch done;
  done.assignment_epoch = group().epoch();
  done.assignment_timestamp = step_->moment.wall;
  write({}, to_stored(std::move(done)));
}

void StreamsStep::reconcile(const std::string& member_id, const TaskCopies* owned) {
  const StreamsMember& member = *group().find(member_id);
  const HeldTasks& held = member.held();
  const bool there = held.state == MemberState::kStable && held.epoch == group().target_epoch();
  // Kafka cannot load a member that lacks this record.
  if (there && member.stored_held) return;
  HeldTasks next = next_tasks(group(), member, owned);
  if (member.stored_held && next.epoch == held.epoch && next.state == held.state &&
      next.assigned == held.assigned && next.revoking == held.revoking) {
    return;
  }
  const bool revokes = next.state == MemberState::kUnrevoked;
  const base::Milliseconds32 timeout = member.profile().rebalance_timeout_ms;
  write(member_id, to_stored(std::move(next)));
  if (revokes) return set_deadline(member_id, &LiveConsumer::revocation, timeout);
  live().members[member_id].revocation = base::kNever;
}

void StreamsStep::remove_members(const std::vector<std::string>& member_ids,
                                 std::string_view reason) {
  const std::size_t copies = group().target_copies();
  const std::size_t endpoints = group().endpoints();
  for (const std::string& member_id : member_ids) erase_member(member_id);
  raise_epoch(group().epoch_record(), reason);
  if (group().endpoints() != endpoints) note_endpoints_changed();
  LiveStreamsGroup& soft = live();
  if (!group().members().empty()) {
    const std::size_t bytes = (copies - group().target_copies()) * kTaskCopyBytes +
                              (soft.vacated ? soft.vacated->bytes() : 0);
    soft.vacated = std::make_shared<const MemoryCharge>(shard_->member_bytes, bytes);
    return;
  }
  soft.vacated.reset();
  soft.shutdown_by.reset();
  // The next member to come finds a target that is current, and no interval to wait for.
  StreamsTargetEpoch nobody;
  nobody.assignment_epoch = group().epoch();
  write({}, to_stored(std::move(nobody)));
}

void StreamsStep::note_endpoints_changed() {
  std::int32_t& epoch = live().endpoints_epoch;
  epoch = epoch == std::numeric_limits<std::int32_t>::max() ? 0 : epoch + 1;
}

void StreamsStep::set_deadline(const std::string& member_id, base::Instant LiveConsumer::* which,
                               base::Milliseconds32 timeout) {
  LiveStreamsGroup& soft = live();
  const base::Instant at = step_->moment.now + std::max(timeout, base::Milliseconds32(0));
  soft.members[member_id].*which = at;
  shard_->streams.wake_by(*id_, soft, at);
}

void StreamsStep::restart_session(const std::string& member_id) {
  set_deadline(member_id, &LiveConsumer::session, terms_.session_timeout);
}

void StreamsStep::watch_members() {
  const StreamsGroup* now = streams_group(*shard_, *id_);
  if (now == nullptr) return shard_->streams.drop(*id_);
  LiveStreamsGroup& soft = live();
  if (now->members().empty()) soft.shutdown_by.reset();
  std::erase_if(soft.members, [&](const auto& one) { return now->find(one.first) == nullptr; });
  for (const auto& [member_id, member] : now->members()) {
    LiveStreamsMember& deadlines = soft.members[member_id];
    if (deadlines.session == base::kNever) restart_session(member_id);
    if (member.held().state != MemberState::kUnrevoked || member.held().epoch == kAwayEpoch) {
      deadlines.revocation = base::kNever;
    } else if (deadlines.revocation == base::kNever) {
      set_deadline(member_id, &LiveConsumer::revocation, member.profile().rebalance_timeout_ms);
    }
  }
}

void run_streams_timers(Shard& shard, Step& step) {
  const base::GroupId id = shard.streams.take_next();
  StreamsStep turn(shard, step, id);
  LiveStreamsGroup& soft = turn.live();
  std::vector<std::string> late;
  std::string reason;
  base::Instant next = base::kNever;
  for (const auto& [member_id, deadlines] : soft.members) {
    if (deadlines.first_deadline() > step.moment.now || late.size() == kMembersInTickMax) {
      next = std::min(next, deadlines.first_deadline());
      continue;
    }
    if (late.empty()) {
      reason = "member " + member_id +
               (deadlines.session <= step.moment.now
                    ? " sent no heartbeat within its session timeout"
                    : " did not give up tasks within its rebalance timeout");
    }
    late.push_back(member_id);
  }
  shard.streams.wake_by(id, soft, next);
  if (late.size() > 1) reason += ", and " + std::to_string(late.size() - 1) + " more were late";
  if (!late.empty()) turn.remove_members(late, reason);
}

}  // namespace moldau::coord
