#include "balance/plan.h"

#include <algorithm>
#include <array>
#include <tuple>

#include <fmt/core.h>

#include "balance/internal/steps.h"
#include "base/result.h"
#include "metadata/reserved_topics.h"

namespace moldau::balance {
namespace {

using Checked = std::expected<void, std::string>;

Seats takers_of(const Draft& draft, const Part& part, const std::set<base::BrokerId>& leaving) {
  Seats takers;
  for (Seat seat = 0; seat < draft.nodes().size(); ++seat) {
    if (!draft.node(seat).takes || draft.is_barred(part, seat)) continue;
    if (!leaving.contains(draft.id(seat))) takers.push_back(seat);
  }
  return takers;
}

// The broker that best joins `staying`, or kNoSeat.
Seat best_taker(const Draft& draft, const Part& part, const Seats& staying, Seats takers) {
  std::erase_if(takers, [&](Seat seat) { return holds(part.seats, seat); });
  if (takers.empty()) return kNoSeat;
  Seats joined = staying;
  joined.push_back(kNoSeat);
  return std::ranges::min(takers, {}, [&](Seat seat) {
    joined.back() = seat;
    const Node& node = draft.node(seat);
    const bool lowers = draft.has_regions() && joined.size() == part.seats.size() &&
                        draft.lowers_verdict(part, joined);
    return std::tuple(draft.shortfall(part, joined), lowers,
                      draft.crowd(part, staying, seat, kNoSeat),
                      node.room(Reason::kDead) < part.given->bytes,
                      part.topic->share(seat).replicas, node.total.replicas);
  });
}

// False when the brokers are too few.
bool grow_to(Draft& draft, Part& part, std::size_t factor) {
  while (part.seats.size() < factor) {
    Seats next = part.seats;
    next.push_back(best_taker(draft, part, part.seats, takers_of(draft, part, {})));
    if (next.back() == kNoSeat) return false;
    draft.assign(part, std::move(next), Reason::kFactor);
  }
  return true;
}

void drop_one(Draft& draft, Part& part) {
  const auto without = [&part](Seat seat) {
    Seats rest = part.seats;
    std::erase(rest, seat);
    return rest;
  };
  const Seat dropped = std::ranges::max(part.seats, {}, [&](Seat seat) {
    const base::BrokerId id = draft.id(seat);
    return std::tuple(id != part.given->leader, -draft.shortfall(part, without(seat)),
                      !holds(part.given->isr, id), draft.crowd(part, part.seats, seat, seat),
                      part.topic->rank(seat), part.topic->share(seat).replicas,
                      draft.node(seat).total.replicas);
  });
  draft.assign(part, without(dropped), Reason::kFactor);
}

Checked check_leader(const PlacedPartition& partition) {
  if (partition.leader != base::kNoBroker) return {};
  return std::unexpected(fmt::format(
      "{} has no leader, so its replicas cannot be changed; start one of its brokers ({}) first",
      partition.id.to_string(), broker_list(partition.replicas)));
}

Checked check_rule(const Draft& draft, const Part& part, int shortfall_before, const char* fix) {
  if (draft.shortfall(part, part.seats) <= shortfall_before) return {};
  const TopicRules& rules = *part.topic->rules;
  std::set<std::size_t> regions;
  for (const Seat seat : part.seats) regions.insert(draft.node(seat).region);
  regions.erase(0);
  const bool of_regions = rules.min_regions > 1 && std::ssize(regions) < rules.min_regions;
  return std::unexpected(
      fmt::format("{0} needs replicas in {1} {2}, and on {3} they would be in fewer; {4}, or lower "
                  "moldau.min.insync.{2} of topic {5}",
                  part.given->id.to_string(), of_regions ? rules.min_regions : rules.min_racks,
                  of_regions ? "regions" : "racks", broker_list(draft.ids(part.seats)), fix,
                  part.given->id.topic.value()));
}

std::unexpected<std::string> too_few(const Part& part, const std::string& message) {
  const bool resident = !part.topic->rules->barred.empty();
  return std::unexpected(message + (resident ? " (within the topic's moldau.residency)" : ""));
}

// A broker that is down reports no disks, and so counts as not cordoned.
bool is_cordoned(const Placement& placement, base::BrokerId id) {
  const auto& disks = std::ranges::find(placement.brokers, id, &PlacementBroker::id)->disks;
  return !disks.empty() && std::ranges::all_of(disks, &Disk::cordoned);
}

std::string advice_to_cordon(base::BrokerId broker) {
  return fmt::format(
      "; that topic grows again unless you first run: moldau config set broker {} "
      "'cordoned.log.dirs=*'",
      broker.value());
}

}  // namespace

std::string_view to_string(Reason reason) {
  constexpr std::array kNames{"dead", "rack", "disk", "replicas", "leaders", "drain", "factor"};
  return kNames[std::to_underlying(reason)];
}

BrokerIds PartitionMove::added() const {
  BrokerIds ids = to;
  std::erase_if(ids, [this](base::BrokerId broker) { return holds(from, broker); });
  return ids;
}

Plan plan_rebalance(const Placement& placement, const Settings& settings) {
  Draft draft(placement, settings);
  return rebalance(draft);
}

std::expected<MovePlan, std::string> plan_drain(const Placement& placement,
                                                const std::set<base::BrokerId>& leaving,
                                                const Settings& settings) {
  Draft draft(placement, settings);
  const auto leaves = [&](Seat seat) { return leaving.contains(draft.id(seat)); };
  for (Part& part : draft.parts()) {
    if (std::ranges::none_of(part.seats, leaves)) continue;
    TRY(check_leader(*part.given));
    const Seats before = part.seats;
    const Seats takers = takers_of(draft, part, leaving);
    for (const Seat from : before) {
      if (!leaves(from)) continue;
      Seats staying = part.seats;
      std::erase_if(staying, leaves);
      const Seat to = best_taker(draft, part, staying, takers);
      if (to == kNoSeat) {
        const bool grows = metadata::reserved_row(part.given->id.topic.view()) != nullptr &&
                           !is_cordoned(placement, draft.id(from));
        return too_few(part, fmt::format("{} has its replicas on {}, and no other broker is up to "
                                         "take the one of broker {}; end a cordon if there is one, "
                                         "add a broker, or keep fewer replicas: moldau topic alter "
                                         "{} --replication-factor {}",
                                         part.given->id.to_string(), broker_list(draft.ids(before)),
                                         draft.id(from).value(), part.given->id.topic.value(),
                                         std::max<std::size_t>(takers.size(), 1)) +
                                 (grows ? advice_to_cordon(draft.id(from)) : ""));
      }
      draft.replace(part, from, to, Reason::kDrain);
    }
    TRY(check_rule(draft, part, draft.shortfall(part, before),
                   "add a broker in the rack of the one that leaves"));
    draft.sort_by_rank(part);
  }
  return draft.moves();
}

std::expected<MovePlan, std::string> plan_replication_factor(
    const Placement& placement, const std::set<base::TopicName>& topics, std::size_t factor,
    const Settings& settings) {
  if (factor == 0) return std::unexpected("a partition needs at least one replica");
  Draft draft(placement, settings);
  for (Part& part : draft.parts()) {
    if (!topics.contains(part.given->id.topic) || part.seats.size() == factor) continue;
    TRY(check_leader(*part.given));
    const int shortfall = draft.shortfall(part, part.seats);
    while (part.seats.size() > factor) drop_one(draft, part);
    if (!grow_to(draft, part, factor)) {
      return too_few(
          part,
          fmt::format("{0} replicas need {0} brokers, and the cluster has {1} that can take them",
                      factor, takers_of(draft, part, {}).size()));
    }
    TRY(check_rule(draft, part, shortfall, "keep more replicas"));
    draft.sort_by_rank(part);
  }
  return draft.moves();
}

std::expected<MovePlan, std::string> plan_at_least(const Placement& placement, std::size_t factor,
                                                   const Settings& settings) {
  const std::size_t brokers = placement.brokers.size();
  if (brokers < factor) {
    return std::unexpected(
        fmt::format("{0} replicas need {0} brokers, and the cluster has {1}; add brokers first",
                    factor, brokers));
  }
  Draft draft(placement, settings);
  for (Part& part : draft.parts()) {
    const std::size_t wanted = std::min(factor, brokers - part.topic->rules->barred.size());
    if (part.seats.size() >= wanted) continue;
    TRY(check_leader(*part.given));
    if (!grow_to(draft, part, wanted)) {
      return too_few(
          part,
          fmt::format("{} needs {} replicas, and only {} of the brokers can take one; start those "
                      "that are down, and end a cordon if there is one",
                      part.given->id.to_string(), wanted, takers_of(draft, part, {}).size()));
    }
    draft.sort_by_rank(part);
  }
  return draft.moves();
}

}  // namespace moldau::balance
