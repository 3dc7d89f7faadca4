#include "apis/admin/refusal_audit.h"

#include "config/protection.h"
#include "config/residency.h"

namespace moldau::broker {
namespace {

// Limits and invalid values have the same error codes. Each refusal by residency or by a topic's
// protection names its key.
void audit_result(AuditLog& audit, const RequestContext& context, std::string_view operation,
                  std::string_view topic, const auto& result) {
  using enum wire::ErrorCode;
  const bool by_rule = result.error_code == kPolicyViolation || result.error_code == kInvalidConfig;
  if (!by_rule && result.error_code != kInvalidReplicationFactor) return;
  const std::string why = result.error_message.value_or("");
  const bool by_protection =
      result.error_code == kPolicyViolation && why.contains(config::kProtectionKeyPrefix);
  if (by_protection || why.contains(config::kResidencyKey) || (by_rule && topic == kAuditTopic)) {
    audit.denial(context, operation, "topic:" + std::string(topic), why);
  }
}

void audit_setting_results(AuditLog& audit, const RequestContext& context, const auto& results) {
  for (const auto& result : results) {
    if (result.resource_type != std::to_underlying(metadata::ResourceType::kTopic)) continue;
    audit_result(audit, context, "alter-configs", result.resource_name, result);
  }
}

}  // namespace

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::CreateTopicsResponse& response) {
  for (const auto& topic : response.topics) {
    audit_result(audit, context, "create", topic.name.view(), topic);
  }
}

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::DeleteTopicsResponse& response) {
  for (const auto& topic : response.responses) {
    if (topic.name) audit_result(audit, context, "delete", topic.name->view(), topic);
  }
}

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::CreatePartitionsResponse& response) {
  for (const auto& topic : response.results) {
    audit_result(audit, context, "alter", topic.name.view(), topic);
  }
}

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::AlterConfigsResponse& response) {
  audit_setting_results(audit, context, response.responses);
}

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::IncrementalAlterConfigsResponse& response) {
  audit_setting_results(audit, context, response.responses);
}

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::AlterPartitionReassignmentsResponse& response) {
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      audit_result(audit, context, "alter", topic.name.view(), partition);
    }
  }
}

}  // namespace moldau::broker
