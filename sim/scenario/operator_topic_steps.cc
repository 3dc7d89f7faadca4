// The steps of the scenario "operator" that concern topics, clients and machines.
#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "client/group_admin.h"
#include "client/settings_admin.h"
#include "client/topic_fork.h"
#include "config/protection_rules.h"
#include "config/residency.h"
#include "sim/scenario/operator_world.h"
#include "sim/scenario/plan.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"

namespace moldau::sim {
namespace {

// Until all nodes of a region have heard of a change.
constexpr base::Duration kMetadataTime = std::chrono::milliseconds(100);
// Two cuts, and a copy of the offsets that they cover.
constexpr base::Duration kOffsetsCopyTime = std::chrono::seconds(3);

bool takes_writes(const SeenTopic& topic) { return topic.writable; }

base::TopicPartition partition_at(const TopicAt& place, std::size_t partition) {
  return {base::TopicName(place.topic), base::PartitionIndex(static_cast<std::int32_t>(partition))};
}

bool set_topic(Regions& world, const TopicAt& place, std::string_view key,
               std::optional<std::string> value) {
  BriefClient client(world, place.region);
  client::SettingsAdmin admin(*client.get());
  const std::string change = fmt::format("{} gets {}={}", place.text(), key, value.value_or(""));
  const auto done = world.run(admin.change(client::ConfigResource::kTopic, place.topic,
                                           {{std::string(key), std::move(value)}}));
  world.note(change + (done ? "" : ": " + done.error().message));
  return done.has_value();
}

}  // namespace

// --- Topics

void OperatorWorld::create(const TopicAt& place, std::size_t partitions, bool compacted) {
  client::NewTopic topic{
      .name = base::TopicName(place.topic),
      .partitions = static_cast<std::int32_t>(partitions),
      .replication_factor = static_cast<std::int16_t>(world_.machines(place.region).size())};
  if (compacts_) {
    topic.configs = {{"internal.segment.bytes", "300"}, {"min.cleanable.dirty.ratio", "0.01"}};
  }
  if (compacted) {
    topic.configs.emplace_back("cleanup.policy", "compact");
    model_.compacted(place.topic);
  }
  world_.note(place.text() + " is created");
  BriefClient client(world_, place.region);
  client::Admin admin(*client.get());
  std::ignore = world_.run(admin.create_topics({topic}));
  static_cast<void>(world_.run_for(kMetadataTime));
  settled_ = false;
}

void OperatorWorld::remove(const TopicAt& place) {
  look();
  if (!view_.topics.contains(place)) return;
  world_.note(place.text() + " is deleted");
  BriefClient client(world_, place.region);
  client::Admin admin(*client.get());
  const auto done = world_.run(admin.delete_topics({base::TopicName(place.topic)}));
  if (done && done->front().result) model_.deleted(view_, place);
  static_cast<void>(world_.run_for(kMetadataTime));
  settled_ = false;
}

void OperatorWorld::create_topic() {
  const auto index = static_cast<std::ptrdiff_t>(rng().below(names_.size()));
  const TopicAt place{rng().below(kRegions), *std::next(names_.begin(), index)};
  if (view_.topics.contains(place)) remove(place);
  const SeenTopic* peer = view_.topic((place.region + 1) % kRegions, place.topic);
  create(place, peer != nullptr ? peer->logs.size() : 1, peer != nullptr && peer->compacted);
  mark("topic created");
}

void OperatorWorld::delete_topic() {
  const auto place = any_topic(rng().chance(1, 2) ? takes_writes : TopicTest());
  if (!place) return;
  remove(*place);
  mark("topic deleted");
  if (rng().chance(1, 2)) return;
  rest();
  undelete();
}

void OperatorWorld::grow() {
  const auto place = any_topic(rng().chance(3, 4) ? takes_writes : TopicTest());
  if (!place) return;
  const auto count = static_cast<std::int32_t>(view_.topics.at(*place).logs.size() + 1);
  for (const auto& [other, seen] : view_.topics) {
    if (other != *place && (other.topic != place->topic || !seen.merged)) continue;
    world_.note(fmt::format("{} grows to {} partitions", other.text(), count));
    BriefClient client(world_, other.region);
    client::Admin admin(*client.get());
    const auto done = world_.run(admin.create_partitions({base::TopicName(other.topic)}, count));
    if (done && done->front().result) mark("topic grown");
  }
  settled_ = false;
}

void OperatorWorld::alter_policy() {
  const auto place = any_topic(takes_writes);
  if (!place || !compacts_) return;
  const std::string policy = view_.topics.at(*place).compacted ? "delete" : "compact";
  model_.compacted(place->topic);
  for (const auto& [other, seen] : view_.topics) {
    if (other != *place && (other.topic != place->topic || !seen.merged)) continue;
    if (set_topic(world_, other, "cleanup.policy", policy)) mark("cleanup.policy changed");
  }
  settled_ = false;
}

void OperatorWorld::alter_residency() {
  const auto place = any_topic(rng().chance(3, 4) ? takes_writes : TopicTest());
  if (!place) return;
  TopicSet regions{std::string(kRegionNames.at(place->region))};
  regions.emplace(kRegionNames.at(rng().below(kRegions)));
  std::optional<std::string> rule;
  if (view_.topics.at(*place).residency.empty() || rng().chance(1, 2)) {
    rule = regions.size() == 1 ? *regions.begin() : *regions.begin() + "," + *regions.rbegin();
  }
  model_.changed_residency(place->topic);
  if (set_topic(world_, *place, config::kResidencyKey, rule)) mark("residency changed");
  settled_ = false;
}

void OperatorWorld::trim_at(const TopicAt& place, bool wholly) {
  look();
  const SeenTopic* seen = view_.topic(place.region, place.topic);
  if (seen == nullptr) return;
  BriefClient client(world_, place.region);
  client::Admin admin(*client.get());
  const auto info = world_.run(client.get()->topic(base::TopicName(place.topic)));
  for (std::size_t i = 0; info && i < std::min(seen->logs.size(), info->partitions.size()); ++i) {
    const SeenLog& log = seen->logs[i];
    const std::int64_t upto = wholly || rng().chance(1, 2) ? log.end : rng().between(0, log.end);
    world_.note(fmt::format("partition {} of {} is trimmed to {}", i, place.text(), upto));
    const auto done = world_.run(
        admin.delete_records(*info, {{partition_at(place, i).partition, base::Offset(upto)}}));
    if (!done.begin()->second) continue;
    model_.trimmed(view_, place, i, upto);
    mark("topic trimmed");
  }
  settled_ = false;
}

void OperatorWorld::trim() {
  if (const auto place = any_topic()) trim_at(*place);
}

void OperatorWorld::fork() {
  const auto place = any_topic();
  if (!place) return;
  const TopicAt target{place->region, *names_.rbegin()};
  if (target == *place) return;
  if (view_.topics.contains(target)) remove(target);
  model_.forked(target, place->topic);
  BriefClient client(world_, place->region);
  const auto done =
      world_.run(client::fork_topic(client.get(), {.source = base::TopicName(place->topic),
                                                   .name = base::TopicName(target.topic)}));
  world_.note(place->text() + " is forked as " + target.topic +
              (done ? "" : ": " + done.error().message));
  if (done) mark("topic forked");
  settled_ = false;
}

// --- Clients

void OperatorWorld::write_to(const TopicAt& place) {
  const RegionsView now = desk_.glance();
  if (!now.topics.contains(place)) return;
  std::vector<SentRecord> records = desk_.new_records(now.topics.at(place), 1 + rng().below(6));
  const bool stop = false;
  BriefClient client(world_, place.region);
  world_.run(desk_.write(client.get(), place.topic, &records, std::chrono::milliseconds(5), &stop));
  world_.note(fmt::format("{} to {} are sent to {}{}", records.front().record.value,
                          records.back().record.value, place.text(),
                          records.back().acknowledged ? "" : " in vain"));
  model_.wrote(now, place, records);
}

void OperatorWorld::write() {
  if (const auto place = any_topic(rng().chance(9, 10) ? takes_writes : TopicTest())) {
    write_to(*place);
  }
}

bool OperatorWorld::commit_at(const TopicAt& place, std::size_t partition, std::int64_t offset) {
  BriefClient client(world_, place.region);
  client::GroupAdmin admin(*client.get());
  if (!world_.run(admin.commit(base::GroupId(std::string(kOperatorsGroup)),
                               {{partition_at(place, partition), base::Offset(offset)}}))) {
    return false;
  }
  world_.note(
      fmt::format("the group commits {} for partition {} of {}", offset, partition, place.text()));
  group_.committed_at[{place, partition}] = world_.world().now();
  if (!view_.topics.at(place).writable) group_.committed_in_mirror.insert({place, partition});
  mark("offset committed");
  return true;
}

// Any offset of the log, so half of the commits are resets.
void OperatorWorld::commit() {
  look();
  const auto place = any_topic(rng().chance(5, 6) ? takes_writes : TopicTest());
  if (!place) return;
  const SeenTopic& seen = view_.topics.at(*place);
  for (std::size_t i = 0; i < seen.logs.size(); ++i) {
    commit_at(*place, i, rng().between(0, seen.logs[i].end));
  }
}

void OperatorWorld::transact() {
  const auto place = any_topic(takes_writes);
  if (!place) return;
  if (desk_.has_transaction(place->region)) {
    const bool commits = rng().chance(2, 3);
    world_.note(fmt::format("the transaction in {} {}", kRegionNames.at(place->region),
                            commits ? "commits" : "aborts"));
    desk_.end_transaction(place->region, commits);
    for (const TopicAt& other : group_.in_transaction) {
      if (other.region != place->region) continue;
      group_.committed_at[{other, 0}] = world_.world().now();
      const SeenTopic* seen = view_.topic(other.region, other.topic);
      if (seen == nullptr || !seen->writable) group_.committed_in_mirror.insert({other, 0});
    }
    // A switchover or a merged table may have waited for it.
    settled_ = false;
    return;
  }
  const SeenTopic& seen = view_.topics.at(*place);
  const std::vector<SentRecord> records = desk_.new_records(seen, rng().below(4));
  std::vector<client::GroupOffset> offsets;
  if (records.empty() || rng().chance(1, 2)) {
    offsets.push_back({partition_at(*place, 0), base::Offset(seen.logs[0].end), ""});
    group_.in_transaction.insert(*place);
  }
  world_.note(fmt::format("a transaction has {} records and {} offsets of {}", records.size(),
                          offsets.size(), place->text()));
  model_.wrote(view_, *place, records);
  desk_.begin_transaction(*place, records, std::move(offsets));
  if (desk_.has_transaction(place->region)) mark("transaction left open");
}

void OperatorWorld::join() {
  const auto place = any_topic();
  if (!place) return;
  world_.note("a member of the group reads " + place->text());
  desk_.join(*place);
  group_.members.insert(place->region);
  mark("member joined");
}

// --- Machines

void OperatorWorld::cut() {
  const std::size_t region = rng().below(kRegions);
  world_.cut(region, (region + 1) % kRegions);
  if (rng().chance(1, 2)) world_.cut(region, (region + 2) % kRegions);
  cut_off_ = true;
}

void OperatorWorld::crash() {
  const std::size_t region = rng().below(kRegions);
  const std::size_t nodes = world_.machines(region).size();
  world_.crash(region, rng().below(nodes));
  if (rng().chance(1, 3)) world_.crash(region, rng().below(nodes));
  pause(std::chrono::seconds(2));
  settled_ = false;
}

void OperatorWorld::back_up() {
  const std::size_t region = rng().below(kRegions);
  world_.note(std::string(kRegionNames.at(region)) + " is backed up");
  backups_.at(region) = world_.back_up(region);
}

void OperatorWorld::restore() {
  const auto place = any_topic(rng().chance(2, 3) ? takes_writes : TopicTest());
  if (!place) return;
  const std::size_t region = place->region;
  desk_.end_transaction(region, false);
  desk_.leave(region);
  look();
  world_.note(std::string(kRegionNames.at(region)) + " is restored");
  model_.restored(view_, region);
  world_.restore(region, backups_.at(region));
  mark("restore");
  settled_ = false;
  if (!world_.recover()) return;
  // The log grows past where its copies are, before or after they have noticed.
  if (rng().chance(1, 2)) pause(std::chrono::seconds(4));
  while (rng().chance(2, 3)) write_to(*place);
}

// The first of two nodes falls behind in all that the second one leads, and then takes its place.
void OperatorWorld::elect_unclean() {
  std::size_t region = 0;
  while (region < kRegions && world_.machines(region).size() != 2) ++region;
  if (region == kRegions) return;
  const auto write_all = [&] {
    for (const std::string& name : names_) write_to({region, name});
  };
  const auto until = [&](const std::function<bool(const metadata::Partition&)>& test) {
    const auto missing = [&] {
      const broker::ImagePtr image = world_.image(region);
      for (const auto& [id, topic] : image->topics()) {
        for (const auto& [index, partition] : topic->partitions) {
          if (!test(partition)) return topic->name.value();
        }
      }
      return std::string();
    };
    return world_.await(missing, "an unclean election gets stuck");
  };
  const base::BrokerId second(2);
  const std::vector<Node*>& machines = world_.machines(region);
  world_.note(machines[0]->name() + " falls behind");
  world_.world().refuse(*machines[0], *machines[1], kServerPort, true);
  static_cast<void>(world_.run_for(std::chrono::seconds(4)));
  write_all();
  pause(std::chrono::seconds(1));
  RegionsView before = desk_.glance();
  desk_.add_logs(before);
  model_.harmed(before, region);
  settled_ = false;
  world_.crash(region, 1);
  world_.world().refuse(*machines[0], *machines[1], kServerPort, false);
  if (!until([&](const metadata::Partition& one) { return one.leader != second; })) return;
  BriefClient client(world_, region);
  wire::ElectLeadersRequest request{.election_type = 1};
  request.topic_partitions.reset();
  const auto response = world_.run(client.get()->call_any<wire::ElectLeadersResponse>(
      request, client.get()->default_deadline()));
  if (response && !response->replica_election_results.empty()) {
    world_.loop().mark("unclean election");
  }
  if (world_.recover() && rng().chance(2, 3)) write_all();
}

void OperatorWorld::fall_behind() {
  const auto route = merges_ ? any_link() : any_mirror_link();
  if (!route) return;
  const bool pauses = rng().chance(1, 2);
  if (pauses) {
    manage(route->into, client::link_request(wire::LinkCommand::kPause, route->name()));
  } else {
    world_.cut(route->into, route->from);
    cut_off_ = true;
  }
  static_cast<void>(world_.run_for(std::chrono::milliseconds(600)));
  for (const std::string& name : names_) {
    write_to({route->from, name});
    if (rng().chance(2, 3)) trim_at({route->from, name});
  }
  if (pauses) resume(*route);
}

void OperatorWorld::stop_output() {
  const auto standby = any_standby();
  if (!standby) return;
  const auto& [route, name] = *standby;
  const TopicAt input{route.from, name};
  std::string output;
  for (const auto& [other, told] : view_.links.at(route).topics) {
    const SeenTopic* source = view_.topic(route.from, other);
    if (other != name && told.is_current() && source != nullptr && source->writable) output = other;
  }
  if (output.empty()) return;
  desk_.add_offsets(view_);
  RegionsView before = view_;
  if (!manage(route.into, client::link_request(wire::LinkCommand::kPause, route.name()))) return;
  static_cast<void>(world_.run_for(std::chrono::milliseconds(600)));
  write_to(input);
  write_to({route.from, output});
  trim_at({route.from, output}, true);
  std::map<GroupSpot, std::int64_t> ahead;
  for (std::size_t i = 0; i < before.topics.at(input).logs.size(); ++i) {
    const std::int64_t end = view_.topics.at(input).logs.at(i).end;
    const GroupSpot here{{route.into, name}, i};
    if (end > std::max(before.topics.at(input).logs[i].end, before.offsets[here]) &&
        commit_at(input, i, end)) {
      ahead[here] = end;
    }
  }
  resume(route);
  static_cast<void>(world_.run_for(kOffsetsCopyTime));
  rest();
  const SeenCopy* told = view_.copy(route, output);
  if (told == nullptr || told->state != wire::link_word::kStopped || ahead.empty()) return;
  desk_.add_offsets(view_);
  for (const auto& [spot, offset] : ahead) {
    if (view_.offsets[spot] != offset) continue;
    expect(fmt::format("ahead: the group is at {} of {}, although {} lacks its output", offset,
                       spot.place.text(), output));
  }
  mark("offsets wait for a stop");
}

void OperatorWorld::protect() {
  const auto standby = any_standby();
  if (!standby) return;
  const TopicAt source{standby->first.from, standby->second};
  const TopicAt copy{standby->first.into, standby->second};
  const std::string day = std::to_string(config::kLockedBackdatingMax.count());
  const auto set = [this](const TopicAt& place, std::string_view key, std::string value) {
    settled_ = false;
    return set_topic(world_, place, key, std::move(value));
  };
  if (!set(source, config::kHoldsKey, "case") || !set(source, config::kBackdatingKey, day)) return;
  rest();
  if (!set(copy, config::kMinRetentionKey, day) || !set(copy, config::kRetentionLockKey, "true"))
    return;
  rest();
  set(source, config::kMinRetentionKey, day + "0");
  rest();
  mark("protected");
  if (world_.failed()) return;
  if (rng().chance(1, 2)) return switch_over();
  fail_over();
}

}  // namespace moldau::sim
