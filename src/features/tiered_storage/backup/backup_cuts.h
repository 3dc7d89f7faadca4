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
  // True if a restore needs a cut (end offsets that split no transaction): the cluster has
  // transactions, and its brokers support cuts.
  bool matters = false;
  // Why no new cut was taken although the brokers support cuts. Empty if one was.
  std::string problem;
  // For each partition whose uploads have not reached the newest cut, the offset that they must
  // reach.
  Ends awaited;
  // The ends of the new cut that the uploads have not reached.
  Ends uncopied;
};

// Takes a new cut (end offsets that split no transaction), adds it to the backup, and drops the
// cuts that are not needed. On entry, `backup` must hold the cuts of the previous backup, and
// `uncopied` is that of its result.
rt::Task<RenewedCuts> renew_cuts(broker::BrokerServices* node, cuts::Cuts* taker,
                                 wire::TierBackup* backup, Ends uncopied, rt::StopToken token);

// Asks the leaders to upload their records to the store at once, if a partition's last stable
// offset has reached its offset in `ends` and its uploads have not. Returns the entries of `ends`
// that the last stable offset has not reached yet.
rt::Task<Ends> copy_upto(broker::BrokerServices* node, Ends ends);

}  // namespace moldau::backup
