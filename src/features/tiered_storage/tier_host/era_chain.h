// EraChain changes the cluster's era: first in the metadata, then in the store. So the store never
// has a step of this cluster that its controller lacks. It keeps no state, and any number of
// brokers may use it at once. It must outlive its calls. Loop 0.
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

    // The cluster has to begin an era as a copy, if `own` is its newest.
    [[nodiscard]] bool parted() const;
    [[nodiscard]] bool step_is_wanted() const;
  };

  EraChain(BrokerServices& broker, objects::Limit limit) : broker_(&broker), limit_(limit) {}

  // It reads the metadata after the store.
  [[nodiscard]] rt::Task<objects::Result<Sides>> read() const;
  // Returns when the store has a step of this cluster above that one. It begins the chain if need
  // be. It takes none if the controller is too old, or in a held cluster without a chain: the
  // original would find that chain, and take itself for the copy.
  [[nodiscard]] rt::Task<Done> step_beyond(std::int64_t step) const;
  // Beyond the step of that image, if its cluster takes steps.
  [[nodiscard]] rt::Task<Done> step_beyond(ImagePtr image) const;
  // Notes in the mark that an owner which runs shall take a step. The era there stays as it is.
  [[nodiscard]] rt::Task<Done> ask_for_step(Sides sides) const;
  // Begins an era above both sides, of which at least one exists. It writes only the metadata.
  [[nodiscard]] rt::Task<Done> begin(Sides sides, bool as_copy) const;
  // Stores a text of metadata::doubt_of(), if the era is still that one. A controller before
  // release 0.9.0 stores none, and that is no error.
  [[nodiscard]] rt::Task<Done> set_doubt(std::optional<config::Era> own,
                                         std::string_view doubt) const;
  // Makes a cluster that is only in doubt the owner, without a new era.
  [[nodiscard]] rt::Task<Done> confirm(std::optional<config::Era> own) const;

 private:
  [[nodiscard]] objects::Store& store() const;
  [[nodiscard]] base::Uuid draw() const;
  rt::Task<objects::Result<std::optional<tiering::StoredEra>>> find_by_topics() const;
  // These two fail with kConditionFailed when another broker was first.
  rt::Task<Done> commit(std::optional<config::Era> expected, std::string next) const;
  rt::Task<Done> write(config::Era era, std::optional<tiering::StoredEra> stored) const;

  BrokerServices* broker_;
  objects::Limit limit_;
};

}  // namespace moldau::broker
