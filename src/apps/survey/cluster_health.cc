#include "survey/cluster_health.h"

#include <algorithm>
#include <utility>

#include "survey/cluster_rules.h"

namespace moldau::survey {

Findings health_findings(const CheckFacts& facts) {
  Findings found = check_cluster(facts);
  std::erase_if(found, [](const Finding& finding) {
    const Healthy healthy = finding.rule.row().healthy;
    return healthy != Healthy::kEnds && healthy != Healthy::kStaysBeside;
  });
  return in_order(std::move(found));
}

bool ends_health(const Findings& findings) {
  return std::ranges::any_of(findings, [](const Finding& finding) {
    return finding.rule.row().healthy == Healthy::kEnds && finding.gravity != Gravity::kNote;
  });
}

rt::Task<> add_health_facts(client::Cluster* cluster, CheckFacts* facts) {
  // A broker that fails now has just responded about its directories, so the next call shows it.
  static_cast<void>(co_await add_health(*cluster, *facts));
  if (may_lack_voters(*facts)) static_cast<void>(co_await add_broker_settings(*cluster, *facts));
}

}  // namespace moldau::survey
