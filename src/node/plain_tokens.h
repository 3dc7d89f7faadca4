// Revokes the delegation tokens that were created at this node by or for a PLAIN user, once the
// node no longer has that user. No other node can tell, since it may stand only in this node's
// file. Loop 0.
#pragma once

#include "apis/broker_services.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/logins.h"

namespace moldau::broker {

// Runs until `stop`.
rt::Task<> revoke_plain_tokens(BrokerServices* broker, const Logins* logins, rt::StopToken stop);

}  // namespace moldau::broker
