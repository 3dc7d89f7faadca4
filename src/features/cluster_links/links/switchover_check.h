// Finds what prevents a switchover (making mirrors writable while their source runs), and which
// topics it would leave out. It runs before any source topic is made to reject writes. The code
// does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "link_state/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/manage_link_response.h"

namespace moldau::links {

using Remark = wire::ManageLinkResponse::Remark;

// A topic as the source cluster has just described it.
struct SeenTopic {
  base::TopicId id;
  std::size_t partitions = 0;
  // True if the link's pattern matches the topic.
  bool matches = false;
  // True if the source says that no topic has this name. It may also hide a topic by its ACLs.
  bool deleted = false;
  // True if the link's principal has AlterConfigs on the topic.
  bool may_alter = true;
  // Says why the source gave no more information, or why its end offsets are unusable; empty if
  // neither is so.
  std::string refusal;
  // The topic's moldau.link.* settings. They are filled in only for the source topics of mirrors.
  config::Values linked;
};

struct SeenSource {
  bool is_moldau = false;
  std::map<base::TopicName, SeenTopic> topics;
  // The number of topics that ACLs hide from a link whose pattern matches every name.
  std::size_t hidden = 0;
};

// Returns one remark for each of the `mirrors` that cannot be switched over. `told` is the link's
// description, and `note` is the link manager's report, which may be null.
[[nodiscard]] std::vector<Remark> switchover_obstacles(
    const std::vector<LocalTopic>& mirrors, const wire::DescribeLinksResponse::Link& told,
    const LinkNote* note, const SeenSource& source, const std::string& own_cluster_id);

// Returns one remark for each source topic that matches the link's pattern, but is neither among
// `mirrors` nor already written in this cluster. One without a topic stands for hidden topics.
[[nodiscard]] std::vector<Remark> topics_left_out(const std::vector<LocalTopic>& mirrors,
                                                  const wire::DescribeLinksResponse::Link& told,
                                                  const SeenSource& source);

// For each partition, the lowest offset that a group has committed at the source, and that group.
using LowestOffsets = std::map<base::TopicPartition, std::pair<base::Offset, base::GroupId>>;

// Returns why a range that the link has skipped in `shown` bars a switchover, or an empty string.
// `own_starts` and `source_starts` are log start offsets. `lowest` is std::nullopt if the source
// has not told the offsets of its groups.
[[nodiscard]] std::string doubt_of_skips(const wire::DescribeLinksResponse::Topic& shown,
                                         const Offsets& own_starts, const Offsets& source_starts,
                                         const std::optional<LowestOffsets>& lowest);

}  // namespace moldau::links
