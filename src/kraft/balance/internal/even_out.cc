// Goals 4 and 5 of a rebalance: even counts of replicas and of preferred leaders. A step from a
// broker to one with at least two fewer lowers the sum of squares.
#include <cmath>
#include <tuple>

#include "balance/internal/steps.h"

namespace moldau::balance {
namespace {

constexpr int kTotalTolerancePercent = 10;

class Evener {
 public:
  Evener(Draft& draft, Obstacles& obstacles, Reason goal)
      : draft_(draft),
        obstacles_(obstacles),
        goal_(goal),
        counted_(goal == Reason::kLeaders ? &Share::leaders : &Share::replicas),
        sources_(draft.nodes().size()) {}

  // Topic by topic first: otherwise a new broker would get only the partitions of idle topics. A
  // step for the total can make room for another within a topic, hence the repetition. Returns
  // false when a step waits for a later round. Lesser steps then wait too, or it would undo them.
  bool run(const std::vector<Part*>& all) {
    for (;;) {
      obstacles_.forget(goal_);
      for (const TopicDraft& topic : draft_.topics()) {
        if (topic.parts.empty() || std::ranges::max(topic.shares, {}, counted_).*counted_ < 2)
          continue;
        while (pass(&topic, topic.parts)) {
        }
      }
      if (waits_ || !pass(nullptr, all)) return !waits_;
    }
  }

 private:
  struct Source {
    std::vector<Part*> parts;
    // For each target, how many of them were looked at. Without it a pass takes quadratic time.
    std::vector<std::size_t> cursors;
    // The same for each rack, so that its brokers do not each find out that it is taken.
    std::vector<std::size_t> rack_cursors;
  };

  [[nodiscard]] int total(Seat seat) const { return draft_.node(seat).total.*counted_; }
  [[nodiscard]] auto load(Seat seat) const { return std::tuple(counts_[seat], total(seat), seat); }

  // Evens out one topic, or the total. Each step goes from the fullest broker to the emptiest, so
  // that no broker gives away what it must get back. True after a step.
  bool pass(const TopicDraft* topic, const std::vector<Part*>& parts) {
    if (!count(topic)) return false;
    const Seats givers = list_sources(parts);
    bool moved = false;
    // Where a surplus can only pass from neighbour to neighbour, it takes many sweeps.
    while (sweep(givers)) moved = true;
    for (const Seat seat : givers) sources_[seat].parts.clear();
    return moved;
  }

  bool sweep(Seats givers) {
    bool moved = false;
    while (!givers.empty()) {
      const auto from = std::ranges::max_element(givers, {}, [&](Seat seat) { return load(seat); });
      if (give(*from)) {
        moved = true;
      } else {
        givers.erase(from);
      }
    }
    return moved;
  }

  // False when the counts are even.
  bool count(const TopicDraft* topic) {
    tolerant_ = topic == nullptr && draft_.settings().automatic;
    counts_.assign(sources_.size(), 0);
    if (topic != nullptr) {
      for (const Share& share : topic->shares) counts_[share.seat] = share.*counted_;
    }
    int sum = 0;
    int takers = 0;
    int most = 0;
    int fewest = std::numeric_limits<int>::max();
    for (Seat seat = 0; seat < counts_.size(); ++seat) {
      if (!draft_.node(seat).takes) continue;
      if (topic == nullptr) counts_[seat] = total(seat);
      sum += counts_[seat];
      ++takers;
      most = std::max(most, counts_[seat]);
      fewest = std::min(fewest, counts_[seat]);
    }
    mean_ = sum / std::max(takers, 1);
    return is_uneven(most, fewest);
  }

  [[nodiscard]] bool is_uneven(int more, int fewer) const {
    const std::int64_t gap = more - fewer;
    return gap >= 2 && (!tolerant_ || gap * 100 > std::int64_t{more} * kTotalTolerancePercent);
  }

  Seats list_sources(const std::vector<Part*>& parts) {
    Seats givers;
    const auto add = [&](Part* part, Seat seat) {
      if (!draft_.node(seat).takes || counts_[seat] < 2) return;
      Source& source = sources_[seat];
      if (source.parts.empty()) {
        givers.push_back(seat);
        source.cursors.assign(sources_.size(), 0);
        source.rack_cursors.clear();
      }
      source.parts.push_back(part);
    };
    // A new leader loses locks and loads state, so followers go first.
    std::vector<std::pair<Part*, Seat>> leaders;
    for (Part* part : parts) {
      for (const Seat seat : part->seats) {
        if (draft_.settings().automatic && draft_.id(seat) == part->given->leader) {
          leaders.emplace_back(part, seat);
        } else {
          add(part, seat);
        }
        if (goal_ == Reason::kLeaders) break;
      }
    }
    for (const auto& [part, seat] : leaders) add(part, seat);
    return givers;
  }

