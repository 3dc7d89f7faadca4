// Rules about partitions and topics: who leads them, how many copies there are, what they keep.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "config/letter_keys.h"
#include "metadata/rack_rules.h"
#include "survey/cluster_rules.h"
#include "survey/protection_text.h"
#include "survey/remedies.h"
#include "survey/settings_rules.h"
#include "survey/units.h"
#include "wire/link_commands.h"

namespace moldau::survey {
namespace {

constexpr double kStrayLeadersPart = 0.2;

std::optional<std::int64_t> number_of_topic(const CheckFacts& facts, const std::string& topic,
                                            std::string_view key) {
  const auto settings = facts.topics.find(topic);
  if (settings == facts.topics.end()) return std::nullopt;
  const auto value = settings->second.find(key);
  if (value == settings->second.end()) return std::nullopt;
  return std::strtoll(value->second.c_str(), nullptr, 10);
}

std::optional<std::int64_t> min_isr_of_topic(const CheckFacts& facts,
                                             const base::TopicName& topic) {
  const auto hidden = facts.cluster.hidden.find(topic);
  if (hidden != facts.cluster.hidden.end()) return static_cast<std::int64_t>(hidden->second.value);
  return number_of_topic(facts, topic.value(), kMinIsrKey);
}

std::string text_of_topic(const CheckFacts& facts, const std::string& topic, std::string_view key) {
  const auto settings = facts.topics.find(topic);
  if (settings == facts.topics.end()) return "";
  const auto value = settings->second.find(key);
  return value == settings->second.end() ? "" : value->second;
}

std::string broker_names(const std::set<base::BrokerId>& ids) {
  std::vector<std::string> names;
  for (const base::BrokerId id : ids) names.push_back(std::to_string(id.value()));
  return some_of(names);
}

void partitions_without_leader(const CheckFacts& facts, Findings& found) {
  std::vector<std::string> names;
  std::set<base::BrokerId> holders;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      const client::PartitionInfo& partition = topic.partitions[i];
      if (partition.leader != base::kNoBroker) continue;
      names.push_back(topic.name.value() + "-" + std::to_string(i));
      const auto& last = partition.isr.empty() ? partition.replicas : partition.isr;
      holders.insert(last.begin(), last.end());
    }
  }
  if (names.empty()) return;
  found.push_back(
      {.gravity = Gravity::kDanger,
       .rule = "no-leader",
       .where = some_of(names),
       .what = base::counted(names.size(), "partition has", "partitions have") + " no leader",
       .why = "Clients can neither read nor write a partition without a leader.",
       .fix = "start broker " + broker_names(holders) +
              ", which may have the records. If it runs or is lost, `moldau cluster "
              "elect` compares the logs of the replicas"});
}

void partitions_short_of_replicas(const CheckFacts& facts, Findings& found) {
  std::vector<std::string> refusing;
  std::vector<std::string> lacking;
  std::set<base::BrokerId> missing;
  std::string why = "Fewer replicas are in sync than min.insync.replicas demands.";
  const MinIsrs min_isrs = min_isrs_of(facts);
  const metadata::NodeRacks racks = facts.cluster.racks();
  const metadata::RackOf rack_of = metadata::racks_of_nodes(racks);
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    const auto known = min_isrs.find(topic.name);
    const auto minimum = known == min_isrs.end() ? metadata::Minimum() : known->second.minimum();
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      const client::PartitionInfo& partition = topic.partitions[i];
      if (partition.leader == base::kNoBroker) continue;
      if (!partition.is_under_replicated()) continue;
      const bool refuses =
          !metadata::can_commit(metadata::spread_of(partition.isr, rack_of), minimum);
      if (refuses && refusing.empty()) {
        const std::string shortage = metadata::rack_shortage(partition.isr, rack_of, minimum);
        if (!shortage.empty()) why = "The in-sync replicas are " + shortage + ".";
      }
      (refuses ? refusing : lacking).push_back(topic.name.value() + "-" + std::to_string(i));
      for (const base::BrokerId id : partition.counted_replicas()) {
        if (std::ranges::find(partition.isr, id) == partition.isr.end()) missing.insert(id);
      }
    }
  }
  const std::string fix =
      "see why broker " + broker_names(missing) +
      " is down or behind: check `moldau cluster`, the broker's log and its disk";
  if (!refusing.empty()) {
    found.push_back(
        {.gravity = Gravity::kDanger,
         .rule = "below-min-isr",
         .where = some_of(refusing),
         .what = base::counted(refusing.size(), "partition refuses", "partitions refuse") +
                 " records sent with acks=all",
         .why = why,
         .fix = fix});
  }
  if (!lacking.empty()) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "under-replicated",
                     .where = some_of(lacking),
                     .what = base::counted(lacking.size(), "partition is", "partitions are") +
                             " under-replicated",
                     .why = "Replicas have left the ISR, so new records have fewer copies.",
                     .fix = fix});
  }
}

