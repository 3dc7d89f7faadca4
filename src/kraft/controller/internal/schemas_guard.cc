#include "controller/internal/schemas_guard.h"

#include "config/topic_config.h"
#include "metadata/schemas_topic.h"

namespace moldau::controller {

ApiError check_schemas_settings(const View& view, const Context& context, std::string_view topic,
                                const config::Values& next, const config::Values* before) {
  if (!metadata::is_registrys_topic(view.image(), topic)) return {};
  const auto only_compacts = [&view](const config::Values& values) {
    const config::TopicConfig resolved = config::resolve_topic(view.layers(), values);
    return resolved.cleanup_compact && !resolved.cleanup_delete;
  };
  if (config::topic_link_of(next).merged &&
      (before == nullptr || !config::topic_link_of(*before).merged)) {
    return {.code = wire::ErrorCode::kPolicyViolation,
            .message =
                "_schemas cannot be merged: two registries would give one id to different "
                "schemas. Mirror it, and register schemas in one cluster."};
  }
  // A new mirror takes the policy of its source.
  if (only_compacts(next) || (before == nullptr ? context.by_link : !only_compacts(*before))) {
    return {};
  }
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message =
              "_schemas needs cleanup.policy=compact while the schema registry is on: any "
              "other policy would delete schemas that records refer to."};
}

ApiError check_schemas_partitions(const View& view, std::string_view topic,
                                  std::size_t partitions) {
  if (partitions <= 1 || !metadata::is_registrys_topic(view.image(), topic)) return {};
  return {.code = wire::ErrorCode::kPolicyViolation,
          .message =
              "_schemas has one partition while the schema registry is on: its leader gives "
              "out the ids."};
}

}  // namespace moldau::controller
