// The requests about links between clusters. The handlers check rights; the module linker, which
// lies above this one, does the rest on loop 0.
#pragma once

#include <vector>

#include "config/link_settings.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/change_links_request.h"
#include "wire/change_links_response.h"
#include "wire/describe_links_request.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_request.h"
#include "wire/describe_residency_response.h"
#include "wire/manage_link_request.h"
#include "wire/manage_link_response.h"
#include "wire/report_links_request.h"
#include "wire/report_links_response.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::broker {

class ApiContext;

// A visit with only the topics that the link may read.
struct AdmittedVisit {
  config::LinkReader reader;
  std::vector<wire::VisitSourceRequest::Topic> topics;
  std::vector<bool> may_alter;  // for each of them
};

// Loop 0.
class LinkServices {
 public:
  virtual rt::Task<wire::ManageLinkResponse> manage(wire::ManageLinkRequest request) = 0;
  virtual rt::Task<wire::DescribeLinksResponse> describe(wire::DescribeLinksRequest request) = 0;
  virtual rt::Task<wire::DescribeResidencyResponse> describe_residency(bool all_topics) = 0;
  virtual rt::Task<wire::ReportLinksResponse> report(wire::ReportLinksRequest request) = 0;
  virtual rt::Task<wire::VisitSourceResponse> visit(AdmittedVisit visit) = 0;

 protected:
  ~LinkServices() = default;
};

rt::Task<wire::ChangeLinksResponse> handle_change_links(ApiContext& shard, RequestContext context,
                                                        wire::ChangeLinksRequest request);
rt::Task<wire::ManageLinkResponse> handle_manage_link(ApiContext& shard, RequestContext context,
                                                      wire::ManageLinkRequest request);
rt::Task<wire::DescribeLinksResponse> handle_describe_links(ApiContext& shard,
                                                            RequestContext context,
                                                            wire::DescribeLinksRequest request);
rt::Task<wire::ReportLinksResponse> handle_report_links(ApiContext& shard, RequestContext context,
                                                        wire::ReportLinksRequest request);
rt::Task<wire::VisitSourceResponse> handle_visit_source(ApiContext& shard, RequestContext context,
                                                        wire::VisitSourceRequest request);
rt::Task<wire::DescribeResidencyResponse> handle_describe_residency(
    ApiContext& shard, RequestContext context, wire::DescribeResidencyRequest request);

}  // namespace moldau::broker
