#include "sim/commits/search.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <unordered_set>
#include <utility>

#include "replication/commit_terms.h"
#include "sim/commits/decisions.h"

namespace moldau::sim::commits {
namespace {

using base::BrokerId;
using base::Offset;

constexpr std::size_t kBrokers = kRacks.size();

BrokerId id_of(std::size_t broker) { return BrokerId(static_cast<std::int32_t>(broker)); }

// A broker that believes that it leads. The other members tell apart what `core` keeps private.
struct Leader {
  replica::Replica core;
  base::Instant now{};
  const Metadata* registered = nullptr;
  const Metadata* newest = nullptr;  // that it had when it took the registration
  std::int32_t replicas_min = 0;
  std::array<char, kBrokers> fetched{};  // each follower's last broker epoch and offset
  const Request* pending = nullptr;
  std::uint64_t change_id = 0;
};

struct Node {
  std::string log;  // a letter for each record
  base::LeaderEpoch epoch{0};
  std::shared_ptr<const Leader> leader;
  std::vector<const Metadata*> unread;  // from where it becomes a leader
  const Request* request = nullptr;     // on its way
  const Decided* response = nullptr;    // on its way
};

struct World {
  const Metadata* metadata = nullptr;
  std::array<Node, kBrokers> nodes;
  std::string committed;
  bool under_rule = false;  // a record was committed under the present minimum
  int events = 0;
  int records = 0;
};

// Two of a million states share a fingerprint with a chance of 1 in 30 million.
class Fingerprint {
 public:
  void add(std::int64_t number) {
    value_ = (value_ ^ static_cast<std::uint64_t>(number)) * 0x9e3779b97f4a7c15U;
    value_ ^= value_ >> 29;
  }
  void add(const void* address) { add(std::bit_cast<std::int64_t>(address)); }
  void add(BrokerId id) { add(id.value()); }
  void add_all(const auto& items) {
    add(std::ssize(items));
    for (const auto& item : items) add(item);
  }
  [[nodiscard]] std::uint64_t value() const { return value_; }

 private:
  std::uint64_t value_ = 1;
};

std::uint64_t fingerprint_of(const World& world) {
  Fingerprint print;
  const auto add = [&print](auto... values) { (print.add(values), ...); };
  add(world.metadata, world.under_rule, world.events, world.records);
  print.add_all(world.committed);
  for (const Node& node : world.nodes) {
    add(node.epoch.value(), node.request, node.response, node.leader != nullptr);
    print.add_all(node.log);
    print.add_all(node.unread);
    if (node.leader == nullptr) continue;
    const Leader& leader = *node.leader;
    add(leader.registered, leader.newest, leader.replicas_min, leader.pending,
        leader.core.partition_epoch().value(), leader.core.high_watermark().value(),
        leader.core.epoch_start().value());
    print.add_all(leader.fetched);
    print.add_all(leader.core.isr());
  }
  return print.value();
}

// It counts racks by itself, so that it also checks the predicate.
std::string violation_in(const World& world) {
  if (world.committed.empty()) return {};
  const metadata::Partition& now = world.metadata->partition();
  std::set<std::string_view> racks;
  std::set<std::string_view> regions;
  for (std::size_t broker = 0; broker < kBrokers; ++broker) {
    if (!now.isr.contains(id_of(broker)) && !now.eligible_leader_replicas.contains(id_of(broker)))
      continue;
    if (!world.nodes[broker].log.starts_with(world.committed)) return "a candidate lacks a record";
    racks.insert(kRacks[broker]);
    regions.insert(kRacks[broker].substr(0, 2));
  }
  const metadata::Minimum& rule = world.metadata->minimum;
  const bool too_few = std::ssize(racks) < rule.racks || std::ssize(regions) < rule.regions;
  return world.under_rule && too_few ? "the candidates are in too few racks" : "";
}

void publish(World& world, const Metadata* next) {
  if (next == world.metadata) return;
  if (world.metadata != nullptr && next->changes != world.metadata->changes)
    world.under_rule = false;
  world.metadata = next;
  for (std::size_t broker = 0; broker < kBrokers; ++broker) {
    Node& node = world.nodes[broker];
    if (node.leader != nullptr || !node.unread.empty() ||
        next->partition().leader == id_of(broker)) {
      node.unread.push_back(next);
    }
  }
}

class Search {
 public:
  explicit Search(const Bounds& bounds) : bounds_(bounds), decisions_(bounds) {}

  Found run() {
    World first;
    publish(first, decisions_.first());
    const auto leader = static_cast<std::size_t>(first.metadata->partition().leader.value());
    attempt(first, "begin with leader", leader, [&](World& next) { read(next, leader, false); });
    for (; !queue_.empty() && found_.violation.empty(); queue_.pop_front(), ++current_) {
      const World& world = queue_.front();
      for (std::size_t broker = 0; broker < kBrokers; ++broker) {
        try_messages(world, broker);
        if (world.nodes[broker].leader != nullptr) try_leading(world, broker);
      }
      if (world.events < bounds_.events) try_events(world);
    }
    found_.states = steps_.size();
    return found_;
  }

