// The source cluster's side of the incremental topic list ("survey") in links/survey.h. It lists
// the topics that the requesting link's principal may see. These functions run on the event loop of
// the request, and never suspend.
#pragma once

#include <cstdint>
#include <vector>

#include "config/value.h"
#include "metadata/image.h"
#include "server/request_context.h"
#include "wire/visit_source_response.h"

namespace moldau::broker {

class ApiContext;

// Completes a VisitSource response. Each topic's result gets a stamp, a hash by which the link
// notices changes. If the link has sent `digests` of its copy of the topic list, the parts of the
// list that differ are added.
void add_survey(const ApiContext& shard, const RequestContext& context,
                const std::vector<std::int64_t>& digests, wire::VisitSourceResponse& response);

// Returns the settings that a mirror would copy from a topic of this cluster that overrides no
// default.
[[nodiscard]] config::Values mirrored_defaults(const ApiContext& shard,
                                               const metadata::Image& image);

}  // namespace moldau::broker
