// Own state is what only Moldau keeps in the metadata: links, and the topic settings moldau.*.
// Apache Kafka drops it, so the two must not meet in one cluster. These rules keep them apart, and
// move the feature moldau.version with the state. Pure; any loop.
#pragma once

#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// An error when this would be the first own state of a cluster that has a node of Apache Kafka.
[[nodiscard]] ApiError check_own_keys(const View& view, const config::Values& topic_settings);
// The same for the change of a link, and when some node could not read its encrypted credentials.
[[nodiscard]] ApiError check_link(const View& view, const wire::ChangeLinksRequest::Change& change);
// An error when some link has encrypted credentials.
[[nodiscard]] ApiError check_no_encrypted_link(const View& view);
// An error when some topic has a setting moldau.schema.*.
[[nodiscard]] ApiError check_no_schema_keys(const View& view);
// An error when moldau.tier.id cannot change so, among the settings of all brokers.
[[nodiscard]] ApiError check_tier_id(const View& view, const config::Values& next,
                                     const config::Values& before);
// An error when moldau.version cannot go to this level because of tiered topics.
[[nodiscard]] ApiError check_level_for_tiers(const View& view, std::int16_t level);

// Whether a node that lists these features may register.
[[nodiscard]] bool admits_node(const View& view, const metadata::Features& features);
template <class Request>
[[nodiscard]] bool admits_sender(const View& view, const Request& request) {
  metadata::Features features;
  for (const auto& feature : request.features) {
    features[feature.name] = {.min = feature.min_supported_version,
                              .max = feature.max_supported_version};
  }
  return admits_node(view, features);
}

// Adds to a controller's new registration that the node once ran release 0.1.0.
void mark_if_upgraded(const View& view, wire::RegisterControllerRecord& record);

// Adds the change of moldau.version that the records of a decision call for.
void add_own_level(const View& view, std::vector<metadata::Record>& records);
template <class Response>
[[nodiscard]] Decision<Response> with_own_level(const View& view, Decision<Response> decision) {
  add_own_level(view, decision.records);
  // After the level, which decides whether a minimum of racks counts.
  follow_minimums(view, decision.records);
  return decision;
}

// What goes before the level that an operator asks for. Raising it gives up the way back to 0.1.0.
void clear_upgrade_marks(const View& view, std::vector<metadata::Record>& records);
// Lowering it deletes all own state. Unless `unsafe`, the error lists that state instead.
// It is refused in any case while a link keeps a topic read-only.
[[nodiscard]] ApiError drop_own_state(const View& view, bool unsafe,
                                      std::vector<metadata::Record>& records);

}  // namespace moldau::controller
