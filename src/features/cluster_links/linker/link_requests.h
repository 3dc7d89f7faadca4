// Registers the handlers of the requests that concern cluster links. The handlers authorize each
// request, and LinkNode does the rest on event loop 0.
#pragma once

#include <vector>

#include "config/link_settings.h"
#include "server/request_context.h"
#include "wire/change_links_request.h"
#include "wire/change_links_response.h"
#include "wire/describe_links_request.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_request.h"
#include "wire/describe_residency_response.h"
#include "wire/export_users_request.h"
#include "wire/export_users_response.h"
#include "wire/manage_link_request.h"
#include "wire/manage_link_response.h"
#include "wire/report_links_request.h"
#include "wire/report_links_response.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::linker {
class LinkNode;
}

namespace moldau::broker {

class ApiTable;

// An authorized VisitSource request, which another cluster's link sends to its source. It contains
// only the topics that the link's principal may read.
struct AdmittedVisit {
  RequestContext context;
  // Identifies the link that sent the request, and its cluster.
  config::LinkReader reader;
  std::vector<wire::VisitSourceRequest::Topic> topics;
  // For each of `topics`, whether the link's principal also has AlterConfigs on it.
  std::vector<bool> may_alter;
};

void add_link_apis(ApiTable& table, linker::LinkNode* links);

}  // namespace moldau::broker
