#include "controller/broker_defaults.h"

#include <algorithm>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "config/rack_settings.h"
#include "config/replication_floor.h"
#include "metadata/default_copies.h"
#include "metadata/node_kind.h"
#include "metadata/rack_rules.h"

namespace moldau::controller {
namespace {

constexpr std::string_view kDefaultPartitionsKey = "num.partitions";

std::string feature_of_key(std::string_view key) { return "moldau." + std::string(key); }

// The file of a combined node is a broker's file.
bool leaves_to_brokers(const Settings& settings, std::string_view key) {
  return !settings.combined && !settings.layers.is_set(key);
}

// 0 if no broker announces the key, or this controller does not leave it to them.
std::int32_t announced_default(const Settings& settings, const metadata::Image& image,
                               std::string_view key) {
  if (!leaves_to_brokers(settings, key)) return 0;
  const std::string name = feature_of_key(key);
  std::int32_t largest = 0;
  for (const auto& [id, broker] : image.brokers()) {
    const auto found = broker.features.find(name);
    if (found != broker.features.end())
      largest = std::max<std::int32_t>(largest, found->second.max);
  }
  return largest;
}

// A voter that has not registered yet is taken to run this release, as the cluster is new.
bool new_cluster_serves_rack_rules(const metadata::Image& image,
                                   const wire::BrokerRegistrationRequest& request) {
  for (const auto& [id, controller] : image.controllers()) {
    if (metadata::runs_kafka(controller.features)) return false;
  }
  return image.elr_enabled() && !metadata::runs_kafka(metadata::features_of(request));
}

}  // namespace

void announce_topic_defaults(const config::BrokerConfig& config,
                             wire::BrokerRegistrationRequest& request) {
  const auto announce = [&request](std::string_view key, std::int32_t value) {
    auto& feature = request.features.emplace_back();
    feature.name = feature_of_key(key);
    feature.max_supported_version = static_cast<std::int16_t>(
        std::min<std::int32_t>(value, std::numeric_limits<std::int16_t>::max()));
  };
  if (config.topics.partitions > 1) announce(kDefaultPartitionsKey, config.topics.partitions);
  if (config.layers.is_set(config::kDefaultReplicasKey)) {
    announce(config::kDefaultReplicasKey, config.topics.replication_factor);
  }
  const bool has_min_isr = config.layers.is_set(config::kMinIsrKey);
  announce(config::kMinIsrKey, has_min_isr ? config.log.topic_defaults.min_insync_replicas : 0);
  for (const std::string_view key : config::kRackKeys) {
    const auto value = config.layers.file.find(key);
    if (value == config.layers.file.end()) continue;
    auto& feature = request.features.emplace_back();
    feature.name = value->first + "=" + value->second;
    feature.max_supported_version = 1;
  }
}

std::int32_t default_partitions(const Settings& settings, const metadata::Image& image) {
  return std::max(settings.topics.partitions,
                  announced_default(settings, image, kDefaultPartitionsKey));
}

std::optional<std::int32_t> default_replicas(const Settings& settings,
                                             const metadata::Image& image) {
  const std::int32_t announced = announced_default(settings, image, config::kDefaultReplicasKey);
  if (announced > 0) return announced;
  if (settings.layers.is_set(config::kDefaultReplicasKey) || metadata::has_kafka_node(image)) {
    return settings.topics.replication_factor;
  }
  return std::nullopt;
}

std::optional<std::int32_t> announced_min_isr(const metadata::Features& features) {
  const auto found = features.find(feature_of_key(config::kMinIsrKey));
  if (found == features.end()) return std::nullopt;
  return found->second.max;
}

void adopt_min_isr(const Settings& settings, const metadata::Image& image,
                   const wire::BrokerRegistrationRequest& request,
                   std::vector<metadata::Record>& records) {
  const bool is_new = image.brokers().empty() && image.topics().empty();
  if (!is_new || !image.elr_enabled() || !leaves_to_brokers(settings, config::kMinIsrKey)) return;
  const auto& for_all = image.configs(metadata::ResourceType::kBroker, "");
  const auto stored = for_all.find(config::kMinIsrKey);
  if (stored != for_all.end() && stored->second != "1") return;
  const auto wanted = std::ranges::find(request.features, feature_of_key(config::kMinIsrKey),
                                        &wire::BrokerRegistrationRequest::Feature::name);
  if (wanted == request.features.end() || wanted->max_supported_version <= 1) return;
  wire::ConfigRecord record;
  record.resource_type = std::to_underlying(metadata::ResourceType::kBroker);
  record.name = config::kMinIsrKey;
  record.value = std::to_string(wanted->max_supported_version);
  records.push_back({.record = std::move(record), .version = 0});
}

void adopt_rack_settings(const Settings& settings, const metadata::Image& image,
                         const wire::BrokerRegistrationRequest& request,
                         std::vector<metadata::Record>& records) {
  if (!image.brokers().empty() || !image.topics().empty()) return;
  config::Values seeds = settings.layers.file;
  for (const auto& feature : request.features) {
    const std::size_t equals = feature.name.find('=');
    if (equals == std::string::npos) continue;
    seeds.try_emplace(feature.name.substr(0, equals), feature.name.substr(equals + 1));
  }
  const auto& for_all = image.configs(metadata::ResourceType::kBroker, "");
  for (const auto& [key, value] : seeds) {
    if (!config::is_rack_key(key) || for_all.contains(key)) continue;
    if (metadata::is_rack_rule(key, value) && !new_cluster_serves_rack_rules(image, request))
      continue;
    wire::ConfigRecord record;
    record.resource_type = std::to_underlying(metadata::ResourceType::kBroker);
    record.name = key;
    record.value = value;
    records.push_back({.record = std::move(record), .version = 0});
  }
}

}  // namespace moldau::controller
