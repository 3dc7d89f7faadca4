// The cluster as a whole: its health, its load, and partitions that move.
#include <algorithm>
#include <deque>
#include <set>

#include <fmt/core.h>

#include "base/text.h"
#include "client/link_admin.h"
#include "client/reassignment_admin.h"
#include "config/protection.h"
#include "metadata/rack_tags.h"
#include "rt/work.h"
#include "survey/cluster_rules.h"
#include "survey/rack_verdict.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"
#include "wire/admin_tags.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_log_dirs_request.h"

namespace moldau::web {
namespace {

using metadata::AclOperation;

constexpr std::size_t kFindingsShownMax = 100;
// Settings, groups and transactions cost more to ask for than brokers and partitions do.
constexpr int kLooksPerDeepLook = 10;
constexpr std::size_t kTopicSettingsAtATime = 500;

struct KeptFacts {
  survey::CheckFacts facts;
  NotSeen not_seen_deeply;
  int looks = 0;
};

// Only the keys that rules read: all keys of 10,000 topics would be many MB.
rt::Task<> add_judged_settings(Call* call, survey::CheckFacts* facts) {
  facts->topics.clear();
  facts->set_on_topics.clear();
  std::vector<std::string> keys = survey::MinIsr::keys();
  keys.insert(keys.end(), {"unclean.leader.election.enable", "cleanup.policy", "retention.ms",
                           "retention.bytes", "moldau.link.state"});
  for (const auto key : {config::kHoldsKey, config::kMinRetentionKey, config::kRetentionLockKey})
    keys.emplace_back(key);
  const auto topics = facts->cluster.visible_topics();
  for (std::size_t at = 0; at < topics.size();) {
    wire::DescribeConfigsRequest request;
    for (; at < topics.size() && request.resources.size() < kTopicSettingsAtATime; ++at) {
      request.resources.push_back(
          {.resource_type = static_cast<std::int8_t>(client::ConfigResource::kTopic),
           .resource_name = topics[at].name.value(),
           .configuration_keys = keys});
    }
    const auto response = co_await call->cluster->call_any<wire::DescribeConfigsResponse>(
        std::move(request), call->cluster->default_deadline());
    if (!response) {
      facts->not_seen.push_back("settings of topics: " + response.error().message);
      co_return;
    }
    for (const auto& result : response->results) {
      for (const auto& setting : result.configs) {
        facts->topics[result.resource_name][setting.name] = setting.value.value_or("");
        if (!survey::is_own(client::ConfigResource::kTopic, result.resource_name, setting))
          continue;
        facts->set_on_topics.emplace(result.resource_name, setting.name);
      }
    }
  }
}

// The rules add up a group's partitions, so one position stands for all those of a topic.
rt::Task<> add_group_positions(Call* call, survey::CheckFacts* facts) {
  facts->groups.clear();
  const std::int64_t old = std::chrono::milliseconds(survey::kOldRecords).count();
  for (const auto& [id, response] : co_await ask_groups(call, {}, &facts->not_seen)) {
    std::map<base::GroupId, std::vector<survey::GroupPosition>> behind;
    for (const broker::ActivityLag& lag : broker::Activity::in(response.unknown_tags).lags) {
      if (lag.lost <= 0 && lag.age_ms <= old) continue;
      behind[lag.group].push_back(
          {.partition = {.topic = lag.topic, .partition = lag.partition},
           .committed = base::Offset(0),
           .offsets = {base::Offset(lag.lost), base::Offset(lag.lost + lag.records)},
           .old = lag.age_ms > old});
    }
    for (const auto& group : response.groups) {
      const auto found = behind.find(group.group_id);
      if (found == behind.end()) continue;
      facts->groups.push_back({.name = group.group_id.value(),
                               .has_members = group.group_state != "Empty",
                               .positions = std::move(found->second)});
    }
  }
}

// Asking for the producers of all partitions would wake those that rest.
rt::Task<> add_open_transactions(Call* call, survey::CheckFacts* facts) {
  std::set<base::TopicName> unstable;
  for (const auto& [id, response] :
       co_await ask_log_dirs(call, {}, {.topics = true}, &facts->not_seen)) {
    const auto named = broker::Activity::in(response.unknown_tags).unstable;
    unstable.insert(named.begin(), named.end());
  }
  std::vector<client::TopicInfo> topics;
  for (const client::TopicInfo& topic : facts->cluster.topics) {
    if (unstable.contains(topic.name)) topics.push_back(topic);
  }
  auto open = co_await client::TxnAdmin(*call->cluster).open_on(std::move(topics));
  facts->open_transactions.clear();
  if (open) {
    facts->open_transactions = std::move(open->found);
    co_await survey::drop_unproven_hangs(call->cluster, facts);
  } else {
    facts->not_seen.push_back("transactions: " + open.error().message);
  }
  facts->now = call->loop().wall_now();
}

rt::Task<> add_links_and_copies(Call* call, survey::CheckFacts* facts) {
  auto links = co_await client::describe_links(call->cluster, {}, false);
  auto residency = co_await client::describe_residency(call->cluster);
  if (links) facts->links = std::move(links->links);
  if (links) facts->unlinked_mirrors = std::move(links->unlinked_mirrors);
  if (residency) facts->residency = std::move(*residency);
  if (!links) facts->not_seen.push_back("links: " + links.error().message);
  if (!residency) facts->not_seen.push_back("residency: " + residency.error().message);
}

rt::Task<> look_deeply(Call* call, Rights rights, KeptFacts* kept) {
  survey::CheckFacts* facts = &kept->facts;
  facts->not_seen.clear();
  facts->brokers.clear();
  facts->unused.clear();
  co_await add_group_positions(call, facts);
  if (rights.allow(AclOperation::kDescribe)) {
    co_await add_open_transactions(call, facts);
    co_await add_links_and_copies(call, facts);
  }
  if (rights.allow(AclOperation::kDescribeConfigs)) {
    co_await add_judged_settings(call, facts);
    const auto added = co_await survey::add_broker_settings(*call->cluster, *facts);
    if (!added) facts->not_seen.push_back(added.error().message);
  } else {
    facts->not_seen.emplace_back(
        "findings about settings, which need DescribeConfigs on the cluster");
  }
  kept->not_seen_deeply = facts->not_seen;
}

// Null when it cannot be told.
rt::Task<json::value> look_at_quorum(Call* call, survey::CheckFacts* facts) {
  const auto response = co_await client::Admin(*call->cluster).quorum();
  if (!response) {
    facts->not_seen.push_back(response.error().message);
    co_return json::value();
  }
  const auto& quorum = response->topics[0].partitions[0];
  survey::add_quorum(quorum, *facts);
  facts->controller_racks = metadata::controller_racks_in(response->unknown_tags);
  json::array replicas;
  for (const auto* kind : {&quorum.current_voters, &quorum.observers}) {
    for (const auto& replica : *kind) {
      const bool votes = kind == &quorum.current_voters;
      const auto behind = survey::time_behind(quorum, replica);
      const bool leads = replica.replica_id == quorum.leader_id;
      replicas.push_back(
          json::object{{"id", replica.replica_id.value()},
                       {"role", leads ? "leader" : (votes ? "voter" : "observer")},
                       {"end", if_known(replica.log_end_offset.value())},
                       {"behind_ms", if_known(behind ? behind->count() / 1'000'000 : -1)}});
    }
  }
  json::object document{{"leader", quorum.leader_id.value()},
                        {"epoch", quorum.leader_epoch.value()},
                        {"high_watermark", quorum.high_watermark.value()},
                        {"replicas", std::move(replicas)}};
  co_return json::value(std::move(document));
}

json::array brokers_document(const survey::ClusterFacts& cluster) {
  std::map<base::BrokerId, std::size_t> leaders;
  std::map<base::BrokerId, std::size_t> replicas;
  for (const client::TopicInfo& topic : cluster.topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      ++leaders[partition.leader];
      for (const base::BrokerId id : partition.replicas) ++replicas[id];
    }
  }
  json::array brokers;
  for (const survey::BrokerFacts& broker : cluster.brokers) {
    json::array disks;
    for (const survey::LogDirFacts& dir : broker.dirs) {
      disks.push_back(json::object{{"path", dir.path},
                                   {"failed", dir.failed},
                                   {"data_bytes", dir.data_bytes},
                                   {"total_bytes", if_known(dir.total_bytes)},
                                   {"free_bytes", if_known(dir.free_bytes)}});
    }
    const std::size_t slash = broker.rack.find('/');
    const bool has_region = slash != std::string::npos;
    brokers.push_back(json::object{
        {"id", broker.id.value()},
        {"address", broker.address},
        {"region", has_region ? broker.rack.substr(0, slash) : ""},
        {"rack", has_region ? broker.rack.substr(slash + 1) : broker.rack},
        {"state", broker.fenced ? "away" : (broker.unreachable() ? "unreachable" : "up")},
        {"leaders", leaders[broker.id]},
        {"replicas", replicas[broker.id]},
        {"disks", std::move(disks)}});
  }
  return brokers;
}

std::string health_sentence(const survey::CheckFacts& facts, std::size_t to_mend) {
  const survey::ClusterFacts& cluster = facts.cluster;
  const survey::PartitionCounts counts = cluster.partitions();
  const auto down = std::ranges::count_if(cluster.brokers, [](const survey::BrokerFacts& broker) {
    return broker.fenced || broker.unreachable();
  });
  const std::size_t all = cluster.brokers.size();
  std::string text =
      down > 0   ? fmt::format("{} of {} brokers {} down", down, all, down == 1 ? "is" : "are")
      : all == 1 ? "The broker is up"
                 : fmt::format("All {} brokers are up", all);
  // Without a quorum, the metadata still names dead brokers as leaders.
  if (survey::quorum_is_lost(facts)) return "The metadata quorum has no leader. " + text + ".";
  const std::string joint = down > 0 ? ", and " : ", but ";
  if (counts.leaderless > 0) {
    text +=
        joint + base::counted(counts.leaderless, "partition has", "partitions have") + " no leader";
  } else if (counts.short_of_replicas > 0) {
    text += joint + base::counted(counts.short_of_replicas, "partition is", "partitions are") +
            " under-replicated";
  } else if (down == 0 && to_mend > 0) {
    text += joint + base::counted(to_mend, "finding needs", "findings need") + " attention";
  } else if (down == 0 && counts.partitions > 0) {
    text += ", and every partition is in sync";
  }
  return text + ".";
}

json::object finding_document(const survey::Finding& finding) {
  return {{"gravity", to_string(finding.gravity)},
          {"rule", finding.rule.row().name},
          {"where", finding.where},
          {"what", finding.what},
          {"why", finding.why},
          {"fix", finding.fix},
          {"manual", finding.rule.row().section}};
}

json::value verdict_document(std::optional<bool> verdict) {
  return verdict ? json::value(*verdict) : json::value();
}

json::object cluster_document(const survey::CheckFacts& facts) {
  survey::Findings found = survey::check_cluster(facts);
  const auto to_mend = static_cast<std::size_t>(std::ranges::count_if(
      found, [](const survey::Finding& one) { return one.gravity != survey::Gravity::kNote; }));
  // in_order() compares each with each, so it gets only those that are shown.
  std::ranges::sort(found, survey::more_urgent);
  const std::size_t left_out = found.size() - std::min(found.size(), kFindingsShownMax);
  found.erase(found.end() - static_cast<std::ptrdiff_t>(left_out), found.end());
  found = survey::in_order(std::move(found));
  json::array findings;
  std::size_t joined = left_out == 0 ? 0 : to_mend;
  for (const survey::Finding& finding : found) {
    joined += left_out == 0 && finding.gravity != survey::Gravity::kNote ? 1 : 0;
    findings.push_back(finding_document(finding));
  }
  const survey::PartitionCounts counts = facts.cluster.partitions();
  std::size_t topics = 0;
  std::size_t topic_partitions = 0;
  for (const client::TopicInfo& topic : facts.cluster.visible_topics()) {
    if (topic.internal) continue;
    ++topics;
    topic_partitions += topic.partitions.size();
  }
  const survey::RackVerdict racks = survey::judge_rack_loss(facts);
  return {{"id", facts.cluster.id},
          {"health", to_mend == 0 ? "good" : to_string(found.front().gravity)},
          {"summary", health_sentence(facts, joined)},
          {"findings", std::move(findings)},
          {"findings_left_out", left_out},
          {"topics", topics},
          {"topic_partitions", topic_partitions},
          {"partitions", counts.partitions},
          {"leaderless", counts.leaderless},
          {"under_replicated", counts.short_of_replicas},
          {"can_lose_a_rack", verdict_document(racks.can_lose_a_rack)},
          {"can_lose_a_region", verdict_document(racks.can_lose_a_region)},
          {"brokers", brokers_document(facts.cluster)},
          {"not_seen", texts_document(facts.not_seen)}};
}

struct LoadPoint {
  Rates rates;
  std::int64_t p50_us = -1;
  std::int64_t p99_us = -1;
};

// Any broker may have written the newest backup. Null if none has had to write one.
json::value backup_document(const std::vector<std::int64_t>& ages) {
  if (ages.empty()) return nullptr;
  std::int64_t newest = -1;
  for (const std::int64_t age : ages) {
    if (age >= 0 && (newest < 0 || age < newest)) newest = age;
  }
  return json::object{{"age_ms", if_known(newest)}};
}

// The bytes that moves still had to copy, at each look of the last half minute: that is longer than
// the window of a throttle, which lets a copy go in bursts.
struct MovePace {
  std::deque<std::pair<base::Instant, std::int64_t>> looks;

