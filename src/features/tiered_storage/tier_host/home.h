// The file moldau.tier-home says where a broker ran when it last could change the store. A copy of
// a stopped cluster has the newest step, so only this tells it from a restart. Loop 0.
#pragma once

#include <cstdint>
#include <string>

#include "apis/broker_services.h"

namespace moldau::broker {

class TierHome {
 public:
  // Some file systems change the identity of files, and some restarts change the address. Neither
  // may stop the backup, so only both together make a copy.
  enum class Move : std::uint8_t { kNone, kNewDisk, kOtherFiles, kOtherPlace, kCopiedToOtherPlace };

  explicit TierHome(BrokerServices& broker) : broker_(&broker) {}

  // Once, when the broker is registered.
  rt::Task<> load();
  // Since the last save(), in this run or an earlier one.
  [[nodiscard]] Move move() const { return move_; }
  // This broker has been here while the cluster was in no doubt.
  [[nodiscard]] bool vouches() const { return vouches_; }
  // Writes the file if it differs. A failure is logged, and the next call tries again.
  rt::Task<> save(bool held);

 private:
  [[nodiscard]] std::string directory() const;

  BrokerServices* broker_;
  std::string text_;
  std::string listeners_;  // the end of the file
  std::string saved_;
  bool vouches_ = false;
  Move move_ = Move::kNewDisk;
  bool warned_ = false;
};

}  // namespace moldau::broker
