// The one place that lets an HTTP request in: it takes the users of the Kafka listeners and the
// same ACLs, and audits as they do. Loop 0.
#pragma once

#include <vector>

#include "apis/broker_services.h"
#include "node/http_caller.h"
#include "rt/task.h"

namespace moldau::broker {

// The caller's principal, if it may use that kind of route and has each of the rights.
rt::Task<HttpAdmission> admit_http(BrokerServices* broker, HttpCaller caller, HttpRoute route,
                                   std::vector<HttpRight> rights);

}  // namespace moldau::broker
