#include "balance/internal/steps.h"

#include <fmt/core.h>

#include "base/assert.h"

namespace moldau::balance {
namespace {

// A move ends only when the ISR that remains can commit.
bool narrows_isr(const Draft& draft, const Part& part, Seat from, Seat to) {
  const PlacedPartition& given = *part.given;
  if (!part.topic->has_rule() || given.isr.size() == given.replicas.size()) return false;
  Seats isr = part.seats;
  std::erase_if(isr, [&](Seat seat) {
    return holds(given.replicas, draft.id(seat)) && !holds(given.isr, draft.id(seat));
  });
  const int before = draft.shortfall(part, isr);
  std::ranges::replace(isr, from, to);
  return draft.shortfall(part, isr) > before;
}

// Fewer pairs in one region can mean more pairs in one rack, and under a rule on racks a region can
// commit alone with two of them. Without regions, the order of Crowd is that of the verdict.
bool weakens(const Draft& draft, const Part& part, Seat from, Seat to, bool same_crowd) {
  // With up to four replicas, the same crowd is the same layout under other names.
  constexpr std::size_t kAlikeReplicasMax = 4;
  if (!draft.has_regions() || (same_crowd && part.seats.size() <= kAlikeReplicasMax)) return false;
  Seats next = part.seats;
  std::ranges::replace(next, from, to);
  return draft.shortfall(part, next) > draft.shortfall(part, part.seats) ||
         (!draft.settings().regions && draft.lowers_verdict(part, next));
}

Cause check_target(const Draft& draft, const Part& part, const Node& node, Reason goal) {
  if (node.given->down_for) return node.dead ? Cause::kTargetDead : Cause::kDown;
  if (!node.takes) return Cause::kCordoned;
  if (!node.given->disks_current) return Cause::kBusy;
  const std::int64_t lacking = part.given->bytes - node.room(goal);
  if (lacking > 0) return lacking > node.leaving_bytes ? Cause::kFull : Cause::kMoving;
  // The few partitions that grow are short of copies, so they wait for neither of the limits below.
  if (goal == Reason::kFactor) return Cause::kNone;
  if (node.given->active_for < draft.settings().target_after) return Cause::kBusy;
  if (!draft.settings().one_round) return Cause::kNone;
  const int places = goal <= Reason::kDisk ? kIncomingMax : kIncomingMax / 2;
  if (node.incoming >= places) return Cause::kBusy;
  if (part.topic->rules->tiered && node.incoming_tiered >= places / 2) return Cause::kTierBusy;
  return Cause::kNone;
}

struct Wording {
  const char* why;
  const char* fix;
};

// {0} is the partition, {1} its holder, {2} the target, {3} the holder's rack and {4} the limit.
const char* goal_text(Reason goal) {
  if (goal == Reason::kDead) return "{0} has a dead replica on broker {1}";
  if (goal == Reason::kRack) return "{0} could be spread over more racks or regions";
  if (goal == Reason::kDisk) return "a disk of broker {1} is over {4} % full";
  return "replicas are not evened out";
}

Wording cause_text(Reason goal, Cause cause) {
  const char* const no_place =
      goal == Reason::kDisk
          ? "add disk space or a broker{3}, shorten retention, or raise moldau.balance.disk.percent"
          : "repair broker {1} or its disk, or add a broker{3}";
  switch (cause) {
    case Cause::kOutage:
      return {"nothing moves while half or more of the brokers with replicas are down",
              "start them, or for each that is gone run: moldau cluster remove NODE --execute"};
    case Cause::kUncleanCancel:
      return {"cancelling the move of {0} to that broker could lose records",
              "start the other brokers of that partition, or run: moldau cluster drain {1}"};
    case Cause::kNoReplica:
      return {
          "its replicas are too small to make up for that",
          "delete other files from that disk, enlarge it, or raise moldau.balance.disk.percent"};
    case Cause::kExcluded:
      return {"the topic of {0} is left out of balancing",
              "move it by hand, or take it out of moldau.balance.exclude.topics"};
    case Cause::kLacksRecords:
      return {
          "damage has taken records from {0}, and a replica that is down may have the last copy",
          "start its brokers; to give those records up, run: moldau cluster drain {1} --execute"};
    case Cause::kNoBroker:
      return {"every broker that may hold {0} has a replica of it", no_place};
    case Cause::kTargetDead:
      return {
          "broker {2}, which could take a replica, is dead",
          "start it, or add a broker in its place and run: moldau cluster remove {2} --execute"};
    case Cause::kSpread:
      return {"a move would crowd {0} into other racks or regions", no_place};
    case Cause::kCordoned:
      return {"broker {2}, which could take a replica, is excluded or has no open directory",
              "add a broker, or end a cordon: moldau config unset broker {2} cordoned.log.dirs"};
    case Cause::kFull:
      return {
          "{0} would bring a disk of broker {2} near or over the limit of {4} %",
          "add a broker or disk space, shorten retention, or raise moldau.balance.disk.percent"};
    case Cause::kCannotCommit:
      return {"{0} has no leader or too few replicas in sync to be copied safely",
              "start its brokers; if its leader has every record, this copies from it: moldau "
              "cluster drain {1} --execute"};
    case Cause::kDown:
      return {"broker {2} is down", "start broker {2}"};
    case Cause::kMoving:
      return {"other moves must end first", "follow them: moldau cluster moves"};
    case Cause::kTierBusy:
    case Cause::kBusy:
      return {"broker {2} has just started, is copying, or has yet to report its disks",
              "wait for a later round"};
    case Cause::kNone:
      break;
  }
  UNREACHABLE();
}

}  // namespace

Cause check_source(const Draft& draft, const Part& part, Reason goal) {
  const PlacedPartition& given = *part.given;
  if (part.topic->rules->excluded) return Cause::kExcluded;
  if (given.leader == base::kNoBroker) return Cause::kCannotCommit;
  if (draft.settings().automatic) {
    if (given.lacks_records) return Cause::kLacksRecords;
    if (!given.can_commit) return Cause::kCannotCommit;
    if (goal > Reason::kDisk && given.isr.size() < given.replicas.size()) return Cause::kMoving;
  }
  return given.moving() ? Cause::kMoving : Cause::kNone;
}

Cause check_replace(const Draft& draft, const Part& part, Seat from, Seat to, Reason goal) {
  if (holds(part.seats, to) || draft.is_barred(part, to)) return Cause::kNoBroker;
  Crowd before = draft.crowd(part, part.seats, from, from);
  const Crowd after = draft.crowd(part, part.seats, to, from);
  // Nobody knows the region of an unregistered broker, so any region may replace it.
  if (draft.node(from).rack == 0 && draft.is_dead(part, from)) before.region = after.region;
  const bool rackless = draft.node(to).rack == 0;
  if (goal == Reason::kRack && (rackless || after >= before)) return Cause::kNoBroker;
  if (after > before) return Cause::kSpread;
  if (draft.node(from).rack != 0 && weakens(draft, part, from, to, after == before)) {
    return goal == Reason::kRack ? Cause::kNoBroker : Cause::kSpread;
  }
  if (narrows_isr(draft, part, from, to)) return Cause::kSpread;
  if (draft.settings().automatic && rackless && draft.node(from).rack != 0 && before.rack == 0) {
    return Cause::kSpread;
  }
  // A replica that this plan took away would not be copied back, but stay in its directory.
  if (part.changed && (holds(part.given->dead, draft.id(to)) || draft.is_on_full_disk(part, to))) {
    return Cause::kNoBroker;
  }
  return check_target(draft, part, draft.node(to), goal);
}

Cause check_add(const Draft& draft, const Part& part, Seat to) {
  if (holds(part.seats, to) || draft.is_barred(part, to)) return Cause::kNoBroker;
  // A rule on racks asks for more of them with each replica, and commits would stop without those.
  Seats next = part.seats;
  next.push_back(to);
  const int shortfall = draft.shortfall(part, next);
  if (shortfall > 0 && shortfall == draft.shortfall(part, part.seats)) return Cause::kSpread;
  return check_target(draft, part, draft.node(to), Reason::kFactor);
}

bool may_reorder(const Draft& draft, const Part& part) {
  return part.changed || !draft.settings().one_round || draft.reorders() < kReordersMax;
}

void Obstacles::note(Reason goal, Hindrance hindrance, const Part* part, Seat holder) {
  const Example first{.part = part, .holder = holder, .target = hindrance.target};
  ++noted_.try_emplace({goal, hindrance.cause}, first).first->second.cases;
}

void Obstacles::forget(Reason goal) {
  std::erase_if(noted_, [goal](const auto& entry) { return entry.first.first == goal; });
}

std::vector<Obstacle> Obstacles::list(const Draft& draft) const {
  std::vector<Obstacle> obstacles;
  for (const auto& [key, example] : noted_) {
    const auto [goal, cause] = key;
    const PlacementBroker& holder = *draft.node(example.holder).given;
    const auto filled = [&](const std::string& text) {
      return fmt::format(
          fmt::runtime(text), example.part == nullptr ? "" : example.part->given->id.to_string(),
          holder.id.value(), example.target == kNoSeat ? -1 : draft.id(example.target).value(),
          holder.rack.empty() ? "" : " in rack " + holder.rack, draft.settings().disk_percent);
    };
    std::string what = goal_text(goal);
    if (goal <= Reason::kDisk && example.cases > 1) {
      what += fmt::format(" (one of {} such cases)", example.cases);
    }
    what += goal == Reason::kReplicas ? ", because " : ", but ";
    const Wording wording = cause_text(goal, cause);
    obstacles.push_back({.goal = goal,
                         .passes = cause >= Cause::kDown,
                         .what = filled(what + wording.why),
                         .fix = filled(wording.fix)});
  }
  return obstacles;
}

}  // namespace moldau::balance
