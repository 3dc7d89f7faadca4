// Says when a node has the cluster's ACLs and users. Loop 0.
#pragma once

#include <atomic>

#include "apis/broker_services.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/logins.h"

namespace moldau::broker {

// Until the image holds all that the quorum's leader has told of. False when the token stops first.
rt::Task<bool> wait_for_metadata(BrokerServices* broker, rt::StopToken token);

// Keeps Logins::is_current() right from the first call at which a listener has SASL.
void watch_logins(BrokerServices& broker, Logins& logins, rt::Scope& scope);

// Sets `loaded` after wait_for_metadata().
rt::Task<> load_acls(BrokerServices* broker, std::atomic<bool>* loaded, rt::StopToken token);

}  // namespace moldau::broker
