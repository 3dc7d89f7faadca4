// All HTTP requests are authenticated and authorized here, with the same users, ACLs and audit
// trail as on the Kafka listeners. It runs on loop 0.
#pragma once

#include <vector>

#include "apis/broker_services.h"
#include "node/http_caller.h"
#include "rt/task.h"

namespace moldau::broker {

// Returns the caller's principal if it may use the routes under /v1 and has all of `rights`.
// Otherwise it returns the HTTP error to send.
rt::Task<HttpAdmission> admit_http(BrokerServices* broker, HttpCaller caller,
                                   std::vector<HttpRight> rights);

// Only moldau.http.metrics.login refuses a caller. Otherwise a missing or failed login just hides
// the names, so that the alerts go on while logins are broken.
rt::Task<MetricsAdmission> admit_to_metrics(BrokerServices* broker, HttpCaller caller);

}  // namespace moldau::broker
