// The cuts of a backup: the writer adds one to each, and has the leaders copy up to it. Loop 0.
#pragma once

#include <string>

#include "apis/broker_services.h"
#include "backup/cut_plan.h"
#include "cuts/cuts.h"
#include "rt/stop.h"

namespace moldau::backup {

struct RenewedCuts {
  bool matters = false;  // the cluster has transactions, and its brokers can take cuts
  std::string problem;   // why no new one was taken although it matters
  Ends awaited;          // what the store lacks for the newest
};

// The backup comes with the cuts of the last one.
rt::Task<RenewedCuts> renew_cuts(broker::BrokerServices* node, cuts::Cuts* taker,
                                 wire::TierBackup* backup, rt::StopToken token);

// Has leaders copy now where that reaches these ends. Yields those where it does not yet.
rt::Task<Ends> copy_upto(broker::BrokerServices* node, Ends ends);

}  // namespace moldau::backup
