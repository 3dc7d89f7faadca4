// How a broker serves an operator's `moldau link` commands, and the VisitSource requests that other
// clusters' links send when this cluster is their source. The code runs on event loop 0.
#pragma once

#include "linker/link_requests.h"
#include "linker/local_cluster.h"
#include "linker/promotion_commands.h"

namespace moldau::linker {

// Returns the metadata changes that a command requires, or its error. This is a pure function.
// `wanted` is the resulting link for a command that creates, encrypts or decrypts a link.
[[nodiscard]] Planned<Intent> plan_command(const metadata::Image& image,
                                           const wire::ManageLinkRequest& request,
                                           const links::LinkSpec& wanted,
                                           const SwitchoverFindings& findings,
                                           const links::LeftOut& left_out);

// Serves a ManageLink request: plans the command and has the controller store the changes. A
// switchover or failover is only started here; the broker that manages the links completes it.
rt::Task<wire::ManageLinkResponse> run_command(LocalCluster* local_cluster,
                                               wire::ManageLinkRequest request);

rt::Task<wire::DescribeLinksResponse> describe_links(LocalCluster* local_cluster,
                                                     wire::DescribeLinksRequest request);

// Serves a VisitSource request from another cluster's link. It stores what the request changes in
// this cluster's topics, such as a new mirror or the fencing for a switchover. The response has
// each topic's link state and, where the link needs them, its end offsets.
rt::Task<wire::VisitSourceResponse> receive_visit(LocalCluster* local_cluster,
                                                  broker::AdmittedVisit visit);

}  // namespace moldau::linker
