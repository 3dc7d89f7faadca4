// What a broker does for an operator's command, and for the visit of another cluster's link. Loop
// 0.
#pragma once

#include "linker/home.h"
#include "linker/link_requests.h"
#include "linker/promotion_commands.h"

namespace moldau::linker {

// Pure. `wanted` is the link that a command creates, encrypts or decrypts.
[[nodiscard]] Planned<Intent> plan_command(const metadata::Image& image,
                                           const wire::ManageLinkRequest& request,
                                           const links::LinkSpec& wanted,
                                           const SwitchoverFindings& findings,
                                           const links::LeftOut& left_out);

// A switchover and a failover are only begun here; the manager of the links takes them to their
// end.
rt::Task<wire::ManageLinkResponse> run_command(Home* home, wire::ManageLinkRequest request);

rt::Task<wire::DescribeLinksResponse> describe_links(Home* home,
                                                     wire::DescribeLinksRequest request);

rt::Task<wire::VisitSourceResponse> receive_visit(Home* home, broker::AdmittedVisit visit);

}  // namespace moldau::linker
