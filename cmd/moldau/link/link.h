// What the files of `moldau link` share.
#pragma once

#include <string>
#include <vector>

#include <boost/json.hpp>

#include "client/link_admin.h"
#include "cmd/moldau/common/client_options.h"

namespace moldau::cmd {

using client::describe_one_link;
using DescribedLink = wire::DescribeLinksResponse::Link;

struct LinkOptions {
  ClientOptions client;
  std::string name;
  std::vector<std::string> topics;
  bool flag = false;  // each command has one at most
  bool skips_gap = false;
  bool dry_run = false;
  bool takes_over = false;
  bool accepts_loss = false;
  double wait_seconds = 60;

  // Of create and alter.
  config::Values settings;  // by the link's names for them; an empty one is removed
  std::string mode = "mirror";
  std::string source_config;
  SecurityFlags source_security;

  [[nodiscard]] wire::ManageLinkRequest request(wire::LinkCommand command) const;
};

// link_show.cc
[[nodiscard]] boost::json::object link_document(const DescribedLink& link);
// Where a failover would end; empty for a link without mirrors.
[[nodiscard]] std::string cut_text(const DescribedLink& link);
// With what is wrong with each below the table.
void print_link_topics(const DescribedLink& link);
// The ACLs, quotas and users that it copies, with the conflicts.
void print_link_access(const DescribedLink& link);
rt::Task<int> list_links(client::Cluster* cluster, const LinkOptions* options);
rt::Task<int> show_link(client::Cluster* cluster, const LinkOptions* options);

// link_rehearsal.cc
rt::Task<int> rehearse(client::Cluster* cluster, const LinkOptions* options);

// link_verify.cc
rt::Task<int> verify_link(client::Cluster* cluster, const LinkOptions* options);

// link_promotion.cc
rt::Task<int> switch_over(client::Cluster* cluster, const LinkOptions* options,
                          rt::StopToken interrupted);
rt::Task<int> fail_over(client::Cluster* cluster, const LinkOptions* options);

}  // namespace moldau::cmd
