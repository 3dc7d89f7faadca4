// Lets another cluster's link check whether this cluster's metadata has been rolled back, for
// example by a restore, since the link last copied from a partition. The link's principal needs
// only Read on the topic. The code runs on event loop 0.
#pragma once

#include <cstddef>

#include "apis/broker_services.h"
#include "server/request_context.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::linker {

// The most partitions that one request may ask about. A larger request gets an empty response.
inline constexpr std::size_t kRollbackChecksMax = 10'000;

// Serves the rollback checks (`pasts`) of a VisitSource request. The response has a verdict and the
// leader epoch for each partition, the current position in this cluster's metadata log, and the
// residency rules of the topics.
rt::Task<wire::VisitSourceResponse> serve_rollback_checks(broker::BrokerServices* broker,
                                                          broker::RequestContext context,
                                                          wire::VisitSourceRequest request);

}  // namespace moldau::linker
