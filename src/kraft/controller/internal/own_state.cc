#include "controller/internal/own_state.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "config/lineage_settings.h"
#include "config/rack_settings.h"
#include "config/tier_settings.h"
#include "controller/internal/rack_checks.h"
#include "metadata/deletion_debts.h"
#include "metadata/kafka_tier.h"
#include "metadata/moldau_version.h"
#include "metadata/node_kind.h"
#include "wire/link_commands.h"

namespace moldau::controller {
namespace {

using metadata::kMoldauVersionFeature;
using metadata::runs_first_release;
using metadata::runs_kafka;

// Never finalized. In a controller's registration it says that the node has run release 0.1.0, so
// that the cluster must stay able to go back.
constexpr std::string_view kUpgradedFeature = "moldau.upgraded";
// Links and topics that an error names; it counts the others.
constexpr std::size_t kLossesNamedMax = 50;

bool is_link_state_key(metadata::ResourceType type, std::string_view key) {
  return std::to_underlying(type) == config::kLinkResourceType ||
         std::to_underlying(type) == config::kDeletionResourceType ||
         (type == metadata::ResourceType::kTopic && config::is_link_key(key));
}

bool is_own_key(metadata::ResourceType type, std::string_view key) {
  return is_link_state_key(type, key) ||
         (type == metadata::ResourceType::kTopic && key.starts_with("moldau."));
}

bool is_schema_key(metadata::ResourceType type, std::string_view key) {
  return type == metadata::ResourceType::kTopic && key.starts_with("moldau.schema.");
}

bool has_schema_key(metadata::ResourceType type, const config::Values& values) {
  return std::ranges::any_of(
      values, [type](const auto& entry) { return is_schema_key(type, entry.first); });
}

std::vector<std::string_view> topics_with_schema_keys(const metadata::Image& image) {
  std::vector<std::string_view> topics;
  for (const auto& [resource, values] : image.configs()) {
    if (has_schema_key(resource.type, *values)) topics.push_back(resource.name);
  }
  return topics;
}

bool is_key_of_holds_or_waits(metadata::ResourceType type, std::string_view key) {
  return (type == metadata::ResourceType::kTopic && key.starts_with("moldau.retention.")) ||
         (type == metadata::ResourceType::kGroup && key.starts_with("moldau.share."));
}

std::optional<std::string_view> key_of_holds_or_waits(metadata::ResourceType type,
                                                      const config::Values& values) {
  for (const auto& [key, value] : values) {
    if (is_key_of_holds_or_waits(type, key)) return key;
  }
  return std::nullopt;
}

bool sets_hold_or_wait(const metadata::Record& record) {
  const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
  return set != nullptr && set->value &&
         is_key_of_holds_or_waits(static_cast<metadata::ResourceType>(set->resource_type),
                                  set->name);
}

bool has_link_state(const metadata::Image& image) {
  for (const auto& [resource, values] : image.configs()) {
    for (const auto& [key, value] : *values) {
      if (is_link_state_key(resource.type, key)) return true;
    }
  }
  return false;
}

bool has_own_key(metadata::ResourceType type, const config::Values& values) {
  return std::ranges::any_of(values,
                             [type](const auto& entry) { return is_own_key(type, entry.first); });
}

bool has_own_state(const metadata::Image& image) {
  auto at = image.configs().begin();
  while (at != image.configs().end() && !has_own_key((*at).key.type, *(*at).value)) ++at;
  return at != image.configs().end();
}

bool has_run_first_release(const metadata::Features& features) {
  return features.contains(kUpgradedFeature) || runs_first_release(features);
}

struct NodeCensus {
  std::set<base::BrokerId> nodes;
  std::optional<base::BrokerId> kafka;
  bool may_roll_back = false;
  bool voter_unknown = false;
};

NodeCensus census_of(const Settings& settings, const metadata::Image& image) {
  NodeCensus census;
  const auto count = [&census](base::BrokerId id, const metadata::Features& features, bool member) {
    census.nodes.insert(id);
    census.may_roll_back = census.may_roll_back || has_run_first_release(features);
    if (member && runs_kafka(features)) census.kafka = id;
  };
  for (const auto& [id, broker] : image.brokers()) count(id, broker.features, true);
  // The registration of a controller stays after the node has left the quorum.
  for (const auto& [id, controller] : image.controllers()) {
    count(id, controller.features, std::ranges::count(settings.voters, id) > 0);
  }
  census.voter_unknown = std::ranges::any_of(
      settings.voters, [&](base::BrokerId id) { return !image.controllers().contains(id); });
  return census;
}

ApiError check_first_state(const View& view, const std::string& what) {
  const auto kafka = census_of(view.settings, view.image()).kafka;
  if (!kafka || has_own_state(view.image())) return {};
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message = what + " needs the feature moldau.version, which node " +
                     std::to_string(kafka->value()) +
                     " lacks: Apache Kafka would drop it. Replace that node with Moldau, or remove "
                     "it from the cluster."};
}

bool is_encryption_mark(const metadata::Record& record, bool set) {
  const auto* setting = std::get_if<wire::ConfigRecord>(&record.record);
  return setting != nullptr && setting->resource_type == config::kLinkResourceType &&
         setting->name == wire::link_setting::kEncrypted && setting->value.has_value() == set;
}

// Their names, with commas between.
std::string encrypted_links(const metadata::Image& image) {
  std::string names;
  for (const auto& [resource, values] : image.configs()) {
    if (std::to_underlying(resource.type) != config::kLinkResourceType ||
        !values->contains(wire::link_setting::kEncrypted)) {
      continue;
    }
    names += (names.empty() ? "" : ", ") + resource.name;
  }
  return names;
}

// A cluster that has link state already may have it from a release that it must be able to go back
// to, so only a command raises it.
bool begins_lineage(const View& view, const metadata::Image& after) {
  return !has_link_state(view.image()) && has_link_state(after) &&
         view.version().controller_registration() &&
         !census_of(view.settings, after).may_roll_back &&
         !reason_not_supported(view, kMoldauVersionFeature, metadata::kPromotionHistoryLevel);
}

// The directory of a node that is alone still opens in Kafka.
std::int16_t level_for_plain_state(const View& view, const metadata::Image& after) {
  const NodeCensus census = census_of(view.settings, after);
  const bool stays_open =
      census.nodes.size() < 2 || census.kafka || census.may_roll_back || census.voter_unknown;
  return stays_open ? 0 : 1;
}

// `decrypts`: the decision that leads to `after` takes away the encrypted credentials of a link.
std::int16_t level_for(const View& view, const metadata::Image& after, bool decrypts) {
  const std::int16_t now = view.image().feature_level(kMoldauVersionFeature);
  if (!has_own_state(after)) return 0;
  const bool had_lineage = now >= metadata::kPromotionHistoryLevel;
  if (!topics_with_schema_keys(after).empty()) return metadata::kSchemaChecksLevel;
  const bool ends_checks =
      now >= metadata::kSchemaChecksLevel && !topics_with_schema_keys(view.image()).empty();
  if (ends_checks && has_link_state(after)) return metadata::kPromotionHistoryLevel;
  const bool ends_lineage =
      had_lineage && (ends_checks || has_link_state(view.image())) && !has_link_state(after);
  if (had_lineage && !ends_lineage) return now;
  if (begins_lineage(view, after)) return metadata::kPromotionHistoryLevel;
  if (!encrypted_links(after).empty()) return metadata::kEncryptedLinksLevel;
  if (now > 0 && !decrypts && !ends_lineage) return now;
  return level_for_plain_state(view, after);
}

// The level that the other state needs, once the last minimum of racks is gone. The cluster may
// have written whatever the levels up to 7 allow for its tier and its links.
std::int16_t level_without_rack_rules(const View& view, const metadata::Image& after) {
  bool has_tier = metadata::may_have_store(after) || metadata::any_tiered_topic(after);
  for (const auto& [resource, values] : after.configs()) {
    has_tier |= std::to_underlying(resource.type) == metadata::kTierSwitchesResourceType;
  }
  if (has_tier) return metadata::kInlineIndexesLevel;
  if (!has_own_state(after)) return 0;
  if (!topics_with_schema_keys(after).empty()) return metadata::kSchemaChecksLevel;
  return has_link_state(after) ? metadata::kPromotionHistoryLevel
                               : level_for_plain_state(view, after);
}

bool sets_rack_rule(const metadata::Record& record) {
  const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
  if (set == nullptr || !set->value || !metadata::is_rack_rule(set->name, *set->value))
    return false;
  const auto type = static_cast<metadata::ResourceType>(set->resource_type);
  return type == metadata::ResourceType::kTopic ||
         (type == metadata::ResourceType::kBroker && set->resource_name.empty());
}

bool ends_rack_rule(const metadata::Image& image, const metadata::Record& record) {
  const auto has_rule = [&image](metadata::ResourceType type, std::string_view name) {
    return metadata::stored_minimum(image.configs(type, name), {}).has_rack_rule();
  };
  if (const auto* set = std::get_if<wire::ConfigRecord>(&record.record)) {
    return config::is_rack_minimum_key(set->name) &&
           has_rule(static_cast<metadata::ResourceType>(set->resource_type), set->resource_name);
  }
  const auto* removal = std::get_if<wire::RemoveTopicRecord>(&record.record);
  const metadata::Topic* topic = removal == nullptr ? nullptr : image.topic(removal->topic_id);
  return topic != nullptr && has_rule(metadata::ResourceType::kTopic, topic->name.view());
}

// The level that these records call for, if they store the first minimum of racks or end the last.
std::optional<std::int16_t> level_for_rack_rules(const View& view,
                                                 const std::vector<metadata::Record>& records) {
  if (!metadata::rack_rules_count(view.image())) {
    if (std::ranges::any_of(records, sets_rack_rule)) return metadata::kRackRulesLevel;
    return std::nullopt;
  }
  const auto ends = [&](const auto& record) { return ends_rack_rule(view.image(), record); };
  if (std::ranges::none_of(records, ends)) return std::nullopt;
  const metadata::Image after = image_after(view.image(), records);
  if (!holders_of_rack_rules(after).empty()) return std::nullopt;
  return level_without_rack_rules(view, after);
}

bool may_raise_level(const metadata::Record& record) {
  if (const auto* set = std::get_if<wire::ConfigRecord>(&record.record)) {
    return set->value &&
           is_own_key(static_cast<metadata::ResourceType>(set->resource_type), set->name);
  }
  return std::holds_alternative<wire::RegisterBrokerRecord>(record.record) ||
         std::holds_alternative<wire::RegisterControllerRecord>(record.record);
}

bool sets_link_state(const metadata::Record& record) {
  const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
  return set != nullptr && set->value &&
         is_link_state_key(static_cast<metadata::ResourceType>(set->resource_type), set->name);
}

bool sets_schema_key(const metadata::Record& record) {
  const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
  return set != nullptr && set->value &&
         is_schema_key(static_cast<metadata::ResourceType>(set->resource_type), set->name);
}

bool begins_tier(const metadata::Record& record) {
  const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
  if (set == nullptr || !set->value) return false;
  const auto type = static_cast<metadata::ResourceType>(set->resource_type);
  if (type == metadata::ResourceType::kBroker) {
    return set->name == config::kTierIdKey && set->resource_name.empty() && !set->value->empty();
  }
  return type == metadata::ResourceType::kTopic && set->name == metadata::kRemoteStorageKey &&
         metadata::enables_tier(*set->value);
}

// Why the cluster cannot begin to use Moldau's tier.
std::optional<std::string> why_no_tier(const View& view) {
  if (metadata::has_own_tier(view.image())) return std::nullopt;
  if (const auto topic = metadata::any_tiered_topic(view.image())) {
    return "The topic " + *topic +
           " is in Apache Kafka's tiered storage, which Moldau cannot read. Copy such topics with "
           "moldau link and delete them first.";
  }
  auto why = reason_not_supported(view, kMoldauVersionFeature, metadata::kTiersLevel);
  if (!why) return std::nullopt;
  if (why->ends_with('.')) why->pop_back();
  return "Tiered storage needs moldau.version 5. " + *why +
         ". Upgrade every node to release 0.6.0 or later first.";
}

bool removes_own_state(const metadata::Image& image, const metadata::Record& record) {
  if (const auto* set = std::get_if<wire::ConfigRecord>(&record.record)) {
    return !set->value &&
           is_own_key(static_cast<metadata::ResourceType>(set->resource_type), set->name);
  }
  const auto* removal = std::get_if<wire::RemoveTopicRecord>(&record.record);
  const metadata::Topic* topic = removal == nullptr ? nullptr : image.topic(removal->topic_id);
  constexpr auto kOfTopic = metadata::ResourceType::kTopic;
  return topic != nullptr && has_own_key(kOfTopic, image.configs(kOfTopic, topic->name.view()));
}

}  // namespace

