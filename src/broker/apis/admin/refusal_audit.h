// Writes audit entries for the changes that the controller rejects because of a data residency
// rule, or to protect the audit trail. The controller's core does not know the caller, so the
// rejections are read from its responses. Loop 0.
#pragma once

#include "controller_server/controller_answers.h"
#include "server/audit_log.h"

namespace moldau::broker {

void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::CreateTopicsResponse& response);
void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::DeleteTopicsResponse& response);
void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::CreatePartitionsResponse& response);
void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::AlterConfigsResponse& response);
void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::IncrementalAlterConfigsResponse& response);
void audit_refusals(AuditLog& audit, const RequestContext& context,
                    const wire::AlterPartitionReassignmentsResponse& response);

}  // namespace moldau::broker
