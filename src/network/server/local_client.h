// For whom the node itself sends Kafka requests: the caller of an HTTP route, or a sender of
// syslog. A value; any loop.
#pragma once

#include <string>

#include "rt/net.h"
#include "server/request_context.h"

namespace moldau::broker {

struct LocalClient {
  Principal principal;  // it has logged in already
  rt::Endpoint peer;    // for ACLs and the audit trail
  std::string client_id;
};

}  // namespace moldau::broker
