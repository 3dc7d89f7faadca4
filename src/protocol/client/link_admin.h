// The links of a Moldau cluster, and where its topics have copies. Each call goes to any broker.
// Apache Kafka gives an error of the kind kUnsupported. One loop.
#pragma once

#include <string>
#include <vector>

#include "client/cluster.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_response.h"
#include "wire/link_commands.h"
#include "wire/manage_link_request.h"
#include "wire/manage_link_response.h"
#include "wire/read_source_request.h"
#include "wire/read_source_response.h"

namespace moldau::client {

// Yields the topics that the command concerns. A switchover and a failover have only begun then.
rt::Task<ClientResult<std::vector<base::TopicName>>> manage_link(Cluster* cluster,
                                                                 wire::ManageLinkRequest request);
// The same with the whole response.
rt::Task<ClientResult<wire::ManageLinkResponse>> command_link(Cluster* cluster,
                                                              wire::ManageLinkRequest request);
[[nodiscard]] wire::ManageLinkRequest link_request(wire::LinkCommand command, std::string name,
                                                   std::vector<base::TopicName> topics = {});

// All links when the name is empty. With `ask_source` the broker connects to each source for its
// ends; without, the lag is as of the link's last fetch.
rt::Task<ClientResult<wire::DescribeLinksResponse>> describe_links(Cluster* cluster,
                                                                   std::string name = {},
                                                                   bool ask_source = true);
rt::Task<ClientResult<wire::DescribeLinksResponse::Link>> describe_one_link(Cluster* cluster,
                                                                            std::string name,
                                                                            bool ask_source);

// One fetch from a link's source.
rt::Task<ClientResult<wire::ReadSourceResponse>> read_source(Cluster* cluster,
                                                             wire::ReadSourceRequest request);

// The topics with a residency rule, or all.
rt::Task<ClientResult<wire::DescribeResidencyResponse>> describe_residency(Cluster* cluster,
                                                                           bool all_topics = false);

}  // namespace moldau::client
