#include <algorithm>
#include <map>
#include <utility>

#include "controller/internal/decisions.h"
#include "controller/internal/own_state.h"
#include "controller/internal/rack_checks.h"
#include "metadata/default_copies.h"
#include "metadata/moldau_version.h"
#include "metadata/node_kind.h"
#include "wire/known_phrases.h"

namespace moldau::controller {
namespace {

using metadata::MetadataVersion;
using wire::ErrorCode;
using Update = wire::UpdateFeaturesRequest::FeatureUpdateKey;

enum class UpgradeType : std::int8_t { kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

ApiError refuse_level(std::string_view feature, std::int16_t level, std::string_view why) {
  return {.code = ErrorCode::kInvalidUpdateVersion,
          .message = "Invalid update version " + std::to_string(level) + " for feature " +
                     std::string(feature) + ". " + std::string(why)};
}

std::optional<UpgradeType> type_of(const Update& update) {
  // Version 0 has a flag where later ones have a type.
  if (update.allow_downgrade) return UpgradeType::kSafeDowngrade;
  if (update.upgrade_type < 1 || update.upgrade_type > 3) return std::nullopt;
  return static_cast<UpgradeType>(update.upgrade_type);
}

std::optional<std::string> not_supported_by(std::string_view who,
                                            const metadata::FeatureRange& range,
                                            std::int16_t level) {
  if (range.contains(level)) return std::nullopt;
  if (range == metadata::FeatureRange{}) {
    return std::string(who) + " does not " + std::string(wire::kSupportThis) + " feature.";
  }
  return std::string(who) + " " + std::string(wire::kOnlySupports) + " versions " +
         std::to_string(range.min) + "-" + std::to_string(range.max);
}

metadata::FeatureRange range_of(const metadata::Features& features, std::string_view name) {
  const auto at = features.find(name);
  return at == features.end() ? metadata::FeatureRange{} : at->second;
}

}  // namespace

std::optional<std::string> reason_not_supported(const View& view, std::string_view feature,
                                                std::int16_t level) {
  const std::string self = "Local controller " + std::to_string(view.settings.node_id.value());
  if (auto why = not_supported_by(self, metadata::supported_range(feature), level)) return why;
  for (const auto& [id, broker] : view.image().brokers()) {
    // An old release is neither unfenced nor registered again, so such a node can only come back
    // upgraded. It may also be gone for good.
    if (broker.fenced && metadata::runs_old_release(broker.features)) continue;
    const std::string who = "Broker " + std::to_string(id.value());
    if (auto why = not_supported_by(who, range_of(broker.features, feature), level)) return why;
  }
  if (!view.version().controller_registration()) return std::nullopt;
  for (const auto& [id, controller] : view.image().controllers()) {
    if (id == view.settings.node_id || metadata::runs_old_release(controller.features)) continue;
    const bool votes = std::ranges::count(view.settings.voters, id) > 0;
    // A controller that was replaced stays registered. It must not hold a level back for good, nor
    // one that the controller raises by itself.
    if (!votes && (feature == metadata::kMoldauVersionFeature ||
                   !view.version().controller_unregistration())) {
      continue;
    }
    const std::string node = std::to_string(id.value());
    auto why =
        not_supported_by("Controller " + node, range_of(controller.features, feature), level);
    if (!why) continue;
    if (!votes) *why += " (if it is gone for good: moldau quorum unregister " + node + ")";
    return why;
  }
  // Above level 0 no voter runs Kafka.
  if (feature == metadata::kMoldauVersionFeature && level <= metadata::kMoldauLevel &&
      view.image().feature_level(feature) > 0) {
    return std::nullopt;
  }
  for (const auto voter : view.settings.voters) {
    if (voter == view.settings.node_id || view.image().controllers().contains(voter)) continue;
    return "controller " + std::to_string(voter.value()) + " has not registered, and may not " +
           std::string(wire::kSupportThis) + " feature";
  }
  return std::nullopt;
}

namespace {

ApiError update_metadata_version(const View& view, std::int16_t level, UpgradeType type,
                                 std::vector<metadata::Record>& records) {
  const auto next = MetadataVersion::from_level(level);
  if (!next) {
    return {.code = ErrorCode::kInvalidUpdateVersion,
            .message = "Invalid metadata.version " + std::to_string(level) +
                       ". Valid versions are from " +
                       std::to_string(metadata::kKnownMetadataVersionMin) + " to " +
                       std::to_string(metadata::kKnownMetadataVersionMax) + "."};
  }
  if (*next < view.version() && MetadataVersion::metadata_changed(view.version(), *next)) {
    const std::string_view why =
        type == UpgradeType::kUnsafeDowngrade
            ? "Unsafe metadata downgrade is not supported in this version."
            : "Refusing to perform the requested downgrade because it might delete metadata "
              "information.";
    return {.code = ErrorCode::kInvalidUpdateVersion,
            .message = "Unsupported metadata.version downgrade from " +
                       std::to_string(view.version().level()) + " to " + std::to_string(level) +
                       ". " + std::string(why)};
  }
  wire::FeatureLevelRecord record;
  record.name = std::string(metadata::kMetadataVersionFeature);
  record.feature_level = level;
  records.push_back(view.record(std::move(record)));
  return {};
}

ApiError update_one(const View& view, const Update& update,
                    std::vector<metadata::Record>& records) {
  const std::int16_t level = update.max_version_level;
  const auto type = type_of(update);
  if (!type) {
    return refuse_level(update.feature, level,
                        "The controller does not support the given upgrade type.");
  }
  if (level < 0) {
    return refuse_level(update.feature, level, "A feature version cannot be less than 0.");
  }
  const bool is_kraft = update.feature == metadata::kKraftVersionFeature;
  const std::int16_t now =
      is_kraft ? view.settings.kraft_version : view.image().feature_level(update.feature);
  if (auto why = reason_not_supported(view, update.feature, level)) {
    return refuse_level(update.feature, level, *why);
  }
  if (level < now && *type == UpgradeType::kUpgrade) {
    return refuse_level(
        update.feature, level,
        "Can't downgrade the version of this feature without setting the upgrade type to "
        "either safe or unsafe downgrade.");
  }
  if (level > now && *type != UpgradeType::kUpgrade) {
    return refuse_level(update.feature, level, "Can't downgrade to a newer version.");
  }
  if (update.feature == metadata::kMetadataVersionFeature) {
    return update_metadata_version(view, level, *type, records);
  }
  if (is_kraft) {
    if (level >= now) return {};  // No record: the quorum raises it.
    return refuse_level(update.feature, level, "Can't downgrade the version of this feature.");
  }
  // A record of a name that Kafka does not know would stay in the log without a meaning.
  if (metadata::supported_range(update.feature) == metadata::FeatureRange{}) {
    return refuse_level(update.feature, level, "Feature " + update.feature + " not found.");
  }
  if (update.feature == metadata::kMoldauVersionFeature) {
    ApiError error = prepare_own_level(view, level, *type != UpgradeType::kUpgrade,
                                       *type == UpgradeType::kUnsafeDowngrade, records);
    if (error.failed() || level == now) return error;
  }
  // Without eligible leader replicas an unset minimum is 1, so their end must not lower it.
  if (update.feature == metadata::kElrFeature &&
      (level > 0 ? now == 0 : metadata::has_min_isr_by_replicas(view.image()))) {
    unify_min_isr(view, min_isr_for_all(view), records);
  }
  wire::FeatureLevelRecord record;
  record.name = update.feature;
  record.feature_level = level;
  records.push_back(view.record(std::move(record)));
  return {};
}

// Levels depend on each other as they will be after the whole request.
ApiError check_dependencies(const View& view, const wire::UpdateFeaturesRequest& request) {
  const auto after = [&](std::string_view feature) {
    std::int16_t level = view.image().feature_level(feature);
    for (const auto& update : request.feature_updates) {
      if (update.feature == feature) level = update.max_version_level;
    }
    return level;
  };
  const std::int16_t elr = after(metadata::kElrFeature);
  if (elr == 0 || metadata::metadata_version_of(after(metadata::kMetadataVersionFeature)).elr()) {
    return {};
  }
  return refuse_level(metadata::kElrFeature, elr,
                      "It depends on metadata.version 4.0-IV1 (level 23): upgrade that first.");
}

}  // namespace

Decision<wire::UpdateFeaturesResponse> update_features(const View& view,
                                                       const wire::UpdateFeaturesRequest& request) {
  Decision<wire::UpdateFeaturesResponse> decision;
  for (const auto& update : request.feature_updates) {
    ApiError error = update_one(view, update, decision.records);
    const bool last = &update == &request.feature_updates.back();
    if (!error.failed() && last) error = check_dependencies(view, request);
    if (!error.failed() && last) error = check_levels_for_racks(view, decision.records);
    if (!error.failed()) continue;
    decision.records.clear();
    decision.response.error_code = error.code;
    decision.response.error_message =
        "The update failed for all features since the following feature had an error: " +
        error.message.value_or("");
    return decision;
  }
  decision.response.error_message = std::nullopt;
  for (const auto& update : request.feature_updates) {
    wire::UpdateFeaturesResponse::UpdatableFeatureResult result;
    result.feature = update.feature;
    result.error_message = std::nullopt;
    decision.response.results.push_back(std::move(result));
  }
  if (request.validate_only) decision.records.clear();
  follow_minimums(view, decision.records);
  return decision;
}

}  // namespace moldau::controller
