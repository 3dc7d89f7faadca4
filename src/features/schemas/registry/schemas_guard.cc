#include "registry/schemas_guard.h"

#include "config/topic_config.h"
#include "metadata/schemas_topic.h"

namespace moldau::registry {

std::optional<metadata::TopicError> check_schemas_topic(const metadata::TopicProposal& change) {
  using metadata::TopicProposal;
  if (change.name != metadata::kSchemasTopic || !metadata::registry_is_on(change.image)) {
    return std::nullopt;
  }
  const auto only_compacts = [&change](const config::Values& values) {
    const config::TopicConfig resolved = config::resolve_topic(change.layers, values);
    return resolved.cleanup_compact && !resolved.cleanup_delete;
  };
  if (config::topic_link_of(change.after.settings).merged &&
      !config::topic_link_of(change.before.settings).merged) {
    return metadata::TopicError{
        .code = wire::ErrorCode::kPolicyViolation,
        .message =
            "_schemas cannot be merged: two registries would give one id to different "
            "schemas. Mirror it, and register schemas in one cluster."};
  }
  // A new mirror takes the policy of its source.
  const bool must_compact = change.kind == TopicProposal::Kind::kCreate
                                ? change.author == TopicProposal::Author::kClient
                                : only_compacts(change.before.settings);
  if (must_compact && !only_compacts(change.after.settings)) {
    return metadata::TopicError{
        .code = wire::ErrorCode::kInvalidConfig,
        .message =
            "_schemas needs cleanup.policy=compact while the schema registry is on: any "
            "other policy would delete schemas that records refer to."};
  }
  if (change.after.partitions > 1 && change.after.partitions > change.before.partitions) {
    return metadata::TopicError{
        .code = wire::ErrorCode::kPolicyViolation,
        .message =
            "_schemas has one partition while the schema registry is on: its leader gives "
            "out the ids."};
  }
  return std::nullopt;
}

}  // namespace moldau::registry
