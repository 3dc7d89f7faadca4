#include "survey/rack_fixes.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/core.h>

#include "balance/plan.h"
#include "base/text.h"
#include "config/rack_settings.h"
#include "config/replication_floor.h"
#include "config/residency.h"
#include "metadata/moldau_version.h"
#include "survey/finding.h"

namespace moldau::survey {
namespace {

constexpr const char* kRebalanceCommand = "moldau cluster rebalance --execute";
// The next verdict names the topics that are left.
constexpr std::size_t kTopicsInFixMax = 5;
// With these, each of two sites has min.insync.replicas by itself.
constexpr std::size_t kReplicasInTwoSites = std::size_t{2} * config::kSafeMinIsr;

// These two are what `cluster replicate` leaves.
std::size_t replicated_factor(std::size_t factor) {
  return std::max<std::size_t>(factor, config::kSafeReplicas);
}
metadata::Minimum replicated_minimum(metadata::Minimum minimum) {
  minimum.replicas = std::max<std::int32_t>(minimum.replicas, config::kSafeMinIsr);
  return minimum;
}

// Returns the changes as arguments of `config set`, each after a space.
std::string lower_minimum(metadata::Minimum& minimum, const metadata::Minimum& limit) {
  std::string changes;
  const auto lower = [&](std::string_view key, std::int32_t& value, std::int32_t most) {
    if (value > most) base::append_listed(changes, fmt::format("{}={}", key, most), " ");
    value = std::min(value, most);
  };
  lower(kMinIsrKey, minimum.replicas, limit.replicas);
  lower(config::kMinRacksKey, minimum.racks, limit.racks);
  lower(config::kMinRegionsKey, minimum.regions, limit.regions);
  return changes;
}

}  // namespace

RackFixes::RackFixes(metadata::SiteKind kind, const metadata::NodeRacks& racks,
                     const CheckFacts& facts, const MinIsrs& min_isrs)
    : kind_(kind), racks_(&racks), loss_(kind, racks), facts_(&facts), min_isrs_(&min_isrs) {
  serves_rules_ = std::ranges::any_of(facts.cluster.features, [](const auto& feature) {
    return feature.name == metadata::kMoldauVersionFeature;
  });
  rule_fits_all_ = std::ranges::none_of(facts.cluster.topics, [&](const auto& topic) {
    const auto known = min_isrs.find(topic.name);
    const bool inherits = known == min_isrs.end() || !has_own_rule(known->second);
    return inherits && has_partition_in_one_site(topic);
  });
  const PartitionCounts counts = facts.cluster.partitions();
  if (counts.leaderless + counts.short_of_replicas > 0) {
    precondition_ = "when all replicas are in sync: ";
  }
}

bool RackFixes::has_own_rule(const MinIsr& settings) const {
  return of_regions() ? settings.own_regions : settings.own_racks;
}

bool RackFixes::has_partition_in_one_site(const client::TopicInfo& topic) const {
  return std::ranges::any_of(topic.partitions, [&](const client::PartitionInfo& partition) {
    return std::ranges::all_of(partition.replicas, [&](base::BrokerId id) {
      return loss_.site_of(id) == loss_.site_of(partition.replicas[0]);
    });
  });
}

metadata::SiteRisks RackFixes::at_best(const client::TopicInfo& topic, const Replicas& replicas,
                                       std::size_t factor, const metadata::Minimum& minimum) const {
  const metadata::SiteRisks impossible{"any", "any", "any"};
  const MinIsr& settings = min_isrs_->at(topic.name);
  const config::Residency residency(settings.residency);
  balance::TopicRules rules{
      .min_replicas = minimum.replicas, .min_racks = minimum.racks, .min_regions = minimum.regions};
  balance::Placement placement;
  balance::PlacedPartition placed{.id = {.topic = topic.name}};
  for (const BrokerFacts& broker : facts_->cluster.brokers) {
    placement.brokers.push_back({.id = broker.id, .rack = broker.rack});
    if (!residency.allows(metadata::region_of(broker.rack))) rules.barred.insert(broker.id);
    // The replica of an unregistered broker counts as one that has yet to be added.
    if (std::ranges::count(replicas, broker.id) > 0) placed.replicas.push_back(broker.id);
  }
  if (placed.replicas.empty()) return impossible;
  placed.isr = placed.replicas;
  placed.leader = placed.replicas.front();
  placement.topics[topic.name] = std::move(rules);
  balance::PlacedPartition& partition = placement.partitions.emplace_back(std::move(placed));
  const auto take = [&partition](const balance::MovePlan& moves) {
    if (!moves.empty()) partition.isr = partition.replicas = moves.front().to;
  };
  const auto grown = balance::plan_replication_factor(placement, {topic.name}, factor);
  if (!grown) return impossible;
  take(*grown);
  take(balance::plan_rebalance(placement).moves);
  // A fix for regions must not make a rack unsafe, as two replicas in one rack can.
  const metadata::RackLoss of_racks(metadata::SiteKind::kRack, *racks_);
  if (of_regions() && of_racks.of_partition(replicas, replicas, settings.minimum()).none() &&
      !of_racks.of_partition(partition.replicas, partition.replicas, minimum).none()) {
    return impossible;
  }
  return loss_.of_partition(partition.replicas, partition.replicas, minimum);
}

std::string RackFixes::more_sites(const MinIsr& settings) const {
  return fmt::format("run brokers in three {}s{}, then `{}`",
                     settings.regions > 1 ? "region" : site_word(kind_),
                     settings.residency.empty() ? "" : " that the topic's moldau.residency allows",
                     kRebalanceCommand);
}

RackFix RackFixes::for_lost_records(const client::TopicInfo& topic,
                                    const Replicas& replicas) const {
  const MinIsr& settings = min_isrs_->at(topic.name);
  const std::size_t factor = replicas.size();
  const auto helps = [&](std::size_t count, const metadata::Minimum& minimum) {
    return at_best(topic, replicas, count, minimum).commits_alone.empty();
  };
  if (helps(factor, settings.minimum())) return {precondition_ + kRebalanceCommand};
  if (helps(replicated_factor(factor), replicated_minimum(settings.minimum()))) {
    return {precondition_ + kReplicateCommand};
  }
  // With a rule no site commits alone, but the controller accepts one only if the replicas meet it.
  const auto spans_sites = [&](std::size_t count) {
    return helps(count, {.replicas = static_cast<std::int32_t>(count)});
  };
  if (!serves_rules_) return {more_sites(settings)};
  if (has_partition_in_one_site(topic)) {
    if (spans_sites(factor)) return {precondition_ + kRebalanceCommand};
    if (spans_sites(replicated_factor(factor))) return {precondition_ + kReplicateCommand};
    return {more_sites(settings)};
  }
  const std::string rule =
      fmt::format("{}=2", of_regions() ? config::kMinRegionsKey : config::kMinRacksKey);
  metadata::Minimum raised = settings.minimum();
  (of_regions() ? raised.regions : raised.racks) = 2;
  std::string text = precondition_;
  if (!loss_.of_partition(replicas, replicas, raised).none()) {
    text += fmt::format("let writes wait instead while a {} is away: ", site_word(kind_));
  }
  if (has_own_rule(settings) || !rule_fits_all_) return {text, rule};
  return {text + "moldau config set broker all " + rule};
}

RackFix RackFixes::for_stopped_writes(const client::TopicInfo& topic,
                                      const Replicas& replicas) const {
  const MinIsr& settings = min_isrs_->at(topic.name);
  const std::size_t factor = replicas.size();
  const auto helps = [&](std::size_t count, const metadata::Minimum& minimum) {
    return at_best(topic, replicas, count, minimum).needed_always.empty();
  };
  if (helps(factor, settings.minimum())) return {precondition_ + kRebalanceCommand};
  metadata::Minimum minimum = replicated_minimum(settings.minimum());
  if (helps(replicated_factor(factor), minimum)) return {precondition_ + kReplicateCommand};
  std::string changes = lower_minimum(minimum, {config::kSafeMinIsr, 2, 2});
  // A lower minimum must not trade the stop for a loss of records.
  if (at_best(topic, replicas, replicated_factor(factor), minimum).none()) return {"", changes};
  minimum = settings.minimum();
  changes = lower_minimum(minimum, {.replicas = minimum.replicas});
  // Without a rule, a site that has one of two replicas must not become able to commit alone.
  const bool may_grow =
      factor < kReplicasInTwoSites && (!changes.empty() || factor == replicated_factor(factor));
  if (may_grow && helps(kReplicasInTwoSites, replicated_minimum(minimum))) {
    return {fmt::format("{}{} --replication-factor {}", precondition_, kReplicateCommand,
                        kReplicasInTwoSites)};
  }
  if (!helps(factor, minimum)) return {more_sites(settings)};
  const std::string text = more_sites(settings) + ". Until then, resume writes after a loss with: ";
  if (settings.own_racks || settings.own_regions) return {text, changes};
  return {text + "moldau config set broker all " + changes};
}

std::string RackFixes::for_voters_in(std::string_view site) const {
  std::map<std::string_view, std::vector<base::BrokerId>> voters;
  for (const VoterFacts& voter : facts_->voters)
    voters[loss_.site_of(voter.id)].push_back(voter.id);
  const std::string removal = voters[site].size() < 2 ? ""
                                                      : fmt::format(" && moldau quorum remove {}",
                                                                    voters[site].back().value());
  const metadata::RackLoss controllers(kind_, facts_->controller_racks);
  for (const base::BrokerId id : facts_->observers) {
    const std::string_view other = controllers.site_of(id);
    if (other.empty() || voters.contains(other)) continue;
    return fmt::format("moldau quorum add {}{}", id.value(), removal);
  }
  return fmt::format(
      "spread the voters evenly over three {}s: start a node with process.roles=controller in "
      "another {}, then `moldau quorum add NODE{}`",
      site_word(kind_), site_word(kind_), removal);
}

std::string RackFixes::words(const RackFix& fix, std::span<const std::string> topics) const {
  if (fix.topic_settings.empty()) return fix.text;
  std::string commands;
  for (const std::string& topic : topics.first(std::min(topics.size(), kTopicsInFixMax))) {
    if (facts_->cluster.hidden.contains(base::TopicName(topic))) continue;
    base::append_listed(
        commands, fmt::format("moldau config set topic {} {}", topic, fix.topic_settings), " && ");
  }
  return commands.empty() ? kCheckWithAllTopics : fix.text + commands;
}

}  // namespace moldau::survey
