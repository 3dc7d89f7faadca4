// "Own state" is the metadata that only Moldau keeps, such as cluster links and the topic settings
// moldau.*. Apache Kafka would drop it, so a cluster must not have both own state and Kafka nodes.
// These checks keep the two apart, and raise the feature moldau.version with the state. The
// functions are pure, and run on any loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// Returns a list for an error message, which has the first names and counts the others.
[[nodiscard]] std::string first_of_names(const std::vector<std::string_view>& names);

// Returns an error if `what` needs moldau.version to be raised, and the controller must not raise
// it. `checked` names a resource whose stored minimum of racks has just been checked, if any.
[[nodiscard]] ApiError check_level_for(const View& view, std::string_view what,
                                       std::string_view checked = {});
// Returns an error if the cluster cannot store these settings of a topic or a group.
[[nodiscard]] ApiError check_own_keys(const View& view, metadata::ResourceType type,
                                      const config::Values& settings);
// Returns an error if the change creates a link in a cluster whose moldau.version cannot be raised.
[[nodiscard]] ApiError check_link(const View& view, const wire::ChangeLinksRequest::Change& change);
// Checks a change of the cluster-wide broker settings from `before` to `next`. Returns an error if
// it replaces moldau.tier.id, or sets it while the cluster cannot use tiered storage.
[[nodiscard]] ApiError check_tier_id(const View& view, const config::Values& next,
                                     const config::Values& before);

// Returns why a node that supports these features must not register, or an empty string.
[[nodiscard]] std::string why_not_admitted(const View& view, base::BrokerId node,
                                           const metadata::Features& features);

// Adds to `records` the raise of moldau.version that they require, if any.
void add_own_level(const View& view, std::vector<metadata::Record>& records);
template <class Response>
[[nodiscard]] Decision<Response> with_own_level(const View& view, Decision<Response> decision) {
  add_own_level(view, decision.records);
  // This follows the change of moldau.version, which decides whether rack minimums apply.
  follow_minimums(view, decision.records);
  return decision;
}
// Raises moldau.version if the stored metadata calls for it. If the raise is barred, the result has
// only a note, which says why.
[[nodiscard]] Upkeep raise_stored_level(const View& view);

// Checks an operator's change of moldau.version to `level`, and adds the records that must precede
// it. A downgrade to 0 deletes all own state. Unless it is `unsafe`, it fails with a list of what
// would be lost.
[[nodiscard]] ApiError prepare_own_level(const View& view, std::int16_t level, bool downgrade,
                                         bool unsafe, std::vector<metadata::Record>& records);

}  // namespace moldau::controller
