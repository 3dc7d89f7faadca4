// The commands that end a link's stored stops, and how stops and skipped records are shown.
#pragma once

#include "cmd/moldau/link/link.h"

namespace moldau::cmd {

void add_stops_to(boost::json::object& document, const wire::DescribeLinksResponse::Topic& topic);
void print_skipped(const wire::DescribeLinksResponse::Topic& topic);

rt::Task<int> skip_link_gaps(client::Cluster* cluster, const LinkOptions* options);
rt::Task<int> rejoin_link(client::Cluster* cluster, const LinkOptions* options);

}  // namespace moldau::cmd