// Where three replicas are enough, adding replicas keeps the guarantee that the topic asks for.
std::string min_isr_fix(const CheckFacts& facts, const std::string& topic, std::int64_t replicas,
                        std::int64_t min_isr) {
  if (facts.cluster.hidden.contains(base::TopicName(topic))) return kCheckWithAllTopics;
  if (min_isr == 2 && facts.cluster.brokers.size() > 2) {
    return "moldau topic alter " + topic + " --replication-factor 3";
  }
  return "moldau config set topic " + topic +
         " min.insync.replicas=" + std::to_string(sound_min_isr(replicas));
}

// What the number of a topic's copies means together with its min.insync.replicas.
void copies_of_topics(const CheckFacts& facts, Findings& found) {
  std::vector<std::string> single;
  std::vector<std::string> capped;
  std::string capped_fix;  // for the first of them
  std::string strict_fix;
  std::vector<std::string> strict;
  std::vector<std::string> strict_pairs;
  std::vector<std::string> loose;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    if (topic.partitions.empty()) continue;
    const auto copies = static_cast<std::int64_t>(topic.partitions[0].counted_replicas().size());
    const std::string& name = topic.name.value();
    if (copies == 1 && facts.cluster.brokers.size() > 1) single.push_back(name);
    const auto least = min_isr_of_topic(facts, topic.name);
    if (!least) continue;  // It was not told.
    if (*least > copies && capped.empty()) capped_fix = min_isr_fix(facts, name, copies, *least);
    if (*least > copies) capped.push_back(name);
    if (*least == copies && strict.empty()) strict_fix = min_isr_fix(facts, name, copies, *least);
    if (*least == copies && copies > 1) (copies == 2 ? strict_pairs : strict).push_back(name);
    if (*least == 1 && copies > 2) loose.push_back(name);
  }
  const std::string replicate =
      std::string(facts.cluster.brokers.size() > 2 ? "" : "run three brokers, then ") +
      kReplicateCommand;
  const auto add = [&](Gravity gravity, RuleName rule, const std::vector<std::string>& names,
                       const std::string& what, const std::string& why, const std::string& fix) {
    if (names.empty()) return;
    found.push_back({.gravity = gravity,
                     .rule = rule,
                     .where = some_of(names),
                     .what = base::counted(names.size(), "topic has ", "topics have ") + what,
                     .why = why,
                     .fix = fix});
  };
  add(Gravity::kWarning, "one-copy", single, "only one replica",
      "A partition is offline while its broker is down. If that broker's disk is lost, the records "
      "are lost.",
      replicate);
  // Brokers cap min.insync.replicas at the replication factor, so such a topic accepts writes.
  add(Gravity::kWarning, "min-isr-too-high", capped, "fewer replicas than min.insync.replicas",
      "Writes with acks=all need every replica, and still get fewer copies than "
      "min.insync.replicas asks for.",
      capped_fix);
  add(Gravity::kWarning, "min-isr-is-all", strict, "no replica to spare",
      "min.insync.replicas equals the replication factor, so writes with acks=all fail while one "
      "replica is down.",
      strict_fix);
  // One copy in sync would not be enough: the next failure could take acknowledged records.
  add(Gravity::kWarning, "min-isr-is-all", strict_pairs, "no replica to spare",
      "min.insync.replicas and the replication factor are both 2, so writes with acks=all fail "
      "while one replica is down.",
      "add a third replica: " + replicate);
  add(Gravity::kWarning, "min-isr-is-one", loose, "min.insync.replicas=1",
      "When the followers fall behind, acks=all acknowledges records that only the leader has.",
      replicate);
}

// A value is fixed where it is set: on the topic, or on the brokers that the topic inherits it
// from.
struct TopicsByLevel {
  std::vector<std::string> own;
  std::vector<std::string> inheriting;

  void add(const CheckFacts& facts, const std::string& topic, const std::string& key) {
    (facts.set_on_topics.contains({topic, key}) ? own : inheriting).push_back(topic);
  }
};

