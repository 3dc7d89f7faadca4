// Keeps replicas in the regions that moldau.residency names.
#include <string>
#include <vector>

#include "base/planted.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "controller/internal/decisions.h"

namespace moldau::controller {
namespace {

std::string_view region_of_broker(const View& view, base::BrokerId id) {
  const metadata::BrokerRegistration* broker = view.image().broker(id);
  return broker == nullptr ? std::string_view() : config::region_of_rack(broker->rack);
}

ApiError against_residency(std::string message) {
  return {.code = wire::ErrorCode::kPolicyViolation, .message = std::move(message)};
}

}  // namespace

config::Residency residency_of(const View& view, const metadata::Topic& topic) {
  return config::Residency::of_topic(
      view.image().configs(metadata::ResourceType::kTopic, topic.name.view()));
}

ApiError check_residency(const View& view, std::string_view topic, const config::Residency& rule,
                         const std::vector<base::BrokerId>& brokers) {
  if (base::planted(base::PlantedBug::kReplicasAnywhere)) return {};
  for (const base::BrokerId id : brokers) {
    const std::string_view region = region_of_broker(view, id);
    if (rule.allows(region)) continue;
    return against_residency("Broker " + std::to_string(id.value()) + " is in " +
                             config::region_text(region) + " (broker.rack), and the rule " +
                             rule.rule_of(topic) + " allows no replica there.");
  }
  return {};
}

ApiError check_new_residency(const View& view, const metadata::Topic& topic,
                             const config::Values& settings) {
  const config::Residency rule = config::Residency::of_topic(settings);
  if (!rule.restricts() || rule == residency_of(view, topic)) return {};
  const std::string refused = "The rule " + rule.rule_of(topic.name.view()) + " cannot be set: ";
  for (const auto& [index, partition] : topic.partitions) {
    for (const base::BrokerId id : partition.replicas) {
      const std::string_view region = region_of_broker(view, id);
      if (rule.allows(region)) continue;
      return against_residency(refused + "partition " + std::to_string(index.value()) +
                               " has a replica on broker " + std::to_string(id.value()) + " in " +
                               config::region_text(region) + " (broker.rack). Move it first.");
    }
  }
  return {};
}

ApiError check_store_residency(const View& view, std::string_view topic, const config::Values& next,
                               const config::Values& before) {
  const config::Residency rule = config::Residency::of_topic(next);
  if (!rule.restricts()) return {};
  const config::Layers layers = view.layers();
  const config::TierSettings tier = config::resolve_tier(layers);
  const auto lies_outside = [&](const config::Values& settings) {
    return config::is_tiered(topic, config::resolve_topic(layers, settings), tier.enabled) &&
           !config::Residency::of_topic(settings).allows(tier.region);
  };
  // Where it does already, other settings must stay changeable.
  if (!lies_outside(next) || lies_outside(before)) return {};
  return against_residency(
      "The store of tiered topics is in " + config::region_text(tier.region) +
      " (moldau.tier.region of the controller), and the rule " + rule.rule_of(topic) +
      " allows no copy there. Such a topic needs remote.storage.enable=false" +
      (tier.region.empty() ? ", unless every node gets moldau.tier.region." : "."));
}

void add_default_residency(const config::Layers& layers, config::Values& settings) {
  const config::Residency rule(layers.get(config::kDefaultResidencyKey).value_or(""));
  if (rule.restricts()) settings.try_emplace(std::string(config::kResidencyKey), rule.list());
}

bool may_return_in(const View& view, base::BrokerId broker, std::string_view region) {
  const metadata::BrokerRegistration* before = view.image().broker(broker);
  if (before != nullptr && config::region_of_rack(before->rack) == region) return true;
  for (const auto& [id, topic] : view.image().topics()) {
    if (residency_of(view, *topic).allows(region)) continue;
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.replicas.contains(broker)) return false;
    }
  }
  return true;
}

}  // namespace moldau::controller
