#include "survey/check_facts.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "client/link_admin.h"
#include "client/settings_admin.h"
#include "config/describe.h"
#include "config/layers.h"
#include "config/letter_keys.h"
#include "config/link_settings.h"
#include "config/share_settings.h"
#include "metadata/mismatch.h"
#include "metadata/rack_tags.h"
#include "survey/access.h"
#include "survey/cluster_rules.h"
#include "survey/first_unread.h"
#include "wire/admin_tags.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"

namespace moldau::survey {
namespace {

using client::ConfigResource;

config::Values values_in_force(const client::SettingsAdmin::Settings& settings) {
  config::Values values;
  for (const auto& setting : settings.configs) {
    if (setting.value) values[setting.name] = *setting.value;
  }
  return values;
}

BrokerSettings broker_settings(const client::SettingsAdmin::Settings& settings) {
  BrokerSettings broker{.in_force = values_in_force(settings), .chosen = {}};
  for (const auto& setting : settings.configs) {
    const auto source = static_cast<config::Source>(setting.config_source);
    if (setting.value && source != config::Source::kDefault) {
      broker.chosen.set(setting.name, *setting.value);
    }
    if (source == config::Source::kDynamicBroker) broker.own.insert(setting.name);
    if (!config::reason_without_effect(setting.documentation.value_or("")).empty() &&
        broker.chosen.contains(setting.name)) {
      broker.ignored.insert(setting.name);
    }
  }
  return broker;
}

// What has no effect, and what nobody could tell.
void add_unused(ConfigResource kind, const std::vector<client::SettingsDescription>& described,
                CheckFacts& facts) {
  for (const auto& [name, settings] : described) {
    if (!settings) continue;
    for (const auto& setting : settings->configs) {
      const std::string reason(config::reason_without_effect(setting.documentation.value_or("")));
      if (reason.empty() || !is_own(kind, name, setting)) continue;
      facts.unused[{.key = setting.name, .reason = reason}].push_back(
          client::resource_text(kind, name));
    }
  }
  const std::string failures = client::failures_text(described);
  if (!failures.empty()) facts.not_seen.push_back("settings of " + failures);
}

void add_told_health(base::BrokerId node, const wire::UnknownTags& tags, CheckFacts& facts) {
  for (const wire::UnknownTag& field : tags) {
    if (field.tag != wire::kHealthTag) continue;
    facts.health[node] = broker::Health::decode(base::as_text(field.bytes.span()));
  }
}

// By the leader's clock: its own last fetch is when it responded.
bool is_silent(const wire::DescribeQuorumResponse::PartitionData& quorum,
               const wire::DescribeQuorumResponse::ReplicaState& replica) {
  return std::ranges::any_of(quorum.current_voters, [&](const auto& voter) {
    return voter.replica_id == quorum.leader_id &&
           std::chrono::milliseconds(voter.last_fetch_timestamp - replica.last_fetch_timestamp) >=
               kVoterSilent;
  });
}

rt::Task<client::ClientResult<void>> add_other_settings(client::Cluster& cluster,
                                                        CheckFacts& facts) {
  client::SettingsAdmin admin(cluster);
  for (const ConfigResource kind : {ConfigResource::kGroup, ConfigResource::kClientMetrics}) {
    const auto described = co_await admin.describe(kind, CO_TRY(co_await admin.names(kind)));
    add_unused(kind, described, facts);
    for (const auto& [name, settings] : described) {
      if (kind != ConfigResource::kGroup || !settings) continue;
      const auto delay = config::resolve_share_group({}, values_in_force(*settings)).delay;
      if (delay) facts.delays[name] = *delay;
    }
  }
  co_return {};
}

}  // namespace

rt::Task<client::ClientResult<void>> add_topic_settings(client::Cluster& cluster,
                                                        CheckFacts& facts) {
  client::SettingsAdmin admin(cluster);
  std::vector<std::string> names;
  for (const auto& topic : facts.cluster.visible_topics()) names.push_back(topic.name.value());
  const auto topics = co_await admin.describe(ConfigResource::kTopic, std::move(names));
  for (const auto& [name, settings] : topics) {
    if (!settings) continue;
    facts.topics[name] = values_in_force(*settings);
    for (const auto& setting : settings->configs) {
      if (is_own(ConfigResource::kTopic, name, setting))
        facts.set_on_topics.emplace(name, setting.name);
    }
  }
  facts.now = cluster.loop().wall_now();
  add_unused(ConfigResource::kTopic, topics, facts);
  if (!facts.cluster.hidden.empty()) {
    facts.not_seen.emplace_back("the topics that ACLs hide from you, except for their replicas");
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> add_broker_settings(client::Cluster& cluster,
                                                         CheckFacts& facts) {
  client::SettingsAdmin admin(cluster);
  std::vector<std::string> names = {""};  // what is set for all brokers
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    if (broker.refused) facts.not_seen.push_back(broker.problem);
    if (!broker.fenced && !broker.unreachable()) names.push_back(std::to_string(broker.id.value()));
  }
  const auto brokers = co_await admin.describe(ConfigResource::kBroker, std::move(names));
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    const auto said = std::ranges::find(brokers, std::to_string(broker.id.value()),
                                        &client::SettingsDescription::name);
    if (said == brokers.end() || !said->settings) continue;
    facts.brokers[broker.id] = broker_settings(*said->settings);
  }
  add_unused(ConfigResource::kBroker, brokers, facts);
  co_return {};
}

rt::Task<client::ClientResult<void>> add_voters(client::Cluster& cluster, CheckFacts& facts) {
  const auto answer = CO_TRY(co_await client::Admin(cluster).quorum());
  const auto& quorum = answer.topics[0].partitions[0];
  add_quorum(quorum, facts);
  facts.controller_racks = metadata::controller_racks_in(answer.unknown_tags);
  add_told_health(quorum.leader_id, answer.unknown_tags, facts);
  co_return {};
}

// A fenced broker may run, and know why it is fenced. Most often it is down, which is no error
// here.
rt::Task<wire::DescribeLogDirsResponse> ask_fenced_broker(client::Cluster* cluster,
                                                          rt::Endpoint endpoint,
                                                          wire::DescribeLogDirsRequest request) {
  client::ChannelOptions options = cluster->options().channel;
  options.connect_timeout = options.request_timeout = std::chrono::seconds(1);
  // Behind one address the endpoint leads to another broker, as does a client inside a node.
  const bool leads_elsewhere =
      options.dial != nullptr || std::ranges::any_of(cluster->brokers(), [&](const auto& other) {
        return other.endpoint == endpoint;
      });
  if (leads_elsewhere) co_return wire::DescribeLogDirsResponse();
  const auto channel =
      co_await client::Channel::connect(cluster->loop(), endpoint, options, cluster->token());
  if (!channel) co_return wire::DescribeLogDirsResponse();
  auto response = co_await (*channel)->call<wire::DescribeLogDirsResponse>(std::move(request));
  co_await (*channel)->close_and_join();
  co_return std::move(response).value_or(wire::DescribeLogDirsResponse());
}

std::vector<VoterFacts> voter_facts(const wire::DescribeQuorumResponse::PartitionData& quorum) {
  std::vector<VoterFacts> voters;
  for (const auto& voter : quorum.current_voters) {
    const bool replaced = std::ranges::any_of(quorum.observers, [&](const auto& observer) {
      return observer.replica_id == voter.replica_id && !is_silent(quorum, observer) &&
             observer.last_fetch_timestamp > voter.last_fetch_timestamp;
    });
    voters.push_back({.id = voter.replica_id,
                      .behind = time_behind(quorum, voter),
                      .silent = is_silent(quorum, voter),
                      .replaced = replaced});
  }
  return voters;
}

void add_quorum(const wire::DescribeQuorumResponse::PartitionData& quorum, CheckFacts& facts) {
  facts.voters = voter_facts(quorum);
  for (const auto& observer : quorum.observers) {
    if (!is_silent(quorum, observer)) facts.observers.insert(observer.replica_id);
  }
  for (const VoterFacts& voter : facts.voters) facts.observers.erase(voter.id);
}

// A broker of Apache Kafka ignores the field, and reports nothing.
rt::Task<client::ClientResult<void>> add_health(client::Cluster& cluster, CheckFacts& facts) {
  facts.balancing.reset();
  for (const BrokerFacts& asked : facts.cluster.brokers) {
    if (!asked.problem.empty()) continue;
    wire::DescribeLogDirsRequest request;
    request.topics.emplace();
    request.unknown_tags.push_back({.tag = wire::kHealthTag, .bytes = {}});
    wire::DescribeLogDirsResponse response;
    if (asked.fenced) {
      response = co_await ask_fenced_broker(&cluster, asked.endpoint, std::move(request));
    } else {
      response = CO_TRY(co_await cluster.call_broker<wire::DescribeLogDirsResponse>(
          asked.id, std::move(request)));
      // A broker of Apache Kafka says nothing, as every broker does while balancing is off.
      if (!facts.balancing || facts.balancing->state == wire::BalanceStatus::State::kOff) {
        facts.balancing =
            wire::balance_status_in(response.unknown_tags).value_or(wire::BalanceStatus());
      }
    }
    add_told_health(asked.id, response.unknown_tags, facts);
  }
  co_return {};
}

namespace {

// Ends of each topic that some group has committed offsets for, asked once.
class TopicEnds {
 public:
  // A record that waits for its group's `delay` is not old.
  TopicEnds(client::Cluster& cluster, CheckFacts& facts, base::Milliseconds64 delay)
      : cluster_(&cluster), facts_(&facts) {
    const std::int64_t old =
        cluster.loop().wall_now().value() - std::chrono::milliseconds(kOldRecords).count();
    old_ = std::max(old, delay.count()) - delay.count();
  }

