#include "controller/internal/rack_checks.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "config/rack_settings.h"
#include "controller/internal/own_state.h"

namespace moldau::controller {
namespace {

// Collects the topics of which some partition has too few racks, once its move has ended.
class ShortTopics {
 public:
  // `shortage_of` gets a partition's replicas, and returns as metadata::rack_shortage() does.
  void look_at(const metadata::Topic& topic, const auto& shortage_of) {
    for (const auto& [index, partition] : topic.partitions) {
      std::vector<base::BrokerId> target = partition.replicas.to_vector();
      for (const base::BrokerId id : partition.removing_replicas) std::erase(target, id);
      const std::string shortage = shortage_of(target);
      if (shortage.empty()) continue;
      if (names_.empty()) {
        example_ =
            topic.name.value() + "-" + std::to_string(index.value()) + " would be " + shortage;
      }
      names_.push_back(topic.name.view());
      return;
    }
  }

  // Empty if there is no such topic.
  [[nodiscard]] std::string message(std::string_view fix) const {
    if (names_.empty()) return {};
    return "These topics could commit no records: " + first_of_names(names_) +
           ". The replicas of " + example_ + ". " + std::string(fix);
  }

 private:
  std::vector<std::string_view> names_;
  std::string example_;
};

// Only what rises is judged, so that lowering works whatever has become of the brokers.
// `only` is the one topic that has changed, or null.
std::string why_not_raised(const metadata::Image& before, const metadata::Image& after,
                           const metadata::Topic* only) {
  using metadata::ResourceType;
  const metadata::RackOf racks = metadata::racks_in(before);
  ShortTopics found;
  const auto look_at = [&](const metadata::Topic& topic) {
    const metadata::Minimum old = metadata::minimum_of(before, topic.name.view(), 1);
    metadata::Minimum raised =
        metadata::stored_minimum(after.configs(ResourceType::kTopic, topic.name.view()),
                                 after.configs(ResourceType::kBroker, ""));
    if (raised.racks <= old.racks) raised.racks = 1;
    if (raised.regions <= old.regions) raised.regions = 1;
    if (!raised.has_rack_rule()) return;
    found.look_at(topic,
                  [&](const auto& ids) { return metadata::rack_shortage(ids, racks, raised); });
  };
  if (only != nullptr) {
    look_at(*only);
  } else {
    for (const auto& [name, id] : before.topic_names()) look_at(*before.topic(id));
  }
  return found.message(
      "Give the brokers a broker.rack, add replicas (moldau cluster replicate) and spread them "
      "(moldau cluster rebalance), or give those topics a lower value "
      "of their own.");
}

// Why the cluster cannot have a first rule, which `holder` would store.
std::string why_no_first_rule(const View& view, std::string_view holder) {
  const std::string rule = "More than one rack or region for a commit";
  if (!view.image().elr_enabled()) {
    return rule + " needs eligible leader replicas. Run moldau cluster features upgrade " +
           std::string(metadata::kElrFeature) + "=1 first.";
  }
  if (metadata::rack_rules_count(view.image())) return {};
  return check_level_for(view, rule, holder).message.value_or("");
}

ApiError refusal_if(std::string why, wire::ErrorCode code) {
  if (why.empty()) return {};
  return {.code = code, .message = std::move(why)};
}

}  // namespace

ApiError check_racks(const View& view, std::string_view topic, const metadata::Minimum& minimum,
                     std::span<const base::BrokerId> replicas) {
  if (!minimum.has_rack_rule()) return {};
  const std::string shortage =
      metadata::rack_shortage(replicas, metadata::racks_in(view.image()), minimum);
  if (shortage.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidReplicaAssignment,
          .message = "A partition of topic " + std::string(topic) + " would have its replicas " +
                     shortage +
                     ". Give it replicas on brokers elsewhere (broker.rack), or give the topic a "
                     "lower value."};
}

ApiError check_new_racks(const View& view, std::string_view topic, const config::Values& settings,
                         const std::vector<Assignment>& assignments, bool placed) {
  const metadata::Minimum minimum = metadata::minimum_with(view.image(), settings, 1);
  if (!minimum.has_rack_rule()) return {};
  ApiError error = refusal_if(why_no_first_rule(view, topic), wire::ErrorCode::kInvalidConfig);
  for (std::size_t i = 0; i < assignments.size() && !error.failed(); ++i) {
    error = check_racks(view, topic, minimum, assignments[i].replicas);
    // Brokers create their internal topics again after this error, as when too few have started.
    if (error.failed() && placed) error.code = wire::ErrorCode::kInvalidReplicationFactor;
  }
  return error;
}

void cap_inherited_minimum(const View& view, std::size_t replicas, config::Values& settings) {
  const metadata::Minimum inherited = metadata::minimum_with(view.image(), {}, 1);
  if (!inherited.has_rack_rule()) return;
  metadata::Spread room{.racks = inherited.racks, .regions = inherited.regions};
  if (const auto rule = config::Residency::of_topic(settings); rule.restricts()) {
    std::vector<base::BrokerId> allowed;
    for (const auto& [id, broker] : view.image().brokers()) {
      if (rule.allows(config::region_of_rack(broker.rack))) allowed.push_back(id);
    }
    room = metadata::spread_of(allowed, metadata::racks_in(view.image()));
  }
  const auto cap = [&](std::string_view key, std::int32_t wanted, std::int32_t available) {
    const std::int32_t possible = std::clamp(available, 1, static_cast<std::int32_t>(replicas));
    if (possible < wanted) settings.try_emplace(std::string(key), std::to_string(possible));
  };
  cap(config::kMinRacksKey, inherited.racks, room.racks);
  cap(config::kMinRegionsKey, inherited.regions, room.regions);
}

ApiError check_changed_minimums(const View& view, const metadata::ConfigResource& resource,
                                std::span<const metadata::Record> records,
                                metadata::Image& accepted) {
  const std::string_view holder = metadata::rack_rule_holder(resource);
  bool changes = false;
  bool sets_rule = false;
  for (const metadata::Record& record : records) {
    const auto* set = std::get_if<wire::ConfigRecord>(&record.record);
    if (set == nullptr || holder.empty() || !config::is_rack_minimum_key(set->name)) continue;
    changes = true;
    sets_rule = sets_rule || metadata::is_rack_rule(set->name, set->value.value_or(""));
  }
  if (!changes) return {};
  metadata::Image after = image_after(accepted, records);
  std::string why = sets_rule ? why_no_first_rule(view, holder) : "";
  // An unchecked value, which does not count, is in nobody's way.
  const bool counts = sets_rule || metadata::rack_rules_count(view.image()) ||
                      metadata::holders_of_rack_rules(view.image()).empty();
  if (why.empty() && counts)
    why = why_not_raised(view.image(), after, view.image().topic(resource.name));
  if (why.empty()) accepted = std::move(after);
  return refusal_if(std::move(why), wire::ErrorCode::kInvalidConfig);
}

ApiError check_levels_for_racks(const View& view, std::span<const metadata::Record> records) {
  constexpr auto kCode = wire::ErrorCode::kInvalidUpdateVersion;
  const metadata::Image after = image_after(view.image(), records);
  const bool counted = metadata::rack_rules_count(view.image());
  const bool counts = metadata::rack_rules_count(after);
  const std::string holders = first_of_names(metadata::holders_of_rack_rules(after));
  if (holders.empty() || (!counted && !counts)) return {};
  if (counts && after.elr_enabled()) {
    return refusal_if(why_not_raised(view.image(), after, nullptr), kCode);
  }
  return {.code = kCode,
          .message = "moldau.min.insync.racks or moldau.min.insync.regions is above 1 for " +
                     holders +
                     ". That needs moldau.version 9 and eligible leader replicas. Unset those "
                     "settings first."};
}

std::string why_not_in_rack(const View& view, base::BrokerId broker, std::string_view rack) {
  const metadata::RackOf before = metadata::racks_in(view.image());
  if (!metadata::rack_rules_count(view.image()) || before(broker) == rack) return {};
  const metadata::RackOf after = [&](base::BrokerId id) {
    return id == broker ? rack : before(id);
  };
  ShortTopics found;
  for (const auto& [name, id] : view.image().topic_names()) {
    const metadata::Minimum minimum = metadata::minimum_of(view.image(), name, 0);
    if (!minimum.has_rack_rule()) continue;
    found.look_at(*view.image().topic(id), [&](const auto& ids) {
      // Other replicas may be unregistered, which is not this broker's fault.
      const metadata::Spread had = metadata::spread_of(ids, before);
      const metadata::Minimum kept{0, std::min(minimum.racks, had.racks),
                                   std::min(minimum.regions, had.regions)};
      if (metadata::can_commit(metadata::spread_of(ids, after), kept)) return std::string();
      return metadata::rack_shortage(ids, after, minimum);
    });
  }
  return found.message("Restore broker.rack=" + std::string(before(broker)) +
                       ", or first move this broker's replicas or lower that setting.");
}

}  // namespace moldau::controller
