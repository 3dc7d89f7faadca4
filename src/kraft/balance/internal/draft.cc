#include "balance/internal/draft.h"

#include <map>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "metadata/rack_rules.h"

namespace moldau::balance {
namespace {

constexpr std::int64_t kUnlimitedBytes = std::numeric_limits<std::int64_t>::max() / 2;

std::vector<OpenDisk> open_disks_of(const PlacementBroker& broker, int percent) {
  std::vector<OpenDisk> open;
  for (int index = 0; const Disk& disk : broker.disks) {
    OpenDisk one{.index = index++, .room = kUnlimitedBytes, .spare = kUnlimitedBytes};
    if (disk.total_bytes > 0) {
      one.room = -disk.bytes_above(percent);
      one.spare = -disk.bytes_above_margin(percent);
    }
    if (!disk.cordoned) open.push_back(one);
  }
  const auto is_full = [](const OpenDisk& disk) { return disk.spare < 0; };
  if (broker.avoids_full_disks && !std::ranges::all_of(open, is_full)) std::erase_if(open, is_full);
  return open;
}

}  // namespace

// A broker puts each new replica into the directory with the fewest logs. The replicas arrive in
// any order, so every directory that one of them can reach must have room for all.
std::int64_t Node::room(Reason goal) const {
  std::int64_t least = kUnlimitedBytes;
  if (open_disks.empty()) return least;
  const int fewest = std::ranges::min(open_disks, {}, &OpenDisk::logs).logs;
  for (const OpenDisk& disk : open_disks) {
    if (disk.logs > fewest + incoming) continue;
    least = std::min(least, goal < Reason::kDisk ? disk.room : disk.spare);
  }
  return least - incoming_bytes;
}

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
    count_logs(parts_.back());
  }
}

void Draft::add_nodes(const Placement& placement) {
  std::map<std::string, std::size_t> numbers{{"", 0}};
  const auto number = [&numbers](std::string_view name) {
    return numbers.try_emplace(std::string(name), numbers.size()).first->second;
  };
  const int limit = settings_.disk_percent;
  for (const PlacementBroker& broker : placement.brokers) {
    Node node{.given = &broker,
              .rack = number(broker.rack),
              .region = number(metadata::region_of(broker.rack)),
              .dead = broker.down_for >= settings_.dead_after,
              .takes = broker.available && !broker.excluded && !broker.down_for,
              .open_disks = open_disks_of(broker, limit)};
    for (const Disk& disk : broker.disks) node.excess.push_back(disk.bytes_above(limit));
    nodes_.push_back(std::move(node));
    racks_[broker.id] = broker.rack;
  }
  has_regions_ = metadata::has_regions(racks_);
  std::ranges::sort(nodes_, {}, [](const Node& node) { return node.given->id; });
}

TopicDraft* Draft::add_topic(const Placement& placement, const base::TopicName& name) {
  const auto rules = placement.topics.find(name);
  TopicDraft& topic = topics_.emplace_back();
  topic.rules = rules == placement.topics.end() ? &no_rules_ : &rules->second;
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
    // It shares no site. But it adds none to a commit either, like a replica that shares one.
    met = {.region = 1, .rack = part.topic->has_rule() ? 1 : 0};
  } else {
    for (const Seat other : seats) {
      if (other == leaving) continue;
      if (nodes_[other].region == own.region) ++met.region;
      if (nodes_[other].rack == own.rack) ++met.rack;
    }
  }
  if (!has_regions_) met.region = 0;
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

bool Draft::lowers_verdict(const Part& part, const Seats& next) const {
  const TopicRules& rules = *part.topic->rules;
  const metadata::Minimum minimum{rules.min_replicas, rules.min_racks, rules.min_regions};
  const BrokerIds before = ids(part.seats);
  const BrokerIds after = ids(next);
  const auto lowers = [&](metadata::SiteKind kind) {
    const metadata::RackLoss loss(kind, racks_);
    return loss.of_partition(before, before, minimum).none() &&
           !loss.of_partition(after, after, minimum).none();
  };
  return lowers(metadata::SiteKind::kRack) || (has_regions_ && lowers(metadata::SiteKind::kRegion));
}

void Draft::count_logs(const Part& part) {
  for (const base::BrokerId broker : part.given->replicas) {
    const Seat holder = seat(broker);
    std::vector<OpenDisk>& open = nodes_[holder].open_disks;
    if (open.size() < 2 || holds(part.given->adding, broker)) continue;
    const auto disk = std::ranges::find(open, disk_of(part, holder), &OpenDisk::index);
    if (disk != open.end()) ++disk->logs;
  }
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
    node.bytes += sign * given.bytes;
    const bool copying = holds(given.adding, id(seat));
    if (!copying && holds(given.replicas, id(seat))) continue;
    const std::int64_t bytes =
        given.bytes - (copying ? std::min(given.bytes_copied, given.bytes) : 0);
    node.incoming += sign;
    if (part.topic->rules->tiered) node.incoming_tiered += sign;
    node.incoming_bytes += sign * bytes;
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
