// The scenario "mirror": eu writes; uk takes over by a switchover, and eu again by a failover.
#include <map>
#include <set>

#include <fmt/core.h>

#include "client/group_admin.h"
#include "client/transactional_producer.h"
#include "config/protection.h"
#include "sim/scenario/linked_regions.h"
#include "sim/scenario/operator_links.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/regions.h"

namespace moldau::sim {
namespace {

constexpr std::int32_t kMirroredPartitions = 2;
constexpr std::size_t kFirstWriter = 0;
constexpr std::size_t kSecondWriter = 1;
constexpr std::size_t kBystander = 2;
constexpr std::uint64_t kSeedsPerHeldMirror = 3;

rt::Task<bool> leave_transaction_open(client::ClusterOptions options, rt::Loop* loop) {
  client::Cluster cluster(*loop, std::move(options));
  client::TransactionalProducer producer(
      cluster, {.id = base::TransactionalId("left-open"), .timeout = std::chrono::minutes(10)});
  const record::NewRecord one{.timestamp = loop->wall_now(), .value = base::as_bytes("open")};
  const bool done = co_await producer.init() &&
                    co_await producer.send(base::TopicName("orders"), one) &&
                    co_await producer.flush();
  co_await producer.close();
  co_await cluster.close();
  co_return done;
}

class MirrorWorld {
 public:
  explicit MirrorWorld(const WorldOptions& options)
      : world_(options), held_(options.seed % kSeedsPerHeldMirror == 0) {}

  WorldReport run() {
    static_cast<void>(world_.heal() && begin() && switch_over() && fail_over());
    return world_.report();
  }

 private:
  bool begin() {
    RegionSettings settings{{"internal.segment.bytes", "3000"}};
    if (held_) settings.emplace_back(config::kHoldsKey, "case");
    if (!world_.create_topic(kFirstWriter, topic_, kMirroredPartitions, settings)) return false;
    world_.start_writer(kFirstWriter, RegionWriter{.topic = topic_, .may_meet_fence = true});
    if (!world_.run_for(std::chrono::seconds(2))) return false;
    if (world_.rng().chance(1, 2) && !held_ && !trim()) return false;
    world_.start_writer(kFirstWriter, RegionWriter{.topic = topic_, .may_meet_fence = true});
    if (!world_.link(kSecondWriter, kFirstWriter, "mirror", {{"groups", ".*"}}) ||
        !world_.link(kFirstWriter, kSecondWriter, "mirror", {{"groups", ".*"}}) ||
        !world_.link(kBystander, kSecondWriter, "mirror")) {
      return false;
    }
    world_.set_watch([this] {
      return is_prefix(kSecondWriter, kFirstWriter) && is_prefix(kBystander, kSecondWriter);
    });
    const bool survived = world_.disturb(5);
    world_.set_watch({});
    return survived;
  }

  // The source loses all that one partition has so far.
  bool trim() {
    if (!world_.stop_writers()) return false;
    client::Admin admin(world_.cluster(kFirstWriter));
    const auto info = world_.run(world_.cluster(kFirstWriter).topic(base::TopicName(topic_)));
    const std::vector<ReplicaLog> logs = world_.logs(kFirstWriter, topic_, 0);
    if (!info || logs.empty() || logs.front().records.empty()) return true;
    const base::Offset end = logs.front().end;
    for (const LoggedRecord& one : logs.front().records) trimmed_.insert(one.value.value_or(""));
    const auto done = world_.run(admin.delete_records(*info, {{base::PartitionIndex(0), end}}));
    world_.loop().mark("mirror begun above offset 0");
    return done.begin()->second.has_value() || world_.fail("records cannot be deleted");
  }

  // The mirror then has the last copy of the values that this returns.
  std::set<std::string> trim_what_is_copied() {
    std::set<std::string> values;
    client::Admin admin(world_.cluster(kFirstWriter));
    const auto info = world_.run(world_.cluster(kFirstWriter).topic(base::TopicName(topic_)));
    const std::vector<ReplicaLog> copies = world_.logs(kSecondWriter, topic_, 1);
    if (!info || copies.empty()) return values;
    const base::Offset upto = copies.front().stable;
    for (const LoggedRecord& one : copies.front().records) {
      if (one.offset < upto) values.insert(one.value.value_or(""));
    }
    static_cast<void>(world_.run(admin.delete_records(*info, {{base::PartitionIndex(1), upto}})));
    return values;
  }

  // The topic and its side topics, in every region.
  bool keeps_hold() {
    for (std::size_t region = 0; held_ && region < kRegions; ++region) {
      const broker::ImagePtr image = world_.image(region);
      if (image == nullptr) continue;
      for (const auto& [id, topic] : image->topics()) {
        const std::string_view name = topic->name.view();
        const config::Values& settings = image->configs(metadata::ResourceType::kTopic, name);
        if (!name.starts_with(topic_) || config::protection_of(settings).is_held()) continue;
        return world_.fail(
            fmt::format("protection: {} in {} has no hold", name, kRegionNames.at(region)));
      }
    }
    return true;
  }

  bool is_prefix(std::size_t mirror, std::size_t source) {
    for (std::int32_t partition = 0; partition < kMirroredPartitions; ++partition) {
      const std::vector<ReplicaLog> copies = world_.logs(mirror, topic_, partition);
      const std::vector<ReplicaLog> originals = world_.logs(source, topic_, partition);
      if (originals.empty()) continue;
      for (const ReplicaLog& copy : copies) {
        const std::string why = not_a_prefix(copy, originals.front());
        if (why.empty()) continue;
        return world_.fail(fmt::format("{}-{} in {} is no prefix of its source: {}", topic_,
                                       partition, kRegionNames.at(mirror), why));
      }
    }
    return true;
  }