 private:
  struct Step {
    std::size_t parent;
    const char* name;
    std::size_t argument;
    const Metadata* metadata;
  };

  void attempt(const World& world, const char* name, std::size_t argument, const auto& change) {
    if (!found_.violation.empty()) return;
    World next = world;
    change(next);
    if (!seen_.insert(fingerprint_of(next)).second && found_.violation.empty()) return;
    steps_.push_back({current_, name, argument, next.metadata});
    if (found_.violation.empty()) found_.violation = violation_in(next);
    queue_.push_back(std::move(next));
    if (found_.violation.empty()) return;
    for (std::size_t at = steps_.size() - 1; at != 0; at = steps_[at].parent) {
      const Step& step = steps_[at];
      found_.trace.insert(
          0, step.name + (" " + std::to_string(step.argument)) + ": " + step.metadata->text + "\n");
    }
  }

  // States share a leader until one of them changes it.
  static Leader& edit(Node& node) {
    auto copy = std::make_shared<Leader>(*node.leader);
    node.leader = copy;
    return *copy;
  }

  // More than the lag time passes between any two steps, so a leader waits only for whom it must.
  void step(World& world, Leader& leader, const auto& input) {
    const std::vector<BrokerId> isr = leader.core.isr();
    leader.now = leader.now + std::chrono::minutes(1);
    replica::Output out = leader.core.step(input, leader.now);
    const BrokerId self = leader.core.leader();
    Node& node = world.nodes[static_cast<std::size_t>(self.value())];
    for (const BrokerId id : isr) {
      if (std::ranges::count(leader.core.isr(), id) == 0)
        leader.fetched[static_cast<std::size_t>(id.value())] = 0;
    }
    if (leader.pending != nullptr &&
        leader.pending->change.partition_epoch < leader.core.partition_epoch()) {
      leader.pending = nullptr;
      node.response = nullptr;
    }
    if (out.alter_partition) {
      replica::AlterPartition& change = *out.alter_partition;
      std::ranges::find(change.new_isr, self, &replica::IsrMember::id)->epoch =
          leader.registered->image.broker(self)->epoch;
      leader.change_id = std::exchange(change.change_id, 0);
      node.request = leader.pending = decisions_.shared({self, change});
    }
    const std::string committed =
        node.log.substr(0, static_cast<std::size_t>(leader.core.high_watermark().value()));
    if (world.committed.starts_with(committed)) return;
    if (!committed.starts_with(world.committed)) found_.violation = "an offset is committed twice";
    world.committed = committed;
    world.under_rule |= leader.registered->changes == world.metadata->changes;
    ++found_.commits;
  }

  // As Partition::set_registration(). With `ahead`, the broker's image is the controller's already.
  void read(World& world, std::size_t broker, bool ahead) {
    Node& node = world.nodes[broker];
    const Metadata* next = node.unread.front();
    const Metadata* newest = ahead ? world.metadata : next;
    node.unread.erase(node.unread.begin());
    const metadata::Partition& partition = next->partition();
    if (partition.leader != id_of(broker)) {
      node.leader = nullptr;
      node.response = nullptr;
      node.epoch = partition.leader_epoch;
      while (!node.unread.empty() && node.unread.front()->partition().leader != id_of(broker)) {
        node.unread.erase(node.unread.begin());
      }
      return;
    }
    if (moldau::broker::epoch_has_ended(newest->image, next->id, partition.leader_epoch)) return;
    node.epoch = partition.leader_epoch;
    if (node.leader == nullptr) {
      const Offset end(std::ssize(node.log));
      node.leader = std::make_shared<Leader>(
          Leader{.core = {{.self = id_of(broker)}, {.log_end = end, .durable_end = end}}});
    }
    Leader& leader = edit(node);
    if (partition.partition_epoch < leader.core.partition_epoch()) return;
    leader.registered = next;
    leader.newest = newest;
    leader.replicas_min = newest->minimum.replicas;
    const metadata::Minimum minimum = metadata::minimum_of(newest->image, "t", leader.replicas_min);
    step(world, leader,
         moldau::broker::registration_for_core(newest->image, next->id, partition, minimum,
                                               id_of(broker)));
    replica::BrokersChanged brokers;
    for (const auto& [id, other] : newest->image.brokers()) {
      brokers.brokers.push_back({.id = id, .epoch = other.epoch, .alive = other.active()});
      if (!partition.replicas.contains(id))
        leader.fetched[static_cast<std::size_t>(id.value())] = 0;
    }
    step(world, leader, brokers);
  }

  void fetch(World& world, std::size_t broker, std::size_t follower) {
    Node& node = world.nodes[broker];
    const base::BrokerEpoch epoch = world.metadata->image.broker(id_of(follower))->epoch;
    const Offset end(std::ssize(node.log));
    world.nodes[follower].log = node.log;
    world.nodes[follower].epoch = node.epoch;
    Leader& leader = edit(node);
    leader.fetched[follower] = static_cast<char>((epoch.value() * 8) + end.value());
    step(world, leader, replica::FollowerFetched{id_of(follower), epoch, end, Offset(0), end});
  }