  bool give(Seat from) {
    Source& source = sources_[from];
    // Beside a broker that must wait, only those get a step that would have got one anyway.
    int ceiling = std::numeric_limits<int>::max();
    Seat best = kNoSeat;
    for (Seat to = 0; to < counts_.size(); ++to) {
      if (!draft_.node(to).takes || !is_uneven(counts_[from], counts_[to])) continue;
      if (best != kNoSeat && load(best) < load(to)) continue;
      const Cause cause = seek(from, to);
      if (cause == Cause::kNone) best = to;
      if (cause == Cause::kBusy || cause == Cause::kTierBusy) {
        ceiling = std::min(ceiling, std::max(counts_[to], mean_ - 1));
        waits_ = waits_ || cause == Cause::kBusy;
      }
    }
    if (best == kNoSeat || counts_[best] > ceiling) return false;
    Part& part = *source.parts[source.cursors[best]];
    if (goal_ == Reason::kReplicas) {
      draft_.replace(part, from, best, goal_);
    } else {
      Seats next = part.seats;
      std::iter_swap(next.begin(), std::ranges::find(next, best));
      draft_.assign(part, std::move(next), goal_);
    }
    --counts_[from];
    ++counts_[best];
    return true;
  }

  // Advances the cursor of this pair to a partition that can make the step.
  Cause seek(Seat from, Seat to) {
    Source& source = sources_[from];
    Cause nearest = Cause::kNoBroker;
    const Part* example = nullptr;
    std::size_t& at = source.cursors[to];
    if (goal_ == Reason::kReplicas) at = std::max(at, seek_rack(from, to));
    for (; at < source.parts.size(); ++at) {
      const Cause cause = check(*source.parts[at], from, to);
      if (cause >= Cause::kBusy) return cause;
      if (cause <= nearest) continue;
      nearest = cause;
      example = source.parts[at];
    }
    if (nearest == Cause::kFull) obstacles_.note(goal_, {nearest, to}, example, from);
    return nearest;
  }

  std::size_t seek_rack(Seat from, Seat to) {
    Source& source = sources_[from];
    const std::size_t rack = draft_.node(to).rack;
    if (source.rack_cursors.size() <= rack) source.rack_cursors.resize(rack + 1);
    std::size_t& at = source.rack_cursors[rack];
    for (; at < source.parts.size(); ++at) {
      const Part& part = *source.parts[at];
      if (draft_.crowd(part, part.seats, to, from) <= draft_.crowd(part, part.seats, from, from))
        break;
    }
    return at;
  }

  [[nodiscard]] Cause check(const Part& part, Seat from, Seat to) const {
    const TopicDraft& topic = *part.topic;
    Cause cause = Cause::kNoBroker;
    if (goal_ == Reason::kReplicas) {
      if (holds(part.seats, from)) cause = check_replace(draft_, part, from, to, goal_);
    } else if (part.seats.front() == from && holds(part.seats, to) &&
               topic.rank(to) == topic.rank(from)) {
      const bool settled = draft_.node(to).given->active_for >= draft_.settings().target_after;
      cause = settled && may_reorder(draft_, part) ? Cause::kNone : Cause::kBusy;
    }
    if (cause < Cause::kFull) return cause;
    // A step that evens out the total must not make a topic less even.
    return topic.share(from).*counted_ > topic.share(to).*counted_ ? cause : Cause::kNoBroker;
  }

  Draft& draft_;
  Obstacles& obstacles_;
  Reason goal_;
  int Share::* counted_;
  bool waits_ = false;
  // Of the current pass.
  std::vector<Source> sources_;
  std::vector<int> counts_;
  int mean_ = 0;
  bool tolerant_ = false;
};

// Replicas of the mean size even out the bytes together with the counts.
void sort_by_usual_size(std::vector<Part*>& parts) {
  if (parts.size() < 2) return;
  double mean = 0;
  for (const Part* part : parts) mean += static_cast<double>(part->given->bytes);
  mean /= static_cast<double>(parts.size());
  std::vector<std::pair<double, Part*>> by_distance;
  by_distance.reserve(parts.size());
  for (Part* part : parts) {
    by_distance.emplace_back(std::abs(static_cast<double>(part->given->bytes) - mean), part);
  }
  std::ranges::sort(by_distance);
  std::ranges::transform(by_distance, parts.begin(), &std::pair<double, Part*>::second);
}

}  // namespace

void even_out(Draft& draft, Obstacles& obstacles) {
  std::vector<Part*> movable;
  for (Part& part : draft.parts()) {
    if (check_source(draft, part, Reason::kReplicas) != Cause::kNone) continue;
    movable.push_back(&part);
    part.topic->parts.push_back(&part);
  }
  sort_by_usual_size(movable);
  for (TopicDraft& topic : draft.topics()) sort_by_usual_size(topic.parts);
  const bool placed = Evener(draft, obstacles, Reason::kReplicas).run(movable);
  // A partition that is moving cannot be chosen, and the next best choice might have to be undone.
  const auto receives = [](const Node& node) { return node.incoming > 0; };
  if (placed && !(draft.settings().one_round && std::ranges::any_of(draft.nodes(), receives))) {
    even_bytes(draft, movable);
  }
  for (Part* part : movable) {
    if (may_reorder(draft, *part)) draft.sort_by_rank(*part);
  }
  if (placed) Evener(draft, obstacles, Reason::kLeaders).run(movable);
}

}  // namespace moldau::balance
