// The requests about links between clusters. The handlers check rights; LinkNode does the rest on
// loop 0.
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

// A visit with only the topics that the link may read.
struct AdmittedVisit {
  RequestContext context;
  config::LinkReader reader;
  std::vector<wire::VisitSourceRequest::Topic> topics;
  std::vector<bool> may_alter;  // for each of them
};

void add_link_apis(ApiTable& table, linker::LinkNode* links);

}  // namespace moldau::broker
