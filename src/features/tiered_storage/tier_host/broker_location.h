// BrokerLocation keeps the file moldau.tier-home. It records where the broker ran when it last
// could change the object store: the metadata directory's identity (inode and creation time) and
// path, and the broker's addresses. Nothing in the store distinguishes a start on copies of a
// stopped cluster's disks from a restart of that cluster, so only this file does. Loop 0.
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
  // Neither alone may stop the broker from writing to the store, so only both together
  // (kCopiedToOtherPlace) prove that the disk is a copy.
  enum class Move : std::uint8_t { kNone, kNewDisk, kOtherFiles, kOtherPlace, kCopiedToOtherPlace };

  explicit BrokerLocation(BrokerServices& broker) : broker_(&broker) {}

  // Reads the file and compares it with the present location. Call it once, when the broker is
  // registered.
  rt::Task<> load();
  // Returns how the location has changed since the last save(), in this run or an earlier one.
  [[nodiscard]] Move move() const { return move_; }
  // Returns true if this broker has run at this location while the cluster was allowed to delete
  // records in the store. That shows that the cluster does not run on copied disks.
  [[nodiscard]] bool vouches() const { return vouches_; }
  // Writes the file if its content differs. `held` says that the cluster has suspended its
  // deletions in the store, because it may run on copied disks. A failure is logged, and the next
  // call tries again.
  rt::Task<> save(bool held);

 private:
  [[nodiscard]] std::string directory() const;

  BrokerServices* broker_;
  std::string text_;
  // A checksum of the directory's path and the address for each listener. They form the end of the
  // file.
  std::string listeners_;
  std::string saved_;
  bool vouches_ = false;
  Move move_ = Move::kNewDisk;
  bool warned_ = false;
};

}  // namespace moldau::broker
