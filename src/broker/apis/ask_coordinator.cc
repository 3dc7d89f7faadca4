#include "apis/ask_coordinator.h"

#include "apis/broker_services.h"
#include "coord/group_partition.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {

std::expected<Located, wire::ErrorCode> locate_coordinator(ApiContext& asking,
                                                           const base::GroupId& group) {
  const ImagePtr image = asking.image();
  const metadata::Topic* topic = image->topic(kOffsetsTopic);
  if (topic == nullptr) return std::unexpected(wire::ErrorCode::kNotCoordinator);
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  const auto place = locate(asking, topic, wire::ErrorCode::kNotCoordinator,
                            coord::partition_of_group(group, partitions));
  if (!place) return std::unexpected(wire::ErrorCode::kNotCoordinator);
  // The partition's loop hears of an election later than the image does. The new coordinator
  // could take a topic that is newer than its election for a deleted one, and drop its offsets.
  const metadata::Partition& registered = *image->partition(place->id);
  if (registered.has_leader() && registered.leader != asking.node_id()) {
    return std::unexpected(wire::ErrorCode::kNotCoordinator);
  }
  return *place;
}

GroupCaller caller_of(const RequestContext& context) {
  return {.version = context.api_version,
          .client_id = context.client_id,
          .client_host = "/" + context.peer.host};
}

}  // namespace moldau::broker