  // Nothing for a partition that is gone, or whose leader does not tell: that is in `not_seen`.
  rt::Task<std::optional<GroupPosition>> position(client::CommittedOffset committed) {
    const auto [found, is_new] = ends_.try_emplace(committed.partition.topic);
    if (is_new) co_await ask(committed.partition.topic, found->second);
    const Ends& ends = found->second;
    const auto index = static_cast<std::size_t>(committed.partition.partition.value());
    if (index >= ends.ranges.size()) co_return std::nullopt;
    if (!ends.ranges[index]) co_return std::nullopt;
    const client::OffsetRange range = *ends.ranges[index];
    const base::Offset young = ends.young[index]->value_or(range.latest);
    base::Offset first_unread = std::max(committed.offset, range.earliest);
    if (first_unread < young) {
      UnreadByPartition unread{{committed.partition, {.offset = first_unread}}};
      if (co_await find_first_unread(cluster_, &unread))
        first_unread = unread.begin()->second.offset;
    }
    co_return GroupPosition{.partition = committed.partition,
                            .committed = committed.offset,
                            .offsets = range,
                            .old = first_unread < young && committed.unfinished != 0,
                            .unfinished = committed.unfinished};
  }

 private:
  struct Ends {
    std::vector<client::ClientResult<client::OffsetRange>> ranges;
    // The first record that is not old.
    std::vector<client::ClientResult<std::optional<base::Offset>>> young;
  };