ApiError check_link(const View& view, const wire::ChangeLinksRequest::Change& change) {
  const bool encrypts = std::ranges::any_of(change.settings, [](const auto& setting) {
    return setting.name == wire::link_setting::kEncrypted && setting.value;
  });
  if (auto error = check_first_state(view, "A link"); error.failed() || !encrypts) return error;
  const auto why =
      reason_not_supported(view, kMoldauVersionFeature, metadata::kEncryptedLinksLevel);
  if (!why) return {};
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message = "Encrypted credentials need moldau.version 2. " + *why +
                     ". Upgrade every node to release 0.3.0 or later first."};
}

ApiError check_no_encrypted_link(const View& view) {
  const std::string names = encrypted_links(view.image());
  if (names.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidUpdateVersion,
          .message = "These links have encrypted credentials, which need moldau.version 2: " +
                     names + ". Run moldau link decrypt for each, or delete them."};
}

ApiError check_no_schema_keys(const View& view) {
  const std::vector<std::string_view> topics = topics_with_schema_keys(view.image());
  if (topics.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidUpdateVersion,
          .message = "These topics have settings moldau.schema.*, which need moldau.version 4: " +
                     first_of_names(topics) + ". Delete those settings first."};
}

ApiError check_holds_and_waits(const View& view, metadata::ResourceType type,
                               const config::Values& settings) {
  const auto key = key_of_holds_or_waits(type, settings);
  if (!key) return {};
  const std::string why = why_level_is_barred(view, metadata::kHoldsAndWaitsLevel, "0.21.0", "");
  if (why.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidConfig, .message = std::string(*key) + " needs " + why};
}

