// The world of the scenario consumer-protocol, and its script.
#include "sim/scenario/consumer_protocol.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/group_admin.h"
#include "sim/scenario/partition_owner.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"
#include "sim/scenario/trial.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kOwnersStream = 0x6F776E6572730000ULL;
constexpr base::Milliseconds32 kOwnerSession{1'500};
constexpr base::Duration kOwnersSettleLimit = std::chrono::minutes(2);

config::Properties owners_config(base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  const auto set = [&](std::string key, int value) {
    properties.set(std::move(key), std::to_string(value));
  };
  set("offsets.topic.num.partitions", one_of(rng, {1, 2}));
  set("offsets.load.buffer.size", one_of(rng, {200, 5'242'880}));
  set("group.min.session.timeout.ms", 100);
  set("group.initial.rebalance.delay.ms", 0);
  set("group.consumer.min.session.timeout.ms", 100);
  set("group.consumer.session.timeout.ms", kOwnerSession.count());
  set("group.consumer.min.heartbeat.interval.ms", 10);
  set("group.consumer.heartbeat.interval.ms", one_of(rng, {100, 300}));
  set("group.consumer.assignment.interval.ms", one_of(rng, {0, 400}));
  return properties;
}

struct OwnersGroup {
  OwnersGroup(const std::string& name, bool is_mixed, Problems& problems)
      : id(name), mixed(is_mixed), ledger(name, problems) {}

  base::GroupId id;
  bool mixed;
  OwnerLedger ledger;
  std::vector<std::unique_ptr<PartitionOwner>> members;
  std::string type;  // as it was last seen
};

class OwnersWorld {
 public:
  explicit OwnersWorld(const WorldOptions& options)
      : rng_(options.seed ^ kOwnersStream),
        trial_{options,
               {.broker = owners_config(rng_), .net = {.resets = rng_.chance(1, 3) ? 500U : 0U}},
               rng_.fork()},
        admin_(&trial_.world().add_node({.name = "admin", .loops = 1})),
        partitions_(static_cast<std::int32_t>(3 + rng_.below(5))) {
    add_group("modern", false);
    add_group("mixed", true);
  }

  WorldReport run() {
    live();
    const std::uint64_t commits = taken();
    groups_.clear();
    return trial_.report(commits, crashes_);
  }

 private:
  void add_group(const std::string& name, bool mixed) {
    auto group = std::make_unique<OwnersGroup>(name, mixed, trial_.problems());
    PartitionOwnerOptions options;
    options.member.group = group->id;
    options.member.topics = {topic_};
    if (rng_.chance(1, 2)) options.member.rebalancing = client::Rebalancing::kCooperative;
    options.member.session_timeout = kOwnerSession;
    options.member.rebalance_timeout = base::Milliseconds32(one_of(rng_, {600, 1'200}));
    options.member.heartbeat_interval = kOwnerSession / 8;
    if (rng_.chance(1, 3)) options.assignor = "range";
    const std::uint64_t count = 2 + rng_.below(2);
    for (std::uint64_t i = 0; i < count; ++i) {
      options.machine = name + "-" + std::to_string(i);
      options.member.instance_id.reset();
      if (rng_.chance(1, 3)) options.member.instance_id = options.machine;
      options.by_regex = rng_.chance(1, 3);
      group->members.push_back(std::make_unique<PartitionOwner>(
          trial_.world(), group->ledger, trial_.problems(), options, rng_.fork()));
    }
    groups_.push_back(std::move(group));
  }

  void live() {
    trial_.start();
    if (!trial_.wait_until_serving()) return;
    if (!run_task(trial_.world(), admin_->loop(0), create_topic())) {
      return trial_.problems().add("the topic cannot be created");
    }
    if (!settle()) return;
    trial_.begin_faults();
    if (!disturb()) return;
    heal_between(trial_.world(), trial_.servers().machines());
    if (!trial_.end_faults() || !settle() || !crash_servers() || !settle()) return;
    const auto enough = [this] { return taken() >= kOwnedCommitsMin; };
    if (!trial_.run_until(enough, kOwnersSettleLimit, "the groups hardly commit")) return;
    if (trial_.servers().is_cluster()) trial_.watch().compare_logs();
  }

  [[nodiscard]] std::uint64_t taken() const {
    std::uint64_t commits = 0;
    for (const auto& group : groups_) commits += group->ledger.taken();
    return commits;
  }

  rt::Task<bool> create_topic() {
    client::Cluster cluster(admin_->loop(0), patient_client(trial_.world(), "admin"));
    client::Admin admin(cluster);
    const auto created =
        co_await admin.create_topics({{.name = topic_, .partitions = partitions_}});
    co_await cluster.close();
    co_return created&& is_created(created->front());
  }

  bool disturb() {
    for (std::uint64_t left = 10 + rng_.below(10); left > 0; --left) {
      for (const auto& group : groups_) {
        for (const auto& member : group->members) {
          if (rng_.chance(2, 3)) member->start(group->mixed && rng_.chance(1, 2));
        }
      }
      if (!trial_.run_for(up_to(rng_, 600ms))) return false;
      trouble_member(*groups_[rng_.below(groups_.size())]);
      // While the group is getting over it.
      if (rng_.chance(1, 4) && (!trial_.run_for(up_to(rng_, 300ms)) || !trouble_servers())) {
        return false;
      }
    }
    return true;
  }

  void trouble_member(OwnersGroup& group) {
    PartitionOwner& member = *group.members[rng_.below(group.members.size())];
    if (!member.running()) return;
    switch (rng_.below(4)) {
      case 0:
        return member.crash();
      case 1:
        return member.pause(up_to(rng_, 2 * kOwnerSession));
      default:
        return member.leave();
    }
  }

  bool trouble_servers() {
    Servers& servers = trial_.servers();
    if (!servers.is_cluster() || rng_.chance(1, 3)) return crash_servers();
    const std::size_t server = rng_.below(servers.size());
    heal_between(trial_.world(), servers.machines());
    const base::Duration outage = up_to(rng_, 5s);
    if (rng_.chance(1, 3)) {
      if (servers.machine(server).alive()) servers.machine(server).pause(outage);
      return true;
    }
    trial_.mark("network partition");
    static_cast<void>(split(trial_.world(), servers.machines(), server, rng_));
    return trial_.run_for(outage);
  }

  bool crash_servers() {
    ++crashes_;
    heal_between(trial_.world(), trial_.servers().machines());
    return trial_.crash_and_restart(power_or_process(rng_));
  }

  bool settle() {
    std::vector<OwnerLedger::Moment> since;
    since.reserve(groups_.size());
    for (const auto& group : groups_) since.push_back(group->ledger.next_moment());
    const base::Instant end = trial_.world().now() + kOwnersSettleLimit;
    std::string missing;
    while (trial_.world().now() < end) {
      missing.clear();
      for (std::size_t i = 0; i < groups_.size(); ++i) {
        OwnersGroup& group = *groups_[i];
        for (const auto& member : group.members) member->start(group.mixed && rng_.chance(2, 3));
        missing += unsettled(group, since[i]);
      }
      if (missing.empty()) return look_at_types();
      if (!trial_.run_for(20ms)) return false;
    }
    trial_.problems().add("a group does not become stable, or makes no progress:" + missing);
    return false;
  }

  // Empty when each partition has one owner and a new commit, and the members have even shares.
  [[nodiscard]] std::string unsettled(const OwnersGroup& group, OwnerLedger::Moment since) const {
    const std::size_t share = static_cast<std::size_t>(partitions_) / group.members.size();
    std::set<base::PartitionIndex> owned;
    std::string shares;
    bool well = true;
    for (const auto& member : group.members) {
      const std::size_t count = member->partitions().size();
      well = well && count >= share && count <= share + 1;
      shares += " " + std::to_string(count) + (member->is_classic() ? " (classic)" : "");
      for (const auto& [partition, tenure] : member->partitions()) {
        well = well && owned.insert(partition).second &&
               group.ledger.has_commit_after(partition, since);
      }
    }
    if (well && std::cmp_equal(owned.size(), partitions_)) return {};
    return "\n    the members of " + group.id.value() + " have" + shares + " of " +
           std::to_string(partitions_) + " partitions";
  }

  rt::Task<client::ClientResult<std::vector<client::ListedGroup>>> list_groups() {
    client::Cluster cluster(admin_->loop(0), patient_client(trial_.world(), "admin"));
    auto listed = co_await client::GroupAdmin(cluster).list();
    co_await cluster.close();
    co_return listed;
  }

  // Only for the marks.
  bool look_at_types() {
    OwnersGroup& group = *groups_.back();
    const auto listed = run_task(trial_.world(), admin_->loop(0), list_groups(), kPatience);
    for (const client::ListedGroup& one : listed.value_or(std::vector<client::ListedGroup>())) {
      if (one.id != group.id) continue;
      const bool changed = !group.type.empty() && group.type != one.type;
      if (changed) trial_.mark("group changed to the " + one.type + " protocol");
      group.type = one.type;
    }
    const auto classic = std::ranges::count_if(group.members, &PartitionOwner::is_classic);
    if (classic > 0 && std::cmp_less(classic, group.members.size())) {
      trial_.mark("both protocols in one group");
    }
    return true;
  }

  base::Rng rng_;
  Trial trial_;
  Node* admin_;
  base::TopicName topic_{"read"};
  std::int32_t partitions_;
  std::vector<std::unique_ptr<OwnersGroup>> groups_;
  std::uint64_t crashes_ = 0;
};

}  // namespace

WorldReport run_consumer_protocol(const WorldOptions& options) {
  return OwnersWorld(options).run();
}

}  // namespace moldau::sim