  // Net of what producers add meanwhile, which is what decides the time left. Negative: not known.
  std::int64_t bytes_a_second(base::Instant now, std::int64_t left) {
    if (!looks.empty() && looks.back().second == 0) looks.clear();
    looks.emplace_back(now, left);
    while (now - looks.front().first > std::chrono::seconds(30)) looks.pop_front();
    const std::chrono::duration<double> passed = now - looks.front().first;
    if (passed.count() <= 0) return -1;
    const auto copied = static_cast<double>(std::max<std::int64_t>(0, looks.front().second - left));
    return static_cast<std::int64_t>(copied / passed.count());
  }
};

using ReplicaSizes = std::map<base::TopicPartition, std::map<base::BrokerId, std::int64_t>>;

rt::Task<ReplicaSizes> ask_replica_sizes(Call* call, WantedLogs logs, NotSeen* not_seen) {
  ReplicaSizes sizes;
  for (const auto& [id, response] : co_await ask_log_dirs(call, std::move(logs), {}, not_seen)) {
    for (const auto& dir : response.results) {
      for (const auto& topic : dir.topics) {
        for (const auto& log : topic.partitions) {
          sizes[{.topic = topic.name, .partition = log.partition_index}][id] = log.partition_size;
        }
      }
    }
  }
  co_return sizes;
}

// What its new replicas will hold, and what they lack of that.
std::pair<std::int64_t, std::int64_t> bytes_of_move(const client::OngoingReassignment& move,
                                                    ReplicaSizes& sizes) {
  auto& replicas = sizes[move.partition];
  std::int64_t whole = 0;
  for (const auto& [id, bytes] : replicas) whole = std::max(whole, bytes);
  std::int64_t left = 0;
  for (const base::BrokerId id : move.adding) left += whole - replicas[id];
  return {whole * std::ssize(move.adding), left};
}

// A broker reports it with its health.
rt::Task<> add_balancing(Call* call, json::object* document, NotSeen* not_seen) {
  wire::DescribeLogDirsRequest request;
  request.topics.emplace();
  request.unknown_tags.push_back({.tag = wire::kHealthTag, .bytes = {}});
  const auto response = co_await call->cluster->call_any<wire::DescribeLogDirsResponse>(
      std::move(request), call->cluster->default_deadline());
  json::value state;
  json::array blocked;
  if (response) {
    const auto status =
        wire::balance_status_in(response->unknown_tags).value_or(wire::BalanceStatus());
    state = to_string(status.state);
    for (const survey::Finding& finding : survey::balance_findings(status)) {
      blocked.push_back(finding_document(finding));
    }
  } else {
    not_seen->push_back("balancing: " + response.error().message);
  }
  (*document)["balancing"] = std::move(state);
  (*document)["blocked"] = std::move(blocked);
}

}  // namespace

