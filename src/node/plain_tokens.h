// Revokes the delegation tokens that a PLAIN user has created at this node, once the node no longer
// has that user. No other node can tell, since the user may stand only in this node's file. Loop 0.
#pragma once

#include "apis/broker_services.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/logins.h"

namespace moldau::broker {

// Runs until `stop`.
rt::Task<> revoke_plain_tokens(BrokerServices* broker, const Logins* logins, rt::StopToken stop);

}  // namespace moldau::broker
