#include "survey/cluster_health.h"

#include <algorithm>
#include <string_view>

#include "survey/cluster_rules.h"

namespace moldau::survey {
namespace {

constexpr std::string_view kRulesOfHealth[] = {
    kNoQuorumRule,          "quorum-silent",       "voter-behind", "voter-replaced",
    "controller-not-voter", "failed-directory",    "disk-stalled", "disk-full",
    "cordoned-directory",   "partition-read-only", "unreachable",  "partition-not-served",
    "clock-wrong",          "balance-blocked",
};

}  // namespace

Findings health_findings(const CheckFacts& facts) {
  Findings found = check_cluster(facts);
  std::erase_if(found, [](const Finding& finding) {
    return std::ranges::count(kRulesOfHealth, finding.rule) == 0;
  });
  return in_order(std::move(found));
}

rt::Task<> add_health_facts(client::Cluster* cluster, CheckFacts* facts) {
  // A broker that fails now has just responded about its directories, so the next call shows it.
  static_cast<void>(co_await add_health(*cluster, *facts));
  if (may_lack_voters(*facts)) static_cast<void>(co_await add_broker_settings(*cluster, *facts));
}

}  // namespace moldau::survey
