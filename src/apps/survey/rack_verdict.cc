#include "survey/rack_verdict.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/text.h"
#include "config/residency.h"
#include "metadata/rack_loss.h"
#include "survey/finding.h"
#include "survey/rack_fixes.h"

namespace moldau::survey {
namespace {

// The worst comes first.
enum class SiteHarm : std::uint8_t { kLostRecords, kStop, kStopWhileBehind };

struct HarmedTopics {
  std::set<std::string> sites;
  std::vector<std::string> topics;
};

metadata::NodeRacks racks_of_members(const CheckFacts& facts) {
  metadata::NodeRacks racks = facts.cluster.racks();
  const metadata::RackOf announced = metadata::racks_of_nodes(facts.controller_racks);
  for (const VoterFacts& voter : facts.voters) racks.try_emplace(voter.id, announced(voter.id));
  // A broker that lacks the client's listener is not listed.
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.leader == base::kNoBroker) continue;
      for (const base::BrokerId id : partition.isr) racks.try_emplace(id);
    }
  }
  return racks;
}

class SiteJudge {
 public:
  SiteJudge(metadata::SiteKind kind, const metadata::NodeRacks& racks, const CheckFacts& facts)
      : kind_(kind),
        word_(site_word(kind)),
        facts_(&facts),
        min_isrs_(min_isrs_of(facts)),
        loss_(kind, racks),
        fixes_(kind, racks, facts, min_isrs_) {}

  std::optional<bool> judge(std::vector<NodeLossRisk>& risks, std::vector<std::string>& left_out) {
    const std::size_t before = risks.size();
    bool complete = !facts_->voters.empty();
    if (complete) judge_quorum(risks);
    for (const client::TopicInfo& topic : facts_->cluster.topics) {
      const auto settings = min_isrs_.find(topic.name);
      if (settings == min_isrs_.end()) {
        complete = false;
      } else if (kind_ == metadata::SiteKind::kRegion &&
                 config::Residency(settings->second.residency).names_one_region()) {
        left_out.push_back(topic.name.value());
      } else {
        judge_topic(topic);
      }
    }
    for (const auto& [key, harmed] : harmed_) {
      risks.push_back(
          {.what = sentence(key.first, harmed), .fix = fixes_.words(key.second, harmed.topics)});
    }
    if (risks.size() > before) return false;
    return complete ? std::optional(true) : std::nullopt;
  }

 private:
  void judge_quorum(std::vector<NodeLossRisk>& risks) const {
    std::vector<base::BrokerId> voters;
    std::vector<base::BrokerId> keeping_up;
    const auto& brokers = facts_->cluster.brokers;
    for (const VoterFacts& voter : facts_->voters) {
      voters.push_back(voter.id);
      const auto broker = std::ranges::find(brokers, voter.id, &BrokerFacts::id);
      const bool fenced = broker != brokers.end() && broker->fenced;
      if (voter.keeps_up() && !fenced) keeping_up.push_back(voter.id);
    }
    const metadata::SiteRisks found = loss_.of_quorum(voters, keeping_up);
    if (!found.needed_always.empty()) {
      const auto there = std::ranges::count(voters, found.needed_always,
                                            [&](base::BrokerId id) { return loss_.site_of(id); });
      risks.push_back(
          {.what = fmt::format("writes would stop without {} {}, which has {} of the quorum's {}",
                               word_, found.needed_always, there,
                               base::counted(voters.size(), "voter")),
           .fix = fixes_.for_voters_in(found.needed_always)});
    } else if (!found.none()) {
      risks.push_back(
          {.what = fmt::format("writes would stop without {} {}: only {} of {} voters keep up",
                               word_, found.needed_now, keeping_up.size(), voters.size()),
           .fix = "start the other voters; `moldau quorum` lists them"});
    }
  }