rt::Task<Reply> view_cluster(Call* call) {
  const Rights rights = CO_TRY(co_await cluster_rights(call));
  const bool describes = rights.allow(AclOperation::kDescribe);
  KeptFacts* kept = &call->keep<KeptFacts>();
  survey::CheckFacts* facts = &kept->facts;
  facts->cluster = CO_TRY(refusable(co_await survey::cluster_facts(*call->cluster, describes)));
  if (kept->looks++ % kLooksPerDeepLook == 0) co_await look_deeply(call, rights, kept);
  facts->not_seen = kept->not_seen_deeply;
  facts->health.clear();
  facts->voters.clear();
  facts->observers.clear();
  facts->balancing.reset();
  json::value quorum;
  if (describes) {
    const auto added = co_await survey::add_health(*call->cluster, *facts);
    if (!added) facts->not_seen.push_back(added.error().message);
    quorum = co_await look_at_quorum(call, facts);
  } else {
    facts->not_seen.emplace_back("load, disks and the quorum, which need Describe on the cluster");
  }
  call->pace_by(facts->cluster.partitions().partitions);
  json::object document = co_await rt::run_work(call->loop(), [facts] {
    json::object told = cluster_document(*facts);
    facts->cluster = {};
    return told;
  });
  document["quorum"] = std::move(quorum);
  co_return document;
}

