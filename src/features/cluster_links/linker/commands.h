// What a broker does for an operator's command, and for the visit of another cluster's link. Loop
// 0.
#pragma once

#include "linker/home.h"
#include "linker/link_requests.h"

namespace moldau::linker {

// A switchover and a failover are only begun here; the manager of the links takes them to their
// end.
rt::Task<wire::ManageLinkResponse> run_command(Home* home, wire::ManageLinkRequest request);

rt::Task<wire::DescribeLinksResponse> describe_links(Home* home,
                                                     wire::DescribeLinksRequest request);

rt::Task<wire::VisitSourceResponse> receive_visit(Home* home, broker::AdmittedVisit visit);

}  // namespace moldau::linker