  // On every replica of both.
  bool await_equal(std::size_t mirror, std::size_t source) {
    if (!world_.await_state(mirror, source, topic_, wire::link_word::kMirroring)) return false;
    const auto missing = [&]() -> std::string {
      for (std::int32_t partition = 0; partition < kMirroredPartitions; ++partition) {
        const std::vector<ReplicaLog> copies = world_.logs(mirror, topic_, partition);
        const std::vector<ReplicaLog> originals = world_.logs(source, topic_, partition);
        if (copies.empty() || originals.empty()) return "a partition has no leader";
        for (const ReplicaLog& copy : copies) {
          if (copy.end != originals.front().end) return "a replica ends elsewhere";
          if (copy.has_open_transactions) return "a transaction hangs";
        }
      }
      return "";
    };
    return world_.await(missing, "a mirror does not become equal") && is_prefix(mirror, source);
  }

  // Every acknowledged record is once in these topics together.
  bool has_all(const std::vector<std::pair<std::size_t, std::string>>& places, const char* after) {
    std::map<std::string, int> counts;
    for (const auto& [region, topic] : places) {
      for (std::int32_t partition = 0; partition < kMirroredPartitions; ++partition) {
        const std::vector<ReplicaLog> logs = world_.logs(region, topic, partition);
        if (logs.empty()) continue;
        for (const LoggedRecord& one : logs.front().records) ++counts[one.value.value_or("")];
      }
    }
    for (const auto& writer : world_.writers()) {
      for (const std::string& value : writer->acknowledged) {
        if (counts[value] == 1 || trimmed_.contains(value)) continue;
        return world_.fail(fmt::format("after the {}, the acknowledged record {} is there {} times",
                                       after, value, counts[value]));
      }
    }
    return true;
  }

  bool switch_over() {
    const base::GroupId group("readers");
    std::vector<ReplicaLog> logs;
    const auto led = [&] {
      logs = world_.logs(kFirstWriter, topic_, 1);
      return logs.empty() ? "it has none" : "";
    };
    if (!world_.await(led, "a partition gets no leader")) return false;
    const std::vector<client::CommittedOffset> committed{
        {{base::TopicName(topic_), base::PartitionIndex(1)}, logs.front().end}};
    client::GroupAdmin before(world_.cluster(kFirstWriter));
    if (!world_.run(before.commit(group, committed))) return world_.fail("a group cannot commit");
    std::set<std::string> last_copies;
    if (!held_ && world_.rng().chance(1, 2)) last_copies = trim_what_is_copied();
    // The producers go on, and find the topic fenced at some point.
    if (!world_.command(kSecondWriter, kFirstWriter, wire::LinkCommand::kSwitchover) ||
        !world_.run_for(up_to(world_.rng(), std::chrono::milliseconds(200))) ||
        !world_.disturb(2) ||
        !world_.await_state(kSecondWriter, kFirstWriter, topic_, wire::link_word::kPromoted) ||
        !world_.run_for(std::chrono::seconds(1)) || !world_.stop_writers() ||
        !has_all({{kSecondWriter, topic_}}, "switchover") || !keeps_hold()) {
      return false;
    }
    trimmed_.merge(last_copies);
    client::GroupAdmin after(world_.cluster(kSecondWriter));
    if (world_.run(after.committed(group)).value_or(std::vector<client::CommittedOffset>()) !=
        committed) {
      return world_.fail("the switchover has not brought a group's offsets");
    }
    world_.start_writer(kSecondWriter, topic_);
    return world_.disturb(2) && world_.stop_writers() && await_equal(kFirstWriter, kSecondWriter) &&
           await_equal(kBystander, kSecondWriter) &&
           has_all({{kFirstWriter, topic_}}, "reversal of the link");
  }

  bool fail_over() {
    if (!world_.run(leave_transaction_open(world_.client_options(kSecondWriter), &world_.loop()))) {
      return world_.fail("a transaction cannot be begun");
    }
    world_.start_writer(kSecondWriter, RegionWriter{.topic = topic_, .may_meet_fence = true});
    if (!world_.run_for(std::chrono::seconds(1))) return false;
    world_.cut(kFirstWriter, kSecondWriter);
    if (!world_.run_for(std::chrono::seconds(2)) ||
        !world_.command(kFirstWriter, kSecondWriter, wire::LinkCommand::kFailover) ||
        !world_.run_for(up_to(world_.rng(), std::chrono::milliseconds(300))) ||
        !world_.disturb(1) ||
        !world_.await_state(kFirstWriter, kSecondWriter, topic_, wire::link_word::kPromoted)) {
      return false;
    }
    world_.start_writer(kFirstWriter, topic_);
    if (!world_.disturb(3) || !world_.stop_writers() || !await_equal(kSecondWriter, kFirstWriter)) {
      return false;
    }
    const std::string side = world_.status(kSecondWriter, kFirstWriter, topic_).side_topic;
    if (!has_all({{kFirstWriter, topic_}, {kSecondWriter, side}}, "failover") || !keeps_hold())
      return false;
    const auto equal = world_.run(
        verdicts_of(&world_.cluster(kSecondWriter), {.into = kSecondWriter, .from = kFirstWriter}));
    return !equal.contains(topic_) || equal.at(topic_) ||
           world_.fail("verify: a mirror that has all records differs, it says");
  }

  Regions world_;
  bool held_;
  std::string topic_ = "orders";
  std::set<std::string> trimmed_;
};

}  // namespace

WorldReport run_mirror(const WorldOptions& options) { return MirrorWorld(options).run(); }

}  // namespace moldau::sim