rt::Task<Reply> view_load(Call* call) {
  if (!CO_TRY(co_await cluster_rights(call)).allow(AclOperation::kDescribe)) {
    co_return refusal(403, "The load of the brokers needs the ACL Describe on the cluster.");
  }
  NotSeen not_seen;
  std::map<base::Timestamp, LoadPoint> points;
  const auto responses = co_await ask_log_dirs(call, {}, {.load = true}, &not_seen);
  const std::int64_t period = std::chrono::milliseconds(broker::kActivityPeriod).count();
  // Brokers end a period within moments of each other; a sum without one of them would be a dip.
  const base::Timestamp complete = call->loop().wall_now() - period / 20;
  std::vector<std::int64_t> backup_ages;
  for (const auto& [id, response] : responses) {
    const broker::Activity activity = broker::Activity::in(response.unknown_tags);
    if (activity.backup_age_ms) backup_ages.push_back(*activity.backup_age_ms);
    for (const broker::LoadSample& sample : activity.load) {
      if (sample.at > complete) continue;
      LoadPoint& point = points[sample.at];
      point.rates.add(sample.flow);
      point.p50_us = std::max(point.p50_us, sample.produce_p50_us);
      point.p99_us = std::max(point.p99_us, sample.produce_p99_us);
    }
  }
  json::array samples;
  for (const auto& [at, point] : points) {
    json::object sample{{"time", at.value()},
                        {"produce_p50_us", if_known(point.p50_us)},
                        {"produce_p99_us", if_known(point.p99_us)}};
    point.rates.write_to(sample, true);
    samples.push_back(std::move(sample));
  }
  call->pause = std::chrono::milliseconds(period - complete.value() % period);
  co_return json::object{{"period_ms", period},
                         {"samples", std::move(samples)},
                         {"backup", backup_document(backup_ages)},
                         {"not_seen", texts_document(not_seen)}};
}

