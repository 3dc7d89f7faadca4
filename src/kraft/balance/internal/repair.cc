// A rebalance as a whole, the growth of partitions, and the goals 1 to 3: dead replicas, shared
// racks and full disks.
#include <set>
#include <tuple>

#include "balance/internal/steps.h"

namespace moldau::balance {
namespace {

class Repair {
 public:
  explicit Repair(Draft& draft) : draft_(draft) {
    std::set<std::size_t> racks{0};
    int holders = 0;
    int down = 0;
    // A broker whose last replicas are leaving still has them.
    std::set<base::BrokerId> leaving;
    for (const Part& part : draft.parts()) {
      leaving.insert(part.given->removing.begin(), part.given->removing.end());
    }
    for (Seat seat = 0; seat < draft.nodes().size(); ++seat) {
      const Node& node = draft.node(seat);
      if (racks.insert(node.rack).second) one_of_each_rack_.push_back(seat);
      if (node.total.replicas == 0 && !leaving.contains(node.given->id)) continue;
      ++holders;
      if (!node.given->down_for || !draft.settings().automatic) continue;
      ++down;
      if (!node.dead) restarting_ = seat;
    }
    outage_ = down > 0 && down * 2 >= holders;
  }

  Plan run() {
    std::vector<Part*> parts;
    for (Part& part : draft_.parts()) parts.push_back(&part);
    std::ranges::sort(parts, {},
                      [](Part* part) { return std::pair(part->given->isr.size(), part); });
    if (draft_.settings().automatic && !outage_) {
      for (const Part* part : parts) cancel_if_stuck(*part);
    }
    for (Part* part : parts) rebuild(*part);
    bool grown = false;
    for (Part* part : parts) grown = grow(*part) || grown;
    if (!grown && !draft_.settings().repairs_only) improve(parts);
    return {.moves = draft_.moves(), .cancels = cancels_, .obstacles = obstacles_.list(draft_)};
  }

 private:
  // The goals 2 to 5.
  void improve(const std::vector<Part*>& parts) {
    for (Part* part : parts) {
      while (spread(*part)) {
      }
    }
    relieve_disks();
    if (restarting_ != kNoSeat) {
      obstacles_.note(Reason::kReplicas, {Cause::kDown, restarting_}, nullptr, restarting_);
    } else if (!outage_) {
      even_out(draft_, obstacles_);
    }
  }

  void cancel_if_stuck(const Part& part) {
    const PlacedPartition& given = *part.given;
    if (part.topic->rules->excluded) return;
    const auto in_sync = [&](base::BrokerId id) { return holds(given.isr, id); };
    for (const base::BrokerId target : given.adding) {
      const Seat seat = draft_.seat(target);
      if (in_sync(target) || !holds(part.seats, seat)) continue;
      const bool dead = draft_.is_dead(part, seat);
      const bool full =
          !draft_.settings().repairs_only && reports(seat) && draft_.is_on_full_disk(part, seat);
      if (!dead && !full) continue;
      const Reason reason = dead ? Reason::kDead : Reason::kDisk;
      // While nothing commits, a new replica outside the ISR may be eligible to lead.
      const bool drops_no_copy = given.can_commit && std::ranges::none_of(given.adding, in_sync);
      const bool old_are_whole = std::ranges::all_of(given.replicas, [&](base::BrokerId id) {
        return in_sync(id) || holds(given.adding, id);
      });
      if (given.leader != base::kNoBroker && (drops_no_copy || old_are_whole)) {
        cancels_.push_back({.id = given.id, .target = target, .reason = reason});
      } else {
        obstacles_.note(reason, {Cause::kUncleanCancel}, &part, seat);
      }
      return;
    }
  }

  [[nodiscard]] bool reports(Seat seat) const {
    const PlacementBroker& broker = *draft_.node(seat).given;
    return broker.disks_current && !broker.down_for;
  }

  // Gives the replica to the best broker, or says what came nearest.
  Hindrance move(Part& part, Seat from, Reason goal) {
    const auto load = [&](Seat seat) {
      return std::tuple(draft_.crowd(part, part.seats, seat, from),
                        part.topic->share(seat).replicas, draft_.node(seat).total.replicas);
    };
    Hindrance best;
    for (Seat to = 0; to < draft_.nodes().size(); ++to) {
      const Cause cause = check_replace(draft_, part, from, to, goal);
      if (cause > best.cause || (cause == Cause::kNone && load(to) < load(best.target))) {
        best = {cause, to};
      }
    }
    // The partition has all the racks that the cluster can give it.
    if (goal == Reason::kRack && best.cause == Cause::kNoBroker) return best;
    const Cause source = outage_ ? Cause::kOutage : check_source(draft_, part, goal);
    if (source != Cause::kNone) return {source};
    if (best.cause == Cause::kNone) draft_.replace(part, from, best.target, goal);
    return best;
  }

