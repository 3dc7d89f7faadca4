#include "sim/scenario/groups.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "config/broker_config.h"
#include "sim/scenario/group_consumer.h"
#include "sim/scenario/group_ledger.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"
#include "sim/scenario/trial.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kGroupsStream = 0x67726F7570730000ULL;
constexpr std::size_t kGroups = 2;
// After the last fault: sessions end, members join, and all partitions are committed again.
constexpr base::Duration kStableLimit = std::chrono::minutes(2);
constexpr base::Duration kLookEvery = 20ms;
constexpr base::Duration kRebalanceLimit = 500ms;

config::Properties groups_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  const auto set = [&](std::string key, int value) {
    properties.set(std::move(key), std::to_string(value));
  };
  set("offsets.topic.num.partitions", one_of(rng, {1, 2, 5}));
  set("offsets.load.buffer.size", one_of(rng, {200, 5'242'880}));
  set("offsets.topic.compression.codec", one_of(rng, {0, 0, 0, 4}));
  set("group.min.session.timeout.ms", 100);
  set("group.initial.rebalance.delay.ms", one_of(rng, {0, 0, 100}));
  return properties;
}

struct ConsumerGroup {
  ConsumerGroup(std::string name, Problems& problems) : ledger(std::move(name), problems) {}

  GroupLedger ledger;
  std::vector<std::unique_ptr<GroupConsumer>> members;
  // A second process with the instance id of the first static member.
  std::unique_ptr<GroupConsumer> twin;
  base::Duration session{0};
};

class GroupsWorld {
 public:
  explicit GroupsWorld(const WorldOptions& options)
      : rng_(options.seed ^ kGroupsStream),
        trial_{options,
               {.broker = groups_config(rng_), .net = {.resets = rng_.chance(1, 3) ? 500U : 0U}},
               rng_.fork()},
        admin_(trial_.world().add_node({.name = "admin", .loops = 1})) {
    const auto partitions = static_cast<std::int32_t>(2 + rng_.below(4));
    for (std::int32_t i = 0; i < partitions; ++i) {
      partitions_.push_back(
          {.topic = base::TopicName("read"), .partition = base::PartitionIndex(i)});
    }
    for (std::size_t i = 0; i < kGroups; ++i) add_group("group" + std::to_string(i));
  }

  WorldReport run() {
    live();
    const std::uint64_t commits = taken();
    groups_.clear();
    return trial_.report(commits, crashes_);
  }

