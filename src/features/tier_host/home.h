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
  // may call for an operator, so only both together make a copy.
  enum class Move : std::uint8_t { kNone, kNewDisk, kOtherPlace, kCopiedToOtherPlace };

  explicit TierHome(BrokerServices& broker) : broker_(&broker) {}

  // Once, when the broker is registered.
  [[nodiscard]] rt::Task<Move> load();
  // Writes the file if it differs. A failure is logged, and the next call tries again.
  rt::Task<> save();

 private:
  [[nodiscard]] std::string directory() const;

  BrokerServices* broker_;
  std::string text_;
  bool saved_ = false;
  bool warned_ = false;
};

}  // namespace moldau::broker