ApiError check_no_holds_or_waits(const View& view) {
  std::vector<std::string_view> topics;
  std::vector<std::string_view> groups;
  for (const auto& [resource, values] : view.image().configs()) {
    if (!key_of_holds_or_waits(resource.type, *values)) continue;
    (resource.type == metadata::ResourceType::kTopic ? topics : groups).push_back(resource.name);
  }
  if (topics.empty() && groups.empty()) return {};
  std::string message;
  if (!topics.empty()) {
    message += "These topics have settings moldau.retention.*: " + first_of_names(topics) + ". ";
  }
  if (!groups.empty()) {
    message += "These groups have settings moldau.share.*: " + first_of_names(groups) + ". ";
  }
  return {.code = wire::ErrorCode::kInvalidUpdateVersion,
          .message = message +
                     "Those need moldau.version 9, because an older release would ignore them. "
                     "Unset them first."};
}

ApiError check_tier_id(const View& view, const config::Values& next, const config::Values& before) {
  const std::string_view id = config::text_at(next, config::kTierIdKey);
  const std::string_view former = config::text_at(before, config::kTierIdKey);
  if (id.empty() || id == former) return {};
  if (!former.empty()) {
    return {.code = wire::ErrorCode::kInvalidConfig,
            .message = "The cluster has a store already: moldau.tier.id is " + std::string(former) +
                       ". Give all brokers the same moldau.tier.url."};
  }
  const auto why = why_no_tier(view);
  return why ? ApiError{.code = wire::ErrorCode::kInvalidConfig, .message = *why} : ApiError();
}