  void try_messages(const World& world, std::size_t broker) {
    const Node& node = world.nodes[broker];
    if (!node.unread.empty()) {
      attempt(world, "metadata reaches", broker, [&](World& next) { read(next, broker, false); });
    }
    // A newer image makes a difference only with another minimum.
    if (node.unread.size() > 1 && node.unread.front()->changes != world.metadata->changes) {
      attempt(world, "outdated metadata reaches", broker,
              [&](World& next) { read(next, broker, true); });
    }
    if (node.request != nullptr) {
      attempt(world, "AlterPartition arrives from", broker, [&](World& next) {
        const Decided* decided = decisions_.after(world.metadata, node.request);
        next.nodes[broker].request = nullptr;
        if (node.leader != nullptr && node.leader->pending == node.request)
          next.nodes[broker].response = decided;
        publish(next, decided->next);
      });
    }
    if (node.response == nullptr) return;
    attempt(world, "the response reaches", broker, [&](World& next) {
      next.nodes[broker].response = nullptr;
      Leader& leader = edit(next.nodes[broker]);
      replica::AlterPartitionAnswer response = node.response->response;
      response.change_id = leader.change_id;
      if (response.error == wire::ErrorCode::kIneligibleReplica) leader.pending = nullptr;
      step(next, leader, response);
    });
  }

  void try_leading(const World& world, std::size_t broker) {
    const Node& node = world.nodes[broker];
    const Metadata& newest = *world.metadata;
    // As Partition::set_config().
    if (newest.minimum.replicas != node.leader->replicas_min &&
        !moldau::broker::epoch_has_ended(newest.image, newest.id, node.epoch)) {
      attempt(world, "the setting alone reaches", broker, [&](World& next) {
        Leader& leader = edit(next.nodes[broker]);
        leader.replicas_min = newest.minimum.replicas;
        step(next, leader, replica::MinIsrChanged{leader.replicas_min});
      });
    }
    if (world.records < bounds_.records) {
      attempt(world, "append at", broker, [&](World& next) {
        next.nodes[broker].log += static_cast<char>('a' + next.records++);
        const Offset end(std::ssize(node.log) + 1);
        Leader& leader = edit(next.nodes[broker]);
        step(next, leader, replica::Appended{end});
        step(next, leader, replica::Synced{end});
      });
    }
    for (const BrokerId id : node.leader->core.followers()) {
      const auto follower = static_cast<std::size_t>(id.value());
      const Node& other = world.nodes[follower];
      const bool in_sync = std::ranges::count(node.leader->core.isr(), id) > 0;
      // It must have read the start of this epoch, and not its end.
      const bool follows =
          other.leader == nullptr && other.epoch <= node.epoch &&
          (other.unread.empty() || other.unread.front()->partition().leader_epoch > node.epoch);
      // A member's fetch of an empty log tells nobody anything.
      if (follows && !(in_sync && node.log.empty() && other.log.empty())) {
        attempt(world, "fetch by", follower, [&](World& next) { fetch(next, broker, follower); });
      }
      if (!in_sync || world.events == bounds_.events || node.leader->pending != nullptr) continue;
      attempt(world, "the leader gives up on", follower, [&](World& next) {
        ++next.events;
        step(next, edit(next.nodes[broker]), replica::FollowersSilent{.ids = {id}});
      });
    }
  }

  void try_events(const World& world) {
    const auto offer = [&](const char* name, Event event, std::size_t argument) {
      const Metadata* after = decisions_.after(world.metadata, event, static_cast<int>(argument));
      if (after == world.metadata) return;
      attempt(world, name, argument, [&](World& next) {
        ++next.events;
        if (event == Event::kRestart) {
          Node& node = next.nodes[argument];
          node = {
              .log = node.log, .epoch = after->partition().leader_epoch, .request = node.request};
        }
        publish(next, after);
      });
    };
    for (const BrokerId id : world.metadata->partition().replicas) {
      const auto broker = static_cast<std::size_t>(id.value());
      const bool fenced = world.metadata->image.broker(id)->fenced;
      offer(fenced ? "unfence" : "fence", fenced ? Event::kUnfence : Event::kFence, broker);
      offer("crash and restart", Event::kRestart, broker);
    }
    for (std::size_t i = 0; i < bounds_.targets.size(); ++i)
      offer("move to target", Event::kMove, i);
    for (std::size_t i = 0; i < bounds_.minimums.size(); ++i) offer("set minimum", Event::kSet, i);
    offer("cancel the move of partition", Event::kCancel, 0);
    offer("elect the preferred leader of partition", Event::kPrefer, 0);
  }

  Bounds bounds_;
  Decisions decisions_;
  std::unordered_set<std::uint64_t> seen_;
  std::deque<World> queue_;
  std::vector<Step> steps_;  // one for each state, in the order of the queue
  std::size_t current_ = 0;
  Found found_;
};

}  // namespace

Found search(const Bounds& bounds) { return Search(bounds).run(); }

}  // namespace moldau::sim::commits
