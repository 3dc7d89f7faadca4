#include "controller/internal/eras.h"

#include <optional>
#include <string>
#include <utility>

#include "controller/internal/own_state.h"
#include "metadata/era_of.h"
#include "metadata/kafka_tier.h"
#include "metadata/snapshot.h"

namespace moldau::controller {
namespace {

metadata::Record era_record(const View& view, std::optional<std::string> text) {
  return view.record(wire::ConfigRecord{.resource_type = config::kEraResourceType,
                                        .resource_name = "",
                                        .name = std::string(config::kEraKey),
                                        .value = std::move(text)});
}

void raise_leader_epochs(const View& view, base::LeaderEpoch epoch,
                         std::vector<metadata::Record>& records) {
  for (const auto& [id, topic] : view.image().topics()) {
    for (const auto& [index, before] : topic->partitions) {
      if (before.leader_epoch >= epoch) continue;
      metadata::Partition partition = before;
      partition.leader_epoch = epoch;
      partition.partition_epoch += 1;
      records.push_back(view.record(metadata::to_record(partition, id, index, view.version())));
    }
  }
}

}  // namespace

wire::ErrorCode change_era(const View& view, std::string_view change,
                           std::vector<metadata::Record>& records) {
  const std::size_t cut = change.find('\n');
  if (cut == std::string_view::npos) return wire::ErrorCode::kInvalidRequest;
  const std::optional<config::Era> next = config::Era::parse(change.substr(cut + 1));
  if (!next) return wire::ErrorCode::kInvalidRequest;
  const metadata::Image& image = view.image();
  if (config::Era::parse(change.substr(0, cut)) != metadata::era_of(image)) {
    return wire::ErrorCode::kInvalidUpdateVersion;
  }
  const bool begins = next->first_epoch > metadata::era_epoch_of(image);
  if (!metadata::takes_era_steps(image)) {
    // These disks were copied before the original raised its level.
    if (!begins || !metadata::has_own_tier(image) ||
        reason_not_supported(view, metadata::kMoldauVersionFeature, metadata::kErasLevel)) {
      return wire::ErrorCode::kUnsupportedVersion;
    }
    records.push_back(
        view.record(wire::FeatureLevelRecord{.name = std::string(metadata::kMoldauVersionFeature),
                                             .feature_level = metadata::kErasLevel}));
  }
  if (begins) raise_leader_epochs(view, next->first_epoch, records);
  records.push_back(era_record(view, next->to_string()));
  return wire::ErrorCode::kNone;
}

ApiError fit_era_to_level(const View& view, std::int16_t level,
                          std::vector<metadata::Record>& records) {
  const std::optional<config::Era> era = metadata::era_of(view.image());
  if (!era || level >= metadata::kErasLevel) return {};
  if (level < metadata::kTiersLevel) {
    records.push_back(era_record(view, std::nullopt));
    return {};
  }
  if (!era->is_copy) return {};
  return {.code = wire::ErrorCode::kInvalidUpdateVersion,
          .message =
              "This cluster runs on a copy of the disks, and an older release would change the "
              "store of the original. If it replaces the original, run moldau tier sync "
              "--take-over first."};
}

}  // namespace moldau::controller
