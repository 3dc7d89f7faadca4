// A source's side of links/survey.h: the topics as one request of a link may see them. On the loop
// of that request, and without a wait.
#pragma once

#include <cstdint>
#include <vector>

#include "config/value.h"
#include "metadata/image.h"
#include "server/request_context.h"
#include "wire/visit_source_response.h"

namespace moldau::broker {

class ApiContext;

// Stamps the answers of the visit, and adds the survey if there are digests.
void add_survey(const ApiContext& shard, const RequestContext& context,
                const std::vector<std::int64_t>& digests, wire::VisitSourceResponse& response);

// What a mirror takes over of a topic that has no settings of its own.
[[nodiscard]] config::Values mirrored_defaults(const ApiContext& shard,
                                               const metadata::Image& image);

}  // namespace moldau::broker