ApiError check_level_for_tiers(const View& view, std::int16_t level) {
  const metadata::Image& image = view.image();
  const auto refuse = [](std::string why) {
    return ApiError{.code = wire::ErrorCode::kInvalidUpdateVersion, .message = std::move(why)};
  };
  if (level >= metadata::kTiersLevel) {
    const auto why = why_no_tier(view);
    return why ? refuse(*why) : ApiError();
  }
  if (!metadata::has_own_tier(image)) return {};
  if (const auto topic = metadata::any_tiered_topic(image)) {
    return refuse("The topic " + *topic +
                  " is tiered, which needs moldau.version 5. Delete such topics, or turn their "
                  "remote.storage.enable off, first.");
  }
  if (config::text_at(image.configs(metadata::ResourceType::kBroker, ""), config::kTierIdKey)
          .empty()) {
    return {};
  }
  return refuse(
      "The cluster has a store for tiered topics, which needs moldau.version 5. Restart the "
      "brokers without remote.log.storage.system.enable, and delete the cluster's setting "
      "moldau.tier.id, first.");
}

ApiError check_own_keys(const View& view, const config::Values& topic_settings) {
  if (metadata::enables_tier(config::text_at(topic_settings, metadata::kRemoteStorageKey))) {
    if (const auto why = why_no_tier(view)) {
      return {.code = wire::ErrorCode::kInvalidConfig, .message = *why};
    }
  }
  if (has_schema_key(metadata::ResourceType::kTopic, topic_settings) &&
      view.image().feature_level(kMoldauVersionFeature) < metadata::kSchemaChecksLevel) {
    if (auto why =
            reason_not_supported(view, kMoldauVersionFeature, metadata::kSchemaChecksLevel)) {
      if (why->ends_with('.')) why->pop_back();
      return {.code = wire::ErrorCode::kInvalidConfig,
              .message = "The settings moldau.schema.* need moldau.version 4. " + *why +
                         ". Upgrade every node to release 0.5.0 or later first."};
    }
  }
  if (auto error = check_holds_and_waits(view, metadata::ResourceType::kTopic, topic_settings);
      error.failed()) {
    return error;
  }
  for (const auto& [key, value] : topic_settings) {
    if (is_own_key(metadata::ResourceType::kTopic, key)) return check_first_state(view, key);
  }
  return {};
}

