// What a source has of groups beside their offsets: their settings, and the groups that it hides
// from the link. Moldau tells both at a visit. Apache Kafka and releases before 0.9.0 are asked by
// Kafka's requests, which tell less. Loop 0.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/group_admin.h"
#include "linker/home.h"
#include "linker/share_offsets.h"
#include "server/request_context.h"

namespace moldau::linker {

using GroupTopics = std::map<base::GroupId, std::set<base::TopicName>>;

// The topics in which each group has offsets, whatever its kind. A group that the client may not
// describe has none.
rt::Task<client::ClientResult<GroupTopics>> topics_read_by(client::Cluster* cluster,
                                                           std::vector<client::ListedGroup> groups);

struct GroupCensus {
  std::map<base::GroupId, config::Values> settings;
  std::map<base::GroupId, config::Values> letter_authors;
  std::set<base::GroupId> denied;            // the link may not describe their settings
  bool lists_settings = true;                // no other group that the link may see has any
  std::set<base::TopicName> hidden_readers;  // groups read them that the link may not see
  std::string hidden_problem;                // why those topics are not known
  std::size_t bytes = 0;                     // about what the source has sent
};

// `shares`: the source's share groups. The hidden groups are asked for only `with_hidden`.
rt::Task<client::ClientResult<GroupCensus>> take_census(client::Cluster* source,
                                                        const ShareGroups* shares,
                                                        bool with_hidden);

// The source's side.
rt::Task<wire::VisitSourceResponse> tell_census(Home* home, broker::RequestContext context,
                                                bool with_hidden);

// Of each group that has some.
[[nodiscard]] std::map<base::GroupId, config::Values> group_settings_in(
    const metadata::Image& image);

}  // namespace moldau::linker
