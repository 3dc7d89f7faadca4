#include "controller/internal/eras.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "config/epoch_jumps.h"
#include "metadata/era_of.h"
#include "metadata/kafka_tier.h"
#include "metadata/snapshot.h"

namespace moldau::controller {
namespace {

metadata::Record era_record(const View& view, std::string_view key,
                            std::optional<std::string> text) {
  return view.record(wire::ConfigRecord{.resource_type = config::kEraResourceType,
                                        .resource_name = "",
                                        .name = std::string(key),
                                        .value = std::move(text)});
}

void set_doubt(const View& view, std::string_view doubt, std::vector<metadata::Record>& records) {
  const std::string_view now = metadata::doubt_of(view.image());
  if (doubt == now || (doubt == metadata::kOpenDoubt && now == metadata::kHeldDoubt)) return;
  std::optional<std::string> text;
  if (doubt != metadata::kNoDoubt) text = doubt;
  records.push_back(era_record(view, metadata::kDoubtKey, std::move(text)));
}

void raise_leader_epochs(const View& view, base::LeaderEpoch epoch,
                         std::vector<metadata::Record>& records) {
  for (const auto& [id, topic] : view.image().topics()) {
    for (const auto& [index, before] : topic->partitions) {
      if (before.leader_epoch < epoch) records.push_back(jump_to_epoch(view, {id, index}, epoch));
    }
  }
}

}  // namespace

metadata::Record jump_to_epoch(const View& view, const base::TopicIdPartition& id,
                               base::LeaderEpoch epoch) {
  metadata::Partition partition = *view.image().partition(id);
  partition.leader_epoch = epoch;
  partition.partition_epoch += 1;
  return view.record(metadata::to_record(partition, id.topic_id, id.partition, view.version()));
}

void skip_leader_epochs(const View& view, base::BrokerId broker,
                        std::vector<metadata::Record>& records) {
  for (const base::TopicIdPartition& id : partitions_with_replica(view, broker)) {
    const base::LeaderEpoch epoch = view.image().partition(id)->leader_epoch;
    // The upper half is left for elections.
    if (epoch.value() > std::numeric_limits<std::int32_t>::max() / 2) continue;
    records.push_back(jump_to_epoch(view, id, epoch + config::kLeaderEpochsSkipped));
  }
}

wire::ErrorCode change_era(const View& view, std::string_view change,
                           std::vector<metadata::Record>& records) {
  const std::size_t cut = change.find('\n');
  if (cut == std::string_view::npos) return wire::ErrorCode::kInvalidRequest;
  const std::string_view text = change.substr(cut + 1);
  const std::optional<config::Era> next = config::Era::parse(text);
  if (!next && text != metadata::kNoDoubt && text != metadata::kOpenDoubt &&
      text != metadata::kHeldDoubt) {
    return wire::ErrorCode::kInvalidRequest;
  }
  const metadata::Image& image = view.image();
  if (config::Era::parse(change.substr(0, cut)) != metadata::era_of(image)) {
    return wire::ErrorCode::kInvalidUpdateVersion;
  }
  if (!metadata::has_own_tier(image)) return wire::ErrorCode::kUnsupportedVersion;
  if (!next) {
    set_doubt(view, text, records);
    return wire::ErrorCode::kNone;
  }
  const bool begins = next->first_epoch > metadata::era_epoch_of(image);
  if (begins) raise_leader_epochs(view, next->first_epoch, records);
  records.push_back(era_record(view, config::kEraKey, next->to_string()));
  if (begins || metadata::doubt_of(image) == metadata::kOpenDoubt) {
    set_doubt(view, metadata::kNoDoubt, records);
  }
  return wire::ErrorCode::kNone;
}

void doubt_new_addresses(const View& view, const wire::RegisterBrokerRecord& next,
                         std::vector<metadata::Record>& records) {
  const metadata::Image& image = view.image();
  const metadata::BrokerRegistration* last = image.broker(next.broker_id);
  if (last == nullptr || !metadata::may_have_store(image) || metadata::era_of(image)) return;
  const auto same = [](const auto& a, const auto& b) {
    return a.host == b.host && a.port == b.port;
  };
  if (std::ranges::equal(last->endpoints, next.end_points, same)) return;
  set_doubt(view, metadata::kOpenDoubt, records);
}

void drop_era(const View& view, std::vector<metadata::Record>& records) {
  if (metadata::era_of(view.image())) {
    records.push_back(era_record(view, config::kEraKey, std::nullopt));
  }
  set_doubt(view, metadata::kNoDoubt, records);
}

}  // namespace moldau::controller
