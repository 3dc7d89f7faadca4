#include "controller/internal/own_state.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "base/text.h"
#include "config/lineage_settings.h"
#include "config/tier_settings.h"
#include "controller/internal/eras.h"
#include "metadata/kafka_tier.h"
#include "metadata/moldau_version.h"
#include "metadata/node_kind.h"
#include "wire/known_phrases.h"

namespace moldau::controller {
namespace {

using metadata::kMoldauLevel;
using metadata::kMoldauVersionFeature;
using metadata::ResourceType;

// Links and topics that an error names; it counts the others.
constexpr std::size_t kLossesNamedMax = 50;

using KeyKind = bool (*)(ResourceType type, std::string_view key);

bool is_link_state_key(ResourceType type, std::string_view key) {
  return std::to_underlying(type) == config::kLinkResourceType ||
         std::to_underlying(type) == config::kDeletionResourceType ||
         (type == ResourceType::kTopic && config::is_link_key(key));
}

bool is_own_key(ResourceType type, std::string_view key) {
  return is_link_state_key(type, key) ||
         (type == ResourceType::kTopic && key.starts_with("moldau."));
}

bool is_key_of_holds_or_waits(ResourceType type, std::string_view key) {
  return (type == ResourceType::kTopic && key.starts_with("moldau.retention.")) ||
         (type == ResourceType::kGroup && key.starts_with("moldau.share."));
}

// Such a setting is stored only together with the level, on a single node too.
bool needs_level(ResourceType type, std::string_view key, std::string_view value) {
  if (type == ResourceType::kBroker) return key == config::kTierIdKey && !value.empty();
  if (is_key_of_holds_or_waits(type, key)) return true;
  return type == ResourceType::kTopic &&
         (key.starts_with("moldau.schema.") ||
          (key == metadata::kRemoteStorageKey && metadata::enables_tier(value)));
}

// Returns the names of the resources that store a key of this kind.
std::vector<std::string_view> holders_of(const metadata::Image& image, KeyKind is_of_kind) {
  std::vector<std::string_view> names;
  for (const auto& [resource, values] : image.configs()) {
    const auto matches = [&](const auto& entry) { return is_of_kind(resource.type, entry.first); };
    if (std::ranges::any_of(*values, matches)) names.push_back(resource.name);
  }
  return names;
}

bool has_own_state(const metadata::Image& image) { return !holders_of(image, is_own_key).empty(); }

std::int16_t own_level(const View& view) {
  return view.image().feature_level(kMoldauVersionFeature);
}

std::optional<base::BrokerId> kafka_node(const View& view) {
  for (const auto& [id, broker] : view.image().brokers()) {
    if (metadata::runs_kafka(broker.features)) return id;
  }
  // The registration of a controller stays after the node has left the quorum.
  for (const base::BrokerId id : view.settings.voters) {
    const auto* controller = view.image().controllers().find(id);
    if (controller != nullptr && metadata::runs_kafka(controller->features)) return id;
  }
  return std::nullopt;
}

// Kafka's controller would halt at the raise, and below metadata.version 3.7 nothing shows whether
// another voter is one.
bool has_unknown_voters(const View& view) {
  return own_level(view) == 0 && !view.version().controller_registration() &&
         view.settings.voters.size() > 1;
}

// Whether `image` has own state that the level must guard. The directory of a single node without
// links still opens in Kafka.
bool calls_for_level(const View& view, const metadata::Image& image) {
  if (has_unknown_voters(view)) return false;
  if (!holders_of(image, is_link_state_key).empty()) return true;
  std::set<base::BrokerId> nodes;
  for (const auto& [id, broker] : image.brokers()) nodes.insert(id);
  for (const auto& [id, controller] : image.controllers()) nodes.insert(id);
  return nodes.size() > 1 && has_own_state(image);
}

// Returns, as sentences, why tiered topics keep the level from being raised, or an empty string.
std::string why_tier_is_kafkas(const metadata::Image& image) {
  const auto topic = metadata::has_own_tier(image) ? std::nullopt : any_tiered_topic(image);
  if (!topic) return {};
  return "The topic " + *topic +
         " is in Apache Kafka's tiered storage, which Moldau cannot read. Copy such topics with "
         "moldau link and delete them first.";
}

// Returns, as sentences, why the controller must not raise the level by itself, or an empty string.
std::string why_level_is_barred(const View& view, std::string_view checked = {}) {
  if (const auto kafka = kafka_node(view)) {
    return "Node " + std::to_string(kafka->value()) +
           " runs Apache Kafka. Replace that node with Moldau, or remove it from the cluster.";
  }
  if (auto why = reason_not_supported(view, kMoldauVersionFeature, kMoldauLevel)) {
    return "Not every node supports it: " + *why + (why->ends_with('.') ? "" : ".");
  }
  if (std::string why = why_tier_is_kafkas(view.image()); !why.empty()) return why;
  if (metadata::rack_rules_count(view.image())) return {};
  std::vector<std::string_view> holders = metadata::holders_of_rack_rules(view.image());
  std::erase(holders, checked);
  if (holders.empty()) return {};
  return "The minimum of racks or regions that is stored for " + first_of_names(holders) +
         " would begin to count. Unset it, or run moldau cluster features upgrade "
         "moldau.version=9, which checks it.";
}

metadata::Record raise_record(const View& view) {
  return view.record(wire::FeatureLevelRecord{.name = std::string(kMoldauVersionFeature),
                                              .feature_level = kMoldauLevel});
}

// Returns all that not even an unsafe downgrade to 0 gives up, as sentences, or an empty string.
std::string why_closed_to_kafka(const metadata::Image& image) {
  std::vector<std::string> settings;
  std::vector<std::string_view> read_only;
  for (const auto& [resource, values] : image.configs()) {
    const bool of_topic = resource.type == ResourceType::kTopic;
    for (const auto& [key, value] : *values) {
      if (is_key_of_holds_or_waits(resource.type, key)) {
        settings.push_back(key + (of_topic ? " of topic " : " of group ") + resource.name);
      }
      // A mirror has the producer ids of its source until it is promoted. Opened without that, it
      // would take the batches of this cluster's producers for duplicates, and drop them.
      if (of_topic && key == config::kLinkStateKey &&
          value != to_string(config::LinkState::kOpen)) {
        read_only.push_back(resource.name);
      }
    }
  }
  std::vector<std::string> why;
  if (!settings.empty()) {
    why.push_back("Apache Kafka would ignore " +
                  first_of_names({settings.begin(), settings.end()}) +
                  ". Release the holds, and unset the other settings.");
  }
  if (!read_only.empty()) {
    why.push_back(
        "A link keeps the " + base::plural(read_only.size(), "topic") + " " +
        first_of_names(read_only) +
        " read-only. Promote such topics with moldau link switchover or failover, or delete them.");
  }
  if (!metadata::has_own_tier(image)) return base::join(why, " ");
  if (const auto topic = metadata::any_tiered_topic(image)) {
    why.push_back(
        "The topic " + *topic +
        " is tiered, and Apache Kafka cannot read the store. Delete such topics, or turn their "
        "remote.storage.enable off.");
  }
  if (!config::text_at(image.configs(ResourceType::kBroker, ""), config::kTierIdKey).empty()) {
    why.emplace_back(
        "The cluster has a store for tiered topics, which Apache Kafka cannot read. Restart the "
        "brokers without remote.log.storage.system.enable, and delete the cluster's setting "
        "moldau.tier.id.");
  }
  return base::join(why, " ");
}

// Adds records that delete all own state. Returns a list of what an operator would miss of it.
std::string drop_own_state(const View& view, std::vector<metadata::Record>& records) {
  std::vector<std::string> losses;
  for (const auto& [resource, values] : view.image().configs()) {
    std::vector<std::string_view> keys;
    for (const auto& [key, value] : *values) {
      if (!is_own_key(resource.type, key)) continue;
      keys.push_back(key);
      records.push_back(
          view.record(wire::ConfigRecord{.resource_type = std::to_underlying(resource.type),
                                         .resource_name = resource.name,
                                         .name = key,
                                         .value = std::nullopt}));
    }
    if (keys.empty() || std::to_underlying(resource.type) == config::kDeletionResourceType) {
      continue;
    }
    const bool of_topic = resource.type == ResourceType::kTopic;
    losses.push_back((of_topic ? base::join(keys) + " of topic " : "the link ") + resource.name);
  }
  if (losses.size() > kLossesNamedMax) {
    const std::size_t more = losses.size() - kLossesNamedMax;
    losses.resize(kLossesNamedMax);
    losses.push_back("and those of " + std::to_string(more) + " more topics or links");
  }
  return base::join(losses, "; ");
}

}  // namespace

std::string first_of_names(const std::vector<std::string_view>& names) {
  constexpr std::size_t kNamedMax = 20;
  return base::join_some(names, kNamedMax);
}

ApiError check_level_for(const View& view, std::string_view what, std::string_view checked) {
  const std::string why = own_level(view) >= kMoldauLevel ? "" : why_level_is_barred(view, checked);
  if (why.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message = std::string(what) + " needs moldau.version 9. " + why};
}

ApiError check_own_keys(const View& view, ResourceType type, const config::Values& settings) {
  if (own_level(view) >= kMoldauLevel) return {};
  for (const auto& [key, value] : settings) {
    if (key == metadata::kRemoteStorageKey && metadata::has_own_tier(view.image())) continue;
    // Other own state can wait for the level, because it keeps Kafka out too.
    const bool meets_kafka =
        is_own_key(type, key) && kafka_node(view) && !has_own_state(view.image());
    if (meets_kafka || needs_level(type, key, value)) return check_level_for(view, key);
  }
  return {};
}

ApiError check_link(const View& view, const wire::ChangeLinksRequest::Change& change) {
  if (!view.image().configs(ResourceType{config::kLinkResourceType}, change.name).empty())
    return {};
  if (ApiError error = check_level_for(view, "A link"); error.failed()) return error;
  if (!has_unknown_voters(view)) return {};
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message =
              "A link needs moldau.version 9. Below metadata.version 3.7 the controller cannot "
              "tell whether a voter runs Apache Kafka. Once all voters run Moldau, run moldau "
              "cluster features upgrade moldau.version=9."};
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
  return metadata::has_own_tier(view.image()) ? ApiError()
                                              : check_level_for(view, "Tiered storage");
}

