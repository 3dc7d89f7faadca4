// Says when a node that starts has the cluster's ACLs. Loop 0.
#pragma once

#include <atomic>

#include "apis/broker_services.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

// Sets `loaded` when the image holds all that was committed when the node first heard of a high
// watermark; never when the token stops first.
rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token);

}  // namespace moldau::broker
