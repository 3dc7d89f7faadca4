#include "metadata/rack_rules.h"

#include <algorithm>
#include <set>
#include <variant>

#include "base/text.h"
#include "config/link_settings.h"
#include "config/rack_settings.h"
#include "config/table.h"
#include "config/value.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

RackOf racks_in(const Image& image) {
  return [&image](base::BrokerId id) {
    const BrokerRegistration* broker = image.broker(id);
    if (broker == nullptr || !broker->rack) return std::string_view();
    return std::string_view(*broker->rack);
  };
}

bool rack_rules_count(const Image& image) {
  constexpr std::int16_t kCheckedFromLevel = 8;
  return image.feature_level(kMoldauVersionFeature) >= kCheckedFromLevel;
}

Minimum stored_minimum(const ConfigValues& of_topic, const ConfigValues& of_cluster) {
  const auto read = [&](std::string_view key) {
    for (const ConfigValues* values : {&of_topic, &of_cluster}) {
      const auto stored = values->find(key);
      if (stored == values->end()) continue;
      const auto value =
          config::parse_value(*config::find_key(config::Scope::kTopic, key), stored->second);
      if (value) return static_cast<std::int32_t>(std::get<std::int64_t>(*value));
    }
    return 1;
  };
  return {.racks = read(config::kMinRacksKey), .regions = read(config::kMinRegionsKey)};
}

bool is_rack_rule(std::string_view key, std::string_view value) {
  return config::is_rack_minimum_key(key) &&
         stored_minimum({{std::string(key), std::string(value)}}, {}).has_rack_rule();
}

std::string_view rack_rule_holder(const ConfigResource& resource) {
  if (resource.type == ResourceType::kTopic) return resource.name;
  return resource.type == ResourceType::kBroker && resource.name.empty() ? "broker all" : "";
}

std::vector<std::string_view> holders_of_rack_rules(const Image& image) {
  std::vector<std::string_view> names;
  for (const auto& [resource, values] : image.configs()) {
    const std::string_view name = rack_rule_holder(resource);
    if (!name.empty() && stored_minimum(*values, {}).has_rack_rule()) names.push_back(name);
  }
  return names;
}

namespace {

std::optional<std::int32_t> chosen_min_isr(const config::TopicConfig& config) {
  return config.min_insync_replicas_set ? std::optional(config.min_insync_replicas) : std::nullopt;
}

Minimum with_replicas(const Image& image, Minimum minimum, std::optional<std::int32_t> replicas) {
  // Not has_min_isr_by_replicas(): a broker's image can be ahead of its configurations, and the
  // minimum must not fall to 1 on its way to a stored value.
  minimum.by_replicas = !replicas && image.elr_enabled();
  minimum.replicas = replicas.value_or(minimum.by_replicas ? config::kSafeMinIsr : 1);
  return minimum;
}

}  // namespace

Minimum minimum_of(const Image& image, std::string_view topic, const config::TopicConfig& config) {
  return minimum_of(image, topic, chosen_min_isr(config));
}

Minimum minimum_of(const Image& image, std::string_view topic,
                   std::optional<std::int32_t> replicas) {
  if (!rack_rules_count(image)) return with_replicas(image, {}, replicas);
  return minimum_with(image, image.configs(ResourceType::kTopic, topic), replicas);
}

Minimum minimum_with(const Image& image, const ConfigValues& of_topic,
                     const config::TopicConfig& config) {
  return minimum_with(image, of_topic, chosen_min_isr(config));
}

Minimum minimum_with(const Image& image, const ConfigValues& of_topic,
                     std::optional<std::int32_t> replicas) {
  // A topic's own value brings the level with it. One for all brokers may be unchecked.
  const Minimum racks = rack_rules_count(image)
                            ? stored_minimum(of_topic, image.configs(ResourceType::kBroker, ""))
                            : stored_minimum(of_topic, {});
  return with_replicas(image, racks, replicas);
}

std::int32_t shown_min_isr(const Minimum& minimum, const Topic& topic) {
  const Partition* first = topic.partitions.find(base::PartitionIndex(0));
  if (!minimum.by_replicas || first == nullptr) return minimum.replicas;
  return minimum.capped_at(first->replicas.size() - first->adding_replicas.size()).replicas;
}

bool can_commit_without(std::span<const base::BrokerId> members, base::BrokerId leaver,
                        const RackOf& rack_of, const Minimum& minimum) {
  std::vector<base::BrokerId> others(members.begin(), members.end());
  std::erase(others, leaver);
  return can_commit(spread_of(others, rack_of), minimum);
}

std::string rack_shortage(std::span<const base::BrokerId> members, const RackOf& rack_of,
                          const Minimum& minimum) {
  const Spread spread = spread_of(members, rack_of);
  if (can_commit(spread, minimum.racks_only())) return {};
  const bool of_regions = can_commit(spread, {.replicas = 0, .racks = minimum.racks});
  std::set<std::string_view> names;
  for (const base::BrokerId id : members) {
    names.insert(of_regions ? region_of(rack_of(id)) : rack_of(id));
  }
  names.erase("");
  return "in " + base::counted(names.size(), of_regions ? "region" : "rack") +
         (names.empty() ? "" : " (" + base::join(names) + ")") + ", but " +
         std::string(of_regions ? config::kMinRegionsKey : config::kMinRacksKey) + " is " +
         std::to_string(of_regions ? minimum.regions : minimum.racks);
}

std::vector<std::string> leader_racks_with(const Image& image, const ConfigValues& of_topic) {
  const bool own = of_topic.contains(config::kLeaderRacksKey);
  return config::split_list(config::text_at(
      own ? of_topic : image.configs(ResourceType::kBroker, ""), config::kLeaderRacksKey));
}

std::size_t leader_rank(std::span<const std::string> leader_racks, std::string_view rack) {
  const auto listed = std::ranges::find_if(leader_racks, [&](const std::string& entry) {
    return !entry.empty() && (entry == rack || entry == region_of(rack));
  });
  return static_cast<std::size_t>(listed - leader_racks.begin());
}

}  // namespace moldau::metadata