bool admits_node(const View& view, const metadata::Features& features) {
  const std::int16_t level = view.image().feature_level(kMoldauVersionFeature);
  if (const auto own = features.find(kMoldauVersionFeature); own != features.end()) {
    return own->second.max >= level;
  }
  if (level > 0) return false;
  if (!runs_kafka(features) || !has_own_state(view.image())) return true;
  // Release 0.1.0 has let the two meet, and the nodes of such a cluster must be able to restart.
  return census_of(view.settings, view.image()).kafka.has_value();
}

void mark_if_upgraded(const View& view, wire::RegisterControllerRecord& record) {
  const auto* before = view.image().controllers().find(record.controller_id);
  if (before == nullptr || !has_run_first_release(before->features) ||
      view.image().feature_level(kMoldauVersionFeature) > 0) {
    return;
  }
  auto& mark = record.features.emplace_back();
  mark.name = kUpgradedFeature;
  mark.max_supported_version = 1;
}

void add_own_level(const View& view, std::vector<metadata::Record>& records) {
  const std::int16_t now = view.image().feature_level(kMoldauVersionFeature);
  const auto go_to = [&](std::int16_t wanted) {
    if (wanted == now) return;
    records.insert(wanted > now ? records.begin() : records.end(),
                   view.record(wire::FeatureLevelRecord{.name = std::string(kMoldauVersionFeature),
                                                        .feature_level = wanted}));
  };
  // Only a command lowers this level.
  if (now >= metadata::kHoldsAndWaitsLevel) return;
  if (std::ranges::any_of(records, sets_hold_or_wait)) return go_to(metadata::kHoldsAndWaitsLevel);
  if (const auto level = level_for_rack_rules(view, records)) return go_to(*level);
  // Only a command lowers this level.
  if (now >= metadata::kTiersLevel) return;
  if (std::ranges::any_of(records, begins_tier) && !why_no_tier(view)) {
    std::int16_t level = metadata::kInlineIndexesLevel;
    while (reason_not_supported(view, kMoldauVersionFeature, level)) --level;
    return go_to(level);
  }
  const auto matters = [&](const metadata::Record& record) {
    return is_encryption_mark(record, true) ||
           (now < metadata::kPromotionHistoryLevel && sets_link_state(record)) ||
           (now < metadata::kSchemaChecksLevel && sets_schema_key(record)) ||
           (now > 0 ? removes_own_state(view.image(), record) : may_raise_level(record));
  };
  if (std::ranges::none_of(records, matters)) return;
  const bool decrypts = std::ranges::any_of(
      records, [](const metadata::Record& record) { return is_encryption_mark(record, false); });
  go_to(level_for(view, image_after(view.image(), records), decrypts));
}

