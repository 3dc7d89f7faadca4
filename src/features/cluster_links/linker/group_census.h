// Reads what a link needs to know about its source cluster's groups besides their offsets: their
// settings, and whether ACLs hide groups from the link's principal. A Moldau source reports both in
// a VisitSource response. Apache Kafka is queried with its own requests, which reveal less.
// The code runs on event loop 0.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/group_admin.h"
#include "linker/local_cluster.h"
#include "linker/share_offsets.h"
#include "server/request_context.h"

namespace moldau::linker {

using GroupTopics = std::map<base::GroupId, std::set<base::TopicName>>;

// Returns the topics in which each of `groups` has offsets, for consumer groups and share groups
// alike. A group that the client may not describe is left out.
rt::Task<client::ClientResult<GroupTopics>> topics_read_by(client::Cluster* cluster,
                                                           std::vector<client::ListedGroup> groups);

struct GroupCensus {
  std::map<base::GroupId, config::Values> settings;
  // For each group's dead-letter settings, the principal that set them.
  std::map<base::GroupId, config::Values> letter_authors;
  // The groups whose settings the link's principal may not describe.
  std::set<base::GroupId> denied;
  // True if the listing is complete: no other group that the link may see has any settings.
  bool lists_settings = true;
  // The topics that are read by groups which the link's principal may not see.
  std::set<base::TopicName> hidden_readers;
  // Why `hidden_readers` could not be determined. Empty if it could.
  std::string hidden_problem;
  // The approximate size of the source's responses. It decides how often the link asks.
  std::size_t bytes = 0;
};

// Reads the census from the source. `shares` holds the source's share groups. The topics of hidden
// groups are requested only if `with_hidden` is true.
rt::Task<client::ClientResult<GroupCensus>> take_census(client::Cluster* source,
                                                        const ShareGroups* shares,
                                                        bool with_hidden);

// Builds this cluster's response when another cluster's link calls take_census() on it.
rt::Task<wire::VisitSourceResponse> serve_census(LocalCluster* local_cluster,
                                                 broker::RequestContext context, bool with_hidden);

// Returns the settings of every group that has any in `image`.
[[nodiscard]] std::map<base::GroupId, config::Values> group_settings_in(
    const metadata::Image& image);

}  // namespace moldau::linker