 private:
  void add_group(const std::string& name) {
    auto group = std::make_unique<ConsumerGroup>(name, trial_.problems());
    client::GroupMemberOptions member;
    member.group = base::GroupId(name);
    member.topics = {partitions_.front().topic};
    if (rng_.chance(1, 2)) member.rebalancing = client::Rebalancing::kCooperative;
    member.session_timeout = base::Milliseconds32(one_of(rng_, {600, 1'500}));
    member.rebalance_timeout = base::Milliseconds32(one_of(rng_, {200, 800}));
    member.heartbeat_interval = member.session_timeout / 5;
    group->session = member.session_timeout;
    const std::uint64_t count = 2 + rng_.below(2);
    for (std::uint64_t i = 0; i < count; ++i) {
      member.instance_id.reset();
      if (rng_.chance(1, 2)) member.instance_id = "static" + std::to_string(i);
      const std::string machine = name + "-" + std::to_string(i);
      group->members.push_back(consumer(*group, machine, member));
      if (member.instance_id && group->twin == nullptr) {
        group->twin = consumer(*group, machine + "-twin", member);
      }
    }
    groups_.push_back(std::move(group));
  }
  std::unique_ptr<GroupConsumer> consumer(ConsumerGroup& group, std::string machine,
                                          const client::GroupMemberOptions& member) {
    return std::make_unique<GroupConsumer>(
        trial_.servers(), group.ledger, trial_.problems(),
        GroupConsumerOptions{.machine = std::move(machine), .member = member}, rng_.fork());
  }

  void live() {
    trial_.start();
    if (!trial_.wait_until_serving()) return;
    if (!run_task(trial_.world(), admin_.loop(0), create_topic())) {
      return trial_.problems().add("the topic cannot be created");
    }
    trial_.begin_faults();
    if (!disturb() || !trial_.end_faults() || !become_stable()) return;
    if (!crash_broker() || !become_stable()) return;
    const auto enough = [this] { return taken() >= kCommitsMin; };
    if (!trial_.run_until(enough, kStableLimit, "the groups hardly commit")) return;
    for (const auto& group : groups_) group->members.front()->check(partitions_);
    if (trial_.servers().is_cluster()) trial_.watch().compare_logs();
  }

  [[nodiscard]] std::uint64_t taken() const {
    std::uint64_t commits = 0;
    for (const auto& group : groups_) commits += group->ledger.taken();
    return commits;
  }

  rt::Task<bool> create_topic() {
    client::ClusterOptions options;
    options.bootstrap = bootstrap_of(trial_.world());
    client::Cluster cluster(admin_.loop(0), options);
    client::Admin admin(cluster);
    const auto created = co_await admin.create_topics(
        {{.name = partitions_.front().topic,
          .partitions = static_cast<std::int32_t>(partitions_.size())}});
    co_await cluster.close();
    co_return created&& is_created(created->front());
  }

  // What happens to the broker is spread over what happens to the members.
  bool disturb() {
    const std::uint64_t events = 8 + rng_.below(8);
    std::uint64_t next_crash = rng_.below(events / 2);
    for (std::uint64_t i = 0; i < events; ++i) {
      start_some();
      if (!trial_.run_for(up_to(rng_, 300ms))) return false;
      if (i == next_crash) {
        if (!crash_broker()) return false;
        next_crash += 1 + rng_.below(events);
      } else {
        trouble(*groups_[rng_.below(groups_.size())]);
      }
    }
    return true;
  }

  // Most of those that are not there come back.
  void start_some() {
    for (const auto& group : groups_) {
      for (const auto& member : group->members) {
        if (!member->running() && rng_.chance(2, 3)) member->start();
      }
    }
  }

  void trouble(ConsumerGroup& group) {
    GroupConsumer& member = *group.members[rng_.below(group.members.size())];
    switch (rng_.below(5)) {
      case 0:
        member.crash(CrashKind::kRandom);
        break;
      case 1:
        member.leave();
        break;
      case 2:
        if (group.twin != nullptr) group.twin->start();
        break;
      default:
        // Longer than its session, or than the others wait for it when one of them leaves.
        if (member.running()) member.pause(group.session / 4 + up_to(rng_, 2 * group.session));
        if (rng_.chance(1, 2)) group.members[rng_.below(group.members.size())]->leave();
        break;
    }
  }

  bool crash_broker() {
    if (rng_.chance(2, 3)) {
      if (!trial_.run_for(kRebalanceLimit, [this] { return rebalances(); })) return false;
      if (rebalances()) trial_.mark("broker crash during a rebalance");
    }
    if (!trial_.run_for(up_to(rng_, 5ms))) return false;
    ++crashes_;
    return trial_.crash_and_restart(rng_.chance(2, 3) ? CrashKind::kPower : CrashKind::kProcess);
  }

  [[nodiscard]] bool rebalances() const {
    return std::ranges::any_of(groups_, [](const auto& group) {
      return std::ranges::any_of(group->members, [](const auto& member) {
        return member->running() && member->member().must_join();
      });
    });
  }

  bool become_stable() {
    std::vector<base::Offset> before;
    for (const auto& group : groups_) {
      for (const auto& partition : partitions_)
        before.push_back(group->ledger.committed(partition));
    }
    Simulation& world = trial_.world();
    const base::Instant end = world.now() + kStableLimit;
    while (world.now() < end) {
      for (const auto& group : groups_) {
        if (group->twin != nullptr) group->twin->crash(CrashKind::kProcess);
        for (const auto& member : group->members) member->start();
      }
      if (!trial_.run_for(kLookEvery)) return false;
      if (stable() && progressed(before)) return true;
    }
    trial_.problems().add("a group does not become stable, or makes no progress:" + members());
    return false;
  }

  // What stable() looks at, for whoever reads of a failure.
  [[nodiscard]] std::string members() const {
    std::string text;
    for (const auto& group : groups_) {
      for (const auto& one : group->members) {
        text += "\n    ";
        if (!one->running()) {
          text += "one is stopped";
          continue;
        }
        const client::GroupMember& member = one->member();
        text += member.member_id() + " of generation " + std::to_string(member.generation()) +
                ", " + std::to_string(member.partitions().size()) + " partitions" +
                (member.must_join() ? ", joins" : "");
      }
    }
    return text;
  }

  // Everybody is of one generation, and each partition has an owner.
  [[nodiscard]] bool stable() const {
    return std::ranges::all_of(groups_, [this](const auto& group) {
      std::size_t owned = 0;
      for (const auto& one : group->members) {
        if (!one->running()) return false;
        const client::GroupMember& member = one->member();
        const bool together = member.generation() == group->members.front()->member().generation();
        if (member.must_join() || !together) return false;
        owned += member.partitions().size();
      }
      return owned == partitions_.size();
    });
  }

  [[nodiscard]] bool progressed(const std::vector<base::Offset>& before) const {
    auto past = before.begin();
    for (const auto& group : groups_) {
      for (const auto& partition : partitions_) {
        if (group->ledger.committed(partition) <= *past++) return false;
      }
    }
    return true;
  }

  base::Rng rng_;
  Trial trial_;
  Node& admin_;
  std::vector<base::TopicPartition> partitions_;
  std::vector<std::unique_ptr<ConsumerGroup>> groups_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_groups(const WorldOptions& options) { return GroupsWorld(options).run(); }

}  // namespace moldau::sim