  // A topic is listed once for each harm, with the fix for its first such partition.
  void judge_topic(const client::TopicInfo& topic) {
    const metadata::Minimum minimum = min_isrs_.at(topic.name).minimum();
    std::map<SiteHarm, HarmedTopics*> listed;
    for (const client::PartitionInfo& partition : topic.partitions) {
      const RackFixes::Replicas replicas = partition.counted_replicas();
      const auto note = [&](SiteHarm harm, std::string_view site) {
        if (site.empty()) return;
        HarmedTopics*& harmed = listed[harm];
        if (harmed == nullptr) {
          harmed = &harmed_[{harm, fix_for(harm, topic, replicas)}];
          harmed->topics.push_back(topic.name.value());
        }
        harmed->sites.emplace(site);
      };
      std::span<const base::BrokerId> isr;
      if (partition.leader != base::kNoBroker) isr = partition.isr;
      const metadata::SiteRisks found = loss_.of_partition(replicas, isr, minimum);
      note(SiteHarm::kLostRecords, found.commits_alone);
      note(SiteHarm::kStop, found.needed_always);
      if (found.needed_always.empty()) note(SiteHarm::kStopWhileBehind, found.needed_now);
    }
  }

  [[nodiscard]] RackFix fix_for(SiteHarm harm, const client::TopicInfo& topic,
                                const RackFixes::Replicas& replicas) const {
    if (harm == SiteHarm::kLostRecords) return fixes_.for_lost_records(topic, replicas);
    if (harm == SiteHarm::kStop) return fixes_.for_stopped_writes(topic, replicas);
    return {"start or replace the brokers that are down, and let them catch up"};
  }

  [[nodiscard]] std::string sentence(SiteHarm harm, const HarmedTopics& harmed) const {
    const std::string sites = fmt::format(
        "{} {}",
        harmed.sites.size() == 1 ? std::string(word_) : fmt::format("one of the {}s", word_),
        some_of({harmed.sites.begin(), harmed.sites.end()}));
    const std::string topics = fmt::format("{} ({})", base::counted(harmed.topics.size(), "topic"),
                                           some_of(harmed.topics));
    if (harm == SiteHarm::kLostRecords) {
      return fmt::format("records could be lost with {}, which can commit alone for {}", sites,
                         topics);
    }
    return fmt::format("writes would stop without {} for {}{}", sites, topics,
                       harm == SiteHarm::kStop ? "" : ", because replicas are out of sync");
  }

  metadata::SiteKind kind_;
  std::string_view word_;
  const CheckFacts* facts_;
  MinIsrs min_isrs_;
  metadata::RackLoss loss_;
  RackFixes fixes_;
  std::map<std::pair<SiteHarm, RackFix>, HarmedTopics> harmed_;
};

}  // namespace

RackVerdict judge_rack_loss(const CheckFacts& facts) {
  RackVerdict verdict;
  const auto& brokers = facts.cluster.brokers;
  if (std::ranges::all_of(brokers, [](const auto& one) { return one.rack.empty(); }))
    return verdict;
  const metadata::NodeRacks racks = racks_of_members(facts);
  std::vector<base::BrokerId> nodes;
  std::vector<std::string> unknown;
  for (const auto& [id, rack] : racks) {
    nodes.push_back(id);
    if (rack.empty()) unknown.push_back(std::to_string(id.value()));
  }
  if (!unknown.empty()) {
    verdict.unknown_racks = {.what = "the rack of node " + some_of(unknown) + " is unknown",
                             .fix = "set broker.rack on every node, also on the controllers"};
  }
  const auto judge = [&](metadata::SiteKind kind,
                         std::vector<NodeLossRisk>& risks) -> std::optional<bool> {
    if (!metadata::RackLoss(kind, racks).has_verdict()) return std::nullopt;
    return SiteJudge(kind, racks, facts).judge(risks, verdict.topics_in_one_region);
  };
  verdict.can_lose_a_rack = judge(metadata::SiteKind::kRack, verdict.risks);
  // Where each region is one rack, the regions' risks would only repeat those of the racks.
  const metadata::Spread spread = metadata::spread_of(nodes, metadata::racks_of_nodes(racks));
  std::vector<NodeLossRisk> repeated;
  verdict.can_lose_a_region =
      judge(metadata::SiteKind::kRegion, spread.regions < spread.racks ? verdict.risks : repeated);
  return verdict;
}

}  // namespace moldau::survey
