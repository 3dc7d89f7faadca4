// Keeps replicas, and the copies that links make, in the regions that moldau.residency names.
#include <string>
#include <vector>

#include "base/planted.h"
#include "config/link_settings.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "controller/internal/decisions.h"
#include "metadata/derived_topic.h"
#include "wire/link_commands.h"

namespace moldau::controller {
namespace {

std::string_view region_of_broker(const View& view, base::BrokerId id) {
  const metadata::BrokerRegistration* broker = view.image().broker(id);
  return broker == nullptr ? std::string_view() : config::region_of_rack(broker->rack);
}

ApiError against_residency(std::string message) {
  return {.code = wire::ErrorCode::kPolicyViolation, .message = std::move(message)};
}

// Whether the link exists, is not paused, and writes the topic.
bool feeds(const View& view, const std::string& link, const config::Values& topic) {
  const config::Values& settings =
      view.image().configs(static_cast<metadata::ResourceType>(config::kLinkResourceType), link);
  if (settings.empty() || config::text_at(settings, wire::link_setting::kPaused) == "true") {
    return false;
  }
  return topic.contains(std::string(config::kLinkPeerPrefix) + link) ||
         (config::is_copying(config::topic_link_of(topic).state) &&
          config::text_at(topic, config::kLinkNameKey) == link);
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
  for (const config::LinkReader& reader : config::link_readers_of(settings)) {
    if (rule.allows(reader.region)) continue;
    return against_residency(refused + "the link " + reader.link + " of cluster " +
                             reader.cluster_id + " has a copy in " +
                             config::region_text(reader.region) +
                             ". Delete the link and the copy there, and then run here: moldau link "
                             "forget " +
                             reader.cluster_id + " --topic " + topic.name.value());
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

ApiError check_wider_residency(const View& view, const metadata::Topic& topic,
                               const config::Values& settings) {
  const config::Residency rule = config::Residency::of_topic(settings);
  if (residency_of(view, topic).covers(rule)) return {};
  const metadata::Topic* origin = metadata::origin_of(view.image(), settings);
  if (origin != nullptr && !residency_of(view, *origin).covers(rule)) {
    // The caller may see that name among this topic's settings, but perhaps not its rule.
    return against_residency("The topic holds records of topic " + origin->name.value() +
                             ", whose moldau.residency is stricter. Change that rule first.");
  }
  for (auto at = settings.lower_bound(config::kSourceRulePrefix);
       at != settings.end() && at->first.starts_with(config::kSourceRulePrefix); ++at) {
    const std::string link = at->first.substr(config::kSourceRulePrefix.size());
    const config::Residency theirs(at->second);
    if (theirs.covers(rule) || !feeds(view, link, settings)) continue;
    const std::string way =
        config::topic_link_of(settings).merged
            ? "Run moldau link pause for the links that merge the topic in every region, change "
              "the rule in every region, and then run moldau link resume for them."
            : "Change it at the source first.";
    return against_residency("The link " + link + " brings the rule " +
                             theirs.rule_of(topic.name.view()) +
                             " from its source, and would restore it. " + way);
  }
  return {};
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