std::string why_not_admitted(const View& view, base::BrokerId node,
                             const metadata::Features& features) {
  const std::string named = "node " + std::to_string(node.value());
  if (metadata::runs_old_release(features)) return metadata::old_release_error(named);
  const auto own = features.find(kMoldauVersionFeature);
  const bool is_kafka = own == features.end();
  // A cluster that already has both own state and Kafka must be able to restart its nodes.
  const bool fits = is_kafka
                        ? own_level(view) == 0 && (!has_own_state(view.image()) || kafka_node(view))
                        : own->second.max >= own_level(view);
  if (fits) return {};
  return named + " does not support the level of moldau.version that this cluster's metadata needs";
}

void add_own_level(const View& view, std::vector<metadata::Record>& records) {
  if (own_level(view) >= kMoldauLevel) return;
  bool first_rack_rule = false;
  bool needed = false;
  bool adds_state_or_node = false;
  for (const metadata::Record& record : records) {
    adds_state_or_node |= std::holds_alternative<wire::RegisterBrokerRecord>(record.record) ||
                          std::holds_alternative<wire::RegisterControllerRecord>(record.record);
    const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
    if (set == nullptr || !set->value) continue;
    const auto type = static_cast<ResourceType>(set->resource_type);
    adds_state_or_node |= is_own_key(type, set->name);
    if (metadata::rack_rule_holder({type, set->resource_name}).empty() &&
        type != ResourceType::kGroup) {
      continue;
    }
    needed |= needs_level(type, set->name, *set->value);
    first_rack_rule |= type != ResourceType::kGroup && !metadata::rack_rules_count(view.image()) &&
                       metadata::is_rack_rule(set->name, *set->value);
  }
  needed =
      needed || (adds_state_or_node && calls_for_level(view, image_after(view.image(), records)));
  // A rack rule has been checked, and may replace the unchecked one that bars the raise.
  if (first_rack_rule || (needed && why_level_is_barred(view).empty())) {
    records.insert(records.begin(), raise_record(view));
  }
}