void clear_upgrade_marks(const View& view, std::vector<metadata::Record>& records) {
  for (const auto& [id, controller] : view.image().controllers()) {
    if (!controller.features.contains(kUpgradedFeature)) continue;
    wire::RegisterControllerRecord record;
    record.controller_id = id;
    record.incarnation_id = controller.incarnation_id;
    for (const auto& endpoint : controller.endpoints) {
      record.end_points.push_back({.name = endpoint.name,
                                   .host = endpoint.host,
                                   .port = endpoint.port,
                                   .security_protocol = endpoint.security_protocol});
    }
    for (const auto& [name, range] : controller.features) {
      if (name == kUpgradedFeature) continue;
      record.features.push_back(
          {.name = name, .min_supported_version = range.min, .max_supported_version = range.max});
    }
    records.push_back(view.record(std::move(record)));
  }
}

ApiError drop_own_state(const View& view, bool unsafe, std::vector<metadata::Record>& records) {
  std::string named;
  std::size_t losses = 0;
  for (const auto& [resource, values] : view.image().configs()) {
    // A mirror has the producer ids of its source until it is promoted. Opened without that, it
    // would take the batches of this cluster's producers for duplicates, and drop them.
    const auto state = values->find(config::kLinkStateKey);
    if (resource.type == metadata::ResourceType::kTopic && state != values->end() &&
        state->second != to_string(config::LinkState::kOpen)) {
      return {
          .code = wire::ErrorCode::kInvalidUpdateVersion,
          .message =
              "A link keeps the topic " + resource.name + " read-only (" + state->second +
              "). Promote such topics with moldau link switchover or failover, or delete them."};
    }
    std::string keys;
    for (const auto& [key, value] : *values) {
      if (!is_own_key(resource.type, key)) continue;
      keys += (keys.empty() ? "" : ", ") + key;
      records.push_back(
          view.record(wire::ConfigRecord{.resource_type = std::to_underlying(resource.type),
                                         .resource_name = resource.name,
                                         .name = key,
                                         .value = std::nullopt}));
    }
    if (keys.empty() || std::to_underlying(resource.type) == config::kDeletionResourceType) {
      continue;
    }
    ++losses;
    if (losses > kLossesNamedMax) continue;
    named += named.empty() ? "" : "; ";
    named += resource.type == metadata::ResourceType::kTopic ? keys + " of topic " : "the link ";
    named += resource.name;
  }
  if (unsafe || losses == 0) return {};
  if (losses > kLossesNamedMax)
    named += "; and those of " + std::to_string(losses - kLossesNamedMax) + " more topics or links";
  return {.code = wire::ErrorCode::kInvalidUpdateVersion,
          .message =
              "Only an unsafe downgrade (--unsafe) lowers moldau.version to 0 now. It deletes: " +
              named + "."};
}

}  // namespace moldau::controller
