#include "controller/internal/topic_rules.h"

#include <string>
#include <utility>

#include "config/protection.h"
#include "config/protection_rules.h"
#include "controller/internal/decisions.h"
#include "controller/internal/own_state.h"
#include "metadata/reserved_topics.h"

namespace moldau::controller {
namespace {

ApiError keeps_nodes_compatible(const View& view, const TopicProposal& change) {
  if (change.kind == TopicProposal::Kind::kGrow) return {};
  return check_own_keys(view, metadata::ResourceType::kTopic, change.after.settings);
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

ApiError check_protected_change(const Context& context, const TopicProposal& change,
                                bool releases) {
  const config::Values& before = change.before.settings;
  const config::Values& after = change.after.settings;
  // Coordinators and the registry rely on compaction, and delete outdated records themselves.
  if (metadata::find_reserved(change.image, change.name) != nullptr &&
      change.name != config::kAuditTopic && config::protection_of(after).is_protected() &&
      !config::protection_of(before).is_protected()) {
    return {.code = wire::ErrorCode::kPolicyViolation,
            .message = "The cluster reserves " + std::string(change.name) + ", so it can have no " +
                       std::string(config::kProtectionKeyPrefix) +
                       "* setting. Of the reserved topics "
                       "only the audit trail can be protected."};
  }
  auto refusal = config::check_protection(
      {.kind = config::ProtectedRequest::Kind::kConfigure,
       .topic = change.name,
       .before = before,
       .after = after,
       .releases = releases,
       .inherits = change.kind == TopicProposal::Kind::kCreate && context.by_link,
       .earliest = context.wall_now - context.doubt.count(),
       .latest = context.stamp_time()});
  if (!refusal) return {};
  return {.code = wire::ErrorCode::kPolicyViolation, .message = std::move(refusal)};
}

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
