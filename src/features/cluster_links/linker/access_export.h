// The source's side of copying ACLs, quotas and users: who may have them, and the audit of that.
// Loop 0.
#pragma once

#include "linker/home.h"
#include "server/request_context.h"
#include "wire/export_users_request.h"
#include "wire/export_users_response.h"

namespace moldau::linker {

rt::Task<wire::ExportUsersResponse> export_access(Home* home, broker::RequestContext context,
                                                  wire::ExportUsersRequest request);

}  // namespace moldau::linker