  rt::Task<> ask(base::TopicName name, Ends& ends) {
    const auto& topics = facts_->cluster.topics;
    const auto topic = std::ranges::find(topics, name, &client::TopicInfo::name);
    if (topic == topics.end()) co_return;
    client::Admin admin(*cluster_);
    ends.ranges = co_await admin.offsets(*topic);
    ends.young = co_await admin.offsets_at(*topic, base::Timestamp(old_));
    for (std::size_t i = 0; i < ends.ranges.size(); ++i) {
      if (!ends.young[i]) ends.ranges[i] = std::unexpected(ends.young[i].error());
    }
    const auto untold = std::ranges::find_if(ends.ranges, [](const auto& one) { return !one; });
    if (untold == ends.ranges.end()) co_return;
    facts_->not_seen.push_back("how far groups are in " + name.value() + ": " +
                               untold->error().message);
  }

  client::Cluster* cluster_;
  CheckFacts* facts_;
  std::int64_t old_ = 0;
  std::map<base::TopicName, Ends> ends_;
};

rt::Task<client::ClientResult<void>> add_groups(client::Cluster& cluster, CheckFacts& facts) {
  client::GroupAdmin admin(cluster);
  std::map<base::Milliseconds64, TopicEnds> by_delay;
  for (const client::ListedGroup& listed : CO_TRY(co_await admin.list())) {
    GroupFacts group{.name = listed.id.value(),
                     .has_members = listed.state != "Empty" && listed.state != "Dead",
                     .positions = {}};
    const auto committed = co_await admin.committed(listed.id, client::offset_kind_of(listed.type));
    if (!committed) {
      facts.not_seen.push_back(committed.error().message);
      continue;
    }
    // The setting has no effect on other groups.
    if (listed.protocol_type != "share") facts.delays.erase(group.name);
    const auto delayed = facts.delays.find(group.name);
    const auto delay = delayed != facts.delays.end() ? delayed->second : base::Milliseconds64(0);
    TopicEnds& ends = by_delay.try_emplace(delay, cluster, facts, delay).first->second;
    for (const client::CommittedOffset& offset : *committed) {
      const auto position = co_await ends.position(offset);
      if (position) group.positions.push_back(*position);
    }
    facts.groups.push_back(std::move(group));
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> add_transactions(client::Cluster& cluster, CheckFacts& facts) {
  const auto topics = facts.cluster.visible_topics();
  auto open = CO_TRY(co_await client::TxnAdmin(cluster).open_on({topics.begin(), topics.end()}));
  facts.open_transactions = std::move(open.found);
  facts.now = cluster.loop().wall_now();
  co_await drop_unproven_hangs(&cluster, &facts);
  // Partitions without a leader are findings already.
  const auto untold = std::ranges::find_if(open.not_seen, [](const client::ClientError& error) {
    return error.kind != client::ClientErrorKind::kBroker ||
           !client::Cluster::worth_retrying(error);
  });
  if (untold != open.not_seen.end()) facts.not_seen.push_back("transactions of " + untold->message);
  co_return {};
}

rt::Task<> add_default_letters(client::Cluster* cluster, CheckFacts* facts) {
  for (const client::TopicInfo& topic : facts->cluster.visible_topics()) {
    if (topic.name.view() != config::kDefaultLetterTopic) continue;
    // Letters go to all partitions that an operator has given it, so their offsets are summed.
    client::OffsetRange sum{.earliest = base::Offset(0), .latest = base::Offset(0)};
    for (const auto& range : co_await client::Admin(*cluster).offsets(topic)) {
      if (!range) continue;  // A partition without a leader is a finding already.
      sum.earliest += range->earliest.value();
      sum.latest += range->latest.value();
    }
    facts->default_letters = sum;
  }
}

// Both lists need a response from every broker that is not fenced.
rt::Task<client::ClientResult<void>> add_groups_and_transactions(client::Cluster& cluster,
                                                                 CheckFacts& facts) {
  std::vector<std::string> silent;
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    if (broker.unreachable()) silent.push_back(std::to_string(broker.id.value()));
  }
  if (!silent.empty()) {
    facts.not_seen.push_back("groups and transactions, which need a response from " +
                             std::string(silent.size() == 1 ? "broker " : "brokers ") +
                             some_of(silent));
    co_return {};
  }
  co_await add_default_letters(&cluster, &facts);
  const auto groups = co_await add_groups(cluster, facts);
  if (!groups) facts.not_seen.push_back(groups.error().message);
  co_return co_await add_transactions(cluster, facts);
}

// A cluster may lack the thing. The directories and the brokers' settings need the same rights, and
// have said so.
void note_unseen(const std::string& what, const client::ClientError& error, CheckFacts& facts) {
  if (error.kind == client::ClientErrorKind::kUnsupported ||
      error.code == wire::ErrorCode::kSecurityDisabled ||
      error.code == wire::ErrorCode::kClusterAuthorizationFailed) {
    return;
  }
  facts.not_seen.push_back(what + ": " + error.message);
}

rt::Task<> add_restrictions(client::Cluster& cluster, CheckFacts& facts) {
  std::vector<metadata::AclFilter> filters(1);
  filters[0].permission = metadata::AclPermission::kDeny;
  if (auto denials = co_await read_acls(&cluster, std::move(filters))) {
    facts.denials = std::move(*denials);
  } else {
    note_unseen("denials", denials.error(), facts);
  }
  if (const auto quotas = co_await client::SettingsAdmin(cluster).quotas()) {
    for (const auto& quota : *quotas)
      facts.quotas.push_back(metadata::quota_entity_of(quota.entity));
  } else {
    note_unseen("quotas", quotas.error(), facts);
  }
}

// Without a leader, DescribeQuorum waits for its whole timeout. A lost quorum is a finding, and so
// is not repeated in `not_seen`.
rt::Task<> add_voters_unless_lost(client::Cluster& cluster, CheckFacts& facts) {
  if (quorum_is_lost(facts)) co_return;
  const auto added = co_await add_voters(cluster, facts);
  if (added) co_return;
  // The brokers may have noticed the loss only during that wait.
  if (client::Cluster::worth_retrying(added.error())) {
    static_cast<void>(co_await add_health(cluster, facts));
  }
  if (!quorum_is_lost(facts)) facts.not_seen.push_back(added.error().message);
}

}  // namespace

bool is_in_mirror(const CheckFacts& facts, const client::OpenTransaction& txn) {
  const auto topic = facts.topics.find(txn.partition.topic.view());
  return topic != facts.topics.end() &&
         config::is_copying(config::topic_link_of(topic->second).state);
}

rt::Task<> drop_unproven_hangs(client::Cluster* cluster, CheckFacts* facts) {
  const auto lacks_owner = [facts](const client::OpenTransaction& txn) {
    return !txn.owner && !is_in_mirror(*facts, txn);
  };
  if (std::ranges::none_of(facts->open_transactions, lacks_owner)) co_return;
  // Any broker checks the ACLs first, and only a right on every id covers one that nobody uses.
  wire::DescribeTransactionsRequest request;
  request.transactional_ids.emplace_back("?any");
  const auto response = co_await cluster->call_any<wire::DescribeTransactionsResponse>(
      std::move(request), cluster->default_deadline());
  if (!response || response->transaction_states.empty() ||
      response->transaction_states[0].error_code !=
          wire::ErrorCode::kTransactionalIdAuthorizationFailed) {
    co_return;
  }
  const std::size_t dropped = std::erase_if(facts->open_transactions, lacks_owner);
  facts->not_seen.push_back(base::counted(dropped, "open transaction") +
                            ", because you may not describe every transactional id");
}

MinIsrs min_isrs_of(const CheckFacts& facts) {
  MinIsrs found = facts.min_isrs;
  found.insert(facts.cluster.hidden.begin(), facts.cluster.hidden.end());
  const std::vector<std::string> keys = MinIsr::keys();
  for (const auto& [topic, settings] : facts.topics) {
    if (!settings.contains(kMinIsrKey)) continue;
    for (const std::string& key : keys) {
      const auto set = settings.find(key);
      if (set == settings.end()) continue;
      found[base::TopicName(topic)].take(key, set->second,
                                         facts.set_on_topics.contains({topic, key}));
    }
  }
  return found;
}

bool is_own(ConfigResource kind, const std::string& name, const DescribedSetting& setting) {
  switch (static_cast<config::Source>(setting.config_source)) {
    case config::Source::kTopic:
    case config::Source::kGroup:
    case config::Source::kClientMetrics:
      return true;
    case config::Source::kDynamicBroker:
      return kind == ConfigResource::kBroker;  // Topics tell it as what holds without their own.
    case config::Source::kDynamicDefaultBroker:
      return kind == ConfigResource::kBroker && name.empty();
    default:
      return kind == ConfigResource::kTopic && setting.read_only;  // A link has set it.
  }
}

rt::Task<client::ClientResult<CheckFacts>> check_facts(client::Cluster& cluster,
                                                       SilentAddresses silent) {
  CheckFacts facts;
  facts.cluster = CO_TRY(co_await cluster_facts(cluster, false));
  for (BrokerFacts& broker : facts.cluster.brokers) {
    const auto failure = silent.find(broker.address);
    if (!broker.fenced && failure != silent.end()) broker.problem = failure->second;
    if (broker.id == kSingleViewBroker) {
      facts.not_seen.emplace_back("brokers and replicas, which this listener shows as one broker");
    }
  }
  co_await add_dirs(cluster, facts.cluster.brokers);
  for (const auto add : {&add_health, &add_topic_settings, &add_broker_settings,
                         &add_other_settings, &add_groups_and_transactions}) {
    const auto added = co_await add(cluster, facts);
    if (!added) facts.not_seen.push_back(added.error().message);
  }
  co_await add_restrictions(cluster, facts);
  if (auto links = co_await client::describe_links(&cluster, {}, false)) {
    facts.links = std::move(links->links);
    facts.unlinked_mirrors = std::move(links->unlinked_mirrors);
  } else {
    note_unseen("links", links.error(), facts);
  }
  if (auto residency = co_await client::describe_residency(&cluster)) {
    facts.residency = std::move(*residency);
  } else {
    note_unseen("residency", residency.error(), facts);
  }
  // Last: a timeout closes the connection, and the next request might then go to a silent broker.
  co_await add_voters_unless_lost(cluster, facts);
  co_return facts;
}

}  // namespace moldau::survey