void unclean_topics(const CheckFacts& facts, Findings& found) {
  const std::string key = "unclean.leader.election.enable";
  TopicsByLevel unclean;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    const std::string& name = topic.name.value();
    if (text_of_topic(facts, name, key) == "true") unclean.add(facts, name, key);
  }
  const auto add = [&](const std::vector<std::string>& names, const char* level, std::string fix) {
    found.push_back(
        {.gravity = Gravity::kDanger,
         .rule = "unclean-election",
         .where = some_of(names),
         .what = base::counted(names.size(), "topic allows", "topics allow") +
                 " unclean leader election" + level,
         .why =
             "An out-of-sync replica may become leader, which silently loses acknowledged records.",
         .fix = std::move(fix)});
  };
  if (!unclean.own.empty()) {
    add(unclean.own, "", "moldau config set topic " + unclean.own[0] + " " + key + "=false");
  }
  if (unclean.inheriting.empty()) return;
  add(unclean.inheriting, ", by a broker setting",
      inherited_setting_fix(facts, key + "=false", [](const config::TopicConfig& defaults) {
        return defaults.unclean_leader_election;
      }));
}

void endless_topics(const CheckFacts& facts, Findings& found) {
  TopicsByLevel endless;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    const std::string& name = topic.name.value();
    if (name == "__share_group_state") continue;  // Its coordinators delete what is outdated.
    const bool deletes =
        text_of_topic(facts, name, "cleanup.policy").find("delete") != std::string::npos;
    const bool spares_disk = text_of_topic(facts, name, "remote.storage.enable") == "true" &&
                             (number_of_topic(facts, name, "local.retention.ms") >= 0 ||
                              number_of_topic(facts, name, "local.retention.bytes") >= 0);
    // No retention helps under a hold, which has its own finding.
    if (!text_of_topic(facts, name, config::kHoldsKey).empty()) continue;
    if (deletes && !spares_disk && number_of_topic(facts, name, "retention.ms") == -1 &&
        (number_of_topic(facts, name, "retention.bytes") == -1 ||
         number_of_topic(facts, name, config::kMinRetentionKey) > 0)) {
      endless.add(facts, name, "retention.ms");
    }
  }
  const auto add = [&](const std::vector<std::string>& names, const char* level, std::string fix) {
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "endless-retention",
         .where = some_of(names),
         .what = base::counted(names.size(), "topic keeps", "topics keep") + " records for ever" +
                 level,
         .why =
             "retention.ms is -1, and no retention.bytes is in force, so the disk fills over time.",
         .fix = std::move(fix)});
  };
  if (!endless.own.empty()) {
    const std::string& name = endless.own[0];
    constexpr std::int64_t kDayMs = 86'400'000;
    const std::int64_t minimum = number_of_topic(facts, name, config::kMinRetentionKey).value_or(0);
    const std::string days = std::to_string(std::max<std::int64_t>(30, (minimum - 1) / kDayMs + 1));
    add(endless.own, "",
        "this deletes the records of " + name + " that are older than " + days +
            " days. To spare them, leave retention.ms=-1. Otherwise: moldau "
            "config set topic " +
            name + " retention.ms=" + days + "d");
  }
  if (endless.inheriting.empty()) return;
  const auto unlimited = [](const config::TopicConfig& defaults) {
    return defaults.retention_time.count() < 0;
  };
  add(endless.inheriting, ", by a broker setting",
      deleting_fix(kLossAfterWeek, inherited_setting_fix(facts, kWeekOfRetention, unlimited)));
}

void unfinished_jobs(const CheckFacts& facts, Findings& found) {
  if (facts.default_letters.latest <= facts.default_letters.earliest) return;
  const std::string topic(config::kDefaultLetterTopic);
  const auto count =
      static_cast<std::size_t>(facts.default_letters.latest - facts.default_letters.earliest);
  found.push_back({.gravity = Gravity::kWarning,
                   .rule = "jobs-unfinished",
                   .where = "topic " + topic,
                   .what = "it has " + base::counted(count, "dead letter"),
                   .why = "Records have reached a share group's delivery limit, or were deleted "
                          "before the group had finished them.",
                   .fix = "see which, and trim the topic when you have handled them: moldau "
                          "consume " +
                          topic + " --from-beginning --exit --headers"});
}

void protected_topics(const CheckFacts& facts, Findings& found) {
  std::map<std::string, std::vector<std::string>> by_protection;
  for (const auto& [name, settings] : facts.topics) {
    const config::Protection protection = config::protection_of(settings);
    if (!protection.is_protected()) continue;
    by_protection[protection_text(protection, facts.now)].push_back(name);
  }
  for (const auto& [text, names] : by_protection) {
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "retention-held",
         .where = some_of(names),
         .what = base::counted(names.size(), "topic is", "topics are") + " protected: " + text,
         .why = "No request or setting removes a protected record, even if the disk fills.",
         .fix = "plan disks for these records. `moldau topic hold TOPIC NAME --release` releases "
                "a hold that has served its purpose"});
  }
}

