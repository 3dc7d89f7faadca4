// How much of the metadata log each broker has had on its disk. That log grows twice a second and a
// crash takes nothing synced from it, so a broker that registers with less runs on an older copy of
// its disk. Heartbeats bring the offsets, and NoOpRecords carry them to the other controllers. An
// entry is true whether or not its record commits, and a missing one only protects less. One entry
// for each registered broker. One owner, one loop.
#pragma once

#include <map>
#include <vector>

#include "metadata/image.h"
#include "wire/broker_registration_request.h"
#include "wire/membership_tags.h"
#include "wire/no_op_record.h"

namespace moldau::controller {

class DiskProgress {
 public:
  void note(base::BrokerId broker, const wire::DiskReport& report);
  void replay(const wire::NoOpRecord& record, const metadata::Image& image);
  void write_to(wire::NoOpRecord& record) const;

  // The directories of a new incarnation that were wiped or restored.
  [[nodiscard]] std::vector<base::DirectoryId> rolled_back(
      const wire::BrokerRegistrationRequest& request) const;

 private:
  std::map<base::BrokerId, wire::DiskReport> reports_;
};

}  // namespace moldau::controller