  void rebuild(Part& part) {
    // A running move counts as done, but without a leader it cannot end.
    for (const base::BrokerId id : part.given->removing) {
      const Seat seat = draft_.seat(id);
      if (part.given->leader != base::kNoBroker || !draft_.is_dead(part, seat)) continue;
      obstacles_.note(Reason::kDead, {Cause::kCannotCommit}, &part, seat);
    }
    for (std::size_t i = 0; i < part.seats.size(); ++i) {
      const Seat seat = part.seats[i];
      if (!draft_.is_dead(part, seat) || draft_.node(seat).given->excluded) continue;
      const Hindrance met = move(part, seat, Reason::kDead);
      if (met.cause != Cause::kNone) obstacles_.note(Reason::kDead, met, &part, seat);
    }
  }

  // Adds the replicas that TopicRules::grows_to asks for. True after a step.
  bool grow(Part& part) {
    if (outage_ || part.changed) return false;
    while (part.seats.size() < part.topic->rules->grows_to &&
           check_source(draft_, part, Reason::kFactor) == Cause::kNone) {
      Seats takers;
      for (Seat to = 0; to < draft_.nodes().size(); ++to) {
        if (check_add(draft_, part, to) == Cause::kNone) takers.push_back(to);
      }
      if (takers.empty()) break;
      Seats next = part.seats;
      next.push_back(std::ranges::min(takers, {}, [&](Seat seat) {
        return std::tuple(draft_.crowd(part, part.seats, seat, kNoSeat),
                          part.topic->share(seat).replicas, draft_.node(seat).total.replicas);
      }));
      draft_.assign(part, std::move(next), Reason::kFactor);
    }
    return part.changed;
  }

  // True after a step.
  bool spread(Part& part) {
    if (part.topic->rules->excluded) return false;
    Seats crowded;
    for (const Seat from : part.seats) {
      const Crowd met = draft_.crowd(part, part.seats, from, from);
      if (met == Crowd() || draft_.node(from).given->excluded) continue;
      const auto emptier = [&](Seat to) { return draft_.crowd(part, part.seats, to, from) < met; };
      if (std::ranges::any_of(one_of_each_rack_, emptier)) crowded.push_back(from);
    }
    std::ranges::sort(crowded, std::greater(), [&](Seat seat) {
      const base::BrokerId id = draft_.id(seat);
      return std::tuple(draft_.crowd(part, part.seats, seat, seat), !holds(part.given->isr, id),
                        part.topic->share(seat).replicas, id != part.given->leader,
                        draft_.node(seat).total.replicas, seat);
    });
    Hindrance nearest;
    for (const Seat from : crowded) {
      const Hindrance met = move(part, from, Reason::kRack);
      if (met.cause == Cause::kNone) return true;
      if (met.cause == Cause::kNoBroker) continue;
      if (nearest.cause == Cause::kNoBroker || met.cause > nearest.cause) nearest = met;
    }
    if (nearest.cause != Cause::kNoBroker) {
      obstacles_.note(Reason::kRack, nearest, &part, crowded.front());
    }
    return false;
  }

  void relieve_disks() {
    for (Seat seat = 0; seat < draft_.nodes().size(); ++seat) {
      const Node& node = draft_.node(seat);
      if (node.given->down_for || node.given->excluded) continue;
      for (std::size_t disk = 0; disk < node.excess.size(); ++disk) {
        if (node.excess[disk] <= 0) continue;
        if (reports(seat)) {
          relieve(seat, disk);
        } else {
          obstacles_.note(Reason::kDisk, {Cause::kBusy, seat}, nullptr, seat);
        }
      }
    }
  }

  // Takes the smallest replica that suffices, or else the largest that fits.
  void relieve(Seat seat, std::size_t disk) {
    // Of equal sizes, followers come first.
    std::set<std::tuple<std::int64_t, bool, Part*>> untried;
    for (Part& part : draft_.parts()) {
      if (!holds(part.seats, seat) || part.given->bytes <= 0) continue;
      if (std::cmp_not_equal(draft_.disk_of(part, seat), disk)) continue;
      untried.emplace(part.given->bytes, part.given->leader == draft_.id(seat), &part);
    }
    Hindrance nearest{Cause::kNoReplica};
    const Part* example = nullptr;
    while (draft_.node(seat).excess[disk] > 0) {
      if (untried.empty()) return obstacles_.note(Reason::kDisk, nearest, example, seat);
      const std::int64_t largest = std::get<0>(*untried.rbegin());
      const std::int64_t wanted = std::min(draft_.node(seat).excess[disk], largest);
      const auto next = untried.lower_bound({wanted, false, draft_.parts().data()});
      Part& part = *std::get<Part*>(*next);
      untried.erase(next);
      const Hindrance met = move(part, seat, Reason::kDisk);
      if (met.cause == Cause::kNone || (example != nullptr && met.cause <= nearest.cause)) continue;
      nearest = met;
      example = &part;
    }
  }

  Draft& draft_;
  Seats one_of_each_rack_;
  bool outage_ = false;
  Seat restarting_ = kNoSeat;  // a broker with replicas that is down but not dead
  std::vector<Cancel> cancels_;
  Obstacles obstacles_;
};

}  // namespace

Plan rebalance(Draft& draft) { return Repair(draft).run(); }

}  // namespace moldau::balance
