// EraChain advances the cluster's era, a stretch of history in which its disks were not rolled back
// (docs/internals/eras.md). A step raises the era's counter and draws a random id. It goes first to
// the metadata and then to the owner record in the store, so the store never has a step of this
// cluster that its controller lacks. EraChain keeps no state, and any number of brokers may use one
// at once. It must outlive its calls. Loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "apis/broker_services.h"
#include "tiering/era_gate.h"

namespace moldau::broker {

class EraChain {
 public:
  using Done = objects::Result<void>;
  struct Sides {
    std::optional<config::Era> own;
    std::optional<tiering::StoredEra> stored;

    // Returns true if the store is ahead of the metadata or has diverged from it. The cluster then
    // has to begin an era as a copy, provided that `own` is its newest era.
    [[nodiscard]] bool parted() const;
    [[nodiscard]] bool step_is_wanted() const;
  };

  EraChain(BrokerServices& broker, objects::Limit limit) : broker_(&broker), limit_(limit) {}

  // Reads the owner record from the store, and then the era from the metadata.
  [[nodiscard]] rt::Task<objects::Result<Sides>> read() const;
  // Takes steps until the store has one of this cluster above `step`, and starts the chain of eras
  // if there is none. It succeeds without a step if the controller is too old, or if the cluster
  // has its deletions on hold and has no chain: the original cluster would find a new chain, and
  // take itself for the copy.
  [[nodiscard]] rt::Task<Done> step_beyond(std::int64_t step) const;
  // Steps beyond the step in this metadata image. Does nothing if the image's cluster takes no
  // steps.
  [[nodiscard]] rt::Task<Done> step_beyond(ImagePtr image) const;
  // Adds a request to the owner record, which a running owner fulfils by taking a step. The era in
  // the record does not change.
  [[nodiscard]] rt::Task<Done> ask_for_step(Sides sides) const;
  // Begins an era whose leader epochs lie above those of both the metadata and the store. At least
  // one of the two must have an era. It writes only the metadata.
  [[nodiscard]] rt::Task<Done> begin(Sides sides, bool as_copy) const;
  // Records in the metadata whether the cluster is suspected of being a copy, provided that the era
  // is still `own`. `doubt` is a value of metadata::doubt_of(). A controller before release 0.9.0
  // stores no such value, which is not an error.
  [[nodiscard]] rt::Task<Done> set_doubt(std::optional<config::Era> own,
                                         std::string_view doubt) const;
  // Makes a cluster that is only suspected of being a copy the store's owner, without a new era.
  [[nodiscard]] rt::Task<Done> confirm(std::optional<config::Era> own) const;

 private:
  [[nodiscard]] objects::Store& store() const;
  [[nodiscard]] base::Uuid draw() const;
  rt::Task<objects::Result<std::optional<tiering::StoredEra>>> find_by_topics() const;
  // commit() changes the metadata, and write() the owner record. Both fail with kConditionFailed
  // when another broker was first.
  rt::Task<Done> commit(std::optional<config::Era> expected, std::string next) const;
  rt::Task<Done> write(config::Era era, std::optional<tiering::StoredEra> stored) const;

  BrokerServices* broker_;
  objects::Limit limit_;
};

}  // namespace moldau::broker
