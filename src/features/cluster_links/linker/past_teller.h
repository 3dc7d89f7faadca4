// Tells a link whether this cluster's metadata has gone back since the link copied from a
// partition. Read on the topic is enough for that. Loop 0.
#pragma once

#include <cstddef>

#include "apis/broker_services.h"
#include "server/request_context.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::linker {

// A larger request gets an empty response.
inline constexpr std::size_t kPastsInVisitMax = 10'000;

rt::Task<wire::VisitSourceResponse> tell_pasts(broker::BrokerServices* broker,
                                               broker::RequestContext context,
                                               wire::VisitSourceRequest request);

}  // namespace moldau::linker
