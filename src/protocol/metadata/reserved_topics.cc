#include "metadata/reserved_topics.h"

#include <string>
#include <utility>

#include "base/assert.h"
#include "config/protection_rules.h"

namespace moldau::metadata {
namespace {

// Kafka lets a client with this id write its internal topics.
constexpr std::string_view kAdminClientId = "__admin_client";

bool ban_holds(ReservedTopic::When when, const TopicUse& use) {
  using enum ReservedTopic::When;
  return when == kAlways || (when == kUnlessAdminClient && use.client_id != kAdminClientId) ||
         (when == kWhileAuditing && use.auditing);
}

}  // namespace

std::optional<TopicError> check_use(const ReservedTopic& topic, const TopicUse& use) {
  const auto check = [&](const ReservedTopic::Ban& ban,
                         wire::ErrorCode code) -> std::optional<TopicError> {
    if (!ban_holds(ban.when, use)) return std::nullopt;
    if (!ban.message.empty()) return TopicError{code, std::string(ban.message)};
    return TopicError{
        code, "The topic " + std::string(topic.name) + " is internal: clients may not write it."};
  };
  switch (use.kind) {
    case TopicUse::Kind::kWrite:
      return check(topic.write, wire::ErrorCode::kInvalidTopicException);
    case TopicUse::Kind::kTrim:
      return check(topic.trim, wire::ErrorCode::kInvalidTopicException);
    case TopicUse::Kind::kDelete:
      return check(topic.deletion, wire::ErrorCode::kPolicyViolation);
    case TopicUse::Kind::kEndTiering:
      return check(topic.end_of_tiering, wire::ErrorCode::kInvalidConfig);
  }
  std::unreachable();
}

std::optional<TopicError> check_removal(const Image& image, std::string_view name,
                                        const TopicUse& use) {
  ASSERT(use.kind == TopicUse::Kind::kDelete || use.kind == TopicUse::Kind::kTrim);
  if (auto error = check_reserved(image, name, use)) return error;
  using Kind = config::ProtectedRequest::Kind;
  const ConfigValues& settings = image.configs(ResourceType::kTopic, name);
  auto refusal = config::check_protection(
      {.kind = use.kind == TopicUse::Kind::kDelete ? Kind::kDelete : Kind::kTrim,
       .topic = name,
       .before = settings,
       .after = settings});
  if (!refusal) return std::nullopt;
  return TopicError{wire::ErrorCode::kPolicyViolation, std::move(*refusal)};
}

config::TopicConfig within_bounds(const ReservedTopic& topic, const ConfigValues& stored,
                                  config::TopicConfig resolved) {
  if (topic.records) return config::within_bounds(*topic.records, std::move(resolved));
  // A wrong policy of the topic's own stays: its feature does not serve it then, and says why.
  if (!stored.contains("cleanup.policy") && resolved.cleanup_delete) {
    resolved.cleanup_compact = true;
    resolved.cleanup_delete = false;
  }
  return resolved;
}

}  // namespace moldau::metadata