void topics_behind_acls(const CheckFacts& facts, Findings& found) {
  if (facts.cluster.hidden.empty()) return;
  found.push_back({.gravity = Gravity::kNote,
                   .rule = "hidden-topics",
                   .what = "ACLs hide topics from this user",
                   .why = "The findings count their replicas, but not their other settings, their "
                          "groups or their transactions.",
                   .fix = kCheckWithAllTopics});
}

void leaders_astray(const CheckFacts& facts, Findings& found) {
  std::size_t led = 0;
  std::size_t astray = 0;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.leader == base::kNoBroker || partition.replicas.empty()) continue;
      ++led;
      astray += partition.leader == partition.replicas.front() ? 0 : 1;
    }
  }
  if (led == 0 || static_cast<double>(astray) < kStrayLeadersPart * static_cast<double>(led)) {
    return;
  }
  found.push_back({.gravity = Gravity::kNote,
                   .rule = "stray-leaders",
                   .what = std::to_string(astray) + " of " + std::to_string(led) +
                           " partitions are not led by their preferred replica",
                   .why = "Some brokers may carry more load than others. This is normal for a few "
                          "minutes after a restart.",
                   .fix = "`moldau cluster rebalance` shows a plan, which may also move replicas; "
                          "add --execute to run it"});
}

void links_in_trouble(const CheckFacts& facts, Findings& found) {
  for (const auto& link : facts.links) {
    const bool stopped = std::ranges::count(link.topics, wire::link_word::kStopped,
                                            &wire::DescribeLinksResponse::Topic::state) > 0;
    const bool paused = link.state == wire::link_word::kPaused;
    if (link.problem.empty() && !paused) continue;
    found.push_back(
        {.gravity = stopped ? Gravity::kDanger : Gravity::kWarning,
         .rule = "link-not-copying",
         .where = "link " + link.name,
         .what = paused ? "the link is paused" : link.problem,
         .why = "If the source cluster is lost, the records that the link has not copied are lost.",
         .fix = (paused ? "moldau link resume " : "moldau link describe ") + link.name});
  }
}

void mirrors_without_link(const CheckFacts& facts, Findings& found) {
  std::map<std::string, std::vector<std::string>> by_link;
  for (const auto& mirror : facts.unlinked_mirrors) {
    by_link[mirror.link].push_back(mirror.topic.value());
  }
  for (const auto& [link, topics] : by_link) {
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "mirror-without-link",
         .where = some_of(topics),
         .what = "no link copies these mirrors, since the link " + link + " is deleted",
         .why = "They refuse writes and get no new records. A failover makes them writable, "
                "but a source with a link from this cluster then stops taking writes and becomes "
                "their mirror.",
         .fix = "create the link again. Only if this cluster is to replace the source: moldau link "
                "failover " +
                link});
  }
}

void residency_in_doubt(const CheckFacts& facts, Findings& found) {
  std::vector<std::string> ruled;
  for (const auto& topic : facts.residency.topics) {
    ruled.push_back(topic.name.value());
    for (const auto& copy : topic.copies) {
      if (copy.allowed) continue;
      found.push_back(
          {.gravity = Gravity::kDanger,
           .rule = "copy-outside-regions",
           .where = "topic " + topic.name.value(),
           .what = copy.place + " has a copy outside of moldau.residency=" + topic.regions,
           .why = "The topic's data is stored in a region that its residency rule forbids.",
           .fix = "moldau residency report"});
    }
  }
  if (ruled.empty() || !facts.residency.links_declare_regions) return;
  found.push_back(
      {.gravity = Gravity::kWarning,
       .rule = "regions-declared",
       .where = some_of(ruled),
       .what = "clients connect without a login, so a link's region is the one that it declares",
       .why = "moldau.residency then guards against mistakes, and not against a link that lies.",
       .fix = "require logins, and bind each link's principal with moldau.residency.principals"});
}

using TopicRule = void (*)(const CheckFacts&, Findings&);
constexpr TopicRule kTopicRules[] = {partitions_without_leader,
                                     partitions_short_of_replicas,
                                     copies_of_topics,
                                     unclean_topics,
                                     endless_topics,
                                     unfinished_jobs,
                                     protected_topics,
                                     topics_behind_acls,
                                     leaders_astray,
                                     links_in_trouble,
                                     mirrors_without_link,
                                     residency_in_doubt};

}  // namespace

Findings check_topics(const CheckFacts& facts) {
  Findings found;
  for (const TopicRule rule : kTopicRules) rule(facts, found);
  return found;
}

}  // namespace moldau::survey
