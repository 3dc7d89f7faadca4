#include "survey/replace_facts.h"

#include <utility>

#include "client/settings_admin.h"
#include "survey/replace_rules.h"

namespace moldau::survey {

rt::Task<client::ClientResult<ReplaceFacts>> replace_facts(client::Cluster* cluster) {
  ReplaceFacts facts;
  CheckFacts& check = facts.check;
  // First, because the oldest clusters lack the requests below.
  check.cluster.features = CO_TRY(co_await client::Admin(*cluster).features());
  if (uses_zookeeper(check.cluster)) co_return facts;
  check.cluster = CO_TRY(co_await cluster_facts(*cluster));
  for (const auto add : {&add_topic_settings, &add_broker_settings}) {
    const auto added = co_await add(*cluster, check);
    if (!added) check.not_seen.push_back(added.error().message);
  }
  auto subscriptions =
      co_await client::SettingsAdmin(*cluster).names(client::ConfigResource::kClientMetrics);
  if (subscriptions) {
    facts.metrics_subscriptions = std::move(*subscriptions);
  } else if (subscriptions.error().kind != client::ClientErrorKind::kUnsupported) {
    check.not_seen.push_back(subscriptions.error().message);
  }
  if (const auto described = co_await client::Admin(*cluster).quorum()) {
    const auto& quorum = described->topics[0].partitions[0];
    check.voters = voter_facts(quorum);
    facts.active_controller = quorum.leader_id;
  } else {
    check.not_seen.push_back(described.error().message);
  }
  co_return facts;
}

}  // namespace moldau::survey
