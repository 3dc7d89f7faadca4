// The features of a node. No other file of the node or the broker includes their headers.
#include <memory>
#include <utility>

#include "audit/audit.h"
#include "backup/tier_jobs.h"
#include "balancer/balancer.h"
#include "cuts/cuts.h"
#include "erasure_host/erasure_host.h"
#include "fork/forks.h"
#include "key_lookup/key_lookup.h"
#include "linker/link_node.h"
#include "links/controller_policy.h"
#include "links/topic_rules.h"
#include "node/broker.h"
#include "node/topic_rules.h"
#include "registry/schemas_guard.h"
#include "registry_host/registry_host.h"
#include "share_leader/share_leader.h"
#include "telemetry_host/telemetry_host.h"
#include "tier_host/tier_host.h"

namespace moldau::broker {

std::vector<metadata::TopicRule> built_in_topic_rules() {
  return {&links::check_link_keys, &links::check_merge_kind, &links::check_linked_residency,
          &links::check_mirrored_protection, &registry::check_schemas_topic};
}

const controller::LinkPolicy& built_in_link_policy() { return links::controller_policy(); }

rt::Task<> Broker::remove_awaited_topics(ApiContext* shard, std::set<base::TopicName>* names) {
  for (const auto& feature : features_) co_await feature->remove_awaited_topics(shard, names);
}

void Broker::add_built_in_features() {
  std::unique_ptr<cuts::Cuts> cuts = cuts::make_cuts(*this);
  add_feature(make_tier_host(*this));
  add_feature(make_key_lookups(*this));
  add_feature(make_forks(*this));
  add_feature(make_erasure_host(*this));
  auto links = std::make_unique<linker::LinkNode>(*this);
  cuts->set_mirrored(*links);
  add_feature(std::move(links));
  add_feature(make_schema_registry(*this));
  add_feature(make_tier_jobs(*this, *cuts));
  add_feature(std::move(cuts));
  add_feature(make_audit(*this));
  add_feature(make_share_leader(*this));
  add_feature(balancer::make_balancer(*this));
  add_feature(make_telemetry_host(*this));
}

void Broker::add_feature(std::unique_ptr<Feature> feature) {
  ASSERT(!has_storage());
  feature->add_apis(apis_);
  for (const auto& one : shards_) {
    ReplicaManager& replicas = one->replicas();
    if (auto part = feature->for_partitions(replicas)) replicas.add_feature(std::move(part));
  }
  features_.push_back(std::move(feature));
}

}  // namespace moldau::broker
