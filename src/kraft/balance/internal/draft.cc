#include "balance/internal/draft.h"

#include <map>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "metadata/rack_rules.h"

namespace moldau::balance {

Share TopicDraft::share(Seat seat) const {
  const auto found = std::ranges::lower_bound(shares, seat, {}, &Share::seat);
  return found != shares.end() && found->seat == seat ? *found : Share{.seat = seat};
}

Draft::Draft(const Placement& placement, const Settings& settings) : settings_(settings) {
  add_nodes(placement);
  parts_.reserve(placement.partitions.size());
  topics_.reserve(placement.partitions.size());
  std::map<std::string_view, TopicDraft*> by_name;
  for (const PlacedPartition& given : placement.partitions) {
    Seats seats;
    seats.reserve(given.replicas.size());
    for (const base::BrokerId broker : given.replicas) {
      if (!holds(given.removing, broker)) seats.push_back(seat(broker));
    }
    if (seats.empty()) continue;
    TopicDraft*& topic = by_name[given.id.topic.view()];
    if (topic == nullptr) topic = add_topic(placement, given.id.topic);
    parts_.push_back({.given = &given, .topic = topic, .seats = std::move(seats)});
    count(parts_.back(), 1);
  }
}

void Draft::add_nodes(const Placement& placement) {
  std::map<std::string, std::size_t> numbers{{"", 0}};
  const auto number = [&numbers](std::string_view name) {
    return numbers.try_emplace(std::string(name), numbers.size()).first->second;
  };
  // No disk gets above 100 %, so relief cannot undo a move there.
  const int limit = settings_.disk_percent;
  const int margin = limit == 100 ? limit : limit - kDiskMarginPercent;
  for (const PlacementBroker& broker : placement.brokers) {
    Node node{.given = &broker,
              .rack = number(broker.rack),
              .region = number(metadata::region_of(broker.rack)),
              .dead = broker.down_for >= settings_.dead_after,
              .takes = broker.available && !broker.excluded && !broker.down_for};
    for (const Disk& disk : broker.disks) {
      node.excess.push_back(disk.bytes_above(limit));
      if (disk.cordoned || disk.total_bytes <= 0) continue;
      node.room = std::min(node.room, -node.excess.back());
      node.spare = std::min(node.spare, -disk.bytes_above(margin));
    }
    nodes_.push_back(std::move(node));
  }
  std::ranges::sort(nodes_, {}, [](const Node& node) { return node.given->id; });
}

TopicDraft* Draft::add_topic(const Placement& placement, const base::TopicName& name) {
  const auto rules = placement.topics.find(name);
  TopicDraft& topic = topics_.emplace_back();
  topic.rules = rules == placement.topics.end() ? &no_rules_ : &rules->second;
  topic.by_region = settings_.regions || topic.rules->min_regions > 1;
  if (topic.rules->leader_racks.empty()) return &topic;
  // Most topics inherit the cluster's list.
  if (topics_.size() > 1) {
    const TopicDraft& previous = topics_[topics_.size() - 2];
    if (previous.rules->leader_racks == topic.rules->leader_racks) topic.ranks = previous.ranks;
  }
  for (Seat seat = topic.ranks.size(); seat < nodes_.size(); ++seat) {
    topic.ranks.push_back(
        metadata::leader_rank(topic.rules->leader_racks, nodes_[seat].given->rack));
  }
  return &topic;
}

Seat Draft::seat(base::BrokerId broker) const {
  const auto found =
      std::ranges::lower_bound(nodes_, broker, {}, [](const Node& node) { return node.given->id; });
  ASSERT(found != nodes_.end());
  ASSERT(found->given->id == broker);
  return static_cast<Seat>(found - nodes_.begin());
}

BrokerIds Draft::ids(const Seats& seats) const {
  BrokerIds brokers;
  brokers.reserve(seats.size());
  for (const Seat seat : seats) brokers.push_back(id(seat));
  return brokers;
}

bool Draft::is_barred(const Part& part, Seat seat) const {
  return part.topic->rules->barred.contains(id(seat));
}

bool Draft::is_dead(const Part& part, Seat seat) const {
  return nodes_[seat].dead || holds(part.given->dead, id(seat));
}

int Draft::disk_of(const Part& part, Seat seat) const {
  const PlacedPartition& given = *part.given;
  const auto replica = std::ranges::find(given.replicas, id(seat));
  if (replica == given.replicas.end()) return -1;
  const auto index = static_cast<std::size_t>(replica - given.replicas.begin());
  const int disk = given.disks.empty() ? 0 : given.disks[index];
  return disk < std::ssize(nodes_[seat].excess) ? disk : -1;
}

bool Draft::is_on_full_disk(const Part& part, Seat seat) const {
  const int disk = disk_of(part, seat);
  if (disk < 0) return false;
  const std::vector<Disk>& disks = nodes_[seat].given->disks;
  return disks[static_cast<std::size_t>(disk)].bytes_above(settings_.disk_percent) > 0;
}

Crowd Draft::crowd(const Part& part, const Seats& seats, Seat seat, Seat leaving) const {
  const Node& own = nodes_[seat];
  Crowd met;
  if (own.rack == 0) {
    // It shares no rack. But it adds none to a commit either, like a replica that shares one.
    if (part.topic->has_rule()) met = {.region = 1, .rack = 1};
  } else {
    for (const Seat other : seats) {
      if (other == leaving) continue;
      if (nodes_[other].region == own.region) ++met.region;
      if (nodes_[other].rack == own.rack) ++met.rack;
    }
  }
  if (!part.topic->by_region) met.region = 0;
  return met;
}

int Draft::shortfall(const Part& part, const Seats& seats) const {
  const auto lacking = [&](int needed, std::size_t Node::* site) {
    if (needed <= 1) return 0;
    for (auto one = seats.begin(); one != seats.end(); ++one) {
      const auto same = [&](Seat other) { return nodes_[other].*site == nodes_[*one].*site; };
      if (nodes_[*one].*site != 0 && std::none_of(seats.begin(), one, same)) --needed;
    }
    return std::max(needed, 0);
  };
  const TopicRules& rules = *part.topic->rules;
  return lacking(rules.min_racks, &Node::rack) + lacking(rules.min_regions, &Node::region);
}

void Draft::count(const Part& part, int sign) {
  const PlacedPartition& given = *part.given;
  std::vector<Share>& shares = part.topic->shares;
  for (const Seat seat : part.seats) {
    Node& node = nodes_[seat];
    auto in_topic = std::ranges::lower_bound(shares, seat, {}, &Share::seat);
    if (in_topic == shares.end() || in_topic->seat != seat) {
      in_topic = shares.insert(in_topic, {.seat = seat});
    }
    for (Share* share : {&node.total, &*in_topic}) {
      share->replicas += sign;
      if (seat == part.seats.front()) share->leaders += sign;
    }
    const bool copying = holds(given.adding, id(seat));
    if (!copying && holds(given.replicas, id(seat))) continue;
    const std::int64_t bytes =
        given.bytes - (copying ? std::min(given.bytes_copied, given.bytes) : 0);
    node.incoming += sign;
    if (part.topic->rules->tiered) node.incoming_tiered += sign;
    node.room -= sign * bytes;
    node.spare -= sign * bytes;
  }
  if (!part.changed && !given.moving()) return;
  for (const base::BrokerId broker : given.replicas) {
    const Seat holder = seat(broker);
    const int disk = disk_of(part, holder);
    if (disk < 0 || holds(part.seats, holder)) continue;
    nodes_[holder].excess[static_cast<std::size_t>(disk)] -= sign * given.bytes;
    nodes_[holder].leaving_bytes += sign * given.bytes;
  }
}

void Draft::assign(Part& part, Seats next, Reason reason) {
  ASSERT(!next.empty());
  count(part, -1);
  part.seats = std::move(next);
  if (!std::exchange(part.changed, true)) {
    part.reason = reason;
    if (reason == Reason::kLeaders) ++reorders_;
  }
  count(part, 1);
  if (watcher_) watcher_(part, reason);
}

void Draft::replace(Part& part, Seat from, Seat to, Reason reason) {
  ASSERT(holds(part.seats, from));
  ASSERT(!holds(part.seats, to));
  Seats next = part.seats;
  std::ranges::replace(next, from, to);
  assign(part, std::move(next), reason);
}

void Draft::sort_by_rank(Part& part) {
  const auto rank = [&part](Seat seat) { return part.topic->rank(seat); };
  if (std::ranges::is_sorted(part.seats, {}, rank)) return;
  Seats next;
  for (const Seat seat : part.seats) {
    next.insert(std::ranges::upper_bound(next, rank(seat), {}, rank), seat);
  }
  assign(part, std::move(next), Reason::kLeaders);
}

MovePlan Draft::moves() const {
  MovePlan plan;
  for (const Part& part : parts_) {
    if (!part.changed) continue;
    PartitionMove move{.id = part.given->id,
                       .from = part.given->target(),
                       .to = ids(part.seats),
                       .bytes = part.given->bytes,
                       .reason = part.reason};
    if (move.from != move.to) plan.push_back(std::move(move));
  }
  std::ranges::sort(plan, {}, &PartitionMove::id);
  return plan;
}

}  // namespace moldau::balance
