// These functions detect when a node's metadata is recent enough to have the cluster's ACLs and
// users. They run on loop 0.
#pragma once

#include <atomic>

#include "apis/broker_services.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/logins.h"

namespace moldau::broker {

// Waits until the node has read the metadata log up to the end that the quorum's leader has
// reported. Returns false if `token` is stopped first.
rt::Task<bool> wait_for_metadata(BrokerServices* broker, rt::StopToken token);

// Starts a task that keeps Logins::is_current() up to date. The task starts only once, at the first
// call at which a listener uses SASL.
void watch_logins(BrokerServices& broker, Logins& logins, rt::Scope& scope);

// Sets `loaded` to true once wait_for_metadata() has succeeded.
rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token);

}  // namespace moldau::broker