Upkeep raise_stored_level(const View& view) {
  const std::int16_t now = own_level(view);
  if (now >= kMoldauLevel || (now == 0 && !calls_for_level(view, view.image()))) return {};
  const std::string raise = "moldau.version from " + std::to_string(now) + " to 9";
  if (const std::string why = why_level_is_barred(view); !why.empty()) {
    return {.note = "cannot raise " + raise + " yet. " + why};
  }
  // No stored minimum of racks begins to count, so no partition changes.
  return {.records = {raise_record(view)}, .note = "raises " + raise};
}

ApiError prepare_own_level(const View& view, std::int16_t level, bool downgrade, bool unsafe,
                           std::vector<metadata::Record>& records) {
  const auto refusal = [](std::string why) {
    if (why.empty()) return ApiError();
    return ApiError{.code = wire::ErrorCode::kInvalidUpdateVersion, .message = std::move(why)};
  };
  if (level >= kMoldauLevel) return refusal(why_tier_is_kafkas(view.image()));
  if (level > 0) {
    return refusal(
        "moldau.version is 0 or 9. Use 9 for Moldau's own features, or 0 to let Apache Kafka "
        "join. To go back to a release before 0.21.0, roll back to 0.21.0 and lower the level "
        "there.");
  }
  if (!downgrade) return {};
  if (ApiError error = refusal(why_closed_to_kafka(view.image())); error.failed()) return error;
  drop_era(view, records);
  const std::string losses = drop_own_state(view, records);
  if (unsafe || losses.empty()) return {};
  return refusal("Only an unsafe downgrade (--unsafe) lowers moldau.version to 0 now. It " +
                 std::string(wire::kDowngradeDeletes) + losses + ".");
}

}  // namespace moldau::controller
