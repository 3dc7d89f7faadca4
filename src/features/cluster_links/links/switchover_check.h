// What stands against a switchover, and what it would leave out, judged before anything is fenced.
// Pure; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "link_state/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/manage_link_response.h"

namespace moldau::links {

using Remark = wire::ManageLinkResponse::Remark;

// A topic as its source has just shown it.
struct SeenTopic {
  base::TopicId id;
  std::size_t partitions = 0;
  bool matches = false;   // the link's pattern
  bool may_alter = true;  // its settings
  std::string refusal;    // why the source tells no more, or why its ends are no good
  config::Values linked;  // moldau.link.*, of the mirrors' sources
};

struct SeenSource {
  bool is_moldau = false;
  std::map<base::TopicName, SeenTopic> topics;
};

// `told`: the link's description. `note`: its manager's, or null. One remark for each topic that
// cannot go.
[[nodiscard]] std::vector<Remark> switchover_obstacles(
    const std::vector<LocalTopic>& mirrors, const wire::DescribeLinksResponse::Link& told,
    const LinkNote* note, const SeenSource& source, const std::string& own_cluster_id);

// The source's matching topics that are neither among `mirrors` nor written here already.
[[nodiscard]] std::vector<Remark> topics_left_out(const std::vector<LocalTopic>& mirrors,
                                                  const wire::DescribeLinksResponse::Link& told,
                                                  const SeenSource& source);

}  // namespace moldau::links
