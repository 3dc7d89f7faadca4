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

    // Returns true if the era in the store's owner record is ahead of the one in the metadata, or
    // has diverged from it. Unless `own` is merely outdated, the cluster then runs on copied or
    // older disks, or another has taken over its store. It has to begin a new era in which it only
    // reads the store (begin() with `as_copy`).
    [[nodiscard]] bool parted() const;
    [[nodiscard]] bool step_is_wanted() const;
  };

  EraChain(BrokerServices& broker, objects::Limit limit) : broker_(&broker), limit_(limit) {}

  // Reads the era from the owner record, the object in the store that identifies the cluster that
  // may change it (tier/owner_record.h), and then from the metadata.
  [[nodiscard]] rt::Task<objects::Result<Sides>> read() const;
  // Raises the era's step counter, in the metadata and then in the store, until the store has a
  // step of this cluster above `step`. It creates the first era if the metadata has none. It
  // succeeds without a step if the cluster has no era, and has suspended its deletions because it
  // may run on copied disks: the original cluster would find the new owner record, and take itself
  // for the copy.
  [[nodiscard]] rt::Task<Done> step_beyond(std::int64_t step) const;
  // Calls step_beyond() with the era's step in this metadata image.
  [[nodiscard]] rt::Task<Done> step_beyond(ImagePtr image) const;
  // Asks the cluster that owns the store to show that it still runs, by adding a request to the
  // owner record. A running owner responds by raising its era's step. The request does not change
  // the era in the record. `cluster_id` is the id of the cluster whose folder has the record.
  [[nodiscard]] rt::Task<Done> ask_for_step(Sides sides, std::string cluster_id) const;
  // Begins a new era, whose leader epochs lie above those of both the metadata and the store. At
  // least one of the two must have an era. With `as_copy`, the cluster may only read the store in
  // that era. It writes only the metadata.
  [[nodiscard]] rt::Task<Done> begin(Sides sides, bool as_copy) const;
  // Records in the metadata whether the cluster is suspected of running on copies of another
  // cluster's disks, provided that its era is still `own`. `doubt` is a value of
  // metadata::doubt_of().
  [[nodiscard]] rt::Task<Done> set_doubt(std::optional<config::Era> own,
                                         std::string_view doubt) const;
  // Makes the cluster the store's owner if it is only suspected of running on copied disks. It
  // clears the suspicion and raises the era's step, without beginning a new era.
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
