// The source cluster's side of copying ACLs, client quotas and SCRAM users over a link. It runs on
// event loop 0.
#pragma once

#include "linker/local_cluster.h"
#include "server/request_context.h"
#include "wire/export_users_request.h"
#include "wire/export_users_response.h"

namespace moldau::linker {

// Serves an ExportUsers request. It checks that the caller may read each requested kind of item,
// returns the items if they differ from those the caller has, and audits denials and exports of
// credentials.
rt::Task<wire::ExportUsersResponse> export_access(LocalCluster* local_cluster,
                                                  broker::RequestContext context,
                                                  wire::ExportUsersRequest request);

}  // namespace moldau::linker