rt::Task<Reply> view_moves(Call* call) {
  const Page page = CO_TRY(call->page());
  const auto moves = CO_TRY(refusable(co_await client::ReassignmentAdmin(call->cluster).list()));
  WantedLogs logs;
  for (const auto& move : moves)
    logs.some[move.partition.topic].push_back(move.partition.partition);
  NotSeen not_seen;
  ReplicaSizes sizes;
  if (!moves.empty()) sizes = co_await ask_replica_sizes(call, std::move(logs), &not_seen);
  std::int64_t left = 0;
  for (const auto& move : moves) left += bytes_of_move(move, sizes).second;
  json::object document = page.of(moves, [&](const client::OngoingReassignment& move) {
    const auto [bytes, bytes_left] = bytes_of_move(move, sizes);
    return json::object{{"topic", move.partition.topic.value()},
                        {"partition", move.partition.partition.value()},
                        {"replicas", ids_document(move.replicas)},
                        {"adding", ids_document(move.adding)},
                        {"removing", ids_document(move.removing)},
                        {"bytes", bytes},
                        {"bytes_left", bytes_left}};
  });
  const std::int64_t rate = call->keep<MovePace>().bytes_a_second(call->loop().now(), left);
  document["bytes_left"] = left;
  document["bytes_per_second"] = if_known(rate);
  document["seconds_left"] = if_known(rate > 0 ? left / rate + 1 : -1);
  co_await add_balancing(call, &document, &not_seen);
  document["not_seen"] = texts_document(not_seen);
  call->pace_by(moves.size());
  co_return document;
}

}  // namespace moldau::web
