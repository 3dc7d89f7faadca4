// EraGate wraps the object store for a broker's partitions and jobs. Reads always pass. Writes and
// deletions pass only while this cluster owns the store, so that a cluster on a copy of its disks
// changes nothing (docs/internals/eras.md). One loop.
#pragma once

#include <optional>
#include <string>

#include "config/era.h"
#include "objects/store.h"
#include "rt/loop.h"
#include "tier/owner_record.h"
#include "tiering/tier.h"

namespace moldau::tiering {

struct StoredEra {
  config::Era era;
  tier::OwnerRecord mark;
  objects::Version version;
};
// Reads the owner record, the object that says which cluster may change the store. `chain` is the
// id that a cluster shares with all clusters that were started from copies of its disks. Returns
// nullopt if the store has the cluster's marker (its id object), but no such record.
[[nodiscard]] rt::Task<Result<std::optional<StoredEra>>> read_era(objects::Store* store,
                                                                  std::string cluster_id,
                                                                  base::Uuid chain,
                                                                  objects::Limit limit);

class EraGate final : public objects::Store {
 public:
  EraGate(const Tier& tier, objects::Store& store) : tier_(&tier), store_(&store) {}

  [[nodiscard]] const std::string& url() const override { return store_->url(); }
  [[nodiscard]] bool keeps_versions() const override { return store_->keeps_versions(); }
  rt::Task<Result<void>> put(std::string key, objects::Source* source,
                             objects::Limit limit) override;
  rt::Task<Result<objects::Version>> put_if(std::string key, base::SharedBytes bytes,
                                            std::optional<objects::Version> expected,
                                            objects::Limit limit) override;
  rt::Task<Result<void>> copy(std::string from, std::string to, objects::Limit limit) override;
  rt::Task<Result<void>> remove(std::string key, objects::Limit limit) override;
  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                      objects::Limit limit) override;

  rt::Task<Result<objects::Object>> get(std::string key, objects::Limit limit) override;
  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, objects::Limit limit) override;
  rt::Task<Result<std::uint64_t>> size(std::string key, objects::Limit limit) override;
  rt::Task<Result<objects::Page>> list(objects::ListRequest request, objects::Limit limit) override;

 private:
  rt::Task<Result<void>> admit(objects::Limit limit);

  const Tier* tier_;
  objects::Store* store_;
  base::Instant open_until_;
};

}  // namespace moldau::tiering
