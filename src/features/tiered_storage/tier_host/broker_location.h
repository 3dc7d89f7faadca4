// BrokerLocation keeps the file moldau.tier-home, which records the identity and path of the
// metadata directory and the broker's addresses from when the broker last could change the store. A
// copy of a stopped cluster's disks agrees with the store's owner record, so only this file
// distinguishes such a copy from a restart. Loop 0.
#pragma once

#include <cstdint>
#include <string>

#include "apis/broker_services.h"

namespace moldau::broker {

class BrokerLocation {
 public:
  // Says how the broker's location differs from the file: kNewDisk if the file is missing or
  // unreadable, kOtherFiles for another identity of the directory, kOtherPlace for another path or
  // address. Some file systems change the identity of files, and some restarts change the address.
  // Neither may stop the backup, so only both together (kCopiedToOtherPlace) prove a copy.
  enum class Move : std::uint8_t { kNone, kNewDisk, kOtherFiles, kOtherPlace, kCopiedToOtherPlace };

  explicit BrokerLocation(BrokerServices& broker) : broker_(&broker) {}

  // Reads the file and compares it with the present location. Call it once, when the broker is
  // registered.
  rt::Task<> load();
  // Returns how the location has changed since the last save(), in this run or an earlier one.
  [[nodiscard]] Move move() const { return move_; }
  // Returns true if this broker has run at this location while the cluster's deletions were not on
  // hold, which shows that the cluster is no copy.
  [[nodiscard]] bool vouches() const { return vouches_; }
  // Writes the file if its content differs. `held` says that the cluster's deletions are on hold. A
  // failure is logged, and the next call tries again.
  rt::Task<> save(bool held);

 private:
  [[nodiscard]] std::string directory() const;

  BrokerServices* broker_;
  std::string text_;
  // The checksums of the single listeners, which form the end of the file.
  std::string listeners_;
  std::string saved_;
  bool vouches_ = false;
  Move move_ = Move::kNewDisk;
  bool warned_ = false;
};

}  // namespace moldau::broker
