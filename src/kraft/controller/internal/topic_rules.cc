#include "controller/internal/topic_rules.h"

#include <string>
#include <utility>

#include "controller/internal/decisions.h"
#include "controller/internal/own_state.h"
#include "metadata/reserved_topics.h"

namespace moldau::controller {
namespace {

ApiError keeps_nodes_compatible(const View& view, const TopicProposal& change) {
  if (change.kind == TopicProposal::Kind::kGrow) return {};
  return check_own_keys(view, change.after.settings);
}

ApiError keeps_reserved_topic(const View& view, const TopicProposal& change) {
  const metadata::ReservedTopic* topic = metadata::find_reserved(view.image(), change.name);
  if (topic == nullptr) return {};
  if (change.kind == TopicProposal::Kind::kGrow && topic->has_coordinators) {
    return {.code = wire::ErrorCode::kPolicyViolation,
            .message = "The internal topic " + std::string(change.name) +
                       " cannot get more partitions: coordinators find their state, such as "
                       "committed offsets, by the number of its partitions."};
  }
  if (!topic->records || change.author == TopicProposal::Author::kRestore) return {};
  const auto valid = config::check_own_topic({topic->name, *topic->records, topic->content},
                                             change.after.settings, change.before.settings);
  if (valid) return {};
  return {.code = wire::ErrorCode::kInvalidConfig, .message = valid.error()};
}

// Placement checks the regions of new replicas.
ApiError keeps_residency(const View& view, const TopicProposal& change) {
  // A link brings the rule that its source has already. Without it this topic would go on passing
  // records to forbidden regions; with it those links are refused, and the report shows the copies.
  // A restore has asked its broker for the store's region.
  if (change.author != TopicProposal::Author::kClient) return {};
  if (change.kind == TopicProposal::Kind::kGrow) return {};
  const config::Values& next = change.after.settings;
  if (change.kind == TopicProposal::Kind::kCreate) {
    // Its feature must have the topic, and cannot turn the tier off.
    if (metadata::is_tiered_unasked(change.name)) return {};
    return check_store_residency(view, change.name, next, {});
  }
  const metadata::Topic& topic = *view.image().topic(change.name);
  ApiError error = check_store_residency(view, change.name, next, change.before.settings);
  return error.failed() ? error : check_new_residency(view, topic, next);
}

}  // namespace

ApiError check_topic_rules(const View& view, const TopicProposal& change) {
  for (const metadata::TopicRule rule : view.settings.topic_rules) {
    if (auto error = rule(change))
      return {.code = error->code, .message = std::move(error->message)};
  }
  for (const auto rule : {&keeps_nodes_compatible, &keeps_reserved_topic, &keeps_residency}) {
    if (ApiError error = rule(view, change); error.failed()) return error;
  }
  return {};
}

}  // namespace moldau::controller
