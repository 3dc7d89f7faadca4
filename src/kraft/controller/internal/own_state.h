// "Own state" is the metadata that only Moldau keeps: cluster links, and the topic settings
// moldau.*. Apache Kafka would drop it, so a cluster must not have both own state and Kafka nodes.
// These checks keep the two apart, and raise or lower the feature moldau.version with the state.
// The functions are pure, and run on any loop.
#pragma once

#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// Returns an error if these topic settings would be the first Moldau-only metadata of a cluster
// that has an Apache Kafka node, or need a moldau.version that the cluster cannot have.
[[nodiscard]] ApiError check_own_keys(const View& view, const config::Values& topic_settings);
// Returns an error if the link would be the first Moldau-only metadata of a cluster that has an
// Apache Kafka node, or if some node could not read its encrypted credentials.
[[nodiscard]] ApiError check_link(const View& view, const wire::ChangeLinksRequest::Change& change);
// Returns an error if any link has encrypted credentials, which forbids a downgrade.
[[nodiscard]] ApiError check_no_encrypted_link(const View& view);
// Returns an error if any topic has a setting moldau.schema.*, which forbids a downgrade.
[[nodiscard]] ApiError check_no_schema_keys(const View& view);
// Returns an error if `settings` have a topic's moldau.retention.* or a group's moldau.share.*, and
// the cluster cannot have the moldau.version that those need.
[[nodiscard]] ApiError check_holds_and_waits(const View& view, metadata::ResourceType type,
                                             const config::Values& settings);
// Returns an error if any topic or group has such a setting, which forbids an unsafe downgrade too.
[[nodiscard]] ApiError check_no_holds_or_waits(const View& view);
// Checks a change of the cluster-wide broker settings from `before` to `next`. Returns an error if
// it replaces moldau.tier.id, or sets it while the cluster cannot use tiered storage.
[[nodiscard]] ApiError check_tier_id(const View& view, const config::Values& next,
                                     const config::Values& before);
// Returns an error if tiered topics or an object store keep moldau.version from changing to
// `level`.
[[nodiscard]] ApiError check_level_for_tiers(const View& view, std::int16_t level);

// Returns whether a node that supports these features may register.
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

// Adds a feature to a controller's new registration if that node once ran release 0.1.0. The
// cluster then stays able to downgrade to that release.
void mark_if_upgraded(const View& view, wire::RegisterControllerRecord& record);

// Adds to `records` the change of moldau.version that they require, if any.
void add_own_level(const View& view, std::vector<metadata::Record>& records);
template <class Response>
[[nodiscard]] Decision<Response> with_own_level(const View& view, Decision<Response> decision) {
  add_own_level(view, decision.records);
  // This follows the change of moldau.version, which decides whether rack minimums apply.
  follow_minimums(view, decision.records);
  return decision;
}

// Adds records that remove the feature which mark_if_upgraded() has set. They precede an operator's
// raise of moldau.version, which ends the option to downgrade to release 0.1.0.
void clear_upgrade_marks(const View& view, std::vector<metadata::Record>& records);
// Adds records that delete all Moldau-only metadata, for lowering moldau.version to 0. Unless
// `unsafe` is set, it returns an error that lists what would be lost. It always fails while a link
// keeps a topic read-only.
[[nodiscard]] ApiError drop_own_state(const View& view, bool unsafe,
                                      std::vector<metadata::Record>& records);

}  // namespace moldau::controller
