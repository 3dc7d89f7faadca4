// Adds a cut to each backup, and has the leaders upload their records up to it. A cut is an end
// offset for each partition, chosen so that it splits no transaction. Loop 0.
#pragma once

#include <string>

#include "apis/broker_services.h"
#include "backup/cut_plan.h"
#include "cuts/cuts.h"
#include "rt/stop.h"

namespace moldau::backup {

struct RenewedCuts {
  // True if the cluster has transactions, and its brokers can take cuts.
  bool matters = false;
  // Why no new cut was taken although `matters` is set. Empty if one was.
  std::string problem;
  // The end offsets that the newest cut needs and the store has not reached.
  Ends awaited;
};

// Takes a new cut, adds it to the backup, and drops the cuts that are not needed. The backup must
// come with the cuts of the previous backup.
rt::Task<RenewedCuts> renew_cuts(broker::BrokerServices* node, cuts::Cuts* taker,
                                 wire::TierBackup* backup, rt::StopToken token);

// Has the leaders upload now where their last stable offset has reached these ends. Returns the
// ends that it has not reached yet.
rt::Task<Ends> copy_upto(broker::BrokerServices* node, Ends ends);

}  // namespace moldau::backup
