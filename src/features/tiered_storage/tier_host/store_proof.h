// StoreProof shows that a broker sees the cluster's store. The store has a marker with a random id,
// and the metadata has the same id as moldau.tier.id. The first broker writes both. So an empty or
// another store is never taken for one that has lost its manifests. Loop 0.
#pragma once

#include <expected>
#include <string>

#include "apis/broker_services.h"
#include "objects/store.h"
#include "rt/stop.h"
#include "tiering/tier.h"

namespace moldau::broker {

class StoreProof {
 public:
  explicit StoreProof(BrokerServices& broker) : broker_(&broker) {}

  // Empty when the marker is the cluster's; else a clause that says why reading is impossible.
  [[nodiscard]] rt::Task<std::string> check_marker(rt::StopToken token);
  // The same for writing, after check_marker(). It uses the store only until that has worked.
  [[nodiscard]] rt::Task<std::string> check_conditions(rt::StopToken token);
  // The last check_conditions() has failed for lack of space.
  [[nodiscard]] bool found_full() const { return found_full_; }
  // moldau.tier.id; empty when it is not set.
  [[nodiscard]] std::string wanted_id() const;

 private:
  using Step = std::expected<std::string, std::string>;
  [[nodiscard]] objects::Store& store() const;
  // The id in the marker; empty when there is none.
  [[nodiscard]] rt::Task<Step> read_id(rt::StopToken token);
  [[nodiscard]] rt::Task<Step> found_store(rt::StopToken token);

  BrokerServices* broker_;
  int probes_passed_ = 0;
  bool was_unsafe_ = false;
  std::string final_refusal_;
  bool found_full_ = false;
};

}  // namespace moldau::broker
