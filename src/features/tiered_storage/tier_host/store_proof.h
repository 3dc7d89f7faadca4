// StoreProof verifies that a broker sees the cluster's object store. The store has a marker object
// with a random id, and the metadata has the same id as moldau.tier.id. The first broker writes
// both. So an empty store, or another one, is never mistaken for a store that has lost its
// manifests. Loop 0.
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

  // Returns an empty string if the store's marker is this cluster's. Otherwise it returns a clause
  // that says why the store cannot be read.
  [[nodiscard]] rt::Task<std::string> check_marker(rt::StopToken token);
  // Returns an empty string if the store honours conditional writes, and otherwise a clause that
  // says why it cannot be written. Call it after check_marker(). It tests the store with trial
  // writes. Once that test has passed, further calls do not use the store.
  [[nodiscard]] rt::Task<std::string> check_conditions(rt::StopToken token);
  // Returns true if the last check_conditions() failed for lack of space.
  [[nodiscard]] bool found_full() const { return found_full_; }
  // Returns moldau.tier.id, or an empty string if it is not set.
  [[nodiscard]] std::string wanted_id() const;

 private:
  using Step = std::expected<std::string, std::string>;
  [[nodiscard]] objects::Store& store() const;
  // Returns the id in the store's marker, or an empty string if there is no marker.
  [[nodiscard]] rt::Task<Step> read_id(rt::StopToken token);
  [[nodiscard]] rt::Task<Step> found_store(rt::StopToken token);

  BrokerServices* broker_;
  int probes_passed_ = 0;
  bool was_unsafe_ = false;
  std::string final_refusal_;
  bool found_full_ = false;
};

}  // namespace moldau::broker
